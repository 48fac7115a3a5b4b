//! Tenants: their keys are their own, each gets its turn, and none gets more at once than it may.

use super::bench::{Bench, append, definition, new_run, worker_id};
use saga_store::{
    Append, Claim, DefinitionRow, Due, LeaseAction, NewRun, Page, RelatedWrite, RunFilter, StoreError, TenantLimits,
    Write,
};
use std::collections::BTreeMap;

type Lines = Result<Vec<String>, StoreError>;

super::cases! {
    "a key belongs to its tenant", keys =>
        ["created", "created", "created", "existing order-1", "key taken, other input", "a b - none"];
    "a tenant has a name or none", names => ["created", "a tenant: bad text", "a tenant: bad text", "1 runs"];
    "runs are listed by tenant", listed => ["a2 a1", "b1", "0", "a2 0 b1 a1"];
    "a child is of its own tenant too", child => ["appended", "rejected", "a: c"];
    "each tenant gets one in turn, oldest due first", in_turn => ["a1 b1 0 a2", "b2 a3 a4", "a5"];
    "turns go around", around => ["a1", "b1", "0", "a2", "b2", "a3"];
    "a tenant that came long after another's backlog is served next", not_starved => ["z1", "a1 a2"];
    "turns are counted over all definitions", definitions => ["a1 b1 a2 b2", "a3", "nothing"];
    "a tenant gets no more at once than it may", limited => ["a1 b1 a2", "nothing", "nothing", "a3", "nothing"];
    "a lease that has ended does not count", lease_over => ["a1", "nothing", "a2"];
    "limits hold over all definitions and workers", limit_of_all => ["a1", "nothing", "nothing"];
    "a tenant may be named: with more, or with nothing", named => ["0 big1 small1 big2", "stopped1"];
    "claimers at the same time do not pass a limit together", concurrent => ["all 40 claimed", "at most 3 at once true"];
}

fn of(tenant: &str, key: &str) -> NewRun {
    NewRun { tenant: tenant.to_owned(), ..new_run(key) }
}

/// Creates runs a tick apart, so that it is told which has been due for longer. The tenant is what stands before the number.
async fn create(bench: &Bench, keys: &[&str]) -> Result<(), StoreError> {
    for key in keys {
        bench.write(Write::Create(of(key.trim_end_matches(char::is_numeric), key))).await?;
        bench.pass(1).await;
    }
    Ok(())
}

fn refund() -> DefinitionRow {
    DefinitionRow { saga: "a refund".to_owned(), ..definition() }
}

struct Asked {
    worker: &'static str,
    limit: u32,
    after: &'static str,
    limits: TenantLimits,
}

/// By `w1`, from the first tenant on, nobody limited.
fn asked(limit: u32) -> Asked {
    Asked { worker: "w1", limit, after: "", limits: TenantLimits::none() }
}

/// The keys of what is claimed.
async fn claim(bench: &Bench, asked: Asked) -> Result<String, StoreError> {
    let Asked { worker, limit, after, limits } = asked;
    let definitions = vec![definition(), refund()];
    let claim = Claim::new(worker_id(worker), bench.ticks(super::bench::LEASE * 10), limit, definitions);
    let got = bench.store.claim(Claim { after: after.to_owned(), limits, ..claim }).await?;
    let keys: Vec<String> = got.into_iter().map(|claimed| claimed.row.key).collect();
    Ok(if keys.is_empty() { "nothing".to_owned() } else { keys.join(" ") })
}

/// Gives a run back, at rest, as whoever claimed it once.
async fn release(bench: &Bench, tenant: &str, key: &str) -> Result<String, StoreError> {
    let Some(row) = bench.store.find(tenant, key).await? else { return Ok("no run".to_owned()) };
    let then = LeaseAction::Release(Due::Never);
    bench.write(Write::Append(Append { then, fence: row.fence, ..append(row.run, row.length) })).await
}

