//! A priority moves a run ahead of a backlog, passes to the runs that it starts, and starves nobody.

use super::service::{Site, pass, request};
use saga_core::operator::{OperatorClient, Role};
use saga_core::time::seconds;
use saga_core::{PlainFailure, Priority, RunId, Saga, child, continue_as_new, saga, sleep, start_detached};
use saga_faults::{person, wait_until};

#[saga(version = 1, owner = "ops")]
pub async fn export(cx: &mut Saga, name: String) -> Result<(), PlainFailure> {
    request(cx, &name, 1_000).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops", priority = low)]
pub async fn campaign(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, export("child".into())).await?;
    start_detached(cx, export("detached".into())).await;
    Ok(())
}

#[saga(version = 1, owner = "ops", allow(detached_pivot))]
pub async fn planner(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, campaign()).await?;
    Ok(())
}

#[saga(version = 1, owner = "ops")]
pub async fn ticker(cx: &mut Saga, turn: u32) -> Result<(), PlainFailure> {
    sleep(cx, seconds(10)).await;
    continue_as_new(cx, ticker(turn + 1)).await
}

/// Returns the saga and the priority of each run in the store, sorted.
async fn priorities(site: &Site) -> Vec<(String, Option<Priority>)> {
    let mut found = Vec::new();
    let runs: Vec<RunId> = site.all_runs().await;
    for run in runs {
        let run = site.client.inspect(run).await.unwrap();
        found.push((run.saga.clone(), run.priority()));
    }
    found.sort();
    found
}

#[tokio::test(start_paused = true)]
async fn high_priority_passes_a_backlog_of_the_same_saga_and_tenant() {
    let site = Site::new();
    let _engine = site.worker().saga::<export>().start().await.unwrap();
    site.start(2_000, |_| export("bulk".into())).await;
    wait_until!(site.service.total() >= 200);
    let before = site.service.total();
    site.client.start(export("urgent".into())).priority(Priority::High).await.unwrap();
    wait_until!(site.service.count("urgent") == 1, seconds = 60);
    let passed = site.service.log().iter().position(|name| name == "urgent").unwrap() - before;
    assert!(passed <= 128, "{passed} runs passed it");
}

#[tokio::test(start_paused = true)]
async fn each_priority_gets_a_share_of_a_busy_worker() {
    let site = Site::new();
    for priority in Priority::ALL {
        for _ in 0..1_000 {
            site.client.start(export(priority.to_string())).priority(*priority).await.unwrap();
        }
    }
    let _engine = site.worker().saga::<export>().start().await.unwrap();
    wait_until!(site.service.total() >= 730);
    let first = &site.service.log()[..730];
    let [high, normal, low] = ["high", "normal", "low"].map(|name| first.iter().filter(|it| *it == name).count());
    assert!(high >= 620 && (70..=90).contains(&normal) && (8..=12).contains(&low), "{high}, {normal}, {low}");
}

#[tokio::test(start_paused = true)]
async fn start_overrides_the_declared_priority_and_descendants_inherit_it() {
    use Priority::{High, Low, Normal};
    for (given, of_planner, of_others) in
        [(None, None, Low), (Some(High), Some(High), High), (Some(Normal), Some(Normal), Normal)]
    {
        let site = Site::new();
        let engine = site.worker().saga::<planner>().saga::<campaign>().saga::<export>().start().await.unwrap();
        let start = engine.start(planner());
        let start = if let Some(priority) = given { start.priority(priority) } else { start };
        start.await.unwrap();
        pass(10).await;
        let others = ["campaign", "export", "export"].map(|saga| (saga.to_owned(), Some(of_others)));
        assert_eq!(priorities(&site).await, [&others[..], &[("planner".to_owned(), of_planner)]].concat());
    }
}

#[tokio::test(start_paused = true)]
async fn later_turns_of_a_delayed_run_keep_its_priority() {
    let site = Site::new();
    let _engine = site.worker().saga::<ticker>().start().await.unwrap();
    site.client.start(ticker(1)).key("clock").after(seconds(5)).priority(Priority::Low).await.unwrap();
    pass(60).await;
    let current = site.client.find::<ticker>("clock").await.unwrap().unwrap();
    let run = site.client.inspect(current.id()).await.unwrap();
    assert_eq!((run.turn > 2, run.priority()), (true, Some(Priority::Low)));
}

#[tokio::test(start_paused = true)]
async fn restarted_run_keeps_its_priority() {
    let site = Site::new();
    let engine = site.worker().saga::<export>().start().await.unwrap();
    let old = engine.start(export("first".into())).priority(Priority::High).await.unwrap();
    assert!(matches!(old.outcome().await.unwrap(), saga_core::RunOutcome::Completed(_)));
    let operator = OperatorClient::new(site.store.clone()).operator(person("ada", Role::Admin));
    operator.start_again(old.id(), r#"{"name":"second"}"#, None, "a typo").await.unwrap().unwrap();
    assert_eq!(priorities(&site).await, vec![("export".to_owned(), Some(Priority::High)); 2]);
}
