//! What must never happen at a console, asked of its router directly: a page could hide what the server allows. The list is that of the
//! consoles of neighbouring products, and what their users met.

use crate::shop::{self, Act, get, path, payout, post, reminder, send, shop};
use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use saga_core::CancelAnswer;
use saga_core::operator::Role;
use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::audit::{AuditEntry, AuditFilter};
use saga_core::store::{OperatorStore, Page, TransactionalStore};
use saga_faults::wait_until;
use saga_sqlite::SqliteTransaction;
use std::time::Duration;

#[tokio::test]
async fn a_viewer_is_refused_by_every_action_and_each_try_is_in_the_record() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let run = format!("/runs/{}", question.run);
    let seen = question.length.to_string();
    let mut tried = Vec::new();
    for action in saga_core::journal::Action::ALL {
        let form = vec![("action", action.name()), ("seen", &seen), ("why", "x"), ("output", "1"), ("owner", "x")];
        tried.push((path(&question, "/decide"), form));
    }
    for below in ["/answer", "/approve", "/withdraw", "/assign", "/note"] {
        tried.push((path(&question, below), vec![("why", "x"), ("to", "eve")]));
    }
    for below in ["/cancel", "/note", "/again", "/signal", "/pause", "/resume", "/back"] {
        tried.push((format!("{run}{below}"), vec![("why", "x"), ("inputs", "{}"), ("to", "0"), ("seen", "2")]));
    }
    for saga in ["/sagas/pause", "/sagas/resume"] {
        tried.push((saga.to_owned(), vec![("saga", "dinner"), ("version", "1"), ("why", "x")]));
    }
    for action in ["retry", "skip"] {
        let message = "019b4264-0000-7000-8000-000000000000";
        tried.push(("/messages".to_owned(), vec![("message", message), ("action", action), ("why", "x")]));
    }
    for path in ["/batches", "/purge", "/sagas/dinner/1/start"] {
        tried.push((path.to_owned(), vec![("why", "x")]));
    }
    for (path, form) in &tried {
        let got = post(&shop.app, "eve viewer", path, form).await;
        assert_eq!(got.status, StatusCode::FORBIDDEN, "{path}: {}", got.text);
        assert!(got.text.contains("as viewer you may not"), "{path}: {}", got.text);
    }
    assert_eq!(get(&shop.app, "eve viewer", "/record").await.status, StatusCode::FORBIDDEN);
    assert_eq!(get(&shop.app, "eve viewer", "/record.jsonl").await.status, StatusCode::FORBIDDEN);
    let record = shop.record().await;
    assert_eq!(record.len(), tried.len() + 2);
    assert!(record.iter().all(|entry| entry.deed.actor.id == "eve" && entry.refused.is_some()));
    assert_eq!(shop.question(question.run).await.length, question.length, "nothing happened to the run");
    // What is not possible is shown as such, with its reason, and what may not be read is not shown.
    let page = get(&shop.app, "eve viewer", &path(&question, "")).await;
    assert!(page.text.contains("that takes the role operator") && !page.text.contains("name=\"confirm\""));
    assert!(
        !page.text.contains("18000")
            && get(&shop.app, "anna operator", &path(&question, "")).await.text.contains("18000")
    );
}

#[tokio::test]
async fn nobody_comes_in_without_a_name_and_no_other_site_sends_anything() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let nobody = send(&shop.app, Request::get("/runs").body(Body::empty()).unwrap()).await;
    assert_eq!(nobody.status, StatusCode::UNAUTHORIZED);
    assert!(!nobody.text.contains("dinner"));
    let note = |name: &'static str, value: &'static str| {
        let request = Request::post(path(&question, "/note")).header("x-from", "anna operator").header("host", "ops");
        request.header(name, value).body(Body::from("why=x")).unwrap()
    };
    for (name, value) in [("sec-fetch-site", "cross-site"), ("origin", "https://evil"), ("x-nothing", "said")] {
        assert_eq!(send(&shop.app, note(name, value)).await.status, StatusCode::FORBIDDEN, "{name} {value}");
    }
    assert!(shop.record().await.is_empty());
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
    assert!(!page.text.contains("style=") && !page.text.contains("onclick"), "the policy would stop it");
}

