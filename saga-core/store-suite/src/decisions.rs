//! Reviews: opening, deciding, escalating and settling them.

use super::bench::{Bench, Lines, Result};
use super::format::join;
use super::requests::{append, head_in, post, question, review_opening};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::{Append, InboxKind, InboxPost, Page, ReviewChange, ReviewRow};

super::cases! {
    "a review is stored as given, with its run, saga and time filled in", as_opened =>
        ["1 undo_failed of approval for ops", "all else as given true", "run and time filled in true"];
    "a second decision on a review is refused with the author of the first", requested =>
        ["posted 1", "review 1 already requested by anna", "1 undo_failed of approval for ops requested by anna"];
    "a decision on an unknown review is refused", never_opened => ["review 2 not open", "review 0 not open"];
    "a review accepts a new decision after the worker refused one", decide_twice(ReviewChange::Refuse { review: 1 }) =>
        ["posted 1", "appended", "1 undo_failed of approval for ops", "posted 2"];
    "a settled review accepts no more decisions", decide_twice(settlement(1, "retry")) =>
        ["posted 1", "appended", "1 undo_failed of approval for ops settled: retry by anna", "review 1 not open"];
    "an escalated review stays open", decide_twice(escalation(1)) =>
        ["posted 1", "appended", "1 undo_failed of approval for boss at level 1", "posted 2"];
    "a decision on an ended run is refused", ended => ["appended", "already abandoned"];
    "a decision on an unknown run is refused", unknown => ["no such run"];
    "an append that opens an existing review is rejected and stores nothing", opened_twice =>
        ["rejected", "running length 2 fence 1 leased due later claims 0", "2 entries"];
    "an append cannot open review 0, which is reserved for quarantine", zero =>
        ["rejected", "running length 1 fence 1 leased due later claims 1"];
    "changes to an unknown review are ignored", unknown_review => ["appended", "0 reviews"];
    "one append can open and settle a review", opened_and_settled =>
        ["appended", "1 undo_failed of approval for ops settled: abandon by anna"];
    "reviews are listed oldest first, optionally only the open ones", listed =>
        ["all 1 2 3", "open 1 3", "first page 1", "second page 3"];
    "of 16 concurrent decisions, one is accepted", concurrent => ["1 accepted, 15 already requested"];
}

fn with_changes(run: RunId, length: u64, reviews: Vec<ReviewChange>) -> Append {
    Append { reviews, ..append(run, length) }
}

fn settlement(review: u32, decision: &str) -> ReviewChange {
    ReviewChange::Settle { review, decision: decision.to_owned(), by: "anna".to_owned() }
}

fn escalation(review: u32) -> ReviewChange {
    ReviewChange::Escalate { review, owner: "boss".to_owned() }
}

async fn decide(bench: &Bench, run: RunId, review: u32) -> Result<String> {
    bench.post(post(run, InboxKind::Decision { review })).await
}

async fn as_opened(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let row = bench.open_review().await?;
    let updated = bench.store.run(run).await?.map(|row| row.updated);
    let given = question(1);
    let same = row
        .as_ref()
        .is_some_and(|row| *row == ReviewRow { run: row.run, saga: row.saga.clone(), opened: row.opened, ..given });
    let filled = row.is_some_and(|row| row.run == run && Some(row.opened) == updated);
    Ok(vec![bench.reviews().await?, format!("all else as given {same}"), format!("run and time filled in {filled}")])
}

async fn requested(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let first = decide(bench, run, 1).await?;
    let second = InboxPost { by: "ben".to_owned(), ..post(run, InboxKind::Decision { review: 1 }) };
    Ok(vec![first, bench.post(second).await?, bench.reviews().await?])
}

async fn never_opened(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    Ok(vec![decide(bench, run, 2).await?, decide(bench, run, 0).await?])
}

/// Posts a decision, consumes it with `change` as a worker would, and posts another.
async fn decide_twice(bench: &Bench, change: ReviewChange) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let first = decide(bench, run, 1).await?;
    let appended = bench.append(Append { inbox_taken: vec![1], ..with_changes(run, 2, vec![change]) }).await?;
    Ok(vec![first, appended, bench.reviews().await?, decide(bench, run, 1).await?])
}

async fn ended(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let end = Append { head: head_in(State::Abandoned), ..append(run, 2) };
    Ok(vec![bench.append(end).await?, decide(bench, run, 1).await?])
}

async fn unknown(bench: &Bench) -> Lines {
    Ok(vec![decide(bench, RunId::fresh(), 1).await?])
}

async fn opened_twice(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let again = bench.append(with_changes(run, 2, vec![review_opening(1)])).await?;
    let entries = bench.store.journal(run, 0, 9).await?.len();
    Ok(vec![again, bench.summary(run).await?, format!("{entries} entries")])
}

async fn zero(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let result = bench.append(with_changes(run, 1, vec![review_opening(0)])).await?;
    Ok(vec![result, bench.summary(run).await?])
}

async fn unknown_review(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let changes = vec![settlement(1, "retry"), ReviewChange::Refuse { review: 2 }, escalation(3)];
    let appended = bench.append(with_changes(run, 1, changes)).await?;
    Ok(vec![appended, format!("{} reviews", bench.store.reviews(false, Page::first(9)).await?.len())])
}

async fn opened_and_settled(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let both = with_changes(run, 1, vec![review_opening(1), settlement(1, "abandon")]);
    Ok(vec![bench.append(both).await?, bench.reviews().await?])
}

async fn listed(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    for (review, length) in [(2, 2), (3, 3)] {
        bench.advance(1).await;
        bench.append(with_changes(run, length, vec![review_opening(review)])).await?;
    }
    bench.append(with_changes(run, 4, vec![settlement(2, "retry")])).await?;
    let mut lines = Vec::new();
    let pages = [
        ("all", false, Page::first(9)),
        ("open", true, Page::first(9)),
        ("first page", true, Page::first(1)),
        ("second page", true, Page { skip: 1, limit: 1 }),
    ];
    for (name, only_open, page) in pages {
        let rows = bench.store.reviews(only_open, page).await?;
        lines.push(format!("{name} {}", join(rows.iter().map(|row| row.review), " ")));
    }
    Ok(lines)
}

async fn concurrent(bench: &Bench) -> Lines {
    let run = bench.with_reviews("a", &[1]).await?;
    let results = bench.concurrently(16, |bench, _| async move { decide(&bench, run, 1).await }).await?;
    let count = |expected: &str| results.iter().filter(|result| *result == expected).count();
    let (accepted, refused) = (count("posted 1"), count("review 1 already requested by anna"));
    Ok(vec![format!("{accepted} accepted, {refused} already requested")])
}
