//! Claims: a due run is leased to exactly one worker.

use super::bench::{Bench, LEASE, Lines, Result};
use super::format::join;
use super::requests::{append, definition, new_run, release, worker_id};
use saga_model::definition::Fingerprint;
use saga_model::run::RunId;
use saga_store::{Append, Claim, DefinitionRow, Due, LeaseAction, NewRun, Write};
use std::collections::BTreeSet;

super::cases! {
    "a leased run cannot be claimed again", once =>
        ["claimed order-1 fence 1", "nothing claimed", "running length 1 fence 1 leased due later claims 1"];
    "a claim returns the stored row with its new lease", returned_row =>
        ["row as stored true", "lease starts at the claim true", "worker w1/1"];
    "a run with an expired lease is claimed again with a higher fence", expired_lease =>
        ["claimed order-1 fence 1", "nothing claimed", "claimed order-1 fence 2", "claimed order-1 fence 3"];
    "an append resets the claim count", count_until_append => ["claims 3", "appended", "claims 0"];
    "a release resets the claim count, even without entries", count_until_release =>
        ["claims 2", "appended", "claims 0"];
    "the run that has been due longest is claimed first, up to the limit", oldest_first => ["b", "c", "a"];
    "runs are claimed in order of due time across definitions", across_definitions => ["a b c d"];
    "a claim with limit 0 or without definitions returns nothing", empty_claims =>
        ["limit 0: 0", "no definitions: 0", "no limit: 3"];
    "a claim returns only runs of the given definitions", own_definitions =>
        ["approval 1 f: 1", "approval 1 0: 1", "approval 2 f: 1", "refund 1 f: 1", "all again: 0"];
    "a definition that is listed twice does not claim a run twice", duplicate_definition => ["claimed 1", "fence 1"];
    "16 concurrent workers claim each run exactly once", concurrent =>
        ["96 claims of 96 runs", "all with fence 1 true"];
}

async fn once(bench: &Bench) -> Lines {
    let run = bench.insert(new_run("order-1")).await?;
    Ok(vec![bench.claim_all("w1").await?, bench.claim_all("w2").await?, bench.summary(run).await?])
}

async fn returned_row(bench: &Bench) -> Lines {
    bench.create(new_run("order-1")).await?;
    let mut lines = Vec::new();
    for claimed in bench.claim("w1", 1).await? {
        let (row, lease_end) = (claimed.row, claimed.at.plus(bench.ticks(LEASE)));
        lines.push(format!("row as stored {}", bench.store.run(row.run).await?.as_ref() == Some(&row)));
        lines.push(format!("lease starts at the claim {}", row.due == Some(lease_end)));
        lines.push(row.worker.map_or_else(String::new, |worker| format!("worker {worker}")));
    }
    Ok(lines)
}

async fn expired_lease(bench: &Bench) -> Lines {
    bench.create(new_run("order-1")).await?;
    let first = bench.claim_all("w1").await?;
    let early = bench.wait_and_claim(3, "w2").await?;
    let second = bench.wait_and_claim(2, "w2").await?;
    Ok(vec![first, early, second, bench.wait_and_claim(5, "w1").await?])
}

async fn claim_count(bench: &Bench, run: RunId) -> Result<String> {
    Ok(bench.store.run(run).await?.map_or("no run".to_owned(), |row| format!("claims {}", row.claims)))
}

async fn count_until_release(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    bench.wait_and_claim(5, "w2").await?;
    let before = claim_count(bench, run).await?;
    let released = bench.append(Append { fence: 2, entries: Vec::new(), ..release(run, Due::Never) }).await?;
    Ok(vec![before, released, claim_count(bench, run).await?])
}

async fn count_until_append(bench: &Bench) -> Lines {
    let run = bench.leased("order-1", "w1").await?;
    for other in ["w2", "w3"] {
        bench.wait_and_claim(5, other).await?;
    }
    let before = claim_count(bench, run).await?;
    let appended = bench.append(Append { fence: 3, ..append(run, 1) }).await?;
    Ok(vec![before, appended, claim_count(bench, run).await?])
}

