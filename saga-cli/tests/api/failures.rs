//! Values that only a worker can reject, and runs whose journal cannot be read.

use super::idempotency::keyed;
use super::{assert_problem, ok, short_search, worker};
use crate::company::sagas::seating;
use crate::company::{ADMIN, Company};
use saga_core::store::Store;
use saga_faults::wait_until;
use saga_sqlite::rusqlite::Connection;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_value_is_reported_to_its_sender_and_in_the_audit_list() {
    let company = Company::open().await;
    let run = company.review(company.engine.start(seating()).await.unwrap().id()).await.run;
    let answer = |seat: u32| format!(r#"POST /v1/runs/{run}/answers/Seat {{"value":{seat},"reason":"r"}}"#);
    assert_problem(&keyed(&company.api, ADMIN, "first", &answer(13)).await, 409, "not-carried-out");
    assert_eq!(keyed(&company.api, ADMIN, "second", &answer(7)).await.json()["result"], "carried_out");
    assert_problem(&keyed(&company.api, ADMIN, "first", &answer(13)).await, 409, "not-carried-out");
    assert_eq!(keyed(&company.api, ADMIN, "second", &answer(7)).await.json()["result"], "carried_out");

    let _worker = worker(&company).settings(short_search()).saga::<seating>().start().await.unwrap();
    let ask = |wait: u32| format!(r#"POST /v1/runs/{run}/requests/Move {{"value":13,"wait":{wait}}}"#);
    assert_eq!(ok(&company, "program/operator//", &ask(0)).await["reply"]["state"], "pending");
    let reply = ok(&company, ADMIN, &ask(30)).await["reply"].clone();
    assert!(reply["state"] == "unanswered" && reply["reason"].to_string().contains("discarded"), "{reply}");
    let discarded = ok(&company, ADMIN, &format!("GET /v1/runs/{run}")).await["discarded_signals"].clone();
    assert!(discarded[0].to_string().contains("Move that adam sent") && discarded[1].is_null(), "{discarded}");
    let inbox = company.store.inbox(run, 0, 9).await.unwrap();
    assert_eq!(Vec::from_iter(inbox.iter().map(|item| item.by.as_str())), ["program"], "newer code may read it");

    for list in [company.page(ADMIN, "GET /audit").await, company.command(ADMIN, "audit list")] {
        assert_eq!(
            list.text.matches("the saga cannot read").count() - list.text.matches("=\"the saga").count(),
            2,
            "{list:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_effects_of_a_damaged_run_are_unknown_and_not_absent() {
    let company = Company::open().await;
    let run = company.in_doubt("", "a", 100).await.run;
    wait_until!(company.store.run(run).await.unwrap().unwrap().worker.is_none());
    let damage = "UPDATE saga_journal SET body = x'7b' WHERE kind = 'review_opened'";
    assert_eq!(Connection::open(company.path("company.db")).unwrap().execute(damage, []).unwrap(), 1);
    let cancel = format!(r#"POST /v1/runs/{run}/cancel {{"reason":"r","dry_run":true}}"#);
    let plan = ok(&company, ADMIN, &cancel).await["plan"].clone();
    assert!(plan["effects"] == json!([]) && plan["effects_unknown"].is_string(), "{plan}");
    let page = company.page(ADMIN, &format!("GET /runs/{run}/reviews/1")).await.text;
    assert!(page.contains("Effects may remain") && !page.contains("No effects remain"), "{page}");
}
