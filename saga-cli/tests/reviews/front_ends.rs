//! The console, the command and the API say the same about a review.

use super::sagas::{Screening, billed, returned, screened, start_worker};
use crate::company::{ADMIN, Company};
use saga_core::journal::Discrepancy;
use saga_core::{Engine, RunId};
use saga_faults::{Act, FakeRemote, wait_until};

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

/// Starts a run with the key `a`, whose refund is refused after its pivot.
async fn refused_refund() -> (Company, Engine<FakeRemote>, RunId) {
    let company = Company::open().await;
    company.bank.script("refund", &[Act::Refuse]);
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let run = worker.start(returned()).key("a").await.unwrap().id();
    company.review(run).await;
    (company, worker, run)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_front_end_says_that_a_refund_marked_as_not_applied_is_sent_again() {
    let (company, _worker, run) = refused_refund().await;
    let review = format!("/runs/{run}/reviews/1");
    let page = company.page(ADMIN, &format!("GET {review}")).await.text;
    assert_has(&page, &["Not applied: send it again under a new key</button>"]);
    let resolve = "review resolve a --with mark-not-applied --reason r";
    let dry_run = format!(r#"POST /v1{review}/decisions/mark_not_applied {{"reason":"r","dry_run":true}}"#);
    for text in [
        page,
        company.command(ADMIN, "review show a").text,
        company.command(ADMIN, &format!("{resolve} --dry-run")).text,
        company.command(ADMIN, &format!("{resolve} --dry-run --output json")).text,
        company.call(ADMIN, &format!("GET /v1{review}")).await.text,
        company.call(ADMIN, &dry_run).await.text,
    ] {
        assert_has(&text, &["so the run sends it again under a new key"]);
        assert!(!text.contains("gives up") && !text.contains("may then undo"), "{text}");
    }
    company.command(ADMIN, &format!("{resolve} --yes"));
    wait_until!(company.bank.made("refund") == 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_step_under_review_is_shown_as_not_applied() {
    let (company, _worker, run) = refused_refund().await;
    let page = company.page(ADMIN, &format!("GET /runs/{run}/reviews/1")).await.text;
    assert_has(&page, &["<dt>Effect</dt><dd>not applied, refused</dd>"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_decision_and_a_reason_have_one_name_and_their_released_spellings() {
    let (company, _worker, run) = refused_refund().await;
    let page = company.page(ADMIN, &format!("GET /runs/{run}/reviews/1")).await.text;
    assert_has(&page, &["<code>mark-not-applied</code>", "refund: forward exhausted"]);
    assert_has(&company.command(ADMIN, "review show a").text, &["    mark-not-applied  ", "forward_exhausted"]);
    for name in ["mark-not-applied", "mark_not_applied", "not-applied"] {
        let planned = company.command(ADMIN, &format!("review resolve a --with {name} --reason r --dry-run"));
        assert_eq!(planned.status, 0, "{planned:?}");
    }
}

/// Returns the review of the run with the key `a`, as each front end shows it to an administrator.
async fn shown(company: &Company, run: RunId) -> [String; 4] {
    [
        company.page(ADMIN, &format!("GET /runs/{run}/reviews/1")).await.text,
        company.command(ADMIN, "review show a --payloads").text,
        company.command(ADMIN, "review show a --payloads --output json").text,
        company.call(ADMIN, &format!("GET /v1/runs/{run}/reviews/1")).await.text,
    ]
}

/// Starts a run with the key `a` during a recovery, which stops it before its `once` step.
async fn bill_after_a_restore() -> (Company, Engine<FakeRemote>, RunId) {
    let company = Company::open().await;
    let since = company.client.now().await.unwrap();
    assert!(company.operator(ADMIN).start_recovery(since, "restored").await.unwrap().is_accepted());
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let run = worker.start(billed(4_711_004, "DE02-secret".to_owned())).key("a").await.unwrap().id();
    company.review(run).await;
    (company, worker, run)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_asks_the_question_of_its_code_or_else_of_its_reason() {
    let (company, _worker, run) = refused_refund().await;
    for text in shown(&company, run).await {
        assert_has(&text, &["Can this step succeed if it is sent again?"]);
    }
    assert_has(&shown(&company, run).await[0], &["/runbooks#review"]);
    let (company, _worker, run) = bill_after_a_restore().await;
    assert_has(&company.page(ADMIN, "GET /reviews").await.text, &["It may repeat a once-only step"]);
    for text in shown(&company, run).await {
        assert_has(&text, &["Does the service already have an effect for this run's ", "After a restore"]);
    }
    assert_has(&company.command(ADMIN, "review list").text, &["CODE", "restored_once"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_form_that_trusts_a_saga_shows_its_once_keys() {
    let (company, _worker, _run) = bill_after_a_restore().await;
    let page = company.page(ADMIN, "GET /recovery").await.text;
    assert_has(
        &page,
        &["In <code>billed</code>, the <code>once</code> key of <code>settle</code> is <code>invoice</code>"],
    );
}

#[test]
fn the_book_has_the_pages_that_reviews_name() {
    let contents = include_str!("../../../book/src/SUMMARY.md");
    assert_has(contents, &["[Decide a review]", "[After a restore]"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_of_a_call_shows_its_once_key_and_hides_what_its_reader_may_not_see() {
    let company = Company::open().await;
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let bill = || billed(4_711_004, "DE02-secret".to_owned());
    let _ = worker.start(bill()).await.unwrap().outcome().await.unwrap();
    let run = worker.start(bill()).key("a").await.unwrap().id();
    company.review(run).await;
    let texts = shown(&company, run).await;
    for text in &texts {
        assert_has(text, &[&format!("{run}:1:settle"), "https://bank.example/payments/", "4711004", "redacted"]);
        assert!(!text.contains("DE02-secret"), "{text}");
    }
    assert_has(&texts[1], &["payment = 4711004, of `settle`", "42.00 EUR"]);
    assert!(!company.command(ADMIN, "review show a").text.contains("4711004"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_before_a_once_step_shows_its_value_the_input_and_the_earlier_steps() {
    let (company, _worker, run) = bill_after_a_restore().await;
    let texts = shown(&company, run).await;
    for text in &texts {
        assert_has(text, &["payment", "4711004", &format!("{run}:0:hold")]);
        assert!(!text.contains("DE02-secret"), "{text}");
    }
    assert_has(&texts[0], &["<h2>Position</h2>"]);
    assert_has(&texts[1], &["payment = 4711004, of `settle`", "42.00 EUR"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_of_the_path_after_a_restore_shows_the_signal_that_chose_it() {
    let company = Company::open().await;
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let run = worker.start(screened()).key("a").await.unwrap();
    wait_until!(run.status().await.unwrap().state == saga_core::decide::State::Waiting);
    assert!(worker.stop(saga_core::time::seconds(5)).await);
    let since = company.client.now().await.unwrap();
    assert!(company.operator(ADMIN).start_recovery(since, "restored").await.unwrap().is_accepted());
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let run = worker.find::<screened>("a").await.unwrap().unwrap();
    run.send(Screening { verdict: "harmless".to_owned() }).await.unwrap();
    assert_eq!(company.review(run.id()).await.last.code.as_deref(), Some("restored_path"));
    for text in shown(&company, run.id()).await {
        assert_has(&text, &["Screening", "harmless", &format!("{}:0:pledge", run.id())]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_discrepancy_shows_the_steps_that_have_followed_its_effect() {
    let company = Company::open().await;
    let worker = start_worker(company.store.clone(), &company.bank).await;
    let handle = worker.start(billed(7, "DE02".to_owned())).key("a").await.unwrap();
    let (run, _) = (handle.id(), handle.outcome().await.unwrap());
    let admin = company.operator(ADMIN);
    let hold = admin.effect(&format!("{run}:0:hold")).await.unwrap().unwrap();
    assert!(admin.dispute(&hold, Discrepancy::OnlyHere, "not in the statement", "r").await.unwrap().is_accepted());
    let review = company.records("dispute").await[0].deed.review.unwrap();
    let later_key = format!("{run}:1:settle");
    assert_has(
        &company.page(ADMIN, &format!("GET /runs/{run}/reviews/{review}")).await.text,
        &["Later steps", &later_key],
    );
    assert_has(&company.command(ADMIN, "review show a").text, &[&later_key]);
}
