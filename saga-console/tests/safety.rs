//! Safety properties of the console, based on bugs reported for similar products. The tests call the router directly,
//! because a page could hide an action that the server still allows.

use crate::shop::{self, Act, get, path, payout, post, reminder, send, shop};
use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use saga_core::CancelResult;
use saga_core::operator::Role;
use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::audit::{AuditEntry, AuditFilter};
use saga_core::store::{OperatorStore, Page, TransactionalStore};
use saga_faults::wait_until;
use saga_sqlite::SqliteTransaction;
use std::time::Duration;

#[tokio::test]
async fn every_action_of_a_viewer_is_refused_and_audited() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let run = format!("/runs/{}", review.run);
    let seen = review.length.to_string();
    let mut attempts = Vec::new();
    for action in saga_core::journal::Action::ALL {
        let form = vec![("action", action.name()), ("seen", &seen), ("why", "x"), ("output", "1"), ("owner", "x")];
        attempts.push((path(&review, "/decide"), form));
    }
    for suffix in ["/answer", "/approve", "/withdraw", "/assign", "/note"] {
        attempts.push((path(&review, suffix), vec![("why", "x"), ("to", "eve")]));
    }
    // Take the forms of the run's page from the page itself, so that a new one is covered.
    let page = get(&shop.app, "ada admin", &run).await.text;
    let start = format!("method=\"post\" action=\"{run}");
    let forms: Vec<&str> = page.split(&start).skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert!(["/cancel", "/note", "/pause"].iter().all(|form| forms.contains(form)), "{forms:?}");
    for suffix in forms.into_iter().chain(["/restart", "/signal", "/resume", "/rewind"]) {
        attempts.push((format!("{run}{suffix}"), vec![("why", "x"), ("inputs", "{}"), ("to", "0"), ("seen", "2")]));
    }
    for saga in ["/sagas/pause", "/sagas/resume"] {
        attempts.push((saga.to_owned(), vec![("saga", "dinner"), ("version", "1"), ("why", "x")]));
    }
    for action in ["retry", "skip"] {
        let message = "019b4264-0000-7000-8000-000000000000";
        attempts.push(("/messages".to_owned(), vec![("message", message), ("action", action), ("why", "x")]));
    }
    for path in ["/batches", "/purge", "/sagas/dinner/1/start"] {
        attempts.push((path.to_owned(), vec![("why", "x")]));
    }
    for (path, form) in &attempts {
        let response = post(&shop.app, "eve viewer", path, form).await;
        assert_eq!(response.status, StatusCode::FORBIDDEN, "{path}: {}", response.text);
        assert!(response.text.contains("as viewer you may not"), "{path}: {}", response.text);
    }
    assert_eq!(get(&shop.app, "eve viewer", "/audit").await.status, StatusCode::FORBIDDEN);
    assert_eq!(get(&shop.app, "eve viewer", "/audit.jsonl").await.status, StatusCode::FORBIDDEN);
    let record = shop.audit_records().await;
    assert_eq!(record.len(), attempts.len() + 2);
    assert!(record.iter().all(|entry| entry.deed.actor.id == "eve" && entry.refused.is_some()));
    assert_eq!(shop.open_review(review.run).await.length, review.length, "nothing happened to the run");
    // The page explains why actions are unavailable, and hides payloads.
    let page = get(&shop.app, "eve viewer", &path(&review, "")).await;
    assert!(page.text.contains("that takes the role operator") && !page.text.contains("name=\"confirm\""));
    assert!(
        !page.text.contains("18000")
            && get(&shop.app, "anna operator", &path(&review, "")).await.text.contains("18000")
    );
}

