//! A purchase that several people must approve. One rejection ends it, and silent approvers get two reminders.
//!
//! The loop must end no matter which signals arrive, because the simulator can send any message any number of times.
//!
//! Simulating several approvers with faults takes minutes. The tests therefore simulate one approver with faults, and
//! several with `.faults(0)`.

use book_snippets::{ApiError, Mock};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, time::Duration};
use typed_sagas::{Done, Saga, Signal, StepCx, StepError, UndoCx, saga, signal, step};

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
    Step(#[from] StepError<ApiError>),
}

// ANCHOR: saga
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
// ANCHOR_END: saga

/// Puts the purchase on an approver's list.
#[step(compensable(undo = withdraw), idempotent(key))]
pub async fn ask(cx: &StepCx<Purchasing>, approver: &str) -> Result<u64, ApiError> {
    cx.env().add_task(cx.key(), approver).await
}

/// Removes the purchase from the approver's list.
pub async fn withdraw(cx: &UndoCx<Purchasing>) -> Result<(), ApiError> {
    cx.env().remove_task(cx.effect_key()).await
}

#[step(compensable(undo = free_budget), provisional, idempotent(key))]
pub async fn hold_budget(cx: &StepCx<Purchasing>, euros: u32) -> Result<u64, ApiError> {
    cx.env().hold_budget(cx.key(), euros).await
}

pub async fn free_budget(cx: &UndoCx<Purchasing>) -> Result<(), ApiError> {
    cx.env().free_budget(cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn order(cx: &StepCx<Purchasing>, budget: Done<hold_budget>) -> Result<u64, ApiError> {
    cx.env().order(cx.key(), *budget).await
}

/// A mock of the purchasing system.
#[derive(Debug, Clone, Default)]
pub struct Purchasing(Mock);

impl Purchasing {
    async fn add_task(&self, key: &str, approver: &str) -> Result<u64, ApiError> {
        self.0.post("ask", key, approver).await
    }

    async fn remove_task(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("withdraw", key).await
    }

    async fn hold_budget(&self, key: &str, euros: u32) -> Result<u64, ApiError> {
        self.0.post("hold budget", key, &format!("{euros} euros")).await
    }

    async fn free_budget(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("free budget", key).await
    }

    async fn order(&self, key: &str, budget: u64) -> Result<u64, ApiError> {
        self.0.post("order", key, &format!("budget {budget}")).await
    }
}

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
        let purchasing = Purchasing::default();
        let engine = Engine::builder(Arc::new(MemoryStore::new()), purchasing.clone());
        let engine = engine.saga::<purchase>().settings(settings()).start().await?;
        let run = engine.start(purchase(900, people(&["anna", "ben"]), days(3))).await?;
        run.send_once("anna", vote("anna", true)).await?;
        run.send_once("ben", vote("ben", true)).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(purchasing.0.effects(), ["hold budget", "ask", "ask", "order"]);

        let run = engine.start(purchase(900, people(&["anna", "ben"]), days(3))).await?;
        run.send_once("ben", vote("ben", false)).await?; // the run stops waiting for anna
        assert_eq!(run.outcome().await?, RunOutcome::Refused(NotApproved::Rejected("ben".to_owned())));
        assert_eq!(purchasing.0.effects().len(), 4); // the second run left nothing behind

        let before = purchasing.0.sent().len();
        let run = engine.start(purchase(900, people(&["anna", "ben"]), millis(500))).await?;
        run.send_once("anna", vote("anna", true)).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Refused(NotApproved::Silent(people(&["ben"]))));
        let asked = ["hold budget", "ask", "ask", "ask", "ask"];
        let undone = ["withdraw", "withdraw", "withdraw", "withdraw", "free budget"];
        assert_eq!(purchasing.0.sent()[before..], [asked, undone].concat());
        Ok(())
    }

    #[test]
    fn nothing_is_ordered_without_ben() {
        let explored = explore(|| purchase(900, people(&["anna", "ben"]), minutes(1)))
            .environment(|_| Purchasing::default())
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
            .environment(|_| Purchasing::default())
            .signal(vote("anna", true))
            .faults(1)
            .run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 100 && summary.ends.len() > 3, "{summary}");
    }
}
