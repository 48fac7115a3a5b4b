//! A monthly subscription: a card or a transfer pays, the plan can change, and the customer can quit.

use book_snippets::{ApiError, Mock};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Reply, Saga, Signal, StepCx, UndoCx, part, saga, step};
use typed_sagas::{answer_request, continue_as_new, first, now, request, signal, sleep, sleep_until};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Transfer;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Quit;

/// A request for a new price, starting next month. The answer is `true` if the price is accepted.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct ChangePlan(u64);

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
#[error("the month was not paid")]
pub struct Unpaid;

enum Next {
    Change(u64, Reply<ChangePlan>),
    Quit,
    Renew,
}

// ANCHOR: saga
/// Returns the number of months that were paid.
#[saga(version = 1, owner = "billing", parts(pay), keeps(charge))]
pub async fn subscription(cx: &mut Saga, contract: u64, month: u32, mut cents: u64) -> Result<u32, Unpaid> {
    let renewal = now(cx).await.plus(days(30));
    pay(cx, contract, month, cents).await?;
    loop {
        let next = first!(
            cx,
            {
                let (ChangePlan(price), reply) = request::<ChangePlan>(cx).forever().await;
                Ok(Next::Change(price, reply))
            },
            {
                signal::<Quit>(cx).forever().await;
                Ok(Next::Quit)
            },
            {
                sleep_until(cx, renewal).await;
                Ok::<Next, Unpaid>(Next::Renew)
            },
        )
        .await?;
        match next {
            Next::Change(price, reply) => {
                let is_accepted = check_plan(cx, price).await.is_ok();
                cents = if is_accepted { price } else { cents };
                answer_request(cx, reply, is_accepted).await;
            }
            Next::Quit => return Ok(month),
            Next::Renew => return continue_as_new(cx, subscription(contract, month + 1, cents)).await,
        }
    }
}
// ANCHOR_END: saga

#[part]
async fn pay(cx: &mut Saga, contract: u64, month: u32, cents: u64) -> Result<(), Unpaid> {
    first!(
        cx,
        {
            while charge(cx, contract, month, cents).await.is_err() {
                sleep(cx, days(2)).await;
            }
            Ok(())
        },
        { signal::<Transfer>(cx).within(days(7)).await.map(drop).ok_or(Unpaid) },
    )
    .await
}

#[step(compensable(undo = refund), idempotent(key), once(payment = (contract, month)))]
pub async fn charge(cx: &StepCx<Billing>, contract: u64, month: u32, cents: u64) -> Result<u64, ApiError> {
    cx.env().charge(cx.key(), &format!("{cents} cents for month {month} of contract {contract}")).await
}

pub async fn refund(cx: &UndoCx<Billing>) -> Result<(), ApiError> {
    cx.env().refund(cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn check_plan(cx: &StepCx<Billing>, cents: u64) -> Result<u64, ApiError> {
    cx.env().find_plan(cents).await
}

/// A mock of the billing system.
#[derive(Debug, Clone, Default)]
pub struct Billing(Mock);

impl Billing {
    async fn charge(&self, key: &str, text: &str) -> Result<u64, ApiError> {
        self.0.post("charge", key, text).await
    }

    async fn refund(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("refund", key).await
    }

    async fn find_plan(&self, _cents: u64) -> Result<u64, ApiError> {
        self.0.query("check plan").await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, Settings, simulate::explore, store::VirtualClock, time::hours};

    #[tokio::test(start_paused = true)]
    async fn a_card_pays_one_month_and_a_transfer_the_next() -> Result<(), Box<dyn std::error::Error>> {
        let (store, billing) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Billing::default());
        let mut settings = Settings::default();
        settings.poll = typed_sagas::time::seconds(60);
        let engine = Engine::builder(store, billing.clone()).saga::<subscription>().settings(settings).start().await?;
        let run = engine.start(subscription(42, 1, 900)).key("contract-42").await?;
        assert!(run.ask(ChangePlan(1_500)).await?);
        billing.0.script("charge", &[Act::Refuse]);
        tokio::time::sleep(hours(1)).await;
        let why = run.status().await?.why;
        assert_eq!(why.as_deref(), Some("waits for the signal ChangePlan; other branches wait for a time, Quit"));
        tokio::time::sleep(days(30)).await;
        run.send(Transfer).await?;
        run.send(Quit).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(2));
        assert_eq!((billing.0.sent(), billing.0.effects()), (vec!["charge", "check plan", "charge"], vec!["charge"]));
        Ok(())
    }

    #[test]
    fn no_month_is_paid_twice_under_faults() {
        let explored = explore(|| subscription(42, 1, 900)).environment(|_| Billing::default()).output::<charge>(|| 7);
        let summary = explored
            .signal(ChangePlan(1))
            .times(1)
            .signal(Transfer)
            .times(1)
            .signal(Quit)
            .times(1)
            .turns(1)
            .faults(1)
            .prove();
        assert!(summary.ends.contains_key("completed, there: charge"), "{summary}");
        assert!(summary.ends.keys().all(|end| !end.contains("charge, charge")), "{summary}");
    }
}
