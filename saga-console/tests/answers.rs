//! The forms that are made from types: answers, signals and starts. And the review about a discrepancy.

use crate::events::{self, Discount, Table, Verdict, haggle, party, seat};
use crate::shop::{get, path, post, shop};
use axum::http::StatusCode;
use saga_core::journal::Discrepancy;
use saga_core::operator::Role;
use saga_core::{RunId, RunOutcome};
use saga_faults::wait_until;

#[tokio::test]
async fn an_answer_is_checked_beside_its_fields_and_reaches_the_run() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    let review = shop.question(run.run()).await;
    let page = get(&shop.app, "anna operator", &path(&review, "")).await;
    for words in [
        "Verdict: answer wanted",
        "Can the kitchen cook",
        "Rents ovens",
        "How many cooks it takes.",
        "The deposit is paid back.",
    ] {
        assert!(page.text.contains(words), "{words}: {}", page.text);
    }
    assert!(!page.text.contains("It is applied"));
    assert!(get(&shop.app, "eve viewer", "/questions?reason=answer_wanted").await.text.contains(&path(&review, "")));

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
        "has to be yes or no",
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
    assert!(get(&shop.app, "anna operator", done.to()).await.text.contains("The run has the answer."));
    let deed = shop.record().await.pop().unwrap().deed;
    assert_eq!((&*deed.actor.id, &*deed.action, &*deed.why), ("anna", "answer", "asked the chef"));
    let late = post(&shop.app, "bert operator", &to, &form("4", "no", "me too")).await;
    assert!(late.status == StatusCode::CONFLICT && late.text.contains("anna was first"), "{}", late.text);
}

#[tokio::test]
async fn an_answer_that_needs_two_waits_for_the_second_and_has_no_way_around() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(haggle()).await.unwrap();
    let review = shop.question(run.run()).await;
    let form =
        |percent| [("action", "answer"), ("signal", "Discount"), ("value.percent", percent), ("why", "regulars")];
    let around = post(&shop.app, "anna approver", &format!("/runs/{}/signal", run.run()), &form("10")).await;
    assert!(around.text.contains("needs two people"), "{}", around.text);
    let wrong = post(&shop.app, "anna approver", &path(&review, "/answer"), &form("-1")).await;
    assert!(wrong.status == StatusCode::UNPROCESSABLE_ENTITY && wrong.text.contains("from 0 to 255"), "{}", wrong.text);
    post(&shop.app, "anna approver", &path(&review, "/answer"), &form("10")).await.to();

    let page = get(&shop.app, "bert approver", &path(&review, "")).await;
    assert!(page.text.contains("The answer is") && page.text.contains("percent&quot;:10"), "{}", page.text);
    let agree = [("proposed", &*page.hidden("proposed")), ("seen", &*page.hidden("seen")), ("confirm", "agree")];
    assert_eq!(post(&shop.app, "anna approver", &path(&review, "/approve"), &agree).await.status, StatusCode::CONFLICT);
    post(&shop.app, "bert approver", &path(&review, "/approve"), &agree).await.to();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Some(Discount { percent: 10 })));
}

#[tokio::test]
async fn a_run_is_started_for_its_tenant_and_gets_its_own_signal() {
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
        runs.push(start(tenant, "Lind", "1250").await.to().trim_start_matches("/runs/").parse().unwrap());
    }
    assert_eq!(start("north", "Sato", "1").await.status, StatusCode::CONFLICT, "a key starts one run");
    assert_eq!(get(&shop.app, "anna operator", "/sagas/party/2/start").await.status, StatusCode::NOT_FOUND);

    let (north, south) = (shop.question(runs[0]).await, shop.question(runs[1]).await);
    assert_eq!((&*north.tenant, &*south.tenant), ("north", "south"));
    let send = async |signal| {
        let form = [("signal", signal), ("value", "Declined"), ("value.Declined", "closed"), ("why", "by mail")];
        post(&shop.app, "anna operator", "/runs/north%2Fjune/signal", &form).await
    };
    assert!(send("Other").await.text.contains("there are Verdict"));
    send("Verdict").await.to();
    let outcome = engine.run::<party>(north.run).await.unwrap().outcome().await.unwrap();
    assert_eq!(outcome, RunOutcome::Completed(Some(Verdict::Declined("closed".to_owned()))));
    assert_eq!(shop.question(south.run).await.length, south.length, "the other tenant's run still waits");
}

#[tokio::test]
async fn a_discrepancy_is_put_right_in_its_own_words() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(party("Lind".to_owned(), 500)).await.unwrap();
    run.send(Verdict::Declined("no".to_owned())).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let anna = shop.operator("anna", Role::Operator);
    let effect = anna.effect(&anna.run(run.run(), false).await.unwrap().steps[1].key).await.unwrap().unwrap();
    assert!(
        anna.dispute(&effect, Discrepancy::OnlyHere, "<i>not on the statement", "June").await.unwrap().is_accepted()
    );
    let review = shop.question(run.run()).await;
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
        get(&shop.app, "anna operator", done.to()).await.text.contains("Recorded: it is put right."),
        seconds = 10
    );
}

#[tokio::test]
async fn a_value_that_only_the_code_can_refuse_leaves_the_run_waiting() {
    let shop = shop().await;
    let engine = events::engine(shop.store.clone(), &shop.remote).await;
    let run = engine.start(seat()).await.unwrap();
    let review = shop.question(run.run()).await;
    let seen = review.length.to_string();
    let form = |table| [("signal", "Table"), ("value", table), ("seen", &*seen), ("why", "free")];
    let sent = post(&shop.app, "anna operator", &path(&review, "/answer"), &form("0")).await;
    wait_until!(
        get(&shop.app, "anna operator", sent.to()).await.text.contains("the review is still open"),
        seconds = 30
    );
    post(&shop.app, "anna operator", &format!("/runs/{}/signal", run.run()), &form("0")).await.to();
    post(&shop.app, "anna operator", &format!("/runs/{}/signal", run.run()), &form("4")).await.to();
    wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 30, "{:?}", run.status().await);
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(Some(Table(4.try_into().unwrap()))));
}
