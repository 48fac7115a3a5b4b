//! CSV downloads of the run and review lists, streamed page by page. `csv_row` keeps cells from becoming formulas.

use super::{filter, reviews};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::query::Query;
use axum::body::Body;
use axum::http::header;
use axum::response::IntoResponse;
use futures_util::{StreamExt, stream};
use saga_core::operator::Operator;
use saga_core::store::{Page, ReviewQuery, RunQuery};
use saga_core::{ClientError, RunId, Timestamp};
use saga_operator::Table;
use saga_operator::text::csv_row;

/// The number of rows to fetch per query.
const CHUNK_ROWS: u32 = 500;

/// Some rows, and the cursor of the last one if more rows may follow.
type Chunk<K> = Result<(Table, Option<K>), ClientError>;

pub(crate) async fn runs(context: RequestContext) -> PageResult {
    let mut query = Query::new(&context.query);
    let now = context.operator.client().now().await?;
    let filter = filter::runs(&mut query, now);
    let filter = query.finish(filter)?;
    let operator = context.operator.clone();
    stream_csv(&context, "runs", now, move |cursor| run_chunk(operator.clone(), filter.clone(), cursor)).await
}

pub(crate) async fn reviews(context: RequestContext) -> PageResult {
    let mut query = Query::new(&context.query);
    let now = context.operator.client().now().await?;
    let filter = reviews::filter(&mut query);
    let filter = query.finish(filter)?;
    let operator = context.operator.clone();
    stream_csv(&context, "reviews", now, move |cursor| review_chunk(operator.clone(), filter.clone(), cursor)).await
}

async fn run_chunk(operator: Operator, filter: RunQuery, cursor: Option<RunId>) -> Chunk<RunId> {
    let runs = match cursor {
        Some(cursor) => operator.query_runs_after(filter, cursor, CHUNK_ROWS).await?,
        None => operator.query_runs(filter, Page::first(CHUNK_ROWS)).await?,
    };
    Ok((operator.run_table(&runs, &[]).await?, runs.get(CHUNK_ROWS as usize - 1).map(|run| run.run)))
}

async fn review_chunk(operator: Operator, filter: ReviewQuery, cursor: Option<(RunId, u32)>) -> Chunk<(RunId, u32)> {
    let reviews = match cursor {
        Some((run, review)) => operator.query_reviews_after(filter, run, review, CHUNK_ROWS).await?,
        None => operator.query_reviews(filter, Page::first(CHUNK_ROWS)).await?,
    };
    let next = reviews.get(CHUNK_ROWS as usize - 1).map(|review| (review.run, review.review));
    Ok((operator.review_table(&reviews, &[]).await?, next))
}

/// Audits a download and streams it. The first chunk is read before responding, so that an unavailable store produces
/// an error page. A later error aborts the download.
async fn stream_csv<K, Read>(
    context: &RequestContext,
    name: &'static str,
    now: Timestamp,
    read: impl Fn(Option<K>) -> Read + Send + 'static,
) -> PageResult
where
    K: Send + 'static,
    Read: Future<Output = Chunk<K>> + Send + 'static,
{
    let (first, cursor) = read(None).await?;
    context.operator.record_download(&format!("{name} as CSV{}", context.query.query_string())).await?;
    // The byte order mark tells spreadsheets that the file is UTF-8.
    let first = stream::iter([Ok(format!("\u{feff}{}\r\n{}", first.header.join(","), lines(&first)))]);
    let rest = stream::try_unfold(cursor, move |cursor| {
        let next = cursor.map(|cursor| read(Some(cursor)));
        async move {
            match next {
                Some(next) => next.await.map(|(table, cursor)| Some((lines(&table), cursor))),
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

fn lines(table: &Table) -> String {
    table.rows.iter().map(|row| csv_row(row, &[])).collect()
}
