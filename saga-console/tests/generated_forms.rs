//! Forms generated from types (answers, signals and run inputs), and discrepancy reviews.

use crate::events::{self, Discount, Table, Verdict, haggle, party, seat};
use crate::shop::{get, path, post, shop};
use axum::http::StatusCode;
use saga_core::journal::Discrepancy;
use saga_core::operator::Role;
use saga_core::{RunId, RunOutcome};
use saga_faults::wait_until;

#[tokio::test]
async fn an_answer_is_validated_per_field_and_reaches_the_run() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    let review = shop.open_review(run.id()).await;
    let page = get(&shop.app, "anna operator", &path(&review, "")).await;
    for expected in [
        "Verdict: answer wanted",
        "Can the kitchen cook",
        "Rents ovens",
        "How many cooks it takes.",
        "The deposit is paid back.",
    ] {
        assert!(page.text.contains(expected), "{expected}: {}", page.text);
    }
    assert!(!page.text.contains("Applied: "));
    assert!(get(&shop.app, "eve viewer", "/reviews?reason=answer_wanted").await.text.contains(&path(&review, "")));

    let (to, seen, remark) =
        (path(&review, "/answer"), page.hidden("seen"), "</textarea><script>x</script>\r\nno nuts");
    let form = |cooks, ovens, why| {
        let own = [
            ("action", "answer"),
            ("seen", &*seen),
            ("why", why),
            ("value", "Accepted"),
            ("value.Accepted.remark", remark),
        ];
        [&own[..], &[("value.Accepted.cooks", cooks), ("value.Accepted.rents_ovens", ovens)]].concat()
    };
    let wrong = post(&shop.app, "anna operator", &to, &form("300", "", "asked the chef")).await;
    assert_eq!(wrong.status, StatusCode::UNPROCESSABLE_ENTITY);
    for kept in [
        "marked 2 fields",
        "from 0 to 255",
        "must be yes or no",
        "value=\"300\"",
        "value=\"Accepted\" checked",
        "&lt;script&gt;",
        "asked the chef",
    ] {
        assert!(wrong.text.contains(kept), "{kept}: {}", wrong.text);
    }
    assert!(!wrong.text.contains("<script>x"));
    assert!(post(&shop.app, "anna operator", &to, &form("3", "no", " ")).await.text.contains("say why"));

    let done = post(&shop.app, "anna operator", &to, &form("3", "no", "asked the chef")).await;
    let verdict = Verdict::Accepted { cooks: 3, rents_ovens: false, remark: Some(remark.replace('\r', "")) };
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Some(verdict)));
    assert!(get(&shop.app, "anna operator", done.location()).await.text.contains("The run received the answer."));
    let record = shop.audit_records().await.pop().unwrap().deed;
    assert_eq!((&*record.actor.id, &*record.action, &*record.why), ("anna", "answer", "asked the chef"));
    let late = post(&shop.app, "bert operator", &to, &form("4", "no", "me too")).await;
    assert!(late.status == StatusCode::CONFLICT && late.text.contains("anna was first"), "{}", late.text);
}

#[tokio::test]
async fn a_two_person_answer_needs_approval_and_cannot_be_bypassed() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(haggle()).await.unwrap();
    let review = shop.open_review(run.id()).await;
    let form =
        |percent| [("action", "answer"), ("signal", "Discount"), ("value.percent", percent), ("why", "regulars")];
    let bypass = post(&shop.app, "anna approver", &format!("/runs/{}/signal", run.id()), &form("10")).await;
    assert!(bypass.text.contains("needs two people"), "{}", bypass.text);
    let wrong = post(&shop.app, "anna approver", &path(&review, "/answer"), &form("-1")).await;
    assert!(wrong.status == StatusCode::UNPROCESSABLE_ENTITY && wrong.text.contains("from 0 to 255"), "{}", wrong.text);
    post(&shop.app, "anna approver", &path(&review, "/answer"), &form("10")).await.location();

    let page = get(&shop.app, "bert approver", &path(&review, "")).await;
    assert!(page.text.contains("The answer is") && page.text.contains("percent&quot;:10"), "{}", page.text);
    let agree = [("proposed", &*page.hidden("proposed")), ("seen", &*page.hidden("seen")), ("confirm", "agree")];
    assert_eq!(post(&shop.app, "anna approver", &path(&review, "/approve"), &agree).await.status, StatusCode::CONFLICT);
    post(&shop.app, "bert approver", &path(&review, "/approve"), &agree).await.location();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Some(Discount { percent: 10 })));
}

