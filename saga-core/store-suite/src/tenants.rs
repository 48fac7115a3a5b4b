//! Tenants: separate keys, round-robin claims, and concurrency limits.

use super::bench::{Bench, LEASE, Lines, Result};
use super::format::join_or;
use super::requests::{append, definition, new_run, release, worker_id};
use saga_store::{Append, Claim, DefinitionRow, Due, NewRun, Page, RelatedWrite, RunFilter, TenantLimits, Write};
use std::collections::BTreeMap;

super::cases! {
    "keys are unique per tenant", keys =>
        ["created", "created", "created", "existing order-1", "key taken, other input", "`a` `b` `` none"];
    "a tenant's name has at most 255 bytes and no control characters", names =>
        ["created", "a tenant: bad text", "a tenant: bad text", "1 runs"];
    "runs can be filtered by tenant", listed => ["a2 a1", "b1", "0", "a2 0 b1 a1"];
    "a child's key is unique within the child's tenant", child => ["appended", "rejected", "a: c"];
    "tenants are served round-robin, each in order of due time", round_robin => ["a1 b1 0 a2", "b2 a3 a4", "a5"];
    "the round-robin wraps around after the last tenant", wraps_around => ["a1", "b1", "0", "a2", "b2", "a3"];
    "one tenant's backlog does not delay another tenant's new run", not_starved => ["z1", "a1 a2"];
    "the round-robin spans all definitions", definitions => ["a1 b1 a2 b2", "a3", "nothing"];
    "a tenant has no more leases than its limit", limited => ["a1 b1 a2", "nothing", "nothing", "a3", "nothing"];
    "an expired lease does not count towards the limit", expired_lease => ["a1", "nothing", "a2"];
    "a tenant's limit spans all definitions and workers", shared_limit => ["a1", "nothing", "nothing"];
    "a tenant can have its own limit, including 0", own_limit => ["0 big1 small1 big2", "stopped1"];
    "concurrent claims together do not exceed a tenant's limit", concurrent =>
        ["all 40 claimed", "at most 3 at once true"];
}

fn tenant_run(tenant: &str, key: &str) -> NewRun {
    NewRun { tenant: tenant.to_owned(), ..new_run(key) }
}

/// Returns a run whose tenant is its key without the trailing digits.
fn keyed(key: &str) -> NewRun {
    tenant_run(key.trim_end_matches(char::is_numeric), key)
}

fn refund() -> DefinitionRow {
    DefinitionRow { saga: "a refund".to_owned(), ..definition() }
}

fn refund_run(key: &str) -> NewRun {
    NewRun { definition: refund(), ..keyed(key) }
}

/// Returns a claim with a long lease, which starts at the first tenant and has no tenant limits.
fn request(bench: &Bench, worker: &str, limit: u32) -> Claim {
    Claim::new(worker_id(worker), bench.ticks(LEASE * 10), limit, vec![definition(), refund()])
}

async fn claimed_keys(bench: &Bench, claim: Claim) -> Result<String> {
    Ok(join_or(bench.store.claim(claim).await?.iter().map(|claimed| &claimed.row.key), " ", "nothing"))
}

/// Claims as `w1`, starting with the tenant that follows `after`.
async fn claim_after(bench: &Bench, after: &str, limit: u32) -> Result<String> {
    claimed_keys(bench, Claim { after: after.to_owned(), ..request(bench, "w1", limit) }).await
}

/// Claims with the same concurrency limit for every tenant.
async fn claim_limited(bench: &Bench, worker: &str, per_tenant: u32) -> Result<String> {
    claimed_keys(bench, Claim { limits: TenantLimits::each(per_tenant), ..request(bench, worker, 9) }).await
}

/// Suspends a run under its current fence.
async fn suspend(bench: &Bench, tenant: &str, key: &str) -> Result<String> {
    let Some(row) = bench.store.find(tenant, key).await? else { return Ok("no run".to_owned()) };
    bench.append(Append { fence: row.fence, length: row.length, ..release(row.run, Due::Never) }).await
}

async fn keys(bench: &Bench) -> Lines {
    let runs = ["", "a", "b", "a"].map(|tenant| tenant_run(tenant, "order-1"));
    let mut lines = bench.write_each(runs.map(Write::Create)).await?;
    lines.push(bench.create(NewRun { input_digest: "another".to_owned(), ..tenant_run("b", "order-1") }).await?);
    let mut found = Vec::new();
    for tenant in ["a", "b", "", "c"] {
        let row = bench.store.find(tenant, "order-1").await?;
        found.push(row.map_or("none".to_owned(), |row| format!("`{}`", row.tenant)));
    }
    lines.push(found.join(" "));
    Ok(lines)
}

async fn names(bench: &Bench) -> Lines {
    let runs = [tenant_run("Ünïcode & spaces", "1"), tenant_run("a\u{0}", "2"), tenant_run(&"a".repeat(256), "3")];
    let mut lines = bench.write_each(runs.map(Write::Create)).await?;
    lines.push(bench.run_count().await?);
    Ok(lines)
}

async fn listed(bench: &Bench) -> Lines {
    bench.create_in_order(["a1", "b1", "0", "a2"].map(keyed)).await?;
    let mut lines = Vec::new();
    for tenant in [Some("a"), Some("b"), Some(""), None] {
        lines.push(bench.keys(RunFilter { tenant: tenant.map(str::to_owned), ..RunFilter::default() }).await?);
    }
    Ok(lines)
}