#[tokio::test]
async fn anonymous_and_cross_site_requests_are_rejected() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let anonymous = send(&shop.app, Request::get("/runs").body(Body::empty()).unwrap()).await;
    assert_eq!(anonymous.status, StatusCode::UNAUTHORIZED);
    assert!(!anonymous.text.contains("dinner"));
    let note = |name: &'static str, value: &'static str| {
        let request = Request::post(path(&review, "/note")).header("x-from", "anna operator").header("host", "ops");
        request.header(name, value).body(Body::from("why=x")).unwrap()
    };
    for (name, value) in [("sec-fetch-site", "cross-site"), ("origin", "https://evil"), ("x-nothing", "said")] {
        assert_eq!(send(&shop.app, note(name, value)).await.status, StatusCode::FORBIDDEN, "{name} {value}");
    }
    assert!(shop.audit_records().await.is_empty());
    assert_eq!(send(&shop.app, note("origin", "https://ops")).await.status, StatusCode::SEE_OTHER);
    let page = get(&shop.app, "anna operator", "/").await;
    let policy = page.headers["content-security-policy"].to_str().unwrap();
    assert!(
        policy.contains("default-src 'none'")
            && policy.contains("frame-ancestors 'none'")
            && !policy.contains("unsafe")
    );
    assert_eq!(
        (&page.headers["cache-control"], &page.headers["x-content-type-options"]),
        (&"no-store".parse().unwrap(), &"nosniff".parse().unwrap())
    );
    assert!(!page.text.contains("style=") && !page.text.contains("onclick"), "the CSP would block inline code");
}

#[tokio::test]
async fn the_loser_of_concurrent_decisions_sees_who_was_first() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let form = [("action", "retry"), ("seen", &review.length.to_string())];
    let to = path(&review, "/decide");
    let (anna, bert) =
        tokio::join!(post(&shop.app, "anna operator", &to, &form), post(&shop.app, "bert operator", &to, &form));
    let (done, late, first) =
        if anna.status == StatusCode::SEE_OTHER { (anna, bert, "anna") } else { (bert, anna, "bert") };
    assert_eq!(late.status, StatusCode::CONFLICT);
    assert!(late.text.contains(&format!("Nothing was done: {first} was first")), "{}", late.text);
    wait_until!(
        get(&shop.app, "anna operator", done.location()).await.text.contains("Carried out: retry"),
        seconds = 10
    );
    // The decision is journaled before the step is sent.
    wait_until!(shop.remote.sent().len() > 2, seconds = 5);
    assert_eq!(shop.remote.sent(), ["reserve_table", "charge_card", "charge_card"]);
}

#[tokio::test]
async fn a_stale_decision_shows_the_new_state_and_keeps_the_input() {
    let shop = shop().await;
    let old = shop.dinner_in_review("a").await;
    let seen = old.length.to_string();
    let form = [("action", "escalate"), ("seen", &*seen), ("owner", "bank")];
    assert_eq!(post(&shop.app, "anna operator", &path(&old, "/decide"), &form).await.status, StatusCode::SEE_OTHER);
    wait_until!(shop.open_review(old.run).await.owner == "bank");
    let form = [("action", "compensate"), ("seen", &*seen), ("why", "the guest left early"), ("confirm", "undo")];
    let late = post(&shop.app, "bert operator", &path(&old, "/decide"), &form).await;
    assert_eq!(late.status, StatusCode::CONFLICT);
    assert!(late.text.contains("the run has moved on since you looked") && late.text.contains("the guest left early"));
    assert_eq!(
        late.hidden("seen"),
        shop.open_review(old.run).await.length.to_string(),
        "the new form must be up to date"
    );
}

#[tokio::test]
async fn an_undo_shows_its_plan_and_requires_confirmation() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let page = get(&shop.app, "anna operator", &path(&review, "")).await.text;
    let (charge, table) =
        (page.find("<b>charge_card</b> may be there").unwrap(), page.find("<b>reserve_table</b> is undone").unwrap());
    assert!(charge < table, "in the order of the unwind");
    let seen = review.length.to_string();
    let mut form = vec![("action", "compensate"), ("seen", &*seen), ("why", "the guest left")];
    let unconfirmed = post(&shop.app, "anna operator", &path(&review, "/decide"), &form).await;
    assert_eq!(unconfirmed.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(shop.audit_records().await.is_empty() && unconfirmed.text.contains("the guest left"));
    form.push(("confirm", "undo"));
    assert_eq!(post(&shop.app, "anna operator", &path(&review, "/decide"), &form).await.status, StatusCode::SEE_OTHER);
    wait_until!(shop.remote.sent().len() >= 4);
    assert_eq!(shop.remote.sent(), ["reserve_table", "charge_card", "refund", "free_table"]);
}

