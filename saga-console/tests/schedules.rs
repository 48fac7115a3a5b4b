//! The schedule pages.

use crate::shop::{get, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::cron;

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
