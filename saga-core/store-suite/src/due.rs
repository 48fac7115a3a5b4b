//! Due times: how releases and inbox items make a run claimable.

use super::bench::{Bench, Lines};
use super::requests::{head_in, post, release, signal};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::{Append, Due, InboxKind, Write};

super::cases! {
    "a release sets the requested due time", released =>
        ["running length 2 fence 1 free due claims 0", "running length 2 fence 1 free due later claims 0",
         "running length 2 fence 1 free never due claims 0"];
    "a run can be released until a timestamp of the store's clock", at_timestamp =>
        ["nothing claimed", "claimed a fence 2"];
    "an inbox item makes a suspended run due", post_to_suspended =>
        ["waiting length 2 fence 1 free never due claims 0", "posted 1",
         "waiting length 2 fence 1 free due claims 0 inbox 1 signals 1", "claimed a fence 2"];
    "an inbox item does not change a lease", post_to_leased =>
        ["posted 1", "running length 1 fence 1 leased due later claims 1 inbox 1 signals 1", "nothing claimed"];
    "an inbox item makes a run with a later due time due immediately", post_before_due =>
        ["nothing claimed", "posted 1", "claimed a fence 2"];
    "a run that is released with an unseen signal is due immediately", unseen =>
        ["appended", "waiting length 2 fence 1 free due claims 0 inbox 1 signals 1"];
    "a signal that was seen but not consumed does not make its run due again", seen =>
        ["appended", "waiting length 2 fence 1 free never due claims 0 inbox 1 signals 1", "posted 2",
         "claimed a fence 2"];
    "a run that is released with an unconsumed cancel is due, even if it has seen the cancel",
        release_with_cancel(|append| append.inbox_seen = Some(1)) =>
        ["appended", "running length 2 fence 1 free due claims 0 inbox 1 signals 0 cancel"];
    "a release that consumes all items gets the requested due time",
        release_with_cancel(|append| append.inbox_taken = vec![1]) =>
        ["appended", "running length 2 fence 1 free never due claims 0 inbox 1 signals 0 cancel"];
    "an ended run is never due, even with items in its inbox", ended_with_inbox =>
        ["appended", "completed length 2 fence 1 free never due claims 0 inbox 2 signals 1 cancel", "nothing claimed"];
    "a run in review is not due until an inbox item arrives", in_review =>
        ["appended", "nothing claimed", "posted 1", "claimed a fence 2"];
}

async fn released(bench: &Bench) -> Lines {
    let mut lines = Vec::new();
    for (key, due) in [("a", Due::Now), ("b", Due::After(bench.ticks(1))), ("c", Due::Never)] {
        let run = bench.leased(key, "w1").await?;
        bench.append(release(run, due)).await?;
        lines.push(bench.summary(run).await?);
    }
    Ok(lines)
}

async fn at_timestamp(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let at = bench.store.now().await?.plus(bench.ticks(2));
    bench.append(release(run, Due::At(at))).await?;
    let early = bench.claim_all("w1").await?;
    Ok(vec![early, bench.wait_and_claim(2, "w1").await?])
}

async fn post_to_suspended(bench: &Bench) -> Lines {
    let run = bench.suspended("a").await?;
    let before = bench.summary(run).await?;
    let posted = bench.post(signal(run)).await?;
    Ok(vec![before, posted, bench.summary(run).await?, bench.claim_all("w1").await?])
}

async fn post_to_leased(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let posted = bench.post(signal(run)).await?;
    Ok(vec![posted, bench.summary(run).await?, bench.claim_all("w2").await?])
}

async fn post_before_due(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.append(release(run, Due::After(bench.ticks(90)))).await?;
    let early = bench.claim_all("w1").await?;
    Ok(vec![early, bench.post(signal(run)).await?, bench.claim_all("w1").await?])
}

/// Posts one item to a leased run, and suspends the run with an append that `change` has edited.
async fn suspend(bench: &Bench, run: RunId, kind: InboxKind, change: impl FnOnce(&mut Append)) -> Lines {
    bench.post(post(run, kind)).await?;
    let mut append = release(run, Due::Never);
    change(&mut append);
    Ok(vec![bench.append(append).await?, bench.summary(run).await?])
}

async fn release_with_cancel(bench: &Bench, change: impl FnOnce(&mut Append)) -> Lines {
    suspend(bench, bench.leased("a", "w1").await?, InboxKind::Cancel, change).await
}

fn other_signal() -> InboxKind {
    InboxKind::Signal { name: "Other".to_owned() }
}

async fn unseen(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    suspend(bench, run, other_signal(), |append| append.head = head_in(State::Waiting)).await
}

async fn seen(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let mut lines = suspend(bench, run, other_signal(), |append| {
        append.head = head_in(State::Waiting);
        append.inbox_seen = Some(1);
    })
    .await?;
    lines.extend([bench.post(signal(run)).await?, bench.claim_all("w1").await?]);
    Ok(lines)
}

async fn ended_with_inbox(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.commit(vec![Write::Post(signal(run)), Write::Post(post(run, InboxKind::Cancel))]).await?;
    let end = Append { head: head_in(State::Completed), ..release(run, Due::Now) };
    Ok(vec![bench.append(end).await?, bench.summary(run).await?, bench.claim_all("w1").await?])
}

async fn in_review(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let to_review = Append { head: head_in(State::Review), ..release(run, Due::Never) };
    let mut lines = vec![bench.append(to_review).await?, bench.claim_all("w1").await?];
    lines.extend([bench.cancel(run).await?, bench.claim_all("w1").await?]);
    Ok(lines)
}
