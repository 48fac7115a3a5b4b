//! Lease renewal and expiry.

use super::bench::{Bench, Lines, Result};
use super::requests::{new_run, release, signal, transition, worker_id};
use saga_model::decide::State;
use saga_store::{Due, Write};

super::cases! {
    "a renewal extends all leases of its worker and no others", extends =>
        ["w1 has 2", "nothing claimed", "claimed c fence 2"];
    "a renewal returns each run's fence and last inbox number", returned_leases =>
        ["fence 1 inbox 0", "fence 1 inbox 2"];
    "a renewal neither returns nor changes a lease that another worker has taken over", taken_over =>
        ["claimed a fence 2", "w1 has 1", "w2 has 1", "running length 1 fence 2 leased due later claims 2"];
    "a released or ended run is not renewed", released => ["w1 has 0"];
    "an expired lease is renewed if no other worker has claimed the run", expired => ["w1 has 1", "nothing claimed"];
    "a renewal by an unknown worker returns nothing and does not enroll it", unknown => ["w9 has 0", "0 workers"];
    "a renewed lease starts at the renewal, not at the end of the old lease", from_now =>
        ["starts at the renewal true"];
    "a claim reports when the run became due and which worker lost it", history =>
        ["no previous worker, due since it was created true", "w1 lost it, due since its lease ended true"];
}

async fn renew(bench: &Bench, worker: &str) -> Result<String> {
    let held = bench.store.renew(&worker_id(worker), bench.ticks(5)).await?;
    Ok(format!("{worker} has {}", held.len()))
}

async fn extends(bench: &Bench) -> Lines {
    for (key, worker) in [("a", "w1"), ("b", "w1"), ("c", "w2")] {
        bench.leased(key, worker).await?;
    }
    bench.advance(3).await;
    let held = renew(bench, "w1").await?;
    let early = bench.claim_all("w3").await?;
    Ok(vec![held, early, bench.wait_and_claim(3, "w3").await?])
}

async fn returned_leases(bench: &Bench) -> Lines {
    let first = bench.leased("a", "w1").await?;
    let second = bench.leased("b", "w1").await?;
    bench.write_each(vec![Write::Post(signal(second)); 2]).await?;
    let held = bench.store.renew(&worker_id("w1"), bench.ticks(5)).await?;
    let leases = [first, second].into_iter().filter_map(|run| held.iter().find(|lease| lease.run == run));
    Ok(leases.map(|lease| format!("fence {} inbox {}", lease.fence, lease.inbox_last)).collect())
}

async fn taken_over(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    let taken = bench.wait_and_claim(5, "w2").await?;
    bench.leased("b", "w1").await?;
    Ok(vec![taken, renew(bench, "w1").await?, renew(bench, "w2").await?, bench.summary(run).await?])
}

async fn history(bench: &Bench) -> Lines {
    let run = bench.insert(new_run("a")).await?;
    let mut since = bench.store.run(run).await?.map(|row| row.created);
    bench.advance(1).await;
    let mut lines = Vec::new();
    for (worker, event) in [("w1", "it was created"), ("w2", "its lease ended")] {
        let claimed = bench.claim(worker, 1).await?;
        let Some(claimed) = claimed.first() else { return Ok(vec!["nothing claimed".to_owned()]) };
        let previous = match &claimed.lost_by {
            None => "no previous worker",
            Some(worker) if *worker == worker_id("w1") => "w1 lost it",
            Some(_) => "another lost it",
        };
        lines.push(format!("{previous}, due since {event} {}", Some(claimed.due) == since));
        since = claimed.row.due;
        bench.advance(5).await;
    }
    Ok(lines)
}

async fn released(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.append(release(run, Due::Now)).await?;
    bench.append(transition(bench.leased("b", "w1").await?, State::Completed)).await?;
    Ok(vec![renew(bench, "w1").await?])
}

async fn expired(bench: &Bench) -> Lines {
    bench.leased("a", "w1").await?;
    bench.advance(7).await;
    Ok(vec![renew(bench, "w1").await?, bench.claim_all("w2").await?])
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
    let due = bench.due(run).await?;
    let within = due.is_some_and(|due| due >= before.plus(bench.ticks(2)) && due <= after.plus(bench.ticks(2)));
    Ok(vec![format!("starts at the renewal {within}")])
}
