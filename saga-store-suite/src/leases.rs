//! Renewals: what a worker still has, and for how long.

use super::bench::{Bench, append, new_run, signal, worker_id};
use saga_store::{Append, Due, LeaseAction, StoreError, Write};

type Lines = Result<Vec<String>, StoreError>;

super::cases! {
    "a renewal prolongs all leases of the worker and of nobody else", prolongs =>
        ["w1 has 2", "nothing claimed", "claimed c fence 2"];
    "a renewal answers with fence and inbox", answers => ["fence 1 inbox 0", "fence 1 inbox 2"];
    "a run that was taken over is missing from the renewal, and its new lease is untouched", taken_over =>
        ["claimed a fence 2", "w1 has 1", "w2 has 1", "running length 1 fence 2 leased due later claims 2"];
    "a run that was released or has ended is not renewed", released => ["w1 has 0"];
    "a lease that has ended and that nobody took is renewed", not_taken => ["w1 has 1", "nothing claimed"];
    "who never had anything renews nothing and is not listed", unknown => ["w9 has 0", "0 workers"];
    "a lease counts from the renewal, not from the last end", from_now => ["true"];
    "a claim says since when the run was due, and which worker had lost it", history =>
        ["nobody had it, due since it was created true", "w1 lost it, due since its lease ended true"];
}

async fn renew(bench: &Bench, worker: &str) -> Result<String, StoreError> {
    let held = bench.store.renew(&worker_id(worker), bench.ticks(5)).await?;
    Ok(format!("{worker} has {}", held.len()))
}

async fn prolongs(bench: &Bench) -> Lines {
    for (key, worker) in [("a", "w1"), ("b", "w1"), ("c", "w2")] {
        bench.leased(key, worker).await?;
    }
    bench.pass(3).await;
    let held = renew(bench, "w1").await?;
    let early = bench.claimed("w3").await?;
    bench.pass(3).await;
    Ok(vec![held, early, bench.claimed("w3").await?])
}

async fn answers(bench: &Bench) -> Lines {
    let first = bench.leased("a", "w1").await?;
    let second = bench.leased("b", "w1").await?;
    for _ in 0..2 {
        bench.write(Write::Post(signal(second))).await?;
    }
    let held = bench.store.renew(&worker_id("w1"), bench.ticks(5)).await?;
    let of = |run| held.iter().find(|lease| lease.run == run);
    let words =
        |run| of(run).map_or_else(String::new, |lease| format!("fence {} inbox {}", lease.fence, lease.inbox_last));
    Ok(vec![words(first), words(second)])
}

async fn taken_over(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.pass(5).await;
    let taken = bench.claimed("w2").await?;
    bench.leased("b", "w1").await?;
    let lines = [renew(bench, "w1").await?, renew(bench, "w2").await?];
    Ok(vec![taken, lines[0].clone(), lines[1].clone(), bench.head(run).await?])
}

async fn history(bench: &Bench) -> Lines {
    let new = new_run("a");
    let run = new.run;
    bench.write(Write::Create(new)).await?;
    let created = bench.store.run(run).await?.map(|row| row.created);
    bench.pass(1).await;
    let mut lines = Vec::new();
    let mut since = created;
    for (worker, what) in [("w1", "it was created"), ("w2", "its lease ended")] {
        let claimed = bench.claim(worker, 1).await?;
        let Some(claimed) = claimed.first() else { return Ok(vec!["nothing claimed".to_owned()]) };
        let had = match &claimed.lost_by {
            None => "nobody had it",
            Some(had) if *had == worker_id("w1") => "w1 lost it",
            Some(_) => "another lost it",
        };
        lines.push(format!("{had}, due since {what} {}", Some(claimed.due) == since));
        since = claimed.row.due;
        bench.pass(5).await;
    }
    Ok(lines)
}

async fn released(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.write(Write::Append(Append { then: LeaseAction::Release(Due::Now), ..append(run, 1) })).await?;
    let ended = bench.leased("b", "w1").await?;
    let end = Append { head: super::bench::head_in(saga_model::decide::State::Completed), ..append(ended, 1) };
    bench.write(Write::Append(end)).await?;
    Ok(vec![renew(bench, "w1").await?])
}

async fn not_taken(bench: &Bench) -> Lines {
    bench.leased("a", "w1").await?;
    bench.pass(7).await;
    Ok(vec![renew(bench, "w1").await?, bench.claimed("w2").await?])
}

async fn unknown(bench: &Bench) -> Lines {
    let held = renew(bench, "w9").await?;
    Ok(vec![held, format!("{} workers", bench.store.workers().await?.len())])
}

async fn from_now(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let before = bench.store.now().await?;
    bench.store.renew(&worker_id("w1"), bench.ticks(2)).await?;
    let after = bench.store.now().await?;
    let due = bench.store.run(run).await?.and_then(|row| row.due);
    let within = due.is_some_and(|due| due >= before.plus(bench.ticks(2)) && due <= after.plus(bench.ticks(2)));
    Ok(vec![within.to_string()])
}