async fn child(bench: &Bench) -> Lines {
    let parent = bench.leased("p", "w1").await?;
    bench.create(tenant_run("", "c")).await?;
    let mut lines = Vec::new();
    for (length, tenant) in [(1, "a"), (2, "")] {
        let start = RelatedWrite::Begin(Box::new(tenant_run(tenant, "c")));
        lines.push(bench.append(Append { relatives: vec![start], ..append(parent, length) }).await?);
    }
    let child = bench.store.find("a", "c").await?;
    lines.push(child.map_or("none".to_owned(), |row| format!("{}: {}", row.tenant, row.key)));
    Ok(lines)
}

async fn round_robin(bench: &Bench) -> Lines {
    bench.create_in_order(["a1", "a2", "a3", "a4", "a5", "b1", "b2", "0"].map(keyed)).await?;
    Ok(vec![claim_after(bench, "", 4).await?, claim_after(bench, "a", 3).await?, claim_after(bench, "", 9).await?])
}

async fn wraps_around(bench: &Bench) -> Lines {
    bench.create_in_order(["a1", "a2", "a3", "b1", "b2", "0"].map(keyed)).await?;
    let mut lines = Vec::new();
    for after in ["", "a", "b", "", "a", "b"] {
        lines.push(claim_after(bench, after, 1).await?);
    }
    Ok(lines)
}

async fn not_starved(bench: &Bench) -> Lines {
    bench.create_in_order((1..=40).map(|number| keyed(&format!("a{number}"))).chain([keyed("z1")])).await?;
    Ok(vec![claim_after(bench, "a", 1).await?, claim_after(bench, "z", 2).await?])
}

async fn definitions(bench: &Bench) -> Lines {
    let unclaimed = NewRun { definition: DefinitionRow { saga: "another".to_owned(), ..definition() }, ..keyed("c1") };
    bench
        .create_in_order([keyed("a1"), refund_run("a2"), keyed("a3"), refund_run("b1"), keyed("b2"), unclaimed])
        .await?;
    Ok(vec![claim_after(bench, "", 4).await?, claim_after(bench, "", 9).await?, claim_after(bench, "", 9).await?])
}

async fn limited(bench: &Bench) -> Lines {
    bench.create_in_order(["a1", "a2", "a3", "a4", "b1"].map(keyed)).await?;
    let mut lines = Vec::new();
    for worker in ["w1", "w1", "w2"] {
        lines.push(claim_limited(bench, worker, 2).await?);
    }
    suspend(bench, "a", "a1").await?;
    lines.extend([claim_limited(bench, "w2", 2).await?, claim_limited(bench, "w1", 1).await?]);
    Ok(lines)
}

async fn expired_lease(bench: &Bench) -> Lines {
    bench.create_in_order(["a1", "a2"].map(keyed)).await?;
    let mut lines = vec![claim_limited(bench, "w1", 1).await?, claim_limited(bench, "w1", 1).await?];
    bench.advance(LEASE * 10).await;
    lines.push(claim_limited(bench, "w1", 1).await?);
    Ok(lines)
}

async fn shared_limit(bench: &Bench) -> Lines {
    bench.create_in_order([keyed("a1"), refund_run("a2")]).await?;
    let claim = |worker| claim_limited(bench, worker, 1);
    Ok(vec![claim("w1").await?, claim("w1").await?, claim("w2").await?])
}

async fn own_limit(bench: &Bench) -> Lines {
    bench.create_in_order(["0", "small1", "small2", "big1", "big2", "stopped1"].map(keyed)).await?;
    let claim = |limits| claimed_keys(bench, Claim { limits, after: "z".to_owned(), ..request(bench, "w1", 9) });
    let limits = || TenantLimits::each(1).and("big", 2);
    Ok(vec![claim(limits().and("stopped", 0)).await?, claim(limits()).await?])
}

/// Claims and suspends runs until none is left. Returns the number of claims, and the highest number of leases seen for
/// one tenant.
async fn drain(bench: Bench, worker: u32) -> Result<(usize, u32)> {
    let (mut claims, mut peak) = (0, 0);
    for _ in 0..400 {
        let claim = Claim::new(worker_id(&format!("w{worker}")), bench.ticks(9_000), 9, vec![definition()]);
        let claimed = bench.store.claim(Claim { limits: TenantLimits::each(3), ..claim }).await?;
        let rows = bench.store.list(RunFilter::default(), Page::first(99)).await?;
        let mut leases = BTreeMap::new();
        for row in rows.iter().filter(|row| row.worker.is_some()) {
            *leases.entry(&row.tenant).or_insert(0) += 1;
        }
        peak = leases.into_values().max().unwrap_or(0).max(peak);
        claims += claimed.len();
        for claimed in claimed {
            suspend(&bench, &claimed.row.tenant, &claimed.row.key).await?;
        }
        if rows.iter().all(|row| row.due.is_none()) {
            break;
        }
    }
    Ok((claims, peak))
}

async fn concurrent(bench: &Bench) -> Lines {
    let runs = (0..20).flat_map(|number| ["a", "b"].map(|tenant| tenant_run(tenant, &format!("{tenant}{number}"))));
    bench.commit(runs.map(Write::Create).collect()).await?;
    let results = bench.concurrently(8, drain).await?;
    let claims: usize = results.iter().map(|(claims, _)| claims).sum();
    let within_limit = results.iter().all(|(_, peak)| *peak <= 3);
    Ok(vec![format!("all {claims} claimed"), format!("at most 3 at once {within_limit}")])
}