async fn keys(bench: &Bench) -> Lines {
    let mut lines = Vec::new();
    let again = NewRun { input_digest: "another".to_owned(), ..of("b", "order-1") };
    for new in [of("", "order-1"), of("a", "order-1"), of("b", "order-1"), of("a", "order-1"), again] {
        lines.push(bench.write(Write::Create(new)).await?);
    }
    let mut found = Vec::new();
    for tenant in ["a", "b", "", "c"] {
        let row = bench.store.find(tenant, "order-1").await?;
        found
            .push(row.map_or("none".to_owned(), |row| if row.tenant.is_empty() { "-".to_owned() } else { row.tenant }));
    }
    lines.push(found.join(" "));
    Ok(lines)
}

async fn names(bench: &Bench) -> Lines {
    let mut lines = Vec::new();
    for (key, tenant) in [("1", "Ünïcode & spaces"), ("2", "a\u{0}"), ("3", &"a".repeat(256))] {
        lines.push(bench.write(Write::Create(of(tenant, key))).await?);
    }
    let runs = bench.store.list(RunFilter::default(), Page::first(9)).await?;
    lines.push(format!("{} runs", runs.len()));
    Ok(lines)
}

async fn listed(bench: &Bench) -> Lines {
    create(bench, &["a1", "b1", "0", "a2"]).await?;
    let mut lines = Vec::new();
    for tenant in [Some("a"), Some("b"), Some(""), None] {
        let filter = RunFilter { tenant: tenant.map(str::to_owned), ..RunFilter::default() };
        let rows = bench.store.list(filter, Page::first(9)).await?;
        lines.push(rows.into_iter().map(|row| row.key).collect::<Vec<_>>().join(" "));
    }
    Ok(lines)
}

async fn child(bench: &Bench) -> Lines {
    let parent = bench.leased("p", "w1").await?;
    bench.write(Write::Create(of("", "c"))).await?;
    let mut lines = Vec::new();
    for (length, tenant) in [(1, "a"), (2, "")] {
        let relatives = vec![RelatedWrite::Begin(Box::new(of(tenant, "c")))];
        let answer = bench.write(Write::Append(Append { relatives, ..append(parent, length) })).await?;
        lines.push(answer.split(':').next().unwrap_or_default().to_owned());
    }
    let child = bench.store.find("a", "c").await?;
    lines.push(child.map_or("none".to_owned(), |row| format!("{}: {}", row.tenant, row.key)));
    Ok(lines)
}

async fn in_turn(bench: &Bench) -> Lines {
    create(bench, &["a1", "a2", "a3", "a4", "a5", "b1", "b2", "0"]).await?;
    let mut lines = vec![claim(bench, asked(4)).await?];
    lines.push(claim(bench, Asked { after: "a", ..asked(3) }).await?);
    lines.push(claim(bench, asked(9)).await?);
    Ok(lines)
}

async fn around(bench: &Bench) -> Lines {
    create(bench, &["a1", "a2", "a3", "b1", "b2", "0"]).await?;
    let mut lines = Vec::new();
    for after in ["", "a", "b", "", "a", "b"] {
        lines.push(claim(bench, Asked { after, ..asked(1) }).await?);
    }
    Ok(lines)
}

async fn not_starved(bench: &Bench) -> Lines {
    let backlog: Vec<String> = (1..=40).map(|number| format!("a{number}")).collect();
    create(bench, &backlog.iter().map(String::as_str).collect::<Vec<_>>()).await?;
    create(bench, &["z1"]).await?;
    Ok(vec![
        claim(bench, Asked { after: "a", ..asked(1) }).await?,
        claim(bench, Asked { after: "z", ..asked(2) }).await?,
    ])
}

async fn definitions(bench: &Bench) -> Lines {
    for (tenant, key, definition) in [
        ("a", "a1", definition()),
        ("a", "a2", refund()),
        ("a", "a3", definition()),
        ("b", "b1", refund()),
        ("b", "b2", definition()),
        ("c", "c1", DefinitionRow { saga: "another".to_owned(), ..definition() }),
    ] {
        bench.write(Write::Create(NewRun { definition, ..of(tenant, key) })).await?;
        bench.pass(1).await;
    }
    Ok(vec![claim(bench, asked(4)).await?, claim(bench, asked(9)).await?, claim(bench, asked(9)).await?])
}

