//! Signals from programs that only a worker can find unreadable.

use super::{PROGRAM, ok, outcome, short_search, start, worker};
use crate::company::{ADMIN, Company};
use saga_core::{
    Notice, Notifier, NotifyError, PlainFailure, RunId, Saga, Signal, child, continue_as_new, saga, signal,
};
use saga_faults::{wait_for, wait_until};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

macro_rules! deploy {
    ($module:ident, $cents:ty $(, $variant:ident)?) => {
        #[allow(dead_code, reason = "only the API starts the saga")]
        mod $module {
            use super::*;

            #[derive(Debug, Serialize, Deserialize, Signal)]
            #[serde(tag = "type")]
            pub enum Event {
                Paid { cents: $cents },
                $($variant,)?
            }

            #[saga(version = 1, owner = "billing")]
            pub async fn listen(cx: &mut Saga) -> Result<Event, PlainFailure> {
                Ok(signal::<Event>(cx).forever().await)
            }
        }
    };
}

deploy!(old, u64);
deploy!(new, Value, Refunded);

#[saga(version = 1, owner = "shop")]
async fn parent(cx: &mut Saga) -> Result<(), saga_core::StepError<PlainFailure>> {
    child(cx, old::listen()).await?;
    Ok(())
}

#[saga(version = 1, owner = "billing")]
async fn turns(cx: &mut Saga) -> Result<(), PlainFailure> {
    let old::Event::Paid { cents } = signal::<old::Event>(cx).forever().await;
    if cents == 0 {
        return Ok(());
    }
    continue_as_new(cx, turns()).await
}

struct Pager(tokio::sync::mpsc::UnboundedSender<Notice>);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.send(notice.clone()).unwrap();
        Ok(())
    }
}

async fn send(company: &Company, run: RunId, cents: Value) {
    let body = json!({"value": {"type": "Paid", "cents": cents}});
    ok(company, PROGRAM, &format!("POST /v1/runs/{run}/signals/Event {body}")).await;
}

async fn open_reviews(company: &Company) -> usize {
    ok(company, ADMIN, "GET /v1/reviews?limit=100").await["reviews"].as_array().unwrap().len()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_signal_shows_on_the_run_reaches_its_owner_and_is_read_after_a_deploy() {
    let company = Company::open().await;
    let (notify, mut notices) = tokio::sync::mpsc::unbounded_channel();
    let old =
        worker(&company).settings(short_search()).saga::<old::listen>().notify(Pager(notify)).start().await.unwrap();
    let run = start(&company, PROGRAM, "listen", json!({})).await;
    send(&company, run, json!("SECRET")).await;
    let notice = wait_for!(notices.try_recv().ok(), seconds = 20);
    assert_eq!(
        (notice.run, notice.owner.as_str(), notice.code.as_deref()),
        (run, "billing", Some("unreadable_signal"))
    );
    let details = ok(&company, PROGRAM, &format!("GET /v1/runs/{run}")).await;
    assert_eq!((&details["state"], &details["open_reviews"]), (&json!("waiting"), &json!([notice.review])));
    for text in [
        details["unreadable_signals"].to_string(),
        company.page(ADMIN, &format!("GET /runs/{run}")).await.text,
        company.command(ADMIN, &format!("review show {run}")).text,
    ] {
        assert!(text.contains("the saga cannot read") && !text.contains("SECRET"), "{text}");
    }

    old.stop(std::time::Duration::from_secs(5)).await;
    let _new = worker(&company).saga::<new::listen>().start().await.unwrap();
    assert!(company.operator(ADMIN).pause_run(run, "deployed").await.unwrap().is_accepted());
    assert!(company.operator(ADMIN).resume_run(run, "").await.unwrap().is_accepted());
    assert_eq!(outcome(&company, PROGRAM, run).await["result"]["value"]["cents"], "SECRET");
    let closed = company.command(ADMIN, &format!("review resolve {run} --with corrected --reason deployed --yes"));
    assert_eq!((closed.status, open_reviews(&company).await), (0, 0), "{closed:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_reviews_of_a_flooded_child_are_bounded_and_outlive_it() {
    let company = Company::open().await;
    let _worker =
        worker(&company).settings(short_search()).saga::<parent>().saga::<old::listen>().start().await.unwrap();
    let run = start(&company, PROGRAM, "parent", json!({})).await;
    let steps = async || ok(&company, PROGRAM, &format!("GET /v1/runs/{run}")).await["steps"].clone();
    let child: RunId = wait_for!(steps().await[0]["child"].as_str().map(|id| id.parse().unwrap()), seconds = 20);
    for _ in 0..70 {
        send(&company, child, json!("5")).await;
    }
    send(&company, child, json!(5)).await;
    assert_eq!(outcome(&company, PROGRAM, run).await["state"], "completed");
    assert_eq!((open_reviews(&company).await, company.review(child).await.owner.as_str()), (32, "billing"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_signal_gets_one_review_in_all_turns() {
    let company = Company::open().await;
    let _worker = worker(&company).settings(short_search()).saga::<turns>().start().await.unwrap();
    let run = start(&company, PROGRAM, "turns", json!({})).await;
    for _ in 0..3 {
        let turn = async || company.operator(ADMIN).latest_turn(run).await.unwrap();
        let before = turn().await;
        send(&company, run, json!("5")).await;
        send(&company, run, json!(5)).await;
        wait_until!(turn().await != before);
    }
    send(&company, run, json!(0)).await;
    assert_eq!(outcome(&company, PROGRAM, run).await["state"], "completed");
    assert_eq!(open_reviews(&company).await, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newer_rust_client_can_send_a_variant_that_the_workers_lack() {
    let store = std::sync::Arc::new(saga_core::store::MemoryStore::new());
    let old = saga_core::Engine::builder(store.clone(), ())
        .settings(short_search())
        .saga::<old::listen>()
        .start()
        .await
        .unwrap();
    old.start(old::listen()).key("k").await.unwrap();
    let run = saga_core::Client::new(store).find::<new::listen>("k").await.unwrap().unwrap();
    run.send(new::Event::Refunded).await.unwrap();
    wait_until!(old.reviews(saga_core::store::Page::first(9)).await.unwrap().len() == 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flood_opens_another_review_whenever_its_shared_one_is_closed() {
    let company = Company::open().await;
    let _worker = worker(&company).settings(short_search()).saga::<turns>().start().await.unwrap();
    let run = start(&company, PROGRAM, "turns", json!({})).await;
    for (signals, reviews, ends_turn) in [(35, 32, false), (1, 1, true), (3, 1, true), (0, 0, true)] {
        for _ in 0..signals {
            send(&company, run, json!("5")).await;
        }
        if ends_turn {
            let turn = async || company.operator(ADMIN).latest_turn(run).await.unwrap();
            let before = turn().await;
            send(&company, run, json!(5)).await;
            wait_until!(turn().await != before);
        }
        wait_until!(open_reviews(&company).await == reviews);
        let open = ok(&company, ADMIN, "GET /v1/reviews?limit=100").await;
        assert_eq!(open.to_string().matches("this review covers all").count(), reviews.min(1));
        for review in open["reviews"].as_array().unwrap() {
            let path = format!("/v1/runs/{}/reviews/{}", review["run"].as_str().unwrap(), review["review"]);
            ok(&company, ADMIN, &format!(r#"POST {path}/decisions/mark_undone {{"reason":"told the sender"}}"#)).await;
        }
    }
}
