//! Tenants take turns at a shared limit.

use super::service::{Site, pass};
use super::slow_store::limited;
use saga_core::Settings;
use saga_core::store::{Store, TenantLimits};
use saga_core::time::seconds;
use saga_faults::wait_until;
use serde_json::Value;

/// Starts runs whose calls have the name of their tenant. An empty name means no tenant.
async fn start(site: &Site, tenant: &str, count: usize) {
    for _ in 0..count {
        let start = site.client.start(limited(tenant.to_owned()));
        let start = if tenant.is_empty() { start } else { start.tenant(tenant) };
        start.await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn small_tenant_waits_behind_at_most_twice_the_limit() {
    for (large, small, workers, tenants) in [
        ("large", "small", 1, TenantLimits::none()),
        ("", "small", 3, TenantLimits::none()),
        ("large", "", 1, TenantLimits::each(20)),
    ] {
        let (site, mut engines, mut settings) = (Site::new(), Vec::new(), Settings::default());
        settings.tenants = tenants;
        for _ in 0..workers {
            engines.push(site.worker().saga::<limited>().settings(settings.clone()).start().await.unwrap());
        }
        start(&site, large, 200).await;
        pass(5).await;
        let before = site.service.total();
        // In paused time, a worker would find the run of a client only after some seconds.
        let run = engines[0].start(limited(small.to_owned()));
        let run = if small.is_empty() { run } else { run.tenant(small) };
        run.await.unwrap();
        wait_until!(site.service.count(small) == 1, seconds = 100);
        let passed = site.service.log().iter().position(|name| name == small).unwrap() - before;
        assert!(passed <= 10, "`{small}` waited behind {passed} calls of `{large}`");
    }
}

/// In the second case, there are more tenants than a worker reads from the stored queue at once.
#[tokio::test(start_paused = true)]
async fn tenants_with_backlogs_get_equal_shares() {
    for (tenants, each) in [(3, 100), (50, 8)] {
        let site = Site::new();
        let _engine = site.worker().saga::<limited>().start().await.unwrap();
        let names = Vec::from_iter((0..tenants).map(|number| "t".repeat(number)));
        for name in &names {
            start(&site, name, each).await;
        }
        pass(5).await;
        let before = site.service.total();
        wait_until!(site.service.total() >= before + 150, seconds = 40);
        let log = &site.service.log()[before..before + 150];
        let shares = Vec::from_iter(names.iter().map(|name| log.iter().filter(|call| *call == name).count()));
        assert!(shares.iter().all(|share| share.abs_diff(150 / tenants) <= 2), "{shares:?}");
    }
}

/// Release 0.1.3 deletes each register under `limit-queue ` that it would not have written itself, and its run then
/// waits for an hour. The places that it writes do not name their tenant.
#[tokio::test(start_paused = true)]
async fn queue_is_shared_with_workers_that_know_no_tenants() {
    let site = Site::new();
    let registers = site.store.registers().unwrap();
    let first = site.worker().saga::<limited>().start().await.unwrap();
    start(&site, "acme", 40).await;
    start(&site, "", 40).await;
    pass(2).await;
    first.stop(seconds(5)).await;

    let mut rewritten = 0;
    for (name, text) in registers.registers_from("limit-queue", 1_000).await.unwrap() {
        if !name.starts_with("limit-queue") {
            break;
        }
        let mut place: Value = serde_json::from_str(&text).unwrap();
        place.as_object_mut().unwrap().retain(|field, _| field != "tenant");
        let (since, run) = (place["since"].as_i64().unwrap(), place["run"].as_str().unwrap());
        let old_name = format!("limit-queue 4 pool - 2 {since:020} {run} {} {}", place["fence"], place["inbox_seen"]);
        if name.starts_with("limit-queue ") {
            assert_eq!((name, text), (old_name, place.to_string()));
        } else if rewritten < 10 {
            assert!(registers.swap_register(&name, Some(text), None).await.unwrap());
            assert!(registers.swap_register(&old_name, None, Some(place.to_string())).await.unwrap());
            rewritten += 1;
        }
    }
    assert_eq!(rewritten, 10);
    let _second = site.worker().saga::<limited>().start().await.unwrap();
    wait_until!(site.service.total() == 80, seconds = 30);
}
