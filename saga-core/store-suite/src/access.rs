//! The conditions on tenants, owners and listed states.

use super::bench::{Bench, Lines, Result};
use super::requests::{append, head_in, new_run, question};
use saga_model::decide::{RunSummary, State};
use saga_model::journal::Reason;
use saga_store::{
    Access, Append, ListedState, NewRun, Page, ReviewChange, ReviewFilter, ReviewQuery, ReviewRow, RunQuery,
};

super::cases! {
    "runs, counts and reviews can be limited to tenants and owners", limited =>
        ["d c b a 4 | a b c d", "c a 2 | a c", "d b 2 | b d", "b a 2 | b", "b 1 | b", " 0 | ", " 0 | "];
    "reviews continue after a position", reviews_after => ["a", "b", "c", ""];
    "a quarantine or a pause replaces the stored state in a filter", listed =>
        ["a 1", "b 1", "c 1", "d 1", "c a 2", "e 1"];
}

/// Creates the runs `a` to `d`, each with one review.
async fn runs_with_reviews(bench: &Bench) -> Result<()> {
    for (key, tenant, owner, reviewer) in
        [("a", "acme", "bank", "ops"), ("b", "", "ops", "bank"), ("c", "acme", "ops", "ops"), ("d", "x'", "ops", "ops")]
    {
        let tenant = tenant.to_owned();
        let run = bench.insert(NewRun { tenant, owner: owner.to_owned(), ..bench.new_leased(key, "w1", 100) }).await?;
        let review = Box::new(ReviewRow { owner: reviewer.to_owned(), ..question(1) });
        bench.append(Append { reviews: vec![ReviewChange::Open(review)], ..append(run, 1) }).await?;
        bench.advance(1).await;
    }
    Ok(())
}

async fn keys_and_count(bench: &Bench, query: RunQuery) -> Result<String> {
    let store = bench.operators()?;
    let keys = Vec::from_iter(store.query_runs(query.clone(), Page::first(9)).await?.into_iter().map(|row| row.key));
    let count: u64 = store.count_runs(query).await?.iter().map(|(_, count)| count).sum();
    Ok(format!("{} {count}", keys.join(" ")))
}

async fn limited(bench: &Bench) -> Lines {
    runs_with_reviews(bench).await?;
    let (all, none, mut lines) = (Access::all, [""; 0], Vec::new());
    for access in [
        all(),
        all().with_tenants(["acme", "Acme"]),
        all().with_tenants(["", "x'"]),
        all().with_owners(["bank"]),
        all().with_tenants([""]).with_owners(["bank"]),
        all().with_tenants(none),
        all().with_owners(none),
    ] {
        let (mut runs, mut reviews) = (RunQuery::default(), ReviewQuery::default());
        (runs.access, reviews.access) = (access.clone(), access);
        let reviews = bench.operators()?.query_reviews(reviews, Page::first(9)).await?;
        let reviews = Vec::from_iter(reviews.into_iter().map(|row| row.key));
        lines.push(format!("{} | {}", keys_and_count(bench, runs).await?, reviews.join(" ")));
    }
    Ok(lines)
}

async fn reviews_after(bench: &Bench) -> Lines {
    runs_with_reviews(bench).await?;
    let (mut query, mut lines) = (ReviewQuery::from(ReviewFilter::default()), Vec::new());
    query.access = Access::all().with_tenants(["", "acme"]);
    for _ in 0..4 {
        let row = bench.operators()?.query_reviews(query.clone(), Page::first(1)).await?.pop();
        query.after = row.as_ref().map(|row| row.review.sort_key());
        lines.push(row.map(|row| row.key).unwrap_or_default());
    }
    Ok(lines)
}

async fn listed(bench: &Bench) -> Lines {
    let head = |state, why: &str| RunSummary { why: Some(why.to_owned()), ..head_in(state) };
    let paused = format!("{}anna: a reason", ListedState::PAUSED_PREFIX);
    let heads = [
        ("a", head_in(State::Running)),
        ("b", head(State::Waiting, &format!("waits, and {paused}"))),
        ("c", head(State::Waiting, &paused)),
        ("d", head(State::Running, &paused)),
        ("e", head(State::Completed, &paused)),
    ];
    let runs = heads.map(|(key, head)| NewRun { head, ..new_run(key) });
    let quarantined = runs[3].run;
    bench.create_in_order(runs).await?;
    bench.quarantine(quarantined, None, Reason::JournalBroken, "damaged", 100).await?;
    let (running, mut lines) = (State::Running.into(), Vec::new());
    for states in [
        &[running][..],
        &[State::Waiting.into()],
        &[ListedState::Paused],
        &[ListedState::Quarantined],
        &[running, ListedState::Paused],
        &[State::Completed.into()],
    ] {
        lines.push(keys_and_count(bench, RunQuery::default().in_states(states.iter().copied())).await?);
    }
    Ok(lines)
}
