//! The pages of schedules.

use crate::shop::{get, post, reminder, shop};
use axum::http::StatusCode;
use saga_core::cron;

#[tokio::test]
async fn a_schedule_shows_five_times_and_a_backfill_needs_its_number_and_an_admin() {
    let shop = shop().await;
    let times = cron!("0 9 1 1 *", "Asia/Tokyo", skipped = Skip, repeated = First);
    let schedule = shop.engine.schedule("<i>a&b", times, reminder("a".to_owned())).await.unwrap();
    let (list, page) = (get(&shop.app, "vera viewer", "/schedules").await.text, "/schedules/one?name=%3Ci%3Ea%26b");
    assert!(list.matches("09:00:00+09:00").count() == 5 && list.contains(page) && !list.contains("<i>"), "{list}");
    post(&shop.app, "adam admin", page, &[("action", "pause"), ("why", "stocktaking")]).await.to();
    let backfill = |confirm| {
        [("action", "backfill"), ("why", "x"), ("from", "2020-01-01"), ("to", "2022-01-01"), ("confirm", confirm)]
    };
    assert_eq!(post(&shop.app, "vera viewer", page, &backfill("3")).await.status, StatusCode::FORBIDDEN);
    assert!(post(&shop.app, "adam admin", page, &backfill("")).await.text.contains("The period has 3 times"));
    post(&shop.app, "adam admin", page, &backfill("3")).await.to();
    assert_eq!(schedule.status().await.unwrap().backlog, 3);
    post(&shop.app, "adam admin", page, &[("action", "delete"), ("why", "x"), ("confirm", "delete")]).await.to();
    assert_eq!(get(&shop.app, "vera viewer", page).await.status, StatusCode::NOT_FOUND);
    let refused: Vec<bool> = shop.record().await.iter().map(|entry| entry.refused.is_some()).collect();
    assert_eq!(refused, [false, true, false, false]);
}
