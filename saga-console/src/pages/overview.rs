//! The console's home page: what is failing, what waits for a person, and the recent throughput.

use super::{breakers, causes, recovery, reviews, runbooks, throughput};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::layout;
use axum::response::IntoResponse;
use maud::html;
use saga_core::store::{Page, ReviewQuery};
use saga_operator::FailingRuns;

const OLDEST_REVIEWS: u32 = 5;

pub(crate) async fn show(context: RequestContext) -> PageResult {
    // Earlier releases listed the reviews here, and saved links have their filters.
    if context.query.filled().next().is_some() {
        return reviews::list(context).await;
    }
    let operator = &context.operator;
    let all_reviews = ReviewQuery::default();
    let store = operator.client().store();
    let now = operator.client().now().await?;
    let FailingRuns { causes, retrying, .. } = operator.failing_runs(None, None).await?;
    let open_reviews = reviews::count(&context, all_reviews.clone()).await?;
    let oldest = operator.query_reviews(all_reviews.clone(), Page::first(OLDEST_REVIEWS)).await?;
    let rewinds = reviews::rewinds_to_approve(&context, &all_reviews).await?;
    let workers = store.workers().await?.len();
    let quarantined = operator.quarantined(Page::first(1)).await?;
    let recent = throughput::read(&context, &retrying, now).await?;
    let (started, started_caption) = recent.figure();
    let breakers = operator.breakers().await?;
    let figure = |path: &str, number: String, label: &str, is_bad: bool, description: &str| {
        html! { a.figure.bad[is_bad] href=(context.url(path)) { b { (number) } " " span { (label) } " " small { (description) } } }
    };
    let content = html! {
        div.title {
            h1 { "Overview" }
            nav.more-links aria-label="More figures" {
                a href=(context.url("/failures")) data-zone { "Failures over time" }
                @if !breakers.is_empty() { a href=(context.url("/breakers")) { "Circuit breakers" } }
                (runbooks::OUTAGE.link(&context))
            }
        }
        section #figures data-live {
            (recovery::notices(&context).await?)
            div.figures {
                (figure("/reviews", open_reviews.clone(), if open_reviews == "1" { "open review" } else { "open reviews" }, causes.iter().any(|cause| cause.review.is_some()), "waiting for a person"))
                (figure("/runs?state=retrying", retrying.len().to_string(), "retrying", causes.iter().any(|cause| cause.is_lasting(now)), "runs with a failing step"))
                (figure("/runs?state=all&within=1h", started, "started", false, &started_caption))
                (figure("/health", workers.to_string(), if workers == 1 { "worker" } else { "workers" }, workers == 0, "alive and claiming runs"))
            }
            @for breaker in breakers.iter().filter(|breaker| breaker.since.is_some()) { (breakers::status(&context, breaker)) }
            @if !quarantined.is_empty() {
                p.notice.bad { "No worker can continue the " a href=(context.url("/health#quarantine")) { "quarantined runs" } "." }
            }
        }
        section #causes data-live {
            h2 { "What is failing" }
            (causes::other_reviews(&context, None, None).await?)
            (causes::table(&context, &causes, None, now))
        }
        section #throughput data-live { h2 { "Throughput" } (recent.charts()) }
        section #reviews data-live {
            h2 { "Decisions that wait for a person" }
            @for notice in &rewinds { (notice) }
            @if oldest.is_empty() { p.empty { "No reviews are open." } }
            @else {
                (reviews::list_table(&context, &oldest, false, now).await?)
                p.pagination { a href=(context.reviews_url()) { "All reviews" } }
            }
        }
    };
    Ok(layout::page(&context, "Overview", &content).into_response())
}
