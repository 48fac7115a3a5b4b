//! A support agent: a model chooses tools in a loop, and a person approves the one that moves money.

use book_snippets::{ApiError, Mock};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Saga, Signal, StepCx, StepError, publish_state, saga, signal, step};

/// The next action that the model has chosen.
#[derive(Debug, Serialize, Deserialize)]
pub enum Action {
    LookUp { order: u64 },
    Refund { cents: u64 },
    Answer(String),
}

/// May the agent pay this refund?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "support", matching = round)]
pub struct Approval {
    pub round: u32,
    pub approved: bool,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Outcome {
    Answered(String),
    GaveUp { history: Vec<String> },
}

// ANCHOR: saga
#[saga(version = 1, owner = "support")]
pub async fn agent(cx: &mut Saga, task: String) -> Result<Outcome, StepError<ApiError>> {
    let mut history = vec![task];
    for round in 0..20 {
        let Ok(action) = think(cx, &history).await else { break };
        let result = match action.into_inner() {
            Action::Answer(text) => return Ok(Outcome::Answered(text)),
            Action::LookUp { order } => match look_up(cx, order).await {
                Ok(status) => status.into_inner(),
                Err(error) => format!("the lookup failed: {error}"),
            },
            Action::Refund { cents } => {
                publish_state::<String>(cx, format!("round {round}: proposed a refund of {cents} cents")).await;
                match signal::<Approval>(cx).matching(&round).within(days(1)).await {
                    Some(Approval { approved: true, .. }) => match refund(cx, cents).await {
                        Ok(_) => "refunded".to_owned(),
                        Err(error) => format!("the refund failed: {error}"),
                    },
                    _ => "the refund was not approved".to_owned(),
                }
            }
        };
        history.push(result);
    }
    Ok(Outcome::GaveUp { history })
}
// ANCHOR_END: saga

/// Calls the model.
#[step(read_only, idempotent, timeout = "2m")]
pub async fn think(cx: &StepCx<Tools>, history: &[String]) -> Result<Action, ApiError> {
    cx.env().next_action(history).await
}

#[step(read_only, idempotent)]
pub async fn look_up(cx: &StepCx<Tools>, order: u64) -> Result<String, ApiError> {
    cx.env().order_status(order).await
}

#[step(irreversible, idempotent(key))]
pub async fn refund(cx: &StepCx<Tools>, cents: u64) -> Result<u64, ApiError> {
    cx.env().refund(cx.key(), cents).await
}

/// A mock of the model and its tools.
#[derive(Debug, Clone, Default)]
pub struct Tools(Mock);

impl Tools {
    async fn next_action(&self, history: &[String]) -> Result<Action, ApiError> {
        self.0.query("think").await?;
        Ok(match history {
            [] | [_] => Action::LookUp { order: 17 },
            [_, _] => Action::Refund { cents: 4_000 },
            [.., last] => Action::Answer(last.clone()),
        })
    }

    async fn order_status(&self, order: u64) -> Result<String, ApiError> {
        self.0.query("look up").await?;
        Ok(format!("order {order} was lost in transit"))
    }

    async fn refund(&self, key: &str, cents: u64) -> Result<u64, ApiError> {
        self.0.post("refund", key, &format!("{cents} cents")).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{Engine, MemoryStore, RunOutcome, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn a_refund_needs_the_approval_of_its_round() -> Result<(), Box<dyn Error>> {
        let (store, tools) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Tools::default());
        let engine = Engine::builder(store, tools.clone()).saga::<agent>().start().await?;
        let run = engine.start(agent("Where is my lamp?".to_owned())).await?;
        run.send(Approval { round: 1, approved: true }).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(Outcome::Answered("refunded".to_owned())));
        assert_eq!(tools.0.sent(), ["think", "look up", "think", "refund", "think"]);

        let run = engine.start(agent("Where is my table?".to_owned())).await?;
        run.send(Approval { round: 0, approved: true }).await?;
        let answer = Outcome::Answered("the refund was not approved".to_owned());
        assert_eq!(run.outcome().await?, RunOutcome::Completed(answer));
        assert_eq!(tools.0.effects(), ["refund"]);
        Ok(())
    }

    #[test]
    fn an_approved_refund_is_paid_at_most_once() {
        let summary = explore(|| agent("Where is my lamp?".to_owned()))
            .environment(|_| Tools::default())
            .signal(Approval { round: 1, approved: true })
            .times(1)
            .check("at most one refund is paid", |end| end.world.keys().len() <= 1)
            .faults(1)
            .prove();
        for end in ["completed, there: refund", "completed, there: nothing"] {
            assert!(summary.ends.contains_key(end), "{summary}");
        }
    }
}
