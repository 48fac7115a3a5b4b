//! The state that the experiments share: it creates trials, learns what the count and the check show, and cleans up.
//!
//! A *trial* is one call of the step, in a run of its own. The *count* is the number of live effects that the test's
//! `.effects(..)` reports, relative to the start of a trial. The *check* is the step's own, from `verifiable`.

use super::report::{Experiment, Verdict};
use super::trial::{Abort, LocalFuture, Trial, unwind};
use crate::attempt::{FIRST_DELAY, Request, TestRun};
use saga_model::contract::StepContract;
use saga_model::exchange::CheckResult;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Prepares a call of the step in a new run.
pub(super) type Prepare<'a> = Box<dyn Fn(Arc<TestRun>) -> LocalFuture<'a, Result<Trial<'a>, Abort>> + 'a>;

/// What is known about an effect after its undo.
pub(super) enum Presence {
    Gone(&'static str),
    Stays(String),
    /// The count is lower than before the effect, by this much.
    Overdone(i64),
    Unknown,
}

/// Whether the count and the check saw an effect before its undo.
#[derive(Clone, Copy)]
pub(super) struct Seen {
    pub(super) by_count: bool,
    pub(super) by_check: bool,
}

/// Remembers what the experiments of one step show about the count and the check.
pub(super) struct Lab<'a> {
    pub(super) contract: &'static StepContract,
    prepare: Prepare<'a>,
    wait: Duration,
    pub(super) has_count: bool,
    /// Whether the count has risen for an effect.
    pub(super) count_works: bool,
    /// The longest time that the count or the check took to show an effect or its undo.
    pub(super) lag: Duration,
    /// Whether the check has found an effect.
    pub(super) check_works: bool,
    /// Whether the check has stopped finding an effect after its undo.
    pub(super) check_sees_undo: bool,
    /// Whether the latest trial has the same inputs as the one before.
    pub(super) repeats_inputs: bool,
    last_inputs: Option<Vec<Payload>>,
    /// Set once the step cannot be sent.
    pub(super) is_unusable: bool,
    /// The runs and trials of the current experiment.
    runs: Vec<Arc<TestRun>>,
    trials: Vec<Rc<Trial<'a>>>,
    pub(super) left_behind: Vec<String>,
}

impl<'a> Lab<'a> {
    pub(super) fn new(contract: &'static StepContract, prepare: Prepare<'a>, has_count: bool, wait: Duration) -> Self {
        Lab {
            contract,
            prepare,
            wait,
            has_count,
            count_works: false,
            lag: Duration::ZERO,
            check_works: false,
            check_sees_undo: false,
            repeats_inputs: false,
            last_inputs: None,
            is_unusable: false,
            runs: Vec::new(),
            trials: Vec::new(),
            left_behind: Vec::new(),
        }
    }