#[tokio::test]
async fn of_two_who_press_at_once_one_is_told_who_the_other_is() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let form = [("action", "retry"), ("seen", &question.length.to_string())];
    let to = path(&question, "/decide");
    let (anna, bert) =
        tokio::join!(post(&shop.app, "anna operator", &to, &form), post(&shop.app, "bert operator", &to, &form));
    let (done, late, first) =
        if anna.status == StatusCode::SEE_OTHER { (anna, bert, "anna") } else { (bert, anna, "bert") };
    assert_eq!(late.status, StatusCode::CONFLICT);
    assert!(late.text.contains(&format!("Nothing was done: {first} was first")), "{}", late.text);
    wait_until!(get(&shop.app, "anna operator", done.to()).await.text.contains("Carried out: retry"), seconds = 10);
    // What is decided is written down before it is done.
    wait_until!(shop.remote.sent().len() > 2, seconds = 5);
    assert_eq!(shop.remote.sent(), ["reserve_table", "charge_card", "charge_card"]);
}

#[tokio::test]
async fn who_decides_on_an_old_page_sees_the_new_state_and_what_they_wrote() {
    let shop = shop().await;
    let old = shop.asked("a").await;
    let seen = old.length.to_string();
    let form = [("action", "escalate"), ("seen", &*seen), ("owner", "bank")];
    assert_eq!(post(&shop.app, "anna operator", &path(&old, "/decide"), &form).await.status, StatusCode::SEE_OTHER);
    wait_until!(shop.question(old.run).await.owner == "bank");
    let form = [("action", "compensate"), ("seen", &*seen), ("why", "the guest left early"), ("confirm", "undo")];
    let late = post(&shop.app, "bert operator", &path(&old, "/decide"), &form).await;
    assert_eq!(late.status, StatusCode::CONFLICT);
    assert!(late.text.contains("the run has moved on since you looked") && late.text.contains("the guest left early"));
    assert_eq!(late.hidden("seen"), shop.question(old.run).await.length.to_string(), "once more is enough");
}

#[tokio::test]
async fn what_cannot_be_taken_back_is_typed_first_and_shows_what_it_will_undo() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let page = get(&shop.app, "anna operator", &path(&question, "")).await.text;
    let (charge, table) =
        (page.find("<b>charge_card</b> may be there").unwrap(), page.find("<b>reserve_table</b> is undone").unwrap());
    assert!(charge < table, "in the order of the unwind");
    let seen = question.length.to_string();
    let mut form = vec![("action", "compensate"), ("seen", &*seen), ("why", "the guest left")];
    let untyped = post(&shop.app, "anna operator", &path(&question, "/decide"), &form).await;
    assert_eq!(untyped.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(shop.record().await.is_empty() && untyped.text.contains("the guest left"));
    form.push(("confirm", "undo"));
    assert_eq!(
        post(&shop.app, "anna operator", &path(&question, "/decide"), &form).await.status,
        StatusCode::SEE_OTHER
    );
    wait_until!(shop.remote.sent().len() >= 4);
    assert_eq!(shop.remote.sent(), ["reserve_table", "charge_card", "refund", "free_table"]);
}

#[tokio::test]
async fn what_two_people_must_agree_on_waits_for_the_second() {
    let shop = shop().await;
    shop.remote.script("transfer", &[Act::LoseReply]);
    let run = shop.engine.start(payout(1.1, 7, "fish market".to_owned())).key("p").await.unwrap().run();
    let question = shop.question(run).await;
    let seen = question.length.to_string();
    let form = [
        ("action", "mark_applied"),
        ("output", "18446744073709551615"),
        ("seen", &*seen),
        ("why", "the bank's list"),
        ("confirm", "applied"),
    ];
    let to = post(&shop.app, "anna approver", &path(&question, "/decide"), &form).await.to().to_owned();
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
    let own = post(&shop.app, "anna approver", &path(&question, "/approve"), &form).await;
    assert_eq!(own.status, StatusCode::CONFLICT, "the server decides, not the page");
    assert_eq!(
        post(&shop.app, "carl approver", &path(&question, "/approve"), &form).await.status,
        StatusCode::SEE_OTHER
    );
    let done = shop.engine.run::<payout>(run).await.unwrap().outcome().await.unwrap();
    assert_eq!(done, saga_core::RunOutcome::Completed(u64::MAX));
}

