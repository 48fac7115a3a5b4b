//! Time: the store's clock is authoritative, arithmetic saturates, and times in a journal never decrease.

use super::bench::{Bench, LEASE, Lines, Result};
use super::requests::{append, definition, entry, new_run, release, signal, worker_id};
use saga_model::run::Timestamp;
use saga_store::{Append, Claim, Clock, Due, LeaseAction, NewRun, Write};
use std::collections::BTreeSet;
use std::time::Duration;

super::cases! {
    "writes are timestamped by the store's clock", store_clock =>
        ["created at the store's time true", "appended at the store's time true", "posted at the store's time true"];
    "all entries of an append share one time, which is the run's update time", one_time =>
        ["3 entries, 1 times", "equals the update time true"];
    "the latest possible timestamp is stored exactly", latest =>
        ["9999-12-31T23:59:59.999999Z", "9999-12-31T23:59:59.999999Z", "nothing claimed"];
    "a due time outside the supported range is clamped", out_of_range =>
        ["1970-01-01T00:00:00.000000Z", "1970-01-01T00:00:00.000000Z", "9999-12-31T23:59:59.999999Z",
         "9999-12-31T23:59:59.999999Z"];
    "a delay of `Duration::MAX` saturates", maximum_delay => ["9999-12-31T23:59:59.999999Z", "nothing claimed"];
    "a lease of `Duration::MAX` saturates", maximum_lease =>
        ["9999-12-31T23:59:59.999999Z", "9999-12-31T23:59:59.999999Z"];
    "a delay is stored to the microsecond", microsecond => ["exact true"];
    "runs that are due in the far future block no others", far_future => ["claimed z fence 1"];
    #[clock] "journal times do not decrease when the clock is set back", steps_back =>
        ["ordered true", "the last is not before the first true"];
    #[clock] "setting the clock back neither ends nor shortens a lease", steps_back_leases =>
        ["nothing claimed", "appended", "nothing claimed", "claimed a fence 2"];
    #[clock] "setting the clock forward expires leases", jumps_ahead => ["claimed a fence 2", "stale fence 1"];
    #[clock] "a clock outside the supported range is clamped", clock_out_of_range =>
        ["9999-12-31T23:59:59.999999Z", "created", "9999-12-31T23:59:59.999999Z", "appended", "claimed a fence 2"];
}

async fn store_clock(bench: &Bench) -> Lines {
    let new = bench.new_leased("a", "w1", LEASE);
    let (run, mut lines) = (new.run, Vec::new());
    for (name, write) in [
        ("created", Write::Create(new)),
        ("appended", Write::Append(append(run, 1))),
        ("posted", Write::Post(signal(run))),
    ] {
        let before = bench.store.now().await?;
        let at = bench.write_time(write).await?;
        let after = bench.store.now().await?;
        lines.push(format!("{name} at the store's time {}", before <= at && at <= after));
        bench.advance(1).await;
    }
    Ok(lines)
}

async fn one_time(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.advance(1).await;
    let at = bench.write_time(Write::Append(Append { entries: vec![entry("{}"); 3], ..append(run, 1) })).await?;
    let entries = bench.store.journal(run, 1, 9).await?;
    let times: BTreeSet<_> = entries.iter().map(|entry| entry.at).collect();
    let updated = bench.store.run(run).await?.map(|row| row.updated);
    Ok(vec![
        format!("{} entries, {} times", entries.len(), times.len()),
        format!("equals the update time {}", updated == Some(at) && times.contains(&at)),
    ])
}

fn show(due: Option<Timestamp>) -> String {
    due.map_or_else(|| "never".to_owned(), |due| due.to_string())
}

/// Creates a run with this due time, and returns the stored one.
async fn create_due(bench: &Bench, key: &str, due: Due) -> Result<String> {
    let run = bench.insert(NewRun { then: LeaseAction::Release(due), ..new_run(key) }).await?;
    Ok(show(bench.due(run).await?))
}

