//! An old and a new release of a program that charges an amount, and a shop that runs either of them.
//!
//! Each saga gets its `Terms` from another source. Terms that are passed as text reach the journal only in that source.

use super::releases::{Service, Site};
use crate::fixtures::settings;
use crate::harness::{Go, Harness, let_workers_run};
use saga_core::journal::Reason;
use saga_core::store::{Page, RunFilter, Store};
use saga_core::time::{minutes, seconds};
use saga_core::{
    Client, Done, Engine, EngineBuilder, Failure, Handle, Limit, Notice, Notifier, NotifyError, PlainFailure, Saga,
    SagaType, Signal, Start, StepCx, StepError, UndoCx, child, continue_as_new, saga, signal, sleep, step,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Terms that both releases read. The amount is 100.
pub const PLAIN: &str = r#"{"cents":100,"plan":"Full"}"#;

/// Terms with a new field. The amount is 70.
pub const DISCOUNTED: &str = r#"{"cents":100,"plan":"Full","discount":30}"#;

/// Terms with a new field and with a new variant, and their amounts.
pub const CHANGES: [(&str, &str); 2] = [(DISCOUNTED, "70"), (r#"{"cents":100,"plan":"Half"}"#, "50")];

const BANK: Limit = Limit::named("bank").max_concurrent(10);

pub fn parse<T: DeserializeOwned>(json: &str) -> T {
    serde_json::from_str(json).unwrap()
}

#[step(no_undo, idempotent(key))]
pub async fn charge(cx: &StepCx<Service>, cents: u64) -> Result<(), PlainFailure> {
    cx.env().send("charge", cx.key(), &cents)
}

macro_rules! program {
    () => {
        #[derive(Debug, Serialize, Deserialize, Signal)]
        pub struct Extra(pub Terms);

        #[derive(Debug, Serialize, Deserialize, Signal)]
        #[signal(ask = "shop")]
        pub struct Approval(pub Terms);

        #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
        pub enum Declined {
            #[failure(refused)]
            #[error("the seller wants other terms")]
            Counter { terms: Terms },
        }

        #[derive(Debug, thiserror::Error, Serialize, Deserialize)]
        pub enum NoDeal {
            #[error(transparent)]
            Declined(#[from] StepError<Declined>),
            #[error(transparent)]
            Failed(#[from] StepError<PlainFailure>),
        }

        #[step(
                    compensable(undo = withdraw, retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")),
                    idempotent(key), unknown = review, limit = BANK
                )]
        pub async fn quote(cx: &StepCx<Service>, json: &str) -> Result<Terms, PlainFailure> {
            cx.env().send("quote", cx.key(), &json).map(|()| parse(json))
        }

        async fn withdraw(cx: &UndoCx<Service>, _: &str, terms: Option<&Terms>) -> Result<(), PlainFailure> {
            cx.env().send("withdraw", cx.undo_key(), &terms.map(Terms::amount))
        }

        #[step(
                    irreversible,
                    idempotent(key),
                    limit = BANK,
                    retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")
                )]
        pub async fn capture(cx: &StepCx<Service>, terms: Done<quote>) -> Result<(), PlainFailure> {
            cx.env().send("charge", cx.key(), &terms.amount())
        }

        #[step(read_only, idempotent)]
        pub async fn haggle(_cx: &StepCx<Service>, json: &str) -> Result<u64, Declined> {
            Err(Declined::Counter { terms: parse(json) })
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_input(cx: &mut Saga, terms: Terms) -> Result<(), PlainFailure> {
            sleep(cx, minutes(1)).await;
            charge(cx, terms.amount()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_signal(cx: &mut Saga, terms: Terms) -> Result<(), PlainFailure> {
            signal::<Go>(cx).forever().await;
            let Extra(extra) = signal::<Extra>(cx).forever().await;
            charge(cx, terms.amount() + extra.amount()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_answer(cx: &mut Saga) -> Result<(), PlainFailure> {
            let Approval(terms) = signal::<Approval>(cx).forever().await;
            charge(cx, terms.amount()).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_output(cx: &mut Saga, json: String) -> Result<(), PlainFailure> {
            let terms = quote(cx, &json).await?;
            sleep(cx, minutes(1)).await;
            capture(cx, terms).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_error(cx: &mut Saga, json: String) -> Result<(), PlainFailure> {
            let cents = match haggle(cx, &json).await {
                Ok(cents) => *cents,
                Err(StepError::Failed(Declined::Counter { terms })) => terms.amount(),
                Err(_) => 0,
            };
            sleep(cx, minutes(1)).await;
            charge(cx, cents).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn offer(_cx: &mut Saga, json: String) -> Result<Terms, PlainFailure> {
            Ok(parse(&json))
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_children(cx: &mut Saga, json: String) -> Result<(), PlainFailure> {
            let terms = child(cx, offer(json)).await?;
            sleep(cx, minutes(1)).await;
            child(cx, by_input(terms)).await?;
            Ok(())
        }

        #[saga(version = 1, owner = "shop")]
        pub async fn by_turn(cx: &mut Saga, json: String, terms: Option<Terms>) -> Result<(), PlainFailure> {
            sleep(cx, minutes(1)).await;
            if let Some(terms) = terms {
                charge(cx, terms.amount()).await?;
                return Ok(());
            }
            continue_as_new(cx, by_turn(String::new(), Some(parse(&json)))).await
        }

        #[saga(version = 1, owner = "shop", after_undo = |_reason, error| by_input(last_offer(terms, error)))]
        pub async fn by_undo(cx: &mut Saga, terms: Terms, json: String) -> Result<u64, NoDeal> {
            let _ = terms;
            quote(cx, PLAIN).await?;
            sleep(cx, minutes(1)).await;
            Ok(*haggle(cx, &json).await?)
        }

        #[saga(version = 1, owner = "shop", exclusive(cents = terms.cents))]
        pub async fn by_key(cx: &mut Saga, terms: Terms) -> Result<(), PlainFailure> {
            charge(cx, terms.amount()).await?;
            Ok(())
        }

        fn last_offer(first: Terms, error: Option<NoDeal>) -> Terms {
            match error {
                Some(NoDeal::Declined(StepError::Failed(Declined::Counter { terms }))) => terms,
                _ => first,
            }
        }

        pub fn worker(shop: &Shop) -> EngineBuilder<Service> {
            let builder = Engine::builder(shop.site.store.clone(), shop.site.service.clone());
            let builder = builder.settings(settings()).notify(shop.pager.clone());
            let builder = builder.saga::<by_key>().saga::<by_parameter>();
            let builder = builder.saga::<by_input>().saga::<by_signal>().saga::<by_answer>().saga::<by_output>();
            builder.saga::<by_error>().saga::<offer>().saga::<by_children>().saga::<by_turn>().saga::<by_undo>()
        }
    };
}

pub mod old {
    use super::*;

    #[derive(Debug, Serialize, Deserialize)]
    pub struct Terms {
        pub cents: u64,
        pub plan: Plan,
    }

    #[derive(Debug, Serialize, Deserialize)]
    pub enum Plan {
        Full,
    }

    impl Terms {
        fn amount(&self) -> u64 {
            self.cents
        }
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn by_parameter(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
        charge(cx, cents).await?;
        Ok(())
    }

    program!();
}

pub mod new {
    use super::*;

    #[derive(Debug, Serialize, Deserialize)]
    pub struct Terms {
        pub cents: u64,
        pub plan: Plan,
        pub discount: Option<u64>,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    pub enum Plan {
        Full,
        Half,
    }

    impl Terms {
        fn amount(&self) -> u64 {
            let price = if self.plan == Plan::Half { self.cents / 2 } else { self.cents };
            price - self.discount.unwrap_or(0)
        }
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn by_parameter(cx: &mut Saga, cents: u64, discount: Option<u64>) -> Result<(), PlainFailure> {
        charge(cx, cents - discount.unwrap_or(0)).await?;
        Ok(())
    }

    program!();
}

#[step(read_only, idempotent, timeout = "1h")]
pub async fn linger(_cx: &StepCx<Service>, length: u32) -> Result<(), PlainFailure> {
    tokio::time::sleep(minutes(length)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn occupy_slot(cx: &mut Saga, length: u32) -> Result<(), PlainFailure> {
    linger(cx, length).await?;
    Ok(())
}

/// Records the reason of each notice.
#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Vec<Reason>>>);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.lock().unwrap().push(notice.reason);
        Ok(())
    }
}

/// The store, the service and the pager that both releases share.
#[derive(Default)]
pub struct Shop {
    pub site: Site,
    pager: Pager,
}

impl Shop {
    pub async fn start<S: SagaType>(&self, start: Start<S>) -> Handle<S> {
        Client::new(self.site.store.clone()).start(start).await.unwrap()
    }

    pub(crate) fn operators(&self) -> Harness {
        Harness { store: self.site.store.clone(), ..Harness::new() }
    }

    /// Starts a new worker whose only slot is taken for this many minutes.
    pub async fn busy_new_worker(&self, length: u32) -> Engine<Service> {
        let mut settings = settings();
        settings.concurrency = 1;
        let engine = new::worker(self).settings(settings).saga::<occupy_slot>().start().await.unwrap();
        engine.start(occupy_slot(length)).await.unwrap();
        let_workers_run().await;
        engine
    }

    /// Runs only a new worker for this long.
    pub async fn run_new_worker(&self, duration: Duration) {
        let engine = new::worker(self).start().await.unwrap();
        tokio::time::sleep(duration).await;
        assert!(engine.stop(seconds(1)).await);
    }

    /// Runs only an old worker for this long.
    pub async fn run_old_worker(&self, duration: Duration) {
        let engine = old::worker(self).start().await.unwrap();
        tokio::time::sleep(duration).await;
        assert!(engine.stop(seconds(1)).await);
    }

    pub fn charges(&self) -> Vec<String> {
        self.site.service.bodies("charge")
    }

    /// Counts the `handover` entries of all runs.
    pub async fn handovers(&self) -> usize {
        let mut count = 0;
        for row in self.site.store.list(RunFilter::default(), Page::first(99)).await.unwrap() {
            let entries = self.site.store.journal(row.run, 0, 999).await.unwrap();
            count += entries.iter().filter(|entry| entry.kind == "handover").count();
        }
        count
    }

    /// Asserts that these are the reasons of all reviews so far, open or closed, and of all notices.
    pub async fn assert_told(&self, reasons: &[Reason]) {
        let reviews = self.site.store.reviews(false, Page::first(99)).await.unwrap();
        assert_eq!(Vec::from_iter(reviews.iter().map(|review| review.reason)), reasons, "{reviews:?}");
        assert_eq!(*self.pager.0.lock().unwrap(), reasons);
    }
}
