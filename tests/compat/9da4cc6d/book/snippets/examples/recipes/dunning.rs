//! Dunning: payment reminders at growing intervals, then the end of the subscription.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use typed_sagas::{Found, Made, Saga, Signal, StepCx, StepError, UndoCx, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Ended {
    #[error("not paid after the last warning")]
    Unpaid,
    #[error(transparent)]
    Step(#[from] StepError<GatewayError>),
}

#[saga(version = 1, owner = "billing")]
pub async fn subscription(cx: &mut Saga, customer: String, first_interval: Duration) -> Result<String, Ended> {
    open_access(cx, &customer).await?;
    let mut interval = first_interval;
    for notice in ["invoice", "reminder", "last warning"] {
        let _ = send_notice(cx, &customer, notice).await; // a failed notice does not end the run
        if let Some(Paid) = signal::<Paid>(cx).within(interval).await {
            return Ok(format!("paid after the {notice}"));
        }
        interval *= 2;
    }
    Err(Ended::Unpaid) // undoes `open_access`
}

#[step(compensable(undo = close_access), idempotent(key))]
pub async fn open_access(cx: &StepCx<Gateway>, _customer: &str) -> Result<u64, GatewayError> {
    cx.env().apply("open access", cx.key()).await
}

pub async fn close_access(cx: &UndoCx<Gateway>, _customer: &str, _opened: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("close access", cx.effect_key()).await
}

/// `verifiable` without `compensable`: a notice is never undone, but it can be looked up.
#[step(verifiable(check = find_notice), idempotent(key))]
pub async fn send_notice(cx: &StepCx<Gateway>, _customer: &str, _notice: &str) -> Result<u64, GatewayError> {
    cx.env().apply("notice", cx.key()).await
}

pub async fn find_notice(cx: &StepCx<Gateway>, _customer: &str, _notice: &str) -> Result<Found<u64>, GatewayError> {
    let notice = cx.env().query("find notice").await?;
    Ok(if cx.env().has(cx.effect_key()) { Found::Applied(notice) } else { Found::NotApplied })
}
// ANCHOR_END: saga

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
        let gateway = Gateway::default();
        let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
        let engine = engine.saga::<subscription>().settings(settings()).start().await?;
        let run = engine.start(subscription("anna".to_owned(), days(14))).key("anna/2026-05").await?;
        run.send_once("payment 4711", Paid).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed("paid after the invoice".to_owned()));
        assert_eq!(gateway.sent(), ["open access", "notice"]);

        let run = engine.start(subscription("ben".to_owned(), millis(10))).key("ben/2026-05").await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(Ended::Unpaid));
        assert_eq!(gateway.sent()[2..], ["open access", "notice", "notice", "notice", "close access"]);

        gateway.script("notice", &[Act::Refuse]);
        let run = engine.start(subscription("cleo".to_owned(), millis(200))).await?;
        while gateway.sent().len() < 10 {
            tokio::time::sleep(millis(5)).await;
        }
        run.send(Paid).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed("paid after the reminder".to_owned()));
        Ok(())
    }

    #[test]
    fn access_is_open_exactly_as_long_as_it_is_paid() {
        let explored = explore(|| subscription("anna".to_owned(), minutes(1)))
            .environment(|_| Gateway::default())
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
