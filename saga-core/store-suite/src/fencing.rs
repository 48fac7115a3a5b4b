//! Fencing: an append needs the current fence, and the journal length that it was computed from.

use super::bench::{Bench, Lines};
use super::requests::{append, head_in, new_run, release, signal, transition};
use saga_model::decide::{RunSummary, State};
use saga_model::run::RunId;
use saga_store::{Append, Due, LeaseAction, Write};

super::cases! {
    "the lease holder appends entries in order", in_order =>
        ["appended", "appended", "1 2 3", "running length 3 fence 1 leased due later claims 0"];
    "a repeated append is refused", twice => ["appended", "wrong length 1, found 2", "1 2"];
    "an append that would leave a gap is refused", gap => ["wrong length 3, found 1", "1"];
    "a worker that lost its run to another can neither append nor release", taken_over =>
        ["claimed order-1 fence 2", "stale fence 1", "stale fence 1", "appended",
         "running length 2 fence 2 leased due later claims 0"];
    "an append to an unclaimed run is refused", not_claimed => ["created", "stale fence 0", "stale fence 1"];
    "an append after a release is refused", released => ["appended", "stale fence 1"];
    "a fence or length of `u64::MAX` is refused", out_of_range =>
        ["stale fence 18446744073709551615", "wrong length 18446744073709551615, found 1"];
    "an append to an unknown run is refused", unknown => ["no such run"];
    "an append to an ended run is refused before its fence and length are checked", ended =>
        ["already completed", "already completed"];
    "an expired lease stays valid until another worker claims the run", expired_lease =>
        ["appended", "claimed order-1 fence 2", "stale fence 1"];
    "an append that has missed an inbox item is refused", inbox_moved =>
        ["posted 1", "inbox moved to 1", "appended", "appended"];
    "an append is checked for fence, length and inbox, in that order", order_of_refusals =>
        ["stale fence 9", "wrong length 7, found 1", "inbox moved to 1"];
    "an append that ends a run releases it, even with `Keep`", end_frees =>
        ["appended", "cancelled length 2 fence 1 free never due claims 0", "nothing claimed"];
    "an append without entries releases the run and keeps its update time", without_entries =>
        ["appended", "running length 1 fence 1 free due claims 0", "update time unchanged true"];
    "an append stores the run summary", stores_summary =>
        ["appended", "step charge why waiting error none", "pivot true"];
}

async fn append_each(bench: &Bench, appends: Vec<Append>) -> Lines {
    bench.write_each(appends.into_iter().map(Write::Append)).await
}

async fn in_order(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let mut lines = append_each(bench, vec![append(run, 1), append(run, 2)]).await?;
    lines.extend([bench.sequences(run, 0, 100).await?, bench.summary(run).await?]);
    Ok(lines)
}

async fn twice(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let first = bench.append(append(run, 1)).await?;
    Ok(vec![first, bench.append(append(run, 1)).await?, bench.sequences(run, 0, 100).await?])
}

async fn gap(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    Ok(vec![bench.append(append(run, 3)).await?, bench.sequences(run, 0, 100).await?])
}

async fn taken_over(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let mut lines = vec![bench.wait_and_claim(5, "w2").await?];
    let stale_release = Append { entries: Vec::new(), ..release(run, Due::Now) };
    lines.extend(append_each(bench, vec![append(run, 1), stale_release, Append { fence: 2, ..append(run, 1) }]).await?);
    lines.push(bench.summary(run).await?);
    Ok(lines)
}

async fn not_claimed(bench: &Bench) -> Lines {
    let new = new_run("order-1");
    let run = new.run;
    let mut lines = vec![bench.create(new).await?];
    lines.extend(append_each(bench, vec![Append { fence: 0, ..append(run, 1) }, append(run, 1)]).await?);
    Ok(lines)
}

async fn released(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    append_each(bench, vec![release(run, Due::Now), append(run, 2)]).await
}

async fn out_of_range(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    append_each(bench, vec![Append { fence: u64::MAX, ..append(run, 1) }, append(run, u64::MAX)]).await
}

async fn unknown(bench: &Bench) -> Lines {
    append_each(bench, vec![append(RunId::fresh(), 1)]).await
}

async fn ended(bench: &Bench) -> Lines {
    let run = bench.ended("order-1").await?;
    append_each(bench, vec![append(run, 2), Append { fence: 9, ..append(run, 9) }]).await
}

async fn expired_lease(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    bench.advance(6).await;
    Ok(vec![bench.append(append(run, 1)).await?, bench.claim_all("w2").await?, bench.append(append(run, 2)).await?])
}

async fn inbox_moved(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let mut lines = vec![bench.post(signal(run)).await?];
    let seen = |inbox_seen, length| Append { inbox_seen, ..append(run, length) };
    lines.extend(append_each(bench, vec![seen(Some(0), 1), seen(Some(1), 1), seen(None, 2)]).await?);
    Ok(lines)
}

async fn order_of_refusals(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    bench.post(signal(run)).await?;
    let all = Append { fence: 9, inbox_seen: Some(0), ..append(run, 7) };
    let length = Append { fence: 1, ..all.clone() };
    append_each(bench, vec![all, length.clone(), Append { length: 1, ..length }]).await
}

async fn end_frees(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let ended = bench.append(Append { then: LeaseAction::Keep, ..transition(run, State::Cancelled) }).await?;
    bench.advance(10).await;
    Ok(vec![ended, bench.summary(run).await?, bench.claim_all("w2").await?])
}

async fn without_entries(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let before = bench.store.run(run).await?.map(|row| row.updated);
    bench.advance(1).await;
    let without_entries = Append { entries: Vec::new(), ..release(run, Due::Now) };
    let mut lines = vec![bench.append(without_entries).await?, bench.summary(run).await?];
    lines.push(format!("update time unchanged {}", before == bench.store.run(run).await?.map(|row| row.updated)));
    Ok(lines)
}

async fn stores_summary(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    let (step, why) = (Some("charge".to_owned()), Some("waiting".to_owned()));
    let head = RunSummary { step, why, past_pivot: true, ..head_in(State::Running) };
    let mut lines = vec![bench.append(Append { head, ..append(run, 1) }).await?];
    let text = |text: Option<String>| text.unwrap_or_else(|| "none".to_owned());
    if let Some(row) = bench.store.run(run).await? {
        lines.push(format!("step {} why {} error {}", text(row.step), text(row.why), text(row.error)));
        lines.push(format!("pivot {}", row.past_pivot));
    }
    Ok(lines)
}
