//! Races: an invoice that is paid by card or by transfer, and an approval that one rejection ends.

use book_snippets::{ApiError, PaymentId, Shop};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Saga, Signal, StepCx, StepError, UndoCx, all, first, saga, signal, sleep, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Transfer;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Paid {
    ByCard,
    ByTransfer,
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("nobody answered in time")]
    Expired,
    #[error("{0} said no")]
    Rejected(String),
    #[error(transparent)]
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: saga
#[saga(version = 1, owner = "billing")]
pub async fn invoice(cx: &mut Saga, order: String, cents: u64) -> Result<Paid, Refusal> {
    first!(
        cx,
        {
            // With `?`, a declined card would end the race.
            while charge_card(cx, &order, cents).await.is_err() {
                sleep(cx, days(1)).await;
            }
            Ok(Paid::ByCard)
        },
        {
            signal::<Transfer>(cx).within(days(3)).await.ok_or(Refusal::Expired)?;
            Ok(Paid::ByTransfer)
        },
    )
    .await
}
// ANCHOR_END: saga

#[step(compensable(undo = cancel_payment), idempotent(key))]
pub async fn charge_card(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

pub async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

// ANCHOR: votes
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = by)]
pub struct Vote {
    by: String,
    agrees: bool,
}

#[saga(version = 1, owner = "purchasing")]
pub async fn approval(cx: &mut Saga, approvers: Vec<String>) -> Result<(), Refusal> {
    all!(cx, approver in approvers, fail fast => {
        let vote = signal::<Vote>(cx).matching(&approver).within(days(5)).await.ok_or(Refusal::Expired)?;
        if vote.agrees { Ok(()) } else { Err(Refusal::Rejected(approver)) }
    })
    .await?;
    Ok(())
}
// ANCHOR_END: votes

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::{
        Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, store::VirtualClock, time::seconds,
    };

    #[tokio::test(start_paused = true)]
    async fn the_losing_branches_are_undone() -> Result<(), Box<dyn std::error::Error>> {
        let (store, shop) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Shop::default());
        let engine = Engine::builder(store, shop.clone()).saga::<invoice>().saga::<approval>().start().await?;
        shop.mock.script("charge", &[Act::Hang]); // the card is charged, and the reply never comes
        let run = engine.start(invoice("A-1".to_owned(), 900)).await?;
        tokio::time::sleep(seconds(1)).await;
        run.send(Transfer).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(Paid::ByTransfer));
        assert_eq!(shop.mock.sent(), ["charge", "cancel_payment"]);

        shop.mock.script("charge", &[Act::Refuse; 9]);
        assert_eq!(
            engine.start(invoice("A-1".to_owned(), 900)).await?.outcome().await?,
            RunOutcome::Refused(Refusal::Expired)
        );

        let run = engine.start(approval(vec!["anna".to_owned(), "ben".to_owned()])).await?;
        run.send(Vote { by: "ben".to_owned(), agrees: false }).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(Refusal::Rejected("ben".to_owned())));
        Ok(())
    }

    #[test]
    fn no_fault_makes_the_customer_pay_twice() {
        let summary = explore(|| invoice("A-1".to_owned(), 900))
            .environment(|_| Shop::default())
            .output::<charge_card>(|| PaymentId(7))
            .signal(Transfer)
            .times(1)
            .check("the card is charged if and only if the card won", |end| {
                let by_card = matches!(end.run.ended(), Some(typed_sagas::journal::End::Completed { output }) if output.text().contains("ByCard"));
                end.state == State::Review || end.world.keys().iter().filter(|key| key.ends_with(":charge_card") && end.world.holds(key)).count() == usize::from(by_card)
            })
            .prove();
        for end in ["completed, there: charge_card", "completed, there: nothing", "cancelled, there: nothing"] {
            assert!(summary.ends.contains_key(end), "{summary}");
        }
    }

    #[test]
    fn one_rejection_prevents_approval_under_faults() {
        let summary = explore(|| approval(vec!["anna".to_owned(), "ben".to_owned()]))
            .signal(Vote { by: "anna".to_owned(), agrees: true })
            .times(1)
            .signal(Vote { by: "ben".to_owned(), agrees: false })
            .times(1)
            .check("nothing is approved", |end| end.state != State::Completed)
            .prove();
        assert!(summary.ends.contains_key("refused, there: nothing"), "{summary}");
    }
}
