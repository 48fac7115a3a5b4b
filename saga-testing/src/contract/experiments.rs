//! The experiments of a contract test, and the rules that judge them.
//!
//! A verdict needs evidence:
//!
//! - Different outputs show a second effect. Equal outputs prove nothing.
//! - The count is trusted only after it has risen for an effect.
//! - A check that stops finding an effect shows that the undo worked. A check that still finds it proves nothing,
//!   because a refunded charge still exists.

use super::report::{Experiment, Verdict};
use super::trial::{Abort, LocalFuture, Trial, unwind};
use crate::attempt::{Request, TestRun};
use crate::duration_text;
use saga_model::contract::{Idempotency, OnUnknown, StepContract, Verification};
use saga_model::exchange::Found;
use saga_model::journal::Phase;
use saga_model::payload::Payload;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Prepares a call of the step in a new run.
pub(super) type Prepare<'a> = Box<dyn Fn(Arc<TestRun>) -> LocalFuture<'a, Result<Trial<'a>, Abort>> + 'a>;

pub(super) struct Judgement {
    pub(super) verdict: Verdict,
    pub(super) detail: String,
    pub(super) advice: Option<String>,
}

type Judged = Result<Judgement, Abort>;

fn holds(detail: impl Into<String>) -> Judged {
    Ok(Judgement { verdict: Verdict::Holds, detail: detail.into(), advice: None })
}

fn violated(detail: impl Into<String>, advice: impl Into<String>) -> Judged {
    Ok(Judgement { verdict: Verdict::Violated, detail: detail.into(), advice: Some(advice.into()) })
}

fn unobserved(detail: impl Into<String>, advice: impl Into<String>) -> Judged {
    Ok(Judgement { verdict: Verdict::NotObserved, detail: detail.into(), advice: Some(advice.into()) })
}

const NEEDS_OUTPUT: &str = "declare `compensable(undo = .., needs = output)` with `verifiable(check = ..)`";
const USE_EFFECT_KEY: &str = "look the effect up by `cx.effect_key()`, in the form in which the step sends it";
const OR_FRESH_INPUTS: &str = "if the inputs identify the effect, make them unique in each experiment";

/// Returns why the declaration does not depend on the experiment, or `None` if it does.
fn exemption(experiment: Experiment, contract: &StepContract) -> Option<&'static str> {
    use Experiment::*;
    let has_settle = contract.verification.is_some_and(|check| check.settle > Verification::EXPLICIT_ZERO);
    Some(match experiment {
        _ if contract.is_transactional() => "the step is `transactional`, so it commits exactly once",
        SentTwice if contract.is_read_only() => return None,
        SentTwice | DuplicateAfterUndo if !contract.may_be_sent_again() => "the step is `not_idempotent`",
        SentTwice => return None,
        CheckSeesEffect | CheckSeesNothing if contract.verification.is_none() => "the step has no check",
        CheckSeesEffect | CheckSeesNothing => return None,
        _ if !contract.is_compensable() => "the step has no undo",
        UndoAfterLostReply if !contract.undo_is_safe_when_absent() && contract.verification.is_none() => {
            "the undo needs the output, which a person supplies"
        }
        UndoOfNothing | RequestAfterUndo if !contract.undo_is_safe_when_absent() => {
            "with `needs = output`, the undo follows only a known effect"
        }
        RequestAfterUndo | DuplicateAfterUndo if contract.unknown == OnUnknown::Review => {
            "with `unknown = review`, a person decides about a lost request"
        }
        RequestAfterUndo if has_settle => "the undo waits for `settle`, which must exceed the delay of any request",
        _ => return None,
    })
}