#[tokio::test]
async fn starts_and_signals_are_scoped_to_the_tenant() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let start = async |tenant, customer, cents| {
        let form = [
            ("value.customer", customer),
            ("value.cents", cents),
            ("key", "june"),
            ("tenant", tenant),
            ("why", "by phone"),
        ];
        post(&shop.app, "anna operator", "/sagas/party/1/start", &form).await
    };
    let wrong = start("north", "<script>x", "12.50").await;
    assert_eq!(wrong.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(wrong.text.contains("&lt;script&gt;x") && wrong.text.contains("value=\"north\""), "{}", wrong.text);
    let mut runs: Vec<RunId> = Vec::new();
    for tenant in ["north", "south"] {
        runs.push(start(tenant, "Lind", "1250").await.location().trim_start_matches("/runs/").parse().unwrap());
    }
    assert_eq!(start("north", "Sato", "1").await.status, StatusCode::CONFLICT, "a key starts one run");
    assert_eq!(get(&shop.app, "anna operator", "/sagas/party/2/start").await.status, StatusCode::NOT_FOUND);

    let (north, south) = (shop.open_review(runs[0]).await, shop.open_review(runs[1]).await);
    assert_eq!((&*north.tenant, &*south.tenant), ("north", "south"));
    let send = async |signal| {
        let form = [("signal", signal), ("value", "Declined"), ("value.Declined", "closed"), ("why", "by mail")];
        post(&shop.app, "anna operator", "/runs/north%2Fjune/signal", &form).await
    };
    assert!(send("Other").await.text.contains("there are Verdict"));
    send("Verdict").await.location();
    let outcome = engine.run::<party>(north.run).await.unwrap().outcome().await.unwrap();
    assert_eq!(outcome, RunOutcome::Completed(Some(Verdict::Declined("closed".to_owned()))));
    assert_eq!(shop.open_review(south.run).await.length, south.length, "the other tenant's run still waits");
}

#[tokio::test]
async fn a_discrepancy_can_be_marked_as_corrected() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    run.send(Verdict::Declined("no".to_owned())).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let anna = shop.operator("anna", Role::Operator);
    let effect = anna.effect(&anna.run(run.id(), false).await.unwrap().steps[1].key).await.unwrap().unwrap();
    assert!(
        anna.dispute(&effect, Discrepancy::OnlyHere, "<i>not on the statement", "June").await.unwrap().is_accepted()
    );
    let review = shop.open_review(run.id()).await;
    let page = get(&shop.app, "anna operator", &path(&review, "")).await;
    assert!(page.text.contains("Mark as corrected") && page.text.contains("&lt;i&gt;not on"), "{}", page.text);
    assert!(!page.text.contains("undone by hand"));
    let form = [
        ("action", "mark_undone"),
        ("seen", &*page.hidden("seen")),
        ("why", "charged by hand"),
        ("confirm", "put right"),
    ];
    let done = post(&shop.app, "anna operator", &path(&review, "/decide"), &form).await;
    wait_until!(
        get(&shop.app, "anna operator", done.location()).await.text.contains("Marked as corrected."),
        seconds = 10
    );
}

#[tokio::test]
async fn a_value_that_the_worker_rejects_leaves_the_run_waiting() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(seat()).await.unwrap();
    let review = shop.open_review(run.id()).await;
    let seen = review.length.to_string();
    let form = |table| [("signal", "Table"), ("value", table), ("seen", &*seen), ("why", "free")];
    let sent = post(&shop.app, "anna operator", &path(&review, "/answer"), &form("0")).await;
    wait_until!(
        get(&shop.app, "anna operator", sent.location()).await.text.contains("the review is still open"),
        seconds = 30
    );
    post(&shop.app, "anna operator", &format!("/runs/{}/signal", run.id()), &form("0")).await.location();
    post(&shop.app, "anna operator", &format!("/runs/{}/signal", run.id()), &form("4")).await.location();
    wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 30, "{:?}", run.status().await);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Some(Table(4))));
}
