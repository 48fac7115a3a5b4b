//! Tracing: spans carry IDs and error types as fields, and never a payload.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs, reason = "test code")]

mod log;

use log::Log;
use saga_core::schedule::{Cron, Repeated, Skipped};
use saga_core::store::MemoryStore;
use saga_core::{Client, Engine, Failure, RunOutcome, Saga, StepCx, StepError, saga, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, LazyLock};

#[derive(Debug, Serialize, Deserialize)]
pub struct Card {
    number: String,
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum CardError {
    #[failure(refused, code = "declined", reference = request)]
    #[error("declined")]
    Declined { request: String, trace: String },
}

#[step(compensable(undo = refund), idempotent)]
pub async fn charge(_cx: &StepCx, card: &Card) -> Result<String, CardError> {
    tracing::info!("charging");
    Ok(format!("receipt for {}", card.number))
}
pub async fn refund(_cx: &StepCx, _card: &Card, _made: Option<&String>) -> Result<(), CardError> {
    Ok(())
}
#[step(read_only, idempotent)]
pub async fn ask(cx: &StepCx, card: &Card) -> Result<(), CardError> {
    let _ = cx;
    Err(CardError::Declined { request: "req-1".to_owned(), trace: card.number.clone() })
}

#[saga(version = 1, owner = "checkout")]
pub async fn sale(cx: &mut Saga, card: Card) -> Result<(), StepError<CardError>> {
    let _receipt = charge(cx, &card).await?;
    ask(cx, &card).await?;
    Ok(())
}

#[step(read_only, idempotent, retry(max_attempts = 1), timeout = "1ms")]
pub async fn hang(_cx: &StepCx) -> Result<(), CardError> {
    std::future::pending().await
}

#[step(read_only, idempotent, retry(max_attempts = 1))]
pub async fn overflow(_cx: &StepCx) -> Result<String, CardError> {
    Ok("x".repeat(saga_core::LARGEST_PAYLOAD))
}

#[saga(version = 1, owner = "checkout")]
pub async fn unlucky(cx: &mut Saga) -> Result<(), StepError<CardError>> {
    if hang(cx).await.is_err() {
        overflow(cx).await?;
    }
    Ok(())
}

static LOG: LazyLock<Log> = LazyLock::new(Log::record);

#[tokio::test]
async fn declaring_an_ambiguous_schedule_logs_a_warning() {
    let log = &*LOG;
    let cron = Cron::new("0 9 ? * 1-5", "UTC", Skipped::Skip, Repeated::First).unwrap();
    Client::new(Arc::new(MemoryStore::default())).schedule("weekdays", cron, unlucky()).await.unwrap();
    let is_warning = |line: &str| ["WARN", "weekdays", "`0 9 ? * MON-FRI`"].iter().all(|part| line.contains(part));
    assert!(log.text().lines().any(is_warning), "{}", log.text());
}

macro_rules! checkout {
    ($release:ident { $($fields:tt)* }) => {
        pub mod $release {
            use super::*;

            #[derive(Debug, Serialize, Deserialize)]
            pub struct Cart { $($fields)* }

            #[step(read_only, idempotent)]
            pub async fn price(_cx: &StepCx, cart: Cart) -> Result<Cart, CardError> {
                Ok(cart)
            }

            #[saga(version = 1, owner = "checkout")]
            pub async fn checkout(cx: &mut Saga, cart: Cart) -> Result<(), StepError<CardError>> {
                let _ = price(cx, cart).await?;
                saga_core::sleep(cx, saga_core::time::seconds(2)).await;
                Ok(())
            }
        }
    };
}

checkout!(with_coupon { pub coupon: u32 });
checkout!(without_coupon {});

#[tokio::test]
async fn a_worker_that_leaves_a_run_logs_the_field_without_a_warning() {
    let (log, store) = (&*LOG, Arc::new(MemoryStore::default()));
    let engine = Engine::builder(store.clone(), ()).saga::<with_coupon::checkout>().start().await.unwrap();
    let run = engine.start(with_coupon::checkout(with_coupon::Cart { coupon: 7 })).await.unwrap();
    engine.stop(saga_core::time::seconds(10)).await;
    let _engine = Engine::builder(store, ()).saga::<without_coupon::checkout>().start().await.unwrap();
    let is_note = |line: &str| ["INFO", "field `coupon`", &run.id().to_string()].iter().all(|part| line.contains(part));
    saga_faults::wait_until!(log.text().lines().any(is_note));
}

#[tokio::test]
async fn spans_contain_ids_and_errors_but_no_payloads() {
    let log = &*LOG;

    let engine = Engine::builder(Arc::new(MemoryStore::default()), ()).saga::<sale>().saga::<unlucky>();
    let engine = engine.start().await.unwrap();
    assert!(matches!(engine.start(unlucky()).await.unwrap().outcome().await.unwrap(), RunOutcome::Refused(_)));
    let run = engine.start(sale(Card { number: "secret-number".to_owned() })).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(StepError::Failed(CardError::Declined { .. }))));

    let text = log.text();
    assert!(!text.contains("secret-number"), "a payload in the log: {text}");
    let charging = text.lines().find(|line| line.contains("charging")).unwrap();
    for field in [format!("run={}", run.id()), "saga=\"sale\"".into(), "step=\"charge\"".into(), "attempt=1".into()] {
        assert!(charging.contains(&field), "no {field} in: {charging}");
    }
    for field in [format!("typed_sagas.run.id={}", run.id()), "otel.name=\"attempt charge\"".into()] {
        assert!(charging.contains(&field), "no {field} in: {charging}");
    }
    for (attempt, error) in [
        ("attempt ask", Some("declined")),
        ("attempt hang", Some("timed_out")),
        ("attempt overflow", Some("unrecordable_output")),
        ("attempt charge", None),
        ("undo charge", None),
    ] {
        let closed = text.lines().rfind(|line| line.contains(&format!("otel.name=\"{attempt}\""))).expect(attempt);
        assert_eq!(closed.contains("otel.status_code=\"ERROR\""), error.is_some(), "{closed}");
        assert!(error.is_none_or(|error| closed.contains(&format!("error.type=\"{error}\""))), "{closed}");
    }
    assert!(!format!("{:?}", engine.inspect(run.id()).await.unwrap()).contains("secret-number"), "a payload in Debug");

    // This comes last, because it affects the whole process.
    saga_core::trace::use_short_span_names();
    let run = engine.start(sale(Card { number: String::new() })).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    let text = log.text();
    let charging = text.lines().rfind(|line| line.contains("charging")).unwrap();
    assert!(["run{", ":step{", ":attempt{"].iter().all(|span| charging.contains(span)), "{charging}");
    assert!(!charging.contains("otel.name"), "{charging}");
}