async fn latest(bench: &Bench) -> Lines {
    let created = create_due(bench, "a", Due::At(Timestamp::LATEST)).await?;
    let run = bench.leased("b", "w1").await?;
    bench.append(release(run, Due::At(Timestamp::LATEST))).await?;
    Ok(vec![created, show(bench.due(run).await?), bench.claim_all("w1").await?])
}

async fn out_of_range(bench: &Bench) -> Lines {
    let mut lines = Vec::new();
    for (key, at) in [("a", i64::MIN), ("b", -9_246_182_400_000_000), ("c", Timestamp::LATEST.0 + 1), ("d", i64::MAX)] {
        lines.push(create_due(bench, key, Due::At(Timestamp(at))).await?);
    }
    Ok(lines)
}

async fn maximum_delay(bench: &Bench) -> Lines {
    Ok(vec![create_due(bench, "a", Due::After(Duration::MAX)).await?, bench.claim_all("w1").await?])
}

async fn maximum_lease(bench: &Bench) -> Lines {
    bench.create(new_run("a")).await?;
    let claim = Claim::new(worker_id("w1"), Duration::MAX, 1, vec![definition()]);
    let claimed = bench.store.claim(claim).await?.pop().and_then(|claimed| claimed.row.due);
    bench.store.renew(&worker_id("w1"), Duration::MAX).await?;
    let renewed = bench.store.find("", "a").await?.and_then(|row| row.due);
    Ok(vec![show(claimed), show(renewed)])
}

async fn microsecond(bench: &Bench) -> Lines {
    let delay = Duration::from_micros(86_400_000_001);
    let new = NewRun { then: LeaseAction::Release(Due::After(delay)), ..new_run("a") };
    let run = new.run;
    let at = bench.write_time(Write::Create(new)).await?;
    Ok(vec![format!("exact {}", bench.due(run).await? == Some(at.plus(delay)))])
}

async fn far_future(bench: &Bench) -> Lines {
    create_due(bench, "a", Due::After(Duration::MAX)).await?;
    create_due(bench, "b", Due::At(Timestamp(i64::MAX))).await?;
    create_due(bench, "z", Due::Now).await?;
    Ok(vec![bench.claim_all("w1").await?])
}

fn set_clock_back(bench: &Bench, by: Duration) {
    if let Some(clock) = &bench.clock {
        let by = i64::try_from(by.as_micros()).unwrap_or(0);
        clock.set(Timestamp(Clock::now(clock).0 - by));
    }
}

async fn steps_back(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    bench.append(append(run, 1)).await?;
    set_clock_back(bench, Duration::from_secs(3_600));
    bench.append(append(run, 2)).await?;
    bench.advance(1).await;
    bench.append(append(run, 3)).await?;
    let times: Vec<Timestamp> = bench.store.journal(run, 0, 9).await?.iter().map(|entry| entry.at).collect();
    let ends = times.first() <= times.last() && times.len() == 4;
    Ok(vec![format!("ordered {}", times.is_sorted()), format!("the last is not before the first {ends}")])
}

async fn steps_back_leases(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    set_clock_back(bench, bench.ticks(50));
    let early = bench.claim_all("w2").await?;
    let appended = bench.append(append(run, 1)).await?;
    let still = bench.wait_and_claim(54, "w2").await?;
    Ok(vec![early, appended, still, bench.wait_and_claim(1, "w2").await?])
}

async fn jumps_ahead(bench: &Bench) -> Lines {
    let run = bench.leased("a", "w1").await?;
    Ok(vec![bench.wait_and_claim(100_000, "w2").await?, bench.append(append(run, 1)).await?])
}

async fn clock_out_of_range(bench: &Bench) -> Lines {
    if let Some(clock) = &bench.clock {
        clock.set(Timestamp(i64::MAX));
    }
    let new = bench.new_leased("a", "w1", LEASE);
    let run = new.run;
    let now = bench.store.now().await?.to_string();
    let created = bench.create(new).await?;
    let due = show(bench.due(run).await?);
    Ok(vec![now, created, due, bench.append(append(run, 1)).await?, bench.claim_all("w2").await?])
}
