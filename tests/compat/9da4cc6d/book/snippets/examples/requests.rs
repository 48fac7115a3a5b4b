//! A rental that exposes its state and answers requests for an extension.

use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Made, Saga, Signal, StepCx, StepError, UndoCx, answer_request, request, saga, show_state, step};

// ANCHOR: saga
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Progress {
    Rented { nights: u32 },
    Over,
}

/// A request for more nights. The answer is the new total of nights, or an error message.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = Result<u32, String>)]
pub struct Extend {
    nights: u32,
}

#[saga(version = 1, owner = "reception")]
pub async fn rental(cx: &mut Saga, mut nights: u32) -> Result<u32, StepError<GatewayError>> {
    book(cx, nights).await?;
    show_state::<Progress>(cx, Progress::Rented { nights }).await;
    while let Some((extend, reply)) = request::<Extend>(cx).within(days(2)).await {
        let answer = match book(cx, extend.nights).await {
            Ok(_) => {
                nights += extend.nights;
                show_state::<Progress>(cx, Progress::Rented { nights }).await;
                Ok(nights)
            }
            Err(error) => Err(error.to_string()),
        };
        answer_request(cx, reply, answer).await;
    }
    show_state::<Progress>(cx, Progress::Over).await;
    Ok(nights)
}
// ANCHOR_END: saga

#[step(compensable(undo = cancel), idempotent(key))]
pub async fn book(cx: &StepCx<Gateway>, _nights: u32) -> Result<u64, GatewayError> {
    cx.env().apply("book", cx.key()).await
}

pub async fn cancel(cx: &UndoCx<Gateway>, _nights: u32, _booked: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("cancel", cx.effect_key()).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::sync::Arc;
    use typed_sagas::journal::CallState;
    use typed_sagas::{Client, Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn a_repeated_request_gets_the_same_answer() -> Result<(), Box<dyn std::error::Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let _worker = Engine::builder(store.clone(), gateway.clone()).saga::<rental>().start().await?;
        let client = Client::new(store);
        // ANCHOR: run
        let run = client.start(rental(2)).await?;
        assert_eq!(run.ask_once("form 17", Extend { nights: 3 }).await?, Ok(5));
        assert_eq!(run.ask_once("form 17", Extend { nights: 3 }).await?, Ok(5)); // no second booking
        assert_eq!(run.shown_state().await?, Some(Progress::Rented { nights: 5 }));

        gateway.script("book", &[Act::Refuse]);
        assert_eq!(run.ask(Extend { nights: 30 }).await?, Err("the gateway refused".to_owned()));
        // ANCHOR_END: run
        assert_eq!(run.outcome().await?, RunOutcome::Completed(5));
        assert_eq!(run.shown_state().await?, Some(Progress::Over));
        Ok(())
    }

    #[test]
    fn each_request_is_answered_once_under_faults() {
        let summary = explore(|| rental(2))
            .environment(|_| Gateway::default())
            .output::<book>(|| 7)
            .signal(Extend { nights: 1 })
            .times(1)
            .check("a run that completes has answered what it received", |end| {
                let received = end
                    .run
                    .calls
                    .iter()
                    .filter(|call| matches!(call, CallState::Wait(wait) if matches!(wait.ended, Some(Some(_)))));
                let answers = end
                    .run
                    .calls
                    .iter()
                    .filter(|call| matches!(call, CallState::Value(value) if value.kind.starts_with("answer")));
                end.state != State::Completed || received.count() == answers.count()
            })
            .prove();
        assert!(summary.ends.contains_key("completed, there: book, book"), "{summary}");
    }
}
