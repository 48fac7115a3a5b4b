//! The lists of runs and of reviews as CSV, page by page, however long they are. Decides the columns, and that no cell
//! becomes a formula.

use super::{amounts, filter, reviews};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::query::Query;
use axum::Extension;
use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use saga_core::journal::Amount;
use saga_core::operator::{Amounts, Answer, Operator, ReviewView};
use saga_core::store::{Page, ReviewFilter, RunFilter};
use saga_core::{ClientError, RunId, Status, Timestamp};
use saga_operator::text::stall_reason;

/// So many lines are read at a time.
const AT_ONCE: u32 = 500;

const OF_RUNS: &str = "run,tenant,key,saga,version,state,step,why,error,started,updated,held,in_doubt,left_behind";
const OF_REVIEWS: &str = "run,review,tenant,key,saga,step,reason,message,reference,owner,assignee,opened,amount,proposed_by,decision,decided_by,decided";

/// Some lines, and the place of the last one if more may follow.
type Lines<K> = Result<(String, Option<K>), ClientError>;

pub(crate) async fn runs(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let (mut query, now) = (Query::of(&context.query), context.operator.client().now().await?);
    let wanted = filter::runs(&mut query, now);
    let (wanted, operator) = (query.done(wanted)?, context.operator.clone());
    file("runs", now, OF_RUNS, move |last| of_runs(operator.clone(), wanted.clone(), last)).await
}

pub(crate) async fn reviews(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let (mut query, now) = (Query::of(&context.query), context.operator.client().now().await?);
    let wanted = reviews::filter(&mut query);
    let (wanted, operator) = (query.done(wanted)?, context.operator.clone());
    file("reviews", now, OF_REVIEWS, move |last| of_reviews(operator.clone(), wanted.clone(), last)).await
}

async fn of_runs(operator: Operator, wanted: RunFilter, last: Option<RunId>) -> Lines<RunId> {
    let runs = match last {
        Some(last) => operator.runs_after(wanted, last, AT_ONCE).await?,
        None => operator.runs(wanted, Page::first(AT_ONCE)).await?,
    };
    let worth = operator.amounts_of(&runs).await?;
    let text = runs.iter().map(|run| of_run(run, worth.get(&run.run))).collect();
    Ok((text, runs.get(AT_ONCE as usize - 1).map(|run| run.run)))
}

fn of_run(run: &Status, worth: Option<&Amounts>) -> String {
    let sum = |place: usize| {
        let all = worth
            .into_iter()
            .flat_map(Amounts::by_currency)
            .map(|(currency, sums)| Amount::new(amounts::named(sums)[place].1, currency));
        all.filter(|amount| amount.units > 0).map(|amount| amount.to_string()).collect::<Vec<_>>().join(", ")
    };
    line(&[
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

async fn of_reviews(operator: Operator, wanted: ReviewFilter, last: Option<(RunId, u32)>) -> Lines<(RunId, u32)> {
    let reviews = match last {
        Some((run, review)) => operator.reviews_after(wanted, run, review, AT_ONCE).await?,
        None => operator.reviews(wanted, Page::first(AT_ONCE)).await?,
    };
    let worth = operator.amounts_in_review(&reviews).await?;
    let text = reviews.iter().map(|review| of_review(review, worth.get(&(review.run, review.review)))).collect();
    Ok((text, reviews.get(AT_ONCE as usize - 1).map(|review| (review.run, review.review))))
}

fn of_review(review: &ReviewView, amount: Option<&Amount>) -> String {
    let (decision, by, at) = match &review.decided {
        Some(Answer::Already { by, at, what }) => (what.as_str(), by.as_str(), at.to_string()),
        _ => Default::default(),
    };
    line(&[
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

/// The first lines are read before anything is answered, so that a store that is away gives an error page. A later
/// error breaks the download off.
async fn file<K, Read>(
    name: &'static str,
    now: Timestamp,
    columns: &str,
    read: impl Fn(Option<K>) -> Read + Send + 'static,
) -> Result<Response, PageError>
where
    K: Send + 'static,
    Read: Future<Output = Lines<K>> + Send + 'static,
{
    let (first, last) = read(None).await?;
    // The mark at the start tells spreadsheets that this is UTF-8.
    let first = stream::iter([Ok(format!("\u{feff}{columns}\r\n{first}"))]);
    let others = stream::try_unfold(last, move |last| {
        let next = last.map(|last| read(Some(last)));
        async move {
            match next {
                Some(next) => next.await.map(Some),
                None => Ok(None),
            }
        }
    });
    // Nothing in the name comes from the request.
    let attachment = format!("attachment; filename=\"{name}-{}.csv\"", now.to_string().get(..10).unwrap_or_default());
    let headers =
        [(header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()), (header::CONTENT_DISPOSITION, attachment)];
    Ok((headers, Body::from_stream(first.chain(others))).into_response())
}

fn line(cells: &[&str]) -> String {
    saga_operator::text::csv_row(cells, &[])
}
