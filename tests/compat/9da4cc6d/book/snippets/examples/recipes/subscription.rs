//! A monthly subscription: a card or a transfer pays, the plan can change, and the customer can quit.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Made, Reply, Saga, Signal, StepCx, UndoCx, part, saga, step};
use typed_sagas::{again, answer_request, first, now, request, signal, sleep, sleep_until};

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

/// Returns the number of months that were paid.
#[saga(version = 1, owner = "billing", parts(pay), keeps(charge))]
pub async fn subscription(cx: &mut Saga, month: u32, mut cents: u64) -> Result<u32, Unpaid> {
    let renewal = now(cx).await.plus(days(30));
    pay(cx, cents).await?;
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
            Next::Renew => return again(cx, subscription(month + 1, cents)).await,
        }
    }
}

#[part]
async fn pay(cx: &mut Saga, cents: u64) -> Result<(), Unpaid> {
    first!(
        cx,
        {
            while charge(cx, cents).await.is_err() {
                sleep(cx, days(2)).await;
            }
            Ok(())
        },
        { signal::<Transfer>(cx).within(days(7)).await.map(drop).ok_or(Unpaid) },
    )
    .await
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, _charged: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn check_plan(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().query("check plan").await
}
// ANCHOR_END: saga

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{Engine, MemoryStore, RunOutcome, Settings, simulate::explore, store::VirtualClock, time::hours};

    #[tokio::test(start_paused = true)]
    async fn a_card_pays_one_month_and_a_transfer_the_next() -> Result<(), Box<dyn std::error::Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let mut settings = Settings::default();
        settings.poll = typed_sagas::time::seconds(60);
        let engine = Engine::builder(store, gateway.clone()).saga::<subscription>().settings(settings).start().await?;
        let run = engine.start(subscription(1, 900)).key("anna").await?;
        assert!(run.ask(ChangePlan(1_500)).await?);
        gateway.script("charge", &[Act::Refuse]);
        tokio::time::sleep(hours(1)).await;
        let why = run.status().await?.why;
        assert_eq!(why.as_deref(), Some("waits for the signal ChangePlan; other branches wait for a time, Quit"));
        tokio::time::sleep(days(30)).await;
        run.send(Transfer).await?;
        run.send(Quit).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(2));
        assert_eq!((gateway.sent(), gateway.effects()), (vec!["charge", "check plan", "charge"], vec!["charge"]));
        Ok(())
    }

    #[test]
    fn no_month_is_paid_twice_under_faults() {
        let explored = explore(|| subscription(1, 900)).environment(|_| Gateway::default()).output::<charge>(|| 7);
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
