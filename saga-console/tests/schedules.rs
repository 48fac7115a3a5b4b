//! The schedule pages.

use crate::shapes::{shapes, trip};
use crate::shop::{Act, get, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::cron;
use saga_core::operator::{OperatorAction, Role};
use saga_core::time::seconds;
use saga_faults::{wait_for, wait_until};

#[tokio::test]
async fn schedules_list_five_times_and_backfills_need_an_admins_confirmation() {
    let shop = shop().await;
    let times = cron!("0 9 1 1 *", "Asia/Tokyo", skipped = Skip, repeated = First);
    let schedule = shop.engine.schedule("<i>a&b", times, reminder("a".to_owned())).await.unwrap();
    let (list, page) = (get(&shop.app, "vera viewer", "/schedules").await.text, "/schedules/one?name=%3Ci%3Ea%26b");
    assert!(list.matches("09:00:00+09:00").count() == 5 && list.contains(page) && !list.contains("<i>"), "{list}");
    post(&shop.app, "adam admin", page, &[("action", "pause"), ("why", "stocktaking")]).await.location();
    let backfill = |confirm| {
        [("action", "backfill"), ("why", "x"), ("from", "2020-01-01"), ("to", "2022-01-01"), ("confirm", confirm)]
    };
    assert_eq!(post(&shop.app, "vera viewer", page, &backfill("3")).await.status, StatusCode::FORBIDDEN);
    assert!(post(&shop.app, "adam admin", page, &backfill("")).await.text.contains("The period has 3 scheduled times"));
    post(&shop.app, "adam admin", page, &backfill("3")).await.location();
    assert_eq!(schedule.status().await.unwrap().backlog, 3);
    post(&shop.app, "adam admin", page, &[("action", "delete"), ("why", "x"), ("confirm", "delete")]).await.location();
    assert_eq!(get(&shop.app, "vera viewer", page).await.status, StatusCode::NOT_FOUND);
    let refused: Vec<bool> = shop.audit_records().await.iter().map(|entry| entry.refused.is_some()).collect();
    assert_eq!(refused, [false, true, false, false]);
}

#[tokio::test]
async fn a_schedule_names_each_cause_that_holds_it_up() {
    let shop = shop().await;
    let admin = shop.operator("adam", Role::Admin);
    let schedule = shop.engine.schedule("r", cron!("0 9 1 1 *", "UTC"), reminder("a".to_owned())).await.unwrap();
    let state = async || admin.schedule_view(schedule.status().await.unwrap()).await.unwrap().to_string();
    let becomes = async |expected: &str, is_a_warning: bool| {
        wait_until!(state().await == expected, seconds = 10, "expected {expected:?}, found {:?}", state().await);
        let warnings = is_a_warning.then(|| format!("schedule `r`: {expected}"));
        assert_eq!(admin.warnings().await.unwrap(), Vec::from_iter(warnings));
    };
    becomes("active", false).await;
    admin.pause("reminder", 3, "typo").await.unwrap();
    becomes("held up because reminder v3 is paused by adam: typo", true).await;
    schedule.run_now().await.unwrap();
    let run = wait_for!(schedule.status().await.unwrap().open_run, seconds = 10);
    let by_run = |state: &str| format!("held up by run {run}, which {state}");
    becomes(&by_run("cannot continue while reminder v3 is paused by adam: typo"), true).await;
    admin.resume("reminder", 3, "fixed").await.unwrap();
    becomes("active", false).await;
    schedule.run_now().await.unwrap();
    becomes(&by_run("has not ended yet (sleeps); 1 run is overdue"), false).await;
    admin.perform(&OperatorAction::PauseRun { run }, "a test").await.unwrap().unwrap();
    becomes(&by_run("is paused; 1 run is overdue"), true).await;
    admin.perform(&OperatorAction::ResumeRun { run }, "a test").await.unwrap().unwrap();
    becomes(&by_run("has not ended yet (sleeps); 1 run is overdue"), false).await;
    assert!(shop.engine.stop(seconds(5)).await);
    becomes(&by_run("cannot continue, because no running worker has reminder v3; 1 run is overdue"), true).await;
}

#[tokio::test]
async fn a_schedule_names_the_child_in_review_that_holds_up_its_run() {
    let shapes = shapes().await;
    shapes.remote.script("release", &[Act::Refuse]);
    let schedule = shapes.engine.schedule("t", cron!("0 9 1 1 *", "UTC"), trip()).await.unwrap();
    shapes.remote.script("book", &[Act::Apply, Act::Apply, Act::Refuse]);
    schedule.run_now().await.unwrap();
    let run = wait_for!(schedule.status().await.unwrap().open_run, seconds = 10);
    let warning = wait_for!(shapes.admin.warnings().await.unwrap().pop(), seconds = 10);
    let child = shapes.admin.run(run, false).await.unwrap().steps[1].view.child.unwrap();
    let cause = format!("waits for its child, run {child}, which is in review");
    assert_eq!(warning, format!("schedule `t`: held up by run {run}, which {cause}"));
}