#[tokio::test]
async fn html_in_whatever_anybody_wrote_is_text_on_every_page() {
    let shop = shop().await;
    let evil = "<script>alert(1)</script>\"'&";
    let run = shop.engine.start(payout(1.0, 1, evil.to_owned())).key(evil).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let asked = shop.asked(&format!("asked {evil}")).await;
    for (path, form) in [
        (path(&asked, "/note"), [("why", evil)]),
        (path(&asked, "/assign"), [("to", evil)]),
        (format!("/runs/{}/note", run.run()), [("why", evil)]),
    ] {
        assert_eq!(post(&shop.app, "anna operator", &path, &form).await.status, StatusCode::SEE_OTHER);
    }
    let pause = [("saga", "reminder"), ("version", "3"), ("why", evil), ("confirm", "pause")];
    assert_eq!(post(&shop.app, "ada admin", "/sagas/pause", &pause).await.status, StatusCode::SEE_OTHER);
    let query = form_urlencoded::byte_serialize(evil.as_bytes()).collect::<String>();
    for page in [
        "/".to_owned(),
        path(&asked, ""),
        format!("/runs?state=all&text={query}"),
        format!("/batches/new?do=cancel&text={query}"),
        format!("/runs/{}?journal=all", run.run()),
        format!("/runs/{}/again", run.run()),
        "/sagas/reminder/3".to_owned(),
        "/record".to_owned(),
    ] {
        let got = get(&shop.app, "ada admin", &page).await;
        assert_eq!(got.status, StatusCode::OK, "{page}");
        assert!(!got.text.contains("<script>alert"), "{page}");
        assert!(got.text.contains("&lt;script&gt;alert(1)"), "{page} does not show it at all");
    }
}

#[tokio::test]
async fn numbers_are_the_digits_that_were_written_also_when_a_run_is_started_again() {
    let shop = shop().await;
    let first = shop.engine.start(payout(0.1, u64::MAX, "fish".to_owned())).key("a").await.unwrap();
    let _ = first.outcome().await.unwrap();
    let form = get(&shop.app, "anna operator", &format!("/runs/{}/again", first.run())).await.text;
    assert!(
        form.contains("&quot;account&quot;:18446744073709551615") && form.contains("&quot;amount&quot;:0.1"),
        "{form}"
    );
    let inputs = r#"{"amount":1.10,"account":18446744073709551615,"to":"fish"}"#;
    let form = [("inputs", inputs), ("why", "a cent was missing")];
    let fresh = post(&shop.app, "anna operator", &format!("/runs/{}/again", first.run()), &form).await.to().to_owned();
    let page = get(&shop.app, "anna operator", &fresh).await.text;
    assert!(page.contains("&quot;amount&quot;:1.10,&quot;account&quot;:18446744073709551615"), "{page}");
}

