//! Waits that end at a fixed time: an offer with an expiry date, and a monthly statement.
//!
//! A test can set the store's clock with `ManualClock`. It first waits until the run is `Waiting`, so that the run has
//! read the old time: see `the_wait_ends_at_the_instant`.

use book_snippets::{ApiError, Mock};
use serde::{Deserialize, Serialize};
use typed_sagas::{Done, Saga, Signal, StepCx, StepError, Timestamp, UndoCx, now, saga, signal, sleep_until, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Accepted;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum NotSold {
    #[error("nobody took the offer")]
    Expired,
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: offer
#[saga(version = 1, owner = "sales")]
pub async fn offer(cx: &mut Saga, ends: Timestamp) -> Result<u64, NotSold> {
    let price = hold_price(cx).await?;
    signal::<Accepted>(cx).until(ends).await.ok_or(NotSold::Expired)?;
    Ok(sell(cx, price).await?.into_inner())
}
// ANCHOR_END: offer

#[step(compensable(undo = free_price), provisional, idempotent(key))]
pub async fn hold_price(cx: &StepCx<Sales>) -> Result<u64, ApiError> {
    cx.env().hold_price(cx.key()).await
}

pub async fn free_price(cx: &UndoCx<Sales>) -> Result<(), ApiError> {
    cx.env().free_price(cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn sell(cx: &StepCx<Sales>, price: Done<hold_price>) -> Result<u64, ApiError> {
    cx.env().sell(cx.key(), *price).await
}

// ANCHOR: month
#[saga(version = 1, owner = "accounting")]
pub async fn statement(cx: &mut Saga) -> Result<u64, StepError<ApiError>> {
    let today = now(cx).await;
    sleep_until(cx, end_of_month(today)).await;
    Ok(send_statement(cx).await?.into_inner())
}

/// Returns the start of the next month, in UTC.
fn end_of_month(from: Timestamp) -> Timestamp {
    let today = jiff::Timestamp::from(from).to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let midnight = today.last_of_month().and_then(|last| last.tomorrow()?.start_of_day());
    midnight.map_or(Timestamp::LATEST, Timestamp::from) // fails only at the end of the year 9999
}
// ANCHOR_END: month

#[step(irreversible, idempotent(key))]
pub async fn send_statement(cx: &StepCx<Sales>) -> Result<u64, ApiError> {
    cx.env().send_statement(cx.key()).await
}

/// A mock of the sales system.
#[derive(Debug, Clone, Default)]
pub struct Sales(Mock);

impl Sales {
    async fn hold_price(&self, key: &str) -> Result<u64, ApiError> {
        self.0.post("hold price", key, "the list price").await
    }

    async fn free_price(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("free price", key).await
    }

    async fn sell(&self, key: &str, quote: u64) -> Result<u64, ApiError> {
        self.0.post("sell", key, &format!("quote {quote}")).await
    }

    async fn send_statement(&self, key: &str) -> Result<u64, ApiError> {
        self.0.post("statement", key, "the past month").await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::settings;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{
        Defaults, Engine, Handle, RunOutcome, SagaType,
        decide::State,
        simulate::explore,
        store::{ManualClock, MemoryStore},
        time::{millis, seconds},
    };

    async fn wait_until_idle<S: SagaType>(run: &Handle<S>) -> Result<(), Box<dyn Error>> {
        while run.status().await?.state != State::Waiting {
            tokio::time::sleep(millis(5)).await;
        }
        Ok(())
    }

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    #[test]
    fn a_month_ends_at_midnight_before_the_first() {
        for (from, end) in [
            ("2026-01-30T12:00:00.000000Z", "2026-02-01T00:00:00.000000Z"),
            ("2026-01-31T23:59:59.999999Z", "2026-02-01T00:00:00.000000Z"),
            ("2026-02-01T00:00:00.000000Z", "2026-03-01T00:00:00.000000Z"),
            ("2028-02-28T12:00:00.000000Z", "2028-03-01T00:00:00.000000Z"),
            ("2026-12-01T12:00:00.000000Z", "2027-01-01T00:00:00.000000Z"),
        ] {
            assert_eq!(end_of_month(at(from)), at(end), "{from}");
        }
    }

    #[tokio::test]
    async fn the_wait_ends_at_the_instant() -> Result<(), Box<dyn Error>> {
        let sales = Sales::default();
        let clock = ManualClock::at("2026-01-30T12:00:00.000000Z".parse().unwrap());
        let store = Arc::new(MemoryStore::with_clock(clock.clone()));
        let engine = Engine::builder(store, sales.clone()).defaults(Defaults::V1).saga::<offer>().saga::<statement>();
        let engine = engine.settings(settings()).start().await?;

        let run = engine.start(statement()).await?;
        wait_until_idle(&run).await?;
        clock.set("2026-02-01T00:00:00.000000Z".parse().unwrap());
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));

        let run = engine.start(offer(at("2026-02-14T00:00:00.000000Z"))).await?;
        wait_until_idle(&run).await?;
        clock.set(at("2026-02-13T23:59:59.000000Z"));
        tokio::time::sleep(millis(50)).await;
        assert_eq!(run.status().await?.state, State::Waiting, "a second too early");
        clock.advance(seconds(2));
        assert_eq!(run.outcome().await?, RunOutcome::Refused(NotSold::Expired));
        assert_eq!(sales.0.sent(), ["statement", "hold price", "free price"]);
        Ok(())
    }

    #[test]
    fn an_offer_keeps_the_invariants_under_faults() {
        let explored = explore(|| offer(at("2026-01-01T03:00:00.000000Z")))
            .environment(|_| Sales::default())
            .signal(Accepted)
            .faults(1)
            .run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 30 && summary.ends.len() > 2, "{summary}");
    }

    #[test]
    fn a_statement_keeps_the_invariants_under_faults() {
        let explored = explore(statement).environment(|_| Sales::default()).faults(1).run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 10 && summary.ends.len() > 1, "{summary}");
    }
}