    /// Prepares a new call of the step, without sending it.
    pub(super) async fn trial(&mut self) -> Result<Rc<Trial<'a>>, Abort> {
        let run = Arc::new(TestRun::new(Some(self.wait)));
        // Keep the run first, because a preparation that fails may already have effects.
        self.runs.push(run.clone());
        let mut trial = (self.prepare)(run.clone()).await?;
        let has_earlier_effects = !run.ledger().effects.is_empty();
        if self.has_count && has_earlier_effects {
            // The preparation has run earlier steps. A count that lags would attribute their effects to the step under
            // test. The first trial finds out whether it does.
            let is_first_trial = self.last_inputs.is_none();
            if is_first_trial
                && let Some((count, lag)) = trial.count_until(|count| count != 0).await?
                && count != 0
            {
                self.lag = self.lag.max(lag);
            }
            sleep(self.lag * 2).await;
            trial.reset_baseline().await?;
        }
        let inputs = Some(trial.inputs());
        self.repeats_inputs = inputs == self.last_inputs;
        self.last_inputs = inputs;
        let trial = Rc::new(trial);
        self.trials.push(trial.clone());
        Ok(trial)
    }

    /// Sends the step. Returns its output, and the count if that has risen.
    pub(super) async fn send(&mut self, trial: &Trial<'_>) -> Result<(Payload, Option<i64>), Abort> {
        let output = trial.send().await?;
        let Some((1.., lag)) = trial.count_until(|count| count > 0).await? else {
            return Ok((output, None));
        };
        self.count_works = true;
        self.lag = self.lag.max(lag);
        Ok((output, trial.count().await?))
    }

    /// Returns whether a change has taken more than one poll to show.
    pub(super) fn lags(&self) -> bool {
        self.lag >= FIRST_DELAY
    }

    /// Waits until a request's effect would be visible.
    pub(super) async fn let_settle(&self, trial: &Trial<'_>) {
        sleep(trial.settle().max(self.lag * 2)).await;
    }

    /// Polls the check until it finds the effect, and returns the output that it reports.
    pub(super) async fn find(&mut self, trial: &Trial<'_>) -> Result<Option<Payload>, Abort> {
        if self.contract.verification.is_none() {
            return Ok(None);
        }
        let found =
            trial.check_until(|found, _| matches!(found, CheckResult::Applied(_) | CheckResult::CannotTell)).await?;
        let Ok(CheckResult::Applied(output)) = found else { return Ok(None) };
        self.check_works = true;
        Ok(Some(output))
    }

    /// Observes an effect after its undo, with the count or else the check. Each is used only if it has seen the
    /// effect.
    pub(super) async fn after_undo(&mut self, trial: &Trial<'_>, seen: Seen) -> Result<Presence, Abort> {
        if seen.by_count
            && let Some((count, lag)) = trial.count_until(|count| count <= 0).await?
        {
            if count <= 0 {
                self.lag = self.lag.max(lag);
            }
            return Ok(presence(count));
        }
        if seen.by_check
            && trial.check_until(|found, _| *found == CheckResult::NotApplied).await? == Ok(CheckResult::NotApplied)
        {
            self.check_sees_undo = true;
            return Ok(Presence::Gone("the check no longer finds the effect"));
        }
        Ok(Presence::Unknown)
    }

    /// Creates another effect, which a check or an undo that ignores its key would hit.
    pub(super) async fn bystander(&mut self) -> Result<(Rc<Trial<'a>>, Option<i64>), Abort> {
        let trial = self.trial().await?;
        let (_, count) = self.send(&trial).await?;
        self.let_settle(&trial).await;
        let count = if count.is_some() { trial.count().await? } else { None };
        Ok((trial, count))
    }

    /// Undoes the effects of the current experiment, and lists those that remain.
    pub(super) async fn clean_up(&mut self, experiment: Experiment, verdict: Verdict) {
        let trials = std::mem::take(&mut self.trials);
        for run in std::mem::take(&mut self.runs).into_iter().rev() {
            let mut left = Vec::new();
            // Observe the step's own effect first, because undoing the earlier steps also changes the count.
            if let Some(trial) = trials.iter().find(|trial| trial.request.context.run == run.id) {
                let was_live = trial.is_live();
                let has_undo = self.contract.is_compensable();
                let mut reasons = if has_undo { trial.undo_effects().await } else { Vec::new() };
                let should_be_gone = has_undo || !was_live;
                if reasons.is_empty() && should_be_gone {
                    reasons.extend(self.remainder(trial, experiment, verdict, was_live).await);
                }
                left.extend(reasons.into_iter().map(|reason| (trial.request.clone(), reason)));
            }
            left.extend(unwind(&run).await);
            let describe = |(request, reason): (Request, String)| {
                format!("`{}` with the key {}: {reason}", request.contract().name, request.context.key(Phase::Forward))
            };
            self.left_behind.extend(left.into_iter().map(describe));
        }
    }

    /// Returns why an effect may remain although its undo succeeded, or although no reply reported one.
    async fn remainder(&self, trial: &Trial<'_>, kind: Experiment, verdict: Verdict, was_live: bool) -> Option<String> {
        use Experiment::*;
        // Without an undo, the count has no reason to fall, so the first reading is final.
        let is_final: fn(i64) -> bool = if self.contract.is_compensable() { |count| count <= 0 } else { |_| true };
        match trial.count_until(is_final).await {
            Ok(Some((count @ 1.., _))) => return Some(format!("the count is still up by {count} after the cleanup")),
            Ok(Some((count @ ..=-1, _))) if self.count_works && trial.was_sent() => {
                return Some(format!("the count is {} below its start after the undos", count.unsigned_abs()));
            }
            Ok(Some(_)) if self.count_works => return None,
            _ => {}
        }
        // No count can tell, so go by the verdict. The service may discard the undo of the cleanup, because an earlier
        // undo had the same key.
        let is_doubtful = match kind {
            SentTwice => verdict == Verdict::Violated,
            UndoAfterLostReply => verdict != Verdict::Holds,
            RequestAfterUndo | DuplicateAfterUndo => verdict != Verdict::Holds && was_live,
            _ => false,
        };
        if is_doubtful { Some(format!("it may remain after the experiment \"{kind}\"")) } else { None }
    }
}

fn presence(count: i64) -> Presence {
    match count {
        0 => Presence::Gone("the count is back at its start"),
        1.. => Presence::Stays(format!("the count is still up by {count}")),
        _ => Presence::Overdone(count.saturating_neg()),
    }
}
