//! A purchase that several people must approve. One rejection ends it, and silent approvers get two reminders.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, time::Duration};
use typed_sagas::{Done, Saga, Signal, StepCx, StepError, StepOutput, UndoCx, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Vote {
    pub by: String,
    pub agrees: bool,
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum NotApproved {
    #[error("{0} said no")]
    Rejected(String),
    #[error("no answer from {0:?}")]
    Silent(BTreeSet<String>),
    #[error(transparent)]
    Step(#[from] StepError<GatewayError>),
}

#[saga(version = 1, owner = "purchasing")]
pub async fn purchase(
    cx: &mut Saga,
    euros: u32,
    approvers: BTreeSet<String>,
    timeout: Duration,
) -> Result<u64, NotApproved> {
    let budget = hold_budget(cx, euros).await?;
    let mut missing = approvers;
    // The first round asks each approver. The next two remind those who have not voted.
    for _ in 0..3 {
        for approver in &missing {
            ask(cx, approver).await?;
        }
        for _ in 0..missing.len() {
            match signal::<Vote>(cx).within(timeout).await {
                Some(Vote { by, agrees: true }) => drop(missing.remove(&by)),
                Some(Vote { by, .. }) => return Err(NotApproved::Rejected(by)),
                None => break,
            }
        }
    }
    if !missing.is_empty() {
        return Err(NotApproved::Silent(missing));
    }
    Ok(order(cx, budget).await?.into_inner())
}

/// Puts the purchase on an approver's list.
#[step(compensable(undo = withdraw), idempotent(key))]
pub async fn ask(cx: &StepCx<Gateway>, _approver: &str) -> Result<u64, GatewayError> {
    cx.env().apply("ask", cx.key()).await
}

/// Removes the purchase from the approver's list.
pub async fn withdraw(cx: &UndoCx<Gateway>, _approver: &str, _asked: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("withdraw", cx.effect_key()).await
}

#[step(compensable(undo = free_budget), provisional, idempotent(key))]
pub async fn hold_budget(cx: &StepCx<Gateway>, _euros: u32) -> Result<u64, GatewayError> {
    cx.env().apply("hold budget", cx.key()).await
}

pub async fn free_budget(cx: &UndoCx<Gateway>, _euros: u32, _held: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("free budget", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn order(cx: &StepCx<Gateway>, _budget: Done<hold_budget>) -> Result<u64, GatewayError> {
    cx.env().apply("order", cx.key()).await
}
// ANCHOR_END: saga

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::settings;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{
        Engine, RunOutcome,
        decide::State,
        simulate::explore,
        store::MemoryStore,
        time::{days, millis, minutes},
    };

    fn people(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    fn vote(by: &str, agrees: bool) -> Vote {
        Vote { by: by.to_owned(), agrees }
    }

    #[tokio::test]
    async fn all_must_agree() -> Result<(), Box<dyn Error>> {
        let gateway = Gateway::default();
        let engine = Engine::builder(Arc::new(MemoryStore::new()), gateway.clone());
        let engine = engine.saga::<purchase>().settings(settings()).start().await?;
        // ANCHOR: run
        let run = engine.start(purchase(900, people(&["anna", "ben"]), days(3))).await?;
        run.send_once("anna", vote("anna", true)).await?;
        run.send_once("ben", vote("ben", true)).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(gateway.effects(), ["hold budget", "ask", "ask", "order"]);

        let run = engine.start(purchase(900, people(&["anna", "ben"]), days(3))).await?;
        run.send_once("ben", vote("ben", false)).await?; // the run stops waiting for anna
        assert_eq!(run.outcome().await?, RunOutcome::Refused(NotApproved::Rejected("ben".to_owned())));
        assert_eq!(gateway.effects().len(), 4); // the second run left nothing behind
        // ANCHOR_END: run

        let before = gateway.sent().len();
        let run = engine.start(purchase(900, people(&["anna", "ben"]), millis(500))).await?;
        run.send_once("anna", vote("anna", true)).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(NotApproved::Silent(people(&["ben"]))));
        let asked = ["hold budget", "ask", "ask", "ask", "ask"];
        let undone = ["withdraw", "withdraw", "withdraw", "withdraw", "free budget"];
        assert_eq!(gateway.sent()[before..], [asked, undone].concat());
        Ok(())
    }

    #[test]
    fn nothing_is_ordered_without_ben() {
        let explored = explore(|| purchase(900, people(&["anna", "ben"]), minutes(1)))
            .environment(|_| Gateway::default())
            .signal(vote("anna", true))
            .signal(vote("ben", false))
            .check("nothing is ordered", |end| end.state == State::Refused)
            .faults(0)
            .run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 20, "{summary}");
    }

    #[test]
    fn a_failed_purchase_leaves_nothing_behind() {
        let explored = explore(|| purchase(900, people(&["anna"]), minutes(1)))
            .environment(|_| Gateway::default())
            .signal(vote("anna", true))
            .faults(1)
            .run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 100 && summary.ends.len() > 3, "{summary}");
    }
}