#[tokio::test]
async fn a_two_person_decision_waits_for_approval() {
    let shop = shop().await;
    shop.remote.script("transfer", &[Act::LoseReply]);
    let run = shop.engine.start(payout(1.1, 7, "fish market".to_owned())).key("p").await.unwrap().id();
    let review = shop.open_review(run).await;
    let seen = review.length.to_string();
    let form = [
        ("action", "mark_applied"),
        ("output", "18446744073709551615"),
        ("seen", &*seen),
        ("why", "the bank's list"),
        ("confirm", "applied"),
    ];
    let to = post(&shop.app, "anna approver", &path(&review, "/decide"), &form).await.location().to_owned();
    let own = get(&shop.app, "anna approver", &to).await.text;
    assert!(
        own.contains("anna</b> proposes")
            && own.contains("This proposal is yours")
            && !own.contains("Agree, and do it")
    );
    let theirs = get(&shop.app, "carl approver", &to).await.text;
    assert!(theirs.contains("Agree, and do it"));
    let (_, proposed) = theirs.split_once(r#"name="proposed" value=""#).unwrap();
    let form = [("seen", &*seen), ("proposed", proposed.split_once('"').unwrap().0), ("confirm", "agree")];
    let own = post(&shop.app, "anna approver", &path(&review, "/approve"), &form).await;
    assert_eq!(own.status, StatusCode::CONFLICT, "the server decides, not the page");
    assert_eq!(post(&shop.app, "carl approver", &path(&review, "/approve"), &form).await.status, StatusCode::SEE_OTHER);
    let done = shop.engine.run::<payout>(run).await.unwrap().outcome().await.unwrap();
    assert_eq!(done, saga_core::RunOutcome::Completed(u64::MAX));
}

#[tokio::test]
async fn user_input_is_escaped_on_every_page() {
    let shop = shop().await;
    let evil = "<script>alert(1)</script>\"'&";
    let run = shop.engine.start(payout(1.0, 1, evil.to_owned())).key(evil).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let review = shop.dinner_in_review(&format!("asked {evil}")).await;
    for (path, form) in [
        (path(&review, "/note"), [("why", evil)]),
        (path(&review, "/assign"), [("to", evil)]),
        (format!("/runs/{}/note", run.id()), [("why", evil)]),
    ] {
        assert_eq!(post(&shop.app, "anna operator", &path, &form).await.status, StatusCode::SEE_OTHER);
    }
    let pause = [("saga", "reminder"), ("version", "3"), ("why", evil), ("confirm", "pause")];
    assert_eq!(post(&shop.app, "ada admin", "/sagas/pause", &pause).await.status, StatusCode::SEE_OTHER);
    let query = form_urlencoded::byte_serialize(evil.as_bytes()).collect::<String>();
    for page in [
        "/".to_owned(),
        path(&review, ""),
        format!("/runs?state=all&text={query}"),
        format!("/batches/new?do=cancel&text={query}"),
        format!("/runs/{}?journal=all", run.id()),
        format!("/runs/{}/restart", run.id()),
        "/sagas/reminder/3".to_owned(),
        "/audit".to_owned(),
    ] {
        let response = get(&shop.app, "ada admin", &page).await;
        assert_eq!(response.status, StatusCode::OK, "{page}");
        assert!(!response.text.contains("<script>alert"), "{page}");
        assert!(response.text.contains("&lt;script&gt;alert(1)"), "{page} does not show it at all");
    }
}

#[tokio::test]
async fn a_restart_keeps_the_exact_digits_of_numbers() {
    let shop = shop().await;
    let first = shop.engine.start(payout(0.1, u64::MAX, "fish".to_owned())).key("a").await.unwrap();
    let _ = first.outcome().await.unwrap();
    let form = get(&shop.app, "anna operator", &format!("/runs/{}/restart", first.id())).await.text;
    assert!(
        form.contains("&quot;account&quot;:18446744073709551615") && form.contains("&quot;amount&quot;:0.1"),
        "{form}"
    );
    let inputs = r#"{"amount":1.10,"account":18446744073709551615,"to":"fish"}"#;
    let form = [("inputs", inputs), ("why", "a cent was missing")];
    let fresh =
        post(&shop.app, "anna operator", &format!("/runs/{}/restart", first.id()), &form).await.location().to_owned();
    let page = get(&shop.app, "anna operator", &fresh).await.text;
    assert!(page.contains("&quot;amount&quot;:1.10,&quot;account&quot;:18446744073709551615"), "{page}");
}

/// Previews and starts a batch, and returns its path.
async fn start_batch(app: &Router, count: usize) -> String {
    let preview = get(app, "anna operator", "/batches/new?saga=reminder&do=cancel").await;
    assert!(preview.text.contains(&format!("cancel is possible for {count} runs")), "{}", preview.text);
    let (list, confirmation) = (preview.hidden("list"), format!("cancel {count}"));
    let here = "/batches?saga=reminder&do=cancel";
    assert!(preview.text.contains(&format!("action=\"{}\"", here.replace('&', "&amp;"))));
    let unconfirmed = post(app, "anna operator", here, &[("list", &list), ("why", "a mistake")]).await;
    assert_eq!(unconfirmed.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(unconfirmed.text.contains(">a mistake</textarea>"), "the reason must be kept");
    let form =
        [("list", &*unconfirmed.hidden("list")), ("why", "a mistake"), ("confirm", &confirmation), ("rate", "10")];
    post(app, "anna operator", "/batches", &form).await.location().to_owned()
}

#[test]
fn a_batch_resumes_after_a_crash_with_its_previewed_runs() {
    let runtime = || tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let first = runtime();
    let (shop, batch) = first.block_on(async {
        let shop = shop().await;
        for number in 0..8 {
            shop.engine.start(reminder("old".to_owned())).key(format!("old-{number}")).await.unwrap();
        }
        let batch = start_batch(&shop.app, 8).await;
        for number in 0..4 {
            shop.engine.start(reminder("new".to_owned())).key(format!("new-{number}")).await.unwrap();
        }
        wait_until!(shop.audit_records().await.len() >= 3);
        (shop, batch)
    });
    // Simulate a crash, either between two runs of the batch or in the middle of one.
    let file = shop.folder.path().join("shop.db");
    let folder = shop.folder;
    drop((shop.app, shop.client, shop.engine, shop.store));
    first.shutdown_timeout(Duration::from_secs(5));

    runtime().block_on(async {
        let store = std::sync::Arc::new(saga_sqlite::SqliteStore::open(&file).unwrap());
        let client = saga_core::operator::OperatorClient::new(store.clone());
        let app = saga_console::Console::new(client, shop::authenticate).router();
        let page = get(&app, "anna operator", &batch).await.text;
        assert!(page.contains("interrupted") && page.contains("This server does not work on it"), "{page}");
        assert_eq!(post(&app, "eve viewer", &format!("{batch}/resume"), &[]).await.status, StatusCode::FORBIDDEN);
        post(&app, "bert operator", &format!("{batch}/resume"), &[]).await.location();
        wait_until!(get(&app, "anna operator", &batch).await.text.contains("finished"));
        let row = store.batches(Page::first(1)).await.unwrap().remove(0);
        assert_eq!((row.done, row.refused, row.left()), (8, 0, 0));
        let cancels = AuditFilter { action: Some("cancel".to_owned()), ..AuditFilter::default() };
        let cancels = store.audit(cancels, 0, 100).await.unwrap();
        let mut runs: Vec<_> = cancels.iter().filter_map(|entry| entry.recorded.deed.run).collect();
        runs.sort_unstable();
        runs.dedup();
        assert_eq!((cancels.len(), runs.len()), (8, 8), "each run is cancelled once");
        let list = get(&app, "anna operator", "/runs?saga=reminder&key=new-3").await.text;
        assert!(list.contains("new-3") && !list.contains("cancelling"), "later runs must not be cancelled");
    });
    drop(folder);
}

#[tokio::test]
async fn the_audit_export_is_a_valid_hash_chain() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("a").await.unwrap().id();
    for why in ["one", "two", "three"] {
        post(&shop.app, "anna operator", &format!("/runs/{run}/note"), &[("why", why)]).await.location();
    }
    let lines = get(&shop.app, "anna operator", "/audit.jsonl").await;
    assert_eq!(lines.headers["content-type"], "application/jsonl; charset=utf-8");
    let mut before = String::new();
    for (line, why) in lines.text.lines().zip(["one", "two", "three"]) {
        let (hash, rest) = line.strip_prefix("{\"hash\":\"").unwrap().split_once("\",\"entry\":").unwrap();
        let entry = AuditEntry::kept(rest.strip_suffix('}').unwrap().to_owned(), hash.to_owned()).unwrap();
        assert!(entry.follows(&before) && entry.recorded.deed.why == why);
        before = entry.hash;
    }
    assert_eq!(lines.text.lines().count(), 3);
    let page = get(&shop.app, "anna operator", "/audit").await.text;
    assert!(page.find(">three<").unwrap() < page.find(">one<").unwrap(), "the newest first");
}

#[tokio::test]
async fn a_confirmed_purge_removes_only_old_runs() {
    let shop = shop().await;
    let run = shop.engine.start(payout(1.0, 1, "a".to_owned())).key("done").await.unwrap();
    let _ = run.outcome().await.unwrap();
    tokio::time::sleep(Duration::from_millis(5)).await;
    let form = [("days", "0"), ("why", "a test"), ("confirm", "remove")];
    let old = [("days", "30"), ("why", "monthly"), ("confirm", "remove")];
    assert_eq!(post(&shop.app, "ada admin", "/purge", &form[..2]).await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert_eq!(post(&shop.app, "ada admin", "/purge", &old).await.location(), "/health?removed=0");
    let to = post(&shop.app, "ada admin", "/purge", &form).await.location().to_owned();
    assert!(get(&shop.app, "ada admin", &to).await.text.contains("1 run was removed"));
    assert!(get(&shop.app, "ada admin", &to).await.text.contains("The keys of purged runs can start new runs"));
    assert_eq!(get(&shop.app, "ada admin", &format!("/runs/{}", run.id())).await.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn lists_hide_ended_runs_and_keep_filters_across_pages() {
    let shop = shop().await;
    let done = shop.engine.start(payout(1.0, 1, "a".to_owned())).key("done").await.unwrap();
    let _ = done.outcome().await.unwrap();
    for number in 0..51 {
        shop.engine.start(reminder("a".to_owned())).key(format!("r-{number:02}")).await.unwrap();
    }
    let first = get(&shop.app, "eve viewer", "/runs?saga=reminder").await.text;
    assert!(
        first.contains("r-50") && !first.contains("r-00") && first.contains("/runs?saga=reminder&amp;page=2"),
        "{first}"
    );
    let second = get(&shop.app, "eve viewer", "/runs?saga=reminder&page=2").await.text;
    assert!(second.contains("r-00") && !second.contains("r-50") && !second.contains("page=3"));
    let open = get(&shop.app, "eve viewer", "/runs").await.text;
    assert!(!open.contains(&done.id().to_string()) && open.contains("/runs?state=completed"));
    assert!(get(&shop.app, "eve viewer", "/runs?state=completed").await.text.contains(&done.id().to_string()));
    assert_eq!(
        get(&shop.app, "eve viewer", "/runs/0190a0a0-0000-7000-8000-000000000000").await.status,
        StatusCode::NOT_FOUND
    );
}

#[tokio::test]
async fn a_nested_console_keeps_its_prefix_in_every_link() {
    let shop = shop().await;
    let review = shop.dinner_in_review("a").await;
    let app = Router::new().nest("/tools/ops", shop.app.clone());
    for page in ["", "/runs", &path(&review, ""), &format!("/runs/{}", review.run), "/sagas", "/health", "/nothing"] {
        let text = get(&app, "ada admin", &format!("/tools/ops{page}")).await.text;
        let links = ["href=\"", "action=\"", "src=\""].into_iter().flat_map(|start| text.split(start).skip(1));
        let links = links.filter_map(|link| link.split('"').next()).filter(|link| link.starts_with('/'));
        let outside: Vec<&str> = links.filter(|link| !link.starts_with("/tools/ops")).collect();
        assert!(text.contains("/tools/ops/runs") && outside.is_empty(), "{page}: {outside:?}");
    }
    let note = post(&app, "anna operator", &format!("/tools/ops{}", path(&review, "/note")), &[("why", "x")]).await;
    assert!(note.location().starts_with("/tools/ops/runs/"));
    let operator = shop.operator("anna", Role::Operator);
    assert_eq!(operator.run(review.run, false).await.unwrap().deeds.len(), 1);
}

#[tokio::test]
async fn an_undelivered_message_is_listed_and_can_be_skipped() {
    let shop = shop().await;
    let hold = Duration::from_secs(600);
    let mut transaction: SqliteTransaction = shop.store.begin(hold).await.unwrap();
    transaction.publish("orders", "<b>7</b>", "soup").unwrap();
    transaction.execute_batch("COMMIT").unwrap();
    drop(transaction);
    let taken = shop.store.take("", 9, hold).await.unwrap().remove(0);
    let dead = AfterFailure::Dead { holds_key: true };
    shop.store.undelivered(taken.delivery(), "nobody eats soup".to_owned(), dead).await.unwrap();
    let page = get(&shop.app, "anna operator", "/messages").await;
    assert!(page.text.contains("nobody eats soup") && page.text.contains("later messages for"), "{}", page.text);
    assert!(page.text.contains("&lt;b&gt;7") && !page.text.contains("<b>7"), "{}", page.text);
    let message = taken.id.to_string();
    let skip = |why: &'static str| vec![("message", message.as_str()), ("action", "skip"), ("why", why)];
    let without_reason = post(&shop.app, "anna operator", "/messages", &skip(" ")).await;
    assert!(
        without_reason.status == StatusCode::CONFLICT && without_reason.text.contains("say why"),
        "{}",
        without_reason.text
    );
    assert_eq!(post(&shop.app, "anna operator", "/messages", &skip("cold")).await.status, StatusCode::SEE_OTHER);
    let page = get(&shop.app, "anna operator", "/messages").await;
    assert!(page.text.contains("There are no undelivered messages"), "{}", page.text);
    let record = shop.audit_records().await;
    assert!(record.last().is_some_and(|last| last.deed.action == "skip_message" && last.refused.is_none()));
}

#[tokio::test]
async fn pagination_skips_no_run_when_earlier_rows_disappear() {
    let shop = shop().await;
    for number in 0..60 {
        shop.engine.start(reminder("a".to_owned())).key(format!("r-{number:02}")).await.unwrap();
    }
    let first = get(&shop.app, "eve viewer", "/runs?saga=reminder").await.text;
    let (_, next) = first.split_once("rel=\"next\" href=\"").unwrap();
    let next = next.split('"').next().unwrap().replace("&amp;", "&");
    for number in 30..50 {
        let run = shop.engine.find::<reminder>(&format!("r-{number}")).await.unwrap().unwrap();
        assert_eq!(run.cancel("eve", "a test").await.unwrap(), CancelResult::Accepted);
        let _ = run.outcome().await.unwrap();
    }
    let second = get(&shop.app, "eve viewer", &next).await.text;
    let missed: Vec<String> = (0..60)
        .map(|number| format!("r-{number:02}"))
        .filter(|key| !format!("{first}{second}").contains(key))
        .collect();
    assert!(missed.is_empty(), "{missed:?} on neither page, the second of which was {next}");
}