/// Lists, looks and freezes; gives where the batch is.
async fn frozen(app: &Router, count: usize) -> String {
    let look = get(app, "anna operator", "/batches/new?saga=reminder&do=cancel").await;
    assert!(look.text.contains(&format!("cancel is possible for {count} runs")), "{}", look.text);
    let (list, word) = (look.hidden("list"), format!("cancel {count}"));
    let here = "/batches?saga=reminder&do=cancel";
    assert!(look.text.contains(&format!("action=\"{}\"", here.replace('&', "&amp;"))));
    let untyped = post(app, "anna operator", here, &[("list", &list), ("why", "a mistake")]).await;
    assert_eq!(untyped.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert!(untyped.text.contains(">a mistake</textarea>"), "nobody writes it twice");
    let form = [("list", &*untyped.hidden("list")), ("why", "a mistake"), ("confirm", &word), ("rate", "10")];
    post(app, "anna operator", "/batches", &form).await.to().to_owned()
}

#[test]
fn a_batch_is_about_what_was_seen_and_goes_on_after_its_server_was_lost() {
    let runtime = || tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let first = runtime();
    let (shop, batch) = first.block_on(async {
        let shop = shop().await;
        for number in 0..8 {
            shop.engine.start(reminder("old".to_owned())).key(format!("old-{number}")).await.unwrap();
        }
        let batch = frozen(&shop.app, 8).await;
        for number in 0..4 {
            shop.engine.start(reminder("new".to_owned())).key(format!("new-{number}")).await.unwrap();
        }
        wait_until!(shop.record().await.len() >= 3);
        (shop, batch)
    });
    // All that the server had in its hands is gone, between two runs or within one.
    let file = shop.folder.path().join("shop.db");
    let folder = shop.folder;
    drop((shop.app, shop.desk, shop.engine, shop.store));
    first.shutdown_timeout(Duration::from_secs(5));

    runtime().block_on(async {
        let store = std::sync::Arc::new(saga_sqlite::SqliteStore::open(&file).unwrap());
        let desk = saga_core::operator::OperatorClient::new(store.clone());
        let app = saga_console::Console::new(desk, shop::named).router();
        let page = get(&app, "anna operator", &batch).await.text;
        assert!(page.contains("interrupted") && page.contains("This server does not work on it"), "{page}");
        assert_eq!(post(&app, "eve viewer", &format!("{batch}/resume"), &[]).await.status, StatusCode::FORBIDDEN);
        post(&app, "bert operator", &format!("{batch}/resume"), &[]).await.to();
        wait_until!(get(&app, "anna operator", &batch).await.text.contains("finished"));
        let row = store.batches(Page::first(1)).await.unwrap().remove(0);
        assert_eq!((row.done, row.refused, row.left()), (8, 0, 0));
        let cancels = AuditFilter { action: Some("cancel".to_owned()), ..AuditFilter::default() };
        let cancels = store.audit(cancels, 0, 100).await.unwrap();
        let mut runs: Vec<_> = cancels.iter().filter_map(|entry| entry.recorded.deed.run).collect();
        runs.sort_unstable();
        runs.dedup();
        assert_eq!((cancels.len(), runs.len()), (8, 8), "each once");
        let list = get(&app, "anna operator", "/runs?saga=reminder&key=new-3").await.text;
        assert!(list.contains("new-3") && !list.contains("cancelling"), "what came later is left alone");
    });
    drop(folder);
}

#[tokio::test]
async fn the_record_is_taken_away_as_lines_that_prove_each_other() {
    let shop = shop().await;
    let run = shop.engine.start(reminder("a".to_owned())).key("a").await.unwrap().run();
    for why in ["one", "two", "three"] {
        post(&shop.app, "anna operator", &format!("/runs/{run}/note"), &[("why", why)]).await.to();
    }
    let lines = get(&shop.app, "anna operator", "/record.jsonl").await;
    assert_eq!(lines.headers["content-type"], "application/jsonl; charset=utf-8");
    let mut before = String::new();
    for (line, why) in lines.text.lines().zip(["one", "two", "three"]) {
        let (hash, rest) = line.strip_prefix("{\"hash\":\"").unwrap().split_once("\",\"entry\":").unwrap();
        let entry = AuditEntry::kept(rest.strip_suffix('}').unwrap().to_owned(), hash.to_owned()).unwrap();
        assert!(entry.follows(&before) && entry.recorded.deed.why == why);
        before = entry.hash;
    }
    assert_eq!(lines.text.lines().count(), 3);
    let page = get(&shop.app, "anna operator", "/record").await.text;
    assert!(page.find(">three<").unwrap() < page.find(">one<").unwrap(), "the newest first");
}

#[tokio::test]
async fn what_ended_long_ago_is_removed_by_an_admin_who_types_it() {
    let shop = shop().await;
    let run = shop.engine.start(payout(1.0, 1, "a".to_owned())).key("done").await.unwrap();
    let _ = run.outcome().await.unwrap();
    tokio::time::sleep(Duration::from_millis(5)).await;
    let form = [("days", "0"), ("why", "a test"), ("confirm", "remove")];
    let old = [("days", "30"), ("why", "monthly"), ("confirm", "remove")];
    assert_eq!(post(&shop.app, "ada admin", "/purge", &form[..2]).await.status, StatusCode::UNPROCESSABLE_ENTITY);
    assert_eq!(post(&shop.app, "ada admin", "/purge", &old).await.to(), "/health?removed=0");
    let to = post(&shop.app, "ada admin", "/purge", &form).await.to().to_owned();
    assert!(get(&shop.app, "ada admin", &to).await.text.contains("1 run was removed"));
    assert_eq!(get(&shop.app, "ada admin", &format!("/runs/{}", run.run())).await.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn lists_hide_what_ended_turn_their_pages_and_keep_their_filter() {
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
    assert!(!open.contains(&done.run().to_string()) && open.contains("/runs?state=completed"));
    assert!(get(&shop.app, "eve viewer", "/runs?state=completed").await.text.contains(&done.run().to_string()));
    assert_eq!(
        get(&shop.app, "eve viewer", "/runs/0190a0a0-0000-7000-8000-000000000000").await.status,
        StatusCode::NOT_FOUND
    );
}

#[tokio::test]
async fn below_another_path_every_link_stays_below_it() {
    let shop = shop().await;
    let question = shop.asked("a").await;
    let app = Router::new().nest("/tools/ops", shop.app.clone());
    for page in ["", "/runs", &path(&question, ""), &format!("/runs/{}", question.run), "/sagas", "/health", "/nothing"]
    {
        let text = get(&app, "ada admin", &format!("/tools/ops{page}")).await.text;
        let links = ["href=\"", "action=\"", "src=\""].into_iter().flat_map(|start| text.split(start).skip(1));
        let links = links.filter_map(|link| link.split('"').next()).filter(|link| link.starts_with('/'));
        let outside: Vec<&str> = links.filter(|link| !link.starts_with("/tools/ops")).collect();
        assert!(text.contains("/tools/ops/runs") && outside.is_empty(), "{page}: {outside:?}");
    }
    let note = post(&app, "anna operator", &format!("/tools/ops{}", path(&question, "/note")), &[("why", "x")]).await;
    assert!(note.to().starts_with("/tools/ops/runs/"));
    let operator = shop.operator("anna", Role::Operator);
    assert_eq!(operator.run(question.run, false).await.unwrap().deeds.len(), 1);
}

#[tokio::test]
async fn a_message_that_could_not_be_delivered_is_shown_and_settled() {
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
    assert!(page.text.contains("nobody eats soup") && page.text.contains("its key waits"), "{}", page.text);
    assert!(page.text.contains("&lt;b&gt;7") && !page.text.contains("<b>7"), "{}", page.text);
    let message = taken.id.to_string();
    let skip = |why: &'static str| vec![("message", message.as_str()), ("action", "skip"), ("why", why)];
    let silent = post(&shop.app, "anna operator", "/messages", &skip(" ")).await;
    assert!(silent.status == StatusCode::CONFLICT && silent.text.contains("say why"), "{}", silent.text);
    assert_eq!(post(&shop.app, "anna operator", "/messages", &skip("cold")).await.status, StatusCode::SEE_OTHER);
    let page = get(&shop.app, "anna operator", "/messages").await;
    assert!(page.text.contains("No message waits"), "{}", page.text);
    let record = shop.record().await;
    assert!(record.last().is_some_and(|last| last.deed.action == "skip_message" && last.refused.is_none()));
}

#[tokio::test]
async fn who_ends_runs_while_they_turn_the_pages_misses_none() {
    let shop = shop().await;
    for number in 0..60 {
        shop.engine.start(reminder("a".to_owned())).key(format!("r-{number:02}")).await.unwrap();
    }
    let first = get(&shop.app, "eve viewer", "/runs?saga=reminder").await.text;
    let (_, next) = first.split_once("rel=\"next\" href=\"").unwrap();
    let next = next.split('"').next().unwrap().replace("&amp;", "&");
    for number in 30..50 {
        let run = shop.engine.find::<reminder>(&format!("r-{number}")).await.unwrap().unwrap();
        assert_eq!(run.cancel("eve", "a test").await.unwrap(), CancelAnswer::Accepted);
        let _ = run.outcome().await.unwrap();
    }
    let second = get(&shop.app, "eve viewer", &next).await.text;
    let missed: Vec<String> = (0..60)
        .map(|number| format!("r-{number:02}"))
        .filter(|key| !format!("{first}{second}").contains(key))
        .collect();
    assert!(missed.is_empty(), "{missed:?} on neither page, the second of which was {next}");
}