/// What is known about an effect after its undo.
enum Presence {
    Gone(&'static str),
    Stays(String),
    /// The count is lower than before the effect, by this much.
    Overdone(i64),
    Unknown,
}

/// Runs the experiments of one step, and remembers what they show about the count and the check.
pub(super) struct Lab<'a> {
    contract: &'static StepContract,
    prepare: Prepare<'a>,
    wait: Duration,
    has_count: bool,
    /// Whether the count has risen for an effect.
    count_works: bool,
    /// The longest time that the count or the check took to show an effect.
    lag: Duration,
    /// Whether the check has found an effect.
    check_works: bool,
    /// Whether the check has stopped finding an effect after its undo.
    check_sees_undo: bool,
    /// Set once the step cannot be sent.
    is_unusable: bool,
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
            is_unusable: false,
            runs: Vec::new(),
            trials: Vec::new(),
            left_behind: Vec::new(),
        }
    }

    /// Runs one experiment, and cleans up after it.
    pub(super) async fn run(&mut self, experiment: Experiment) -> Judgement {
        if let Some(reason) = exemption(experiment, self.contract) {
            return Judgement { verdict: Verdict::NotApplicable, detail: reason.to_owned(), advice: None };
        }
        if self.is_unusable {
            let detail = "not run, because of the failure above".to_owned();
            return Judgement { verdict: Verdict::Failed, detail, advice: None };
        }
        let judged = match experiment {
            Experiment::SentTwice if self.contract.is_read_only() => self.read_twice().await,
            Experiment::SentTwice => self.sent_twice().await,
            Experiment::CheckSeesEffect => self.check_sees_effect().await,
            Experiment::CheckSeesNothing => self.check_sees_nothing().await,
            Experiment::UndoTwice => self.undo_twice().await,
            Experiment::UndoAfterLostReply => self.undo_after_lost_reply().await,
            Experiment::UndoOfNothing => self.undo_of_nothing().await,
            Experiment::RequestAfterUndo => self.request_after_undo().await,
            Experiment::DuplicateAfterUndo => self.duplicate_after_undo().await,
        };
        let judgement = judged.unwrap_or_else(|abort| {
            self.is_unusable = matches!(abort, Abort::Unusable(_));
            let (detail, advice) = match abort {
                Abort::Unusable(detail) => (detail, "make sure that the remote service is up and accepts the inputs"),
                Abort::Failed(detail) => (detail, "if the remote service is up, correct the handling of this reply"),
            };
            Judgement { verdict: Verdict::Failed, detail, advice: Some(advice.to_owned()) }
        });
        self.clean_up(experiment, judgement.verdict).await;
        judgement
    }

    async fn trial(&mut self) -> Result<Rc<Trial<'a>>, Abort> {
        let run = Arc::new(TestRun::new(Some(self.wait)));
        // Keep the run first, because a preparation that fails may already have effects.
        self.runs.push(run.clone());
        let trial = Rc::new((self.prepare)(run).await?);
        self.trials.push(trial.clone());
        Ok(trial)
    }

    /// Sends the step. Returns its output, and the count if that has risen.
    async fn send(&mut self, trial: &Trial<'_>) -> Result<(Payload, Option<i64>), Abort> {
        let output = trial.send().await?;
        let Some((_, lag)) = trial.count_until(|count| count > 0).await?.filter(|(count, _)| *count > 0) else {
            return Ok((output, None));
        };
        (self.count_works, self.lag) = (true, self.lag.max(lag));
        Ok((output, trial.count().await?))
    }

    /// Waits until a request's effect would be visible.
    async fn let_settle(&self, trial: &Trial<'_>) {
        sleep(trial.settle().max(self.lag * 2)).await;
    }

    /// Polls the check until it finds the effect, and returns the output that it reports.
    async fn find(&mut self, trial: &Trial<'_>) -> Result<Option<Payload>, Abort> {
        if self.contract.verification.is_none() {
            return Ok(None);
        }
        let found = trial.check_until(|found, _| matches!(found, Found::Applied(_) | Found::CannotTell)).await?;
        let Ok(Found::Applied(output)) = found else { return Ok(None) };
        self.check_works = true;
        Ok(Some(output))
    }

    /// Observes an effect after its undo. `was_counted` and `was_found` are whether the count and the check saw it.
    async fn after_undo(&mut self, trial: &Trial<'_>, was_counted: bool, was_found: bool) -> Result<Presence, Abort> {
        if was_counted && let Some((count, _)) = trial.count_until(|count| count <= 0).await? {
            return Ok(presence(count));
        }
        if was_found && trial.check_until(|found, _| *found == Found::NotApplied).await? == Ok(Found::NotApplied) {
            self.check_sees_undo = true;
            return Ok(Presence::Gone("the check no longer finds the effect"));
        }
        Ok(Presence::Unknown)
    }

    fn needs_count(&self, detail: impl Into<String>) -> Judged {
        let advice = match self.has_count {
            true => "the count did not rise when the step was sent: make `.effects(..)` count this step's effects",
            false => "add `.effects(..)`, which counts the live effects at the remote service",
        };
        unobserved(detail, advice)
    }

    async fn read_twice(&mut self) -> Judged {
        let trial = self.trial().await?;
        trial.send().await?;
        trial.resend().await?.map_err(|refusal| Abort::Failed(format!("the second request was refused: {refusal}")))?;
        match trial.count().await? {
            Some(0) => holds("the count did not change, as `read_only` declares"),
            Some(count) => violated(
                format!("two requests changed the count by {count}"),
                "replace `read_only` with `compensable(undo = ..)`, `may_stay` or `irreversible`",
            ),
            None => self.needs_count("both requests succeeded, but their replies cannot show that nothing changed"),
        }
    }

    async fn sent_twice(&mut self) -> Judged {
        let trial = self.trial().await?;
        let (first, once) = self.send(&trial).await?;
        // An effect may consist of several records, which need not appear together.
        self.let_settle(&trial).await;
        let once = if once.is_some() { trial.count().await? } else { None };
        let second = trial.resend().await?;
        self.let_settle(&trial).await;
        let differs = second.as_ref().is_ok_and(|second| !second.same_value(&first));
        let replies = match &second {
            Ok(second) if differs => format!("the outputs differ ({}, {})", trial.show(&first), trial.show(second)),
            Ok(_) => "the outputs are equal".to_owned(),
            Err(refusal) => format!("the second request was refused ({refusal})"),
        };
        let key = match self.contract.idempotency {
            Idempotency::ByKey => "send `cx.key()` as the idempotency key; if the step already does",
            _ => "send `cx.key()` and declare `idempotent(key)`; if the service has no keys",
        };
        let advice = format!("{key}, declare `not_idempotent` with `verifiable(check = ..)` or `unknown = review`");
        match once.zip(trial.count().await?) {
            Some((once, twice)) if once == twice => holds(format!("the count rose only once, and {replies}")),
            Some((once, twice)) => {
                violated(format!("the second request took the count from {once} to {twice}"), advice)
            }
            None if differs => violated(replies, advice),
            None => self.needs_count(format!("{replies}, which does not rule out a second effect")),
        }
    }

    async fn check_sees_effect(&mut self) -> Judged {
        let trial = self.trial().await?;
        let output = trial.send().await?;
        let (settle, mut missed, mut found_after) = (trial.settle(), false, Duration::ZERO);
        let is_final = |found: &Found<Payload>, elapsed: Duration| {
            // The engine trusts "not applied" from a check that starts after `settle`.
            missed |= *found == Found::NotApplied && (elapsed >= settle || settle <= Verification::EXPLICIT_ZERO);
            found_after = elapsed;
            matches!(found, Found::Applied(_) | Found::CannotTell)
        };
        let found = trial.check_until(is_final).await?;
        let after = duration_text(found_after);
        if matches!(found, Ok(Found::Applied(_))) {
            (self.check_works, self.lag) = (true, self.lag.max(found_after));
        }
        match found {
            Ok(Found::Applied(_)) if missed => violated(
                format!("the check returned `NotApplied` after `settle`, but found the effect after {after}"),
                format!(
                    "declare `verifiable(check = .., settle = \"{}\")` or longer",
                    duration_text(Duration::from_secs(found_after.as_secs() * 2 + 2))
                ),
            ),
            Ok(Found::Applied(found)) if !found.same_value(&output) => violated(
                format!("the step returned {}, but the check returned {}", trial.show(&output), trial.show(&found)),
                "return the step's output from the check, because the body and the undo get it after a lost reply",
            ),
            Ok(Found::Applied(_)) => holds("the check returned the step's output"),
            Ok(_) if missed => violated(
                format!("the check returned `NotApplied`, and had not found the effect after {after}"),
                format!("{USE_EFFECT_KEY}; if the lookup lags, raise `settle` in `verifiable(..)`"),
            ),
            Ok(Found::CannotTell) => unobserved(
                "the check returned `CannotTell` for an effect that exists",
                format!("{USE_EFFECT_KEY}; if that is impossible, replace `verifiable` with `unknown = review`"),
            ),
            Ok(_) => unobserved(format!("the check was still `Pending` after {after}"), "raise `.wait_up_to(..)`"),
            Err(refusal) => violated(format!("the check was refused: {refusal}"), USE_EFFECT_KEY),
        }
    }

    /// Creates another effect, which a check or an undo that ignores its key would hit.
    async fn bystander(&mut self) -> Result<(Rc<Trial<'a>>, Option<i64>), Abort> {
        let trial = self.trial().await?;
        let (_, count) = self.send(&trial).await?;
        self.let_settle(&trial).await;
        let count = if count.is_some() { trial.count().await? } else { None };
        Ok((trial, count))
    }

    async fn check_sees_nothing(&mut self) -> Judged {
        // Without an undo, the effects of the earlier experiments still exist.
        if self.contract.is_compensable() {
            self.bystander().await?;
        }
        let trial = self.trial().await?;
        match trial.check_until(|found, _| *found != Found::Pending).await? {
            Ok(Found::NotApplied) => holds("the check returned `NotApplied`"),
            Ok(Found::CannotTell) => holds("the check returned `CannotTell`"),
            Ok(Found::Applied(output)) => violated(
                format!("the check returned {} for a key that was never sent", trial.show(&output)),
                format!("{USE_EFFECT_KEY}; {OR_FRESH_INPUTS}"),
            ),
            Ok(Found::Pending) => violated(
                "the check kept returning `Pending` for a key that was never sent",
                "return `Found::NotApplied` if the service has no record, and cover its lag with `settle`",
            ),
            Err(refusal) => violated(
                format!("the check was refused: {refusal}"),
                "return `Found::NotApplied` instead of an error if the service has no record",
            ),
        }
    }

    async fn undo_twice(&mut self) -> Judged {
        const WRONG_UNDO: &str =
            "make the undo remove the effect; if nothing can, declare `irreversible` or `may_stay`";
        const REPEATED: &str =
            "send `cx.undo_key()` as the undo's idempotency key, and treat \"already undone\" as `Ok`";
        let trial = self.trial().await?;
        let (output, count) = self.send(&trial).await?;
        let was_found = count.is_none() && self.find(&trial).await?.is_some();
        if let Err(refusal) = trial.undo(Some(&output)).await? {
            return violated(format!("the first undo was refused: {refusal}"), WRONG_UNDO);
        }
        match self.after_undo(&trial, count.is_some(), was_found).await? {
            Presence::Stays(how) => return violated(format!("the undo succeeded, but {how}"), WRONG_UNDO),
            Presence::Overdone(by) => return overdone(by),
            Presence::Gone(_) | Presence::Unknown => {}
        }
        if let Err(refusal) = trial.undo_again(Some(&output)).await? {
            return violated(format!("the second undo was refused: {refusal}"), REPEATED);
        }
        self.let_settle(&trial).await;
        match count.and(trial.count().await?) {
            Some(0) => holds("both undos succeeded, and only the first changed the count"),
            Some(count) => violated(format!("the second undo changed the count by {count}"), REPEATED),
            None => self.needs_count("both undos succeeded, which does not rule out a second refund or the like"),
        }
    }

    async fn undo_after_lost_reply(&mut self) -> Judged {
        let trial = self.trial().await?;
        let (output, count) = self.send(&trial).await?;
        let needs_output = !self.contract.undo_is_safe_when_absent();
        let found = if needs_output || count.is_none() { self.find(&trial).await? } else { None };
        let (made, advice) = match &found {
            None if needs_output => {
                return unobserved("the check did not find the output that the undo needs", "correct the check first");
            }
            Some(found) if needs_output => (Some(found), "return the step's output from the check".to_owned()),
            _ => (None, format!("undo by `cx.effect_key()` if the output is `Made::Unknown`, or {NEEDS_OUTPUT}")),
        };
        self.let_settle(&trial).await;
        if let Err(refusal) = trial.undo(made).await? {
            return violated(format!("the undo was refused: {refusal}"), advice);
        }
        let presence = self.after_undo(&trial, count.is_some(), found.is_some()).await?;
        if matches!(presence, Presence::Stays(_) | Presence::Unknown) {
            // The effect may remain, so clean up with the real output. The cleanup reports what that leaves.
            drop(trial.undo_again(Some(&output)).await);
        }
        match presence {
            Presence::Gone(how) => holds(how),
            Presence::Stays(how) => violated(format!("the undo succeeded, but {how}"), advice),
            Presence::Overdone(by) => overdone(by),
            Presence::Unknown if found.is_some() && self.check_sees_undo => {
                violated("the check still finds the effect, unlike after an undo with the step's output", advice)
            }
            Presence::Unknown => self.needs_count("the undo succeeded, which does not show that the effect is gone"),
        }
    }

    async fn undo_of_nothing(&mut self) -> Judged {
        let (bystander, before) = self.bystander().await?;
        let was_found = before.is_none() && self.check_sees_undo && self.find(&bystander).await?.is_some();
        let trial = self.trial().await?;
        // Preparing the second call may have changed a count that covers the whole service.
        let before = before.and(bystander.count().await?);
        if let Err(refusal) = trial.undo(None).await? {
            let advice = format!("treat \"not found\" as `Ok` in the undo, or {NEEDS_OUTPUT}");
            return violated(format!("the undo was refused: {refusal}"), advice);
        }
        self.let_settle(&trial).await;
        let advice = format!("undo only the effect of `cx.effect_key()`, or {NEEDS_OUTPUT}; {OR_FRESH_INPUTS}");
        let (own, other) = (trial.count().await?, bystander.count().await?);
        match before {
            Some(_) if own == Some(0) && other == before => holds("the undo succeeded, and the count did not change"),
            Some(_) => violated("the undo changed the count, although its step was never sent", advice),
            None if was_found && bystander.check().await? == Ok(Found::NotApplied) => {
                violated("the undo removed the effect of another call", advice)
            }
            None => self.needs_count("the undo succeeded, which does not show that it changed nothing"),
        }
    }

    async fn request_after_undo(&mut self) -> Judged {
        let trial = self.trial().await?;
        if trial.undo(None).await?.is_err() {
            return unobserved("the undo of nothing was refused", "correct the undo first");
        }
        self.let_settle(&trial).await;
        let before = trial.count().await?;
        let reply = trial.try_send(&trial.request).await?;
        let advice = "declare `verifiable(check = .., settle = ..)` with a `settle` that exceeds the delay of any \
                      request, or make the service reject a key after its undo";
        self.judge_late_request(&trial, before, reply.is_err(), advice).await
    }

    async fn duplicate_after_undo(&mut self) -> Judged {
        let trial = self.trial().await?;
        let (output, count) = self.send(&trial).await?;
        let was_found = count.is_none() && self.check_sees_undo && self.find(&trial).await?.is_some();
        let is_undone = trial.undo(Some(&output)).await?.is_ok();
        if !is_undone || matches!(self.after_undo(&trial, count.is_some(), was_found).await?, Presence::Stays(_)) {
            return unobserved("the undo did not remove the effect", "correct the undo first");
        }
        let before = trial.count().await?;
        let reply = trial.resend().await?;
        let advice = "make the service remember a key after its undo, or declare `not_idempotent` with \
                      `verifiable(check = .., settle = ..)`";
        match reply {
            Ok(second) if count.is_none() && !second.same_value(&output) => {
                violated(format!("the duplicate returned a new output, {}", trial.show(&second)), advice)
            }
            reply => self.judge_late_request(&trial, before, reply.is_err(), advice).await,
        }
    }

    /// Judges a request that was sent after its undo. `before` is the count before that request.
    async fn judge_late_request(&self, trial: &Trial<'_>, before: Option<i64>, is_refused: bool, fix: &str) -> Judged {
        self.let_settle(trial).await;
        if self.count_works {
            return match trial.count().await? == before {
                true => holds("the late request did not change the count"),
                false => violated("the late request took effect, and nothing would undo it", fix),
            };
        }
        let found = if self.check_works { trial.check().await?.ok() } else { None };
        match found {
            Some(Found::Applied(_)) if self.check_sees_undo => {
                violated("the check finds the effect of the late request, and nothing would undo it", fix)
            }
            Some(Found::NotApplied) => holds("the check finds no effect of the late request"),
            _ if is_refused => holds("the service refused the late request"),
            _ => self.needs_count("the late request succeeded, but its reply may be a replay without an effect"),
        }
    }

    /// Undoes the effects of the current experiment, and lists those that remain.
    async fn clean_up(&mut self, experiment: Experiment, verdict: Verdict) {
        let trials = std::mem::take(&mut self.trials);
        for run in std::mem::take(&mut self.runs).into_iter().rev() {
            let trial = trials.iter().find(|trial| trial.request.context.run == run.id);
            let was_live = trial.is_some_and(|trial| trial.is_live());
            let mut left = unwind(&run).await;
            if let Some(trial) = trial
                && !left.iter().any(|(request, _)| request.context.call == trial.request.context.call)
                && let Some(reason) = self.remainder(trial, experiment, verdict, was_live).await
            {
                left.push((trial.request.clone(), reason));
            }
            let describe = |(request, reason): (Request, String)| {
                format!("`{}` with the key {}: {reason}", request.contract().name, request.context.key(Phase::Forward))
            };
            self.left_behind.extend(left.into_iter().map(describe));
        }
    }

    /// Returns why an effect may remain although its undo succeeded.
    async fn remainder(&self, trial: &Trial<'_>, kind: Experiment, verdict: Verdict, was_live: bool) -> Option<String> {
        use Experiment::*;
        if self.count_works
            && let Ok(Some((count, _))) = trial.count_until(|count| count <= 0).await
        {
            return (count > 0).then(|| format!("the count is still up by {count} after the cleanup"));
        }
        // The service may discard the undo of the cleanup, because an earlier undo had the same key.
        let is_doubtful = match kind {
            SentTwice => verdict == Verdict::Violated,
            UndoAfterLostReply => verdict != Verdict::Holds,
            RequestAfterUndo | DuplicateAfterUndo => verdict != Verdict::Holds && was_live,
            _ => false,
        };
        is_doubtful.then(|| format!("it may remain after the experiment \"{kind}\""))
    }
}

fn presence(count: i64) -> Presence {
    match count {
        0 => Presence::Gone("the count is back at its start"),
        1.. => Presence::Stays(format!("the count is still up by {count}")),
        _ => Presence::Overdone(count.saturating_neg()),
    }
}

fn overdone(by: i64) -> Judged {
    violated(format!("the undo took the count {by} below its start"), "undo only the effect of this call")
}
