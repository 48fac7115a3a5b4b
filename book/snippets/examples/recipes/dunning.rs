//! Dunning: payment reminders at growing intervals, then the end of the subscription.

use book_snippets::{ApiError, Mock};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use typed_sagas::{CheckResult, Saga, Signal, StepCx, StepError, UndoCx, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Ended {
    #[error("not paid after the last warning")]
    Unpaid,
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: saga
#[saga(version = 1, owner = "billing")]
pub async fn subscription(
    cx: &mut Saga,
    customer: String,
    invoice: u64,
    first_interval: Duration,
) -> Result<String, Ended> {
    open_access(cx, &customer).await?;
    let mut interval = first_interval;
    for notice in ["invoice", "reminder", "last warning"] {
        let _ = send_notice(cx, invoice, notice).await; // a failed notice does not end the run
        if let Some(Paid) = signal::<Paid>(cx).within(interval).await {
            return Ok(format!("paid after the {notice}"));
        }
        interval *= 2;
    }
    Err(Ended::Unpaid) // undoes `open_access`
}
// ANCHOR_END: saga

#[step(compensable(undo = close_access), idempotent(key))]
pub async fn open_access(cx: &StepCx<Billing>, customer: &str) -> Result<u64, ApiError> {
    cx.env().open_access(cx.key(), customer).await
}

pub async fn close_access(cx: &UndoCx<Billing>) -> Result<(), ApiError> {
    cx.env().close_access(cx.effect_key()).await
}

/// `verifiable` without `compensable`: a notice is never undone, but it can be looked up.
#[step(verifiable(check = find_notice), idempotent(key), once(letter = (invoice, notice)))]
pub async fn send_notice(cx: &StepCx<Billing>, invoice: u64, notice: &str) -> Result<u64, ApiError> {
    cx.env().send_letter(cx.key(), &format!("{notice}, reference {invoice}")).await
}

pub async fn find_notice(cx: &StepCx<Billing>) -> Result<CheckResult<u64>, ApiError> {
    Ok(cx.env().find_letter(cx.effect_key()).await?.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

/// A mock of the billing system.
#[derive(Debug, Clone, Default)]
pub struct Billing(Mock);

impl Billing {
    async fn open_access(&self, key: &str, customer: &str) -> Result<u64, ApiError> {
        self.0.post("open access", key, customer).await
    }

    async fn close_access(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("close access", key).await
    }

    async fn send_letter(&self, key: &str, text: &str) -> Result<u64, ApiError> {
        self.0.post("notice", key, text).await
    }

    async fn find_letter(&self, key: &str) -> Result<Option<u64>, ApiError> {
        self.0.find("find notice", key).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::{Act, settings};
    use std::{error::Error, sync::Arc};
    use typed_sagas::{
        Engine, RunOutcome,
        decide::State,
        simulate::explore,
        store::MemoryStore,
        time::{days, millis, minutes},
    };

    #[tokio::test]
    async fn a_customer_who_does_not_pay_loses_access() -> Result<(), Box<dyn Error>> {
        let billing = Billing::default();
        let engine = Engine::builder(Arc::new(MemoryStore::new()), billing.clone());
        let engine = engine.saga::<subscription>().settings(settings()).start().await?;
        let run = engine.start(subscription("anna".to_owned(), 1, days(14))).key("anna/2026-05").await?;
        run.send_once("payment 4711", Paid).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed("paid after the invoice".to_owned()));
        assert_eq!(billing.0.sent(), ["open access", "notice"]);

        let run = engine.start(subscription("ben".to_owned(), 2, millis(10))).key("ben/2026-05").await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(Ended::Unpaid));
        assert_eq!(billing.0.sent()[2..], ["open access", "notice", "notice", "notice", "close access"]);

        billing.0.script("notice", &[Act::Refuse]);
        let run = engine.start(subscription("cleo".to_owned(), 3, millis(200))).await?;
        while billing.0.sent().len() < 10 {
            tokio::time::sleep(millis(5)).await;
        }
        run.send(Paid).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed("paid after the reminder".to_owned()));
        Ok(())
    }

    #[test]
    fn access_is_open_exactly_as_long_as_it_is_paid() {
        let explored = explore(|| subscription("anna".to_owned(), 1, minutes(1)))
            .environment(|_| Billing::default())
            .signal(Paid)
            .check("only paying customers have access", |end| {
                let open = end.world.keys().iter().any(|key| key.ends_with(":open_access"));
                open == (end.state == State::Completed) || end.state == State::Review
            })
            .faults(1)
            .run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 150 && summary.ends.len() > 8, "{summary}");
    }
}