macro_rules! report {
    ($module:ident, $version:literal, $source:item) => {
        pub mod $module {
            use saga_core::{PlainFailure, Saga, StepCx, saga, sleep, step, time::days};

            $source

            #[step(read_only, idempotent)]
            pub async fn read(_cx: &StepCx<Source>) -> Result<(), PlainFailure> {
                Ok(())
            }

            #[saga(version = $version, owner = "checkout")]
            pub async fn report(cx: &mut Saga) -> Result<(), PlainFailure> {
                sleep(cx, days(1)).await;
                read(cx).await?;
                Ok(())
            }
        }
    };
}
report!(sales, 1, pub struct Source;);
report!(moved_sales, 1, use super::sales::Source;);
report!(stock, 3, pub struct Source;);

#[derive(saga_core::Environment)]
struct Sources {
    sales: sales::Source,
    stock: stock::Source,
}

#[tokio::test]
async fn a_saga_under_another_path_logs_one_warning_unless_the_engine_has_both_versions() {
    let worker = |store: &Arc<MemoryStore>| {
        Engine::builder(store.clone(), Sources { sales: sales::Source, stock: stock::Source })
    };
    let log = &*LOG;
    let is_warning = |line: &&str| line.contains("WARN") && line.contains("another path") && line.contains("::report");
    let warnings = || Vec::from_iter(log.text().lines().filter(is_warning).map(str::to_owned));

    let store = Arc::new(MemoryStore::default());
    worker(&store).saga::<sales::report>().start().await.unwrap();
    worker(&store).saga::<sales::report>().saga::<stock::report>().start().await.unwrap();
    worker(&store).saga::<stock::report>().start().await.unwrap();
    let earlier = concat!(module_path!(), "::sales::report");
    worker(&store).saga::<moved_sales::report>().moved_from(earlier).start().await.unwrap();
    assert_eq!(warnings(), [""; 0]);

    // The same definition under another path, and then the first worker of another version.
    let other_store = Arc::new(MemoryStore::default());
    worker(&other_store).saga::<sales::report>().start().await.unwrap();
    for _restart in 0..2 {
        worker(&store).saga::<sales::report>().start().await.unwrap();
        worker(&other_store).saga::<stock::report>().start().await.unwrap();
    }
    let [moved, other_version]: [String; 2] = warnings().try_into().unwrap();
    assert!(moved.contains("::sales::report") && moved.contains("::moved_sales::report"), "{moved}");
    assert!(other_version.contains("::stock::report") && other_version.contains("::sales::report"), "{other_version}");
}

macro_rules! mailing {
    ($module:ident, $($once:tt)*) => {
        pub mod $module {
            use saga_core::{PlainFailure, Saga, StepCx, saga, step};

            #[step(irreversible, idempotent, $($once)*)]
            pub async fn post(_cx: &StepCx) -> Result<(), PlainFailure> {
                Ok(())
            }

            #[saga(version = 1, owner = "checkout")]
            pub async fn mailing(cx: &mut Saga) -> Result<(), PlainFailure> {
                post(cx).await?;
                Ok(())
            }
        }
    };
}
mailing!(undeclared,);
mailing!(declared, once(letter = 1));

#[tokio::test]
async fn adding_once_warns_of_the_runs_that_have_ended() {
    let (log, store) = (&*LOG, Arc::new(MemoryStore::default()));
    let engine = Engine::builder(store.clone(), ()).saga::<undeclared::mailing>().start().await.unwrap();
    let run = engine.start(undeclared::mailing()).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
    let _engine = Engine::builder(store, ()).saga::<declared::mailing>().start().await.unwrap();
    let is_warning =
        |line: &str| ["WARN", "hold no claim", &run.id().to_string()].iter().all(|part| line.contains(part));
    assert!(log.text().lines().any(is_warning), "{}", log.text());
}