async fn oldest_first(bench: &Bench) -> Lines {
    for (key, after) in [("a", 3), ("b", 1), ("c", 2)] {
        let then = LeaseAction::Release(Due::After(bench.ticks(after)));
        bench.create(NewRun { then, ..new_run(key) }).await?;
    }
    bench.advance(4).await;
    let mut keys = Vec::new();
    for _ in 0..3 {
        keys.extend(bench.claim("w1", 1).await?.into_iter().map(|claimed| claimed.row.key));
    }
    Ok(keys)
}

async fn across_definitions(bench: &Bench) -> Lines {
    let refund = || DefinitionRow { saga: "a refund".to_owned(), ..definition() };
    let keys = [("a", definition()), ("b", refund()), ("c", definition()), ("d", refund())];
    for (after, (key, definition)) in (0_u32..).zip(keys) {
        let then = LeaseAction::Release(Due::After(bench.ticks(after)));
        bench.create(NewRun { then, definition, ..new_run(key) }).await?;
    }
    bench.advance(4).await;
    let mut keys = Vec::new();
    for limit in [1, 2, 9] {
        let claim = Claim::new(worker_id("w1"), bench.ticks(90), limit, vec![refund(), definition()]);
        keys.extend(bench.store.claim(claim).await?.into_iter().map(|claimed| claimed.row.key));
    }
    Ok(vec![keys.join(" ")])
}

async fn empty_claims(bench: &Bench) -> Lines {
    bench.write_each(["a", "b", "c"].map(new_run).map(Write::Create)).await?;
    let no_definitions = Claim::new(worker_id("w1"), bench.ticks(5), 9, Vec::new());
    Ok(vec![
        format!("limit 0: {}", bench.claim("w1", 0).await?.len()),
        format!("no definitions: {}", bench.store.claim(no_definitions).await?.len()),
        format!("no limit: {}", bench.claim("w1", u32::MAX).await?.len()),
    ])
}

async fn own_definitions(bench: &Bench) -> Lines {
    let row = |saga: &str, version, fingerprint| DefinitionRow { saga: saga.to_owned(), version, fingerprint };
    let own = definition().fingerprint;
    let all = [
        ("approval 1 f", row("approval", 1, own)),
        ("approval 1 0", row("approval", 1, Fingerprint(0))),
        ("approval 2 f", row("approval", 2, own)),
        ("refund 1 f", row("refund", 1, own)),
    ];
    for (key, definition) in &all {
        bench.create(NewRun { definition: definition.clone(), ..new_run(key) }).await?;
    }
    let claim = |definitions| Claim::new(worker_id("w1"), bench.ticks(5), 9, definitions);
    let mut lines = Vec::new();
    for (name, definition) in &all {
        let claimed = bench.store.claim(claim(vec![definition.clone()])).await?;
        lines.push(format!("{name}: {}", claimed.iter().filter(|claimed| claimed.row.key == *name).count()));
    }
    let every = all.iter().map(|(_, definition)| definition.clone()).collect();
    lines.push(format!("all again: {}", bench.store.claim(claim(every)).await?.len()));
    Ok(lines)
}

async fn duplicate_definition(bench: &Bench) -> Lines {
    bench.create(new_run("order-1")).await?;
    let claim = Claim::new(worker_id("w1"), bench.ticks(5), 9, vec![definition(), definition()]);
    let claimed = bench.store.claim(claim).await?;
    let fences = join(claimed.iter().map(|claimed| format!("fence {}", claimed.row.fence)), " ");
    Ok(vec![format!("claimed {}", claimed.len()), fences])
}

async fn concurrent(bench: &Bench) -> Lines {
    bench.commit((0..96).map(|number| Write::Create(new_run(&format!("order-{number}")))).collect()).await?;
    let worker = |bench: Bench, number: u32| async move {
        let mut all = Vec::new();
        loop {
            let claimed = bench.claim_for(&format!("w{number}"), 3, 500).await?;
            if claimed.is_empty() {
                return Ok(all);
            }
            all.extend(claimed.into_iter().map(|claimed| claimed.row));
        }
    };
    let rows = bench.concurrently(16, worker).await?.concat();
    let runs: BTreeSet<RunId> = rows.iter().map(|row| row.run).collect();
    let first_fence = rows.iter().all(|row| row.fence == 1);
    Ok(vec![format!("{} claims of {} runs", rows.len(), runs.len()), format!("all with fence 1 {first_fence}")])
}