async fn limited(bench: &Bench) -> Lines {
    create(bench, &["a1", "a2", "a3", "a4", "b1"]).await?;
    let limited = |worker| Asked { worker, limits: TenantLimits::each(2), ..asked(9) };
    let mut lines = vec![claim(bench, limited("w1")).await?, claim(bench, limited("w1")).await?];
    lines.push(claim(bench, limited("w2")).await?);
    release(bench, "a", "a1").await?;
    lines.push(claim(bench, limited("w2")).await?);
    lines.push(claim(bench, Asked { limits: TenantLimits::each(1), ..asked(9) }).await?);
    Ok(lines)
}

async fn lease_over(bench: &Bench) -> Lines {
    create(bench, &["a1", "a2"]).await?;
    let limited = || Asked { limits: TenantLimits::each(1), ..asked(9) };
    let mut lines = vec![claim(bench, limited()).await?, claim(bench, limited()).await?];
    bench.pass(super::bench::LEASE * 10).await;
    lines.push(claim(bench, limited()).await?);
    Ok(lines)
}

async fn limit_of_all(bench: &Bench) -> Lines {
    for (key, definition) in [("a1", definition()), ("a2", refund())] {
        bench.write(Write::Create(NewRun { definition, ..of("a", key) })).await?;
        bench.pass(1).await;
    }
    let limited = |worker| Asked { worker, limits: TenantLimits::each(1), ..asked(9) };
    Ok(vec![claim(bench, limited("w1")).await?, claim(bench, limited("w1")).await?, claim(bench, limited("w2")).await?])
}

async fn named(bench: &Bench) -> Lines {
    create(bench, &["0", "small1", "small2", "big1", "big2", "stopped1"]).await?;
    let limits = || TenantLimits::each(1).and("big", 2).and("stopped", 0);
    let first = claim(bench, Asked { limits: limits(), after: "z", ..asked(9) }).await?;
    let small_stays = TenantLimits::each(1).and("big", 2);
    Ok(vec![first, claim(bench, Asked { limits: small_stays, after: "z", ..asked(9) }).await?])
}

async fn concurrent(bench: &Bench) -> Lines {
    let creates =
        (0..20).flat_map(|number| ["a", "b"].map(|tenant| Write::Create(of(tenant, &format!("{tenant}{number}")))));
    bench.commit(creates.collect()).await?;
    let claimers: Vec<_> = (0..8)
        .map(|number| {
            let bench = bench.clone();
            tokio::spawn(async move {
                let (mut got, mut most) = (0, 0);
                for _ in 0..400 {
                    let claim = Claim::new(worker_id(&format!("w{number}")), bench.ticks(9_000), 9, vec![definition()]);
                    let claim = Claim { limits: TenantLimits::each(3), ..claim };
                    let claimed = bench.store.claim(claim).await?;
                    let rows = bench.store.list(RunFilter::default(), Page::first(99)).await?;
                    let mut leased = BTreeMap::new();
                    for row in rows.iter().filter(|row| row.worker.is_some()) {
                        *leased.entry(&row.tenant).or_insert(0) += 1;
                    }
                    most = leased.into_values().max().unwrap_or(0).max(most);
                    for claimed in claimed {
                        got += 1;
                        release(&bench, &claimed.row.tenant, &claimed.row.key).await?;
                    }
                    if rows.iter().all(|row| row.due.is_none()) {
                        break;
                    }
                }
                Ok::<_, StoreError>((got, most))
            })
        })
        .collect();
    let (mut all, mut at_once) = (0, 0);
    for claimer in claimers {
        let (got, most) = claimer.await.map_err(|error| StoreError::Unavailable(error.to_string()))??;
        all += got;
        at_once = at_once.max(most);
    }
    Ok(vec![format!("all {all} claimed"), format!("at most 3 at once {}", at_once <= 3)])
}
