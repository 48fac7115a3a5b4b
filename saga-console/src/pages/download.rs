//! CSV downloads of the run and review lists, streamed page by page. `csv_row` keeps cells from becoming formulas.

use super::{amounts, filter, reviews};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::query::Query;
use axum::body::Body;
use axum::http::header;
use axum::response::IntoResponse;
use futures_util::{StreamExt, stream};
use saga_core::journal::Amount;
use saga_core::operator::{Amounts, Answer, Operator, ReviewView};
use saga_core::store::{Page, ReviewFilter, RunQuery};
use saga_core::{ClientError, RunId, Status, Timestamp};
use saga_operator::text::{csv_row, stall_reason};

/// The number of rows to fetch per query.
const CHUNK_ROWS: u32 = 500;

const RUN_COLUMNS: &str = "run,tenant,key,saga,version,state,step,why,error,started,updated,held,in_doubt,left_behind";
const REVIEW_COLUMNS: &str = "run,review,tenant,key,saga,step,reason,message,reference,owner,assignee,opened,amount,proposed_by,decision,decided_by,decided";

/// A chunk of CSV text, and the cursor of its last row if more rows may follow.
type Chunk<K> = Result<(String, Option<K>), ClientError>;

pub(crate) async fn runs(context: RequestContext) -> PageResult {
    let (mut query, now) = (Query::new(&context.query), context.operator.client().now().await?);
    let filter = filter::runs(&mut query, now);
    let (filter, operator) = (query.finish(filter)?, context.operator.clone());
    stream_csv("runs", now, RUN_COLUMNS, move |cursor| run_chunk(operator.clone(), filter.clone(), cursor)).await
}

pub(crate) async fn reviews(context: RequestContext) -> PageResult {
    let (mut query, now) = (Query::new(&context.query), context.operator.client().now().await?);
    let filter = reviews::filter(&mut query);
    let (filter, operator) = (query.finish(filter)?, context.operator.clone());
    stream_csv("reviews", now, REVIEW_COLUMNS, move |cursor| review_chunk(operator.clone(), filter.clone(), cursor))
        .await
}

async fn run_chunk(operator: Operator, filter: RunQuery, cursor: Option<RunId>) -> Chunk<RunId> {
    let runs = match cursor {
        Some(cursor) => operator.query_runs_after(filter, cursor, CHUNK_ROWS).await?,
        None => operator.query_runs(filter, Page::first(CHUNK_ROWS)).await?,
    };
    let run_amounts = operator.amounts_of(&runs).await?;
    let text = runs.iter().map(|run| run_row(run, run_amounts.get(&run.run))).collect();
    Ok((text, runs.get(CHUNK_ROWS as usize - 1).map(|run| run.run)))
}

fn run_row(run: &Status, totals: Option<&Amounts>) -> String {
    let sum = |index: usize| {
        let all = totals
            .into_iter()
            .flat_map(Amounts::by_currency)
            .map(|(currency, sums)| Amount::new(amounts::named(sums)[index].1, currency));
        all.filter(|amount| amount.units > 0).map(|amount| amount.to_string()).collect::<Vec<_>>().join(", ")
    };
    row(&[
        &run.run.to_string(),
        &run.tenant,
        &run.key,
        &run.saga,
        &run.version.to_string(),
        run.state.name(),
        run.step.as_deref().unwrap_or_default(),
        &stall_reason(run).unwrap_or_default(),
        run.error.as_deref().unwrap_or_default(),
        &run.created.to_string(),
        &run.updated.to_string(),
        &sum(0),
        &sum(1),
        &sum(2),
    ])
}

async fn review_chunk(operator: Operator, filter: ReviewFilter, cursor: Option<(RunId, u32)>) -> Chunk<(RunId, u32)> {
    let reviews = match cursor {
        Some((run, review)) => operator.reviews_after(filter, run, review, CHUNK_ROWS).await?,
        None => operator.reviews(filter, Page::first(CHUNK_ROWS)).await?,
    };
    let review_amounts = operator.amounts_in_review(&reviews).await?;
    let text =
        reviews.iter().map(|review| review_row(review, review_amounts.get(&(review.run, review.review)))).collect();
    Ok((text, reviews.get(CHUNK_ROWS as usize - 1).map(|review| (review.run, review.review))))
}

fn review_row(review: &ReviewView, amount: Option<&Amount>) -> String {
    let (decision, by, at) = match &review.decided {
        Some(Answer::Already { by, at, what }) => (what.as_str(), by.as_str(), at.to_string()),
        _ => Default::default(),
    };
    row(&[
        &review.run.to_string(),
        &review.review.to_string(),
        &review.tenant,
        &review.key,
        &review.saga,
        review.step.as_deref().unwrap_or_default(),
        review.reason.name(),
        &review.last.message,
        review.last.reference.as_deref().unwrap_or_default(),
        &review.owner,
        review.assignee.as_deref().unwrap_or_default(),
        &review.opened.to_string(),
        &amount.map(Amount::to_string).unwrap_or_default(),
        review.proposed.as_ref().map_or("", |proposed| &proposed.by),
        decision,
        by,
        &at,
    ])
}

/// Streams a CSV file. The first chunk is read before responding, so that an unavailable store produces an error page.
/// A later error aborts the download.
async fn stream_csv<K, Read>(
    name: &'static str,
    now: Timestamp,
    columns: &str,
    read: impl Fn(Option<K>) -> Read + Send + 'static,
) -> PageResult
where
    K: Send + 'static,
    Read: Future<Output = Chunk<K>> + Send + 'static,
{
    let (first, cursor) = read(None).await?;
    // The byte order mark tells spreadsheets that the file is UTF-8.
    let first = stream::iter([Ok(format!("\u{feff}{columns}\r\n{first}"))]);
    let rest = stream::try_unfold(cursor, move |cursor| {
        let next = cursor.map(|cursor| read(Some(cursor)));
        async move {
            match next {
                Some(next) => next.await.map(Some),
                None => Ok(None),
            }
        }
    });
    // The file name contains no user input.
    let attachment = format!("attachment; filename=\"{name}-{}.csv\"", now.to_string().get(..10).unwrap_or_default());
    let headers =
        [(header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()), (header::CONTENT_DISPOSITION, attachment)];
    Ok((headers, Body::from_stream(first.chain(rest))).into_response())
}

fn row(cells: &[&str]) -> String {
    csv_row(cells, &[])
}
