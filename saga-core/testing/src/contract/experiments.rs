//! The experiments of a contract test, and the rules that judge them.
//!
//! The *count* is the number of live effects that the test's `.effects(..)` reports. A *bystander* is the effect of
//! another call, which the experiment must leave alone. A verdict needs evidence:
//!
//! - Different outputs show a second effect if the service should have replayed its reply. Equal outputs prove nothing.
//! - An unknown outcome shows that a request was rejected only if the service accepts a new call afterwards.
//! - The count is trusted only after it has risen for an effect.
//! - A check that stops finding an effect shows that the undo worked. A check that still finds it proves nothing,
//!   because a refunded charge still exists.

use super::lab::{Lab, Presence, Seen};
use super::report::{Experiment, Verdict};
use super::trial::{Abort, Reply, Trial, has_settle};
use crate::duration_text;
use saga_model::contract::{Idempotency, OnUnknown, StepContract};
use saga_model::exchange::CheckResult;
use saga_model::payload::Payload;
use std::time::Duration;
use tokio::time::sleep;

pub(super) struct Judgement {
    pub(super) verdict: Verdict,
    pub(super) detail: String,
    pub(super) advice: Option<String>,
    /// Whether the observation may well be a violation, so that `allow_unobserved` must not accept it.
    pub(super) is_suspect: bool,
}

impl Judgement {
    fn new(verdict: Verdict, detail: impl Into<String>, advice: Option<String>) -> Judgement {
        Judgement { verdict, detail: detail.into(), advice, is_suspect: false }
    }
}

type Judged = Result<Judgement, Abort>;

fn holds(detail: impl Into<String>) -> Judged {
    Ok(Judgement::new(Verdict::Holds, detail, None))
}

fn violated(detail: impl Into<String>, advice: impl Into<String>) -> Judged {
    Ok(Judgement::new(Verdict::Violated, detail, Some(advice.into())))
}

fn unobserved(detail: impl Into<String>, advice: impl Into<String>) -> Judged {
    Ok(Judgement::new(Verdict::NotObserved, detail, Some(advice.into())))
}

fn suspect(detail: impl Into<String>, advice: impl Into<String>) -> Judged {
    Ok(Judgement { is_suspect: true, ..unobserved(detail, advice)? })
}

/// Returns a function that adds advice to a request's persistent failure, which may also be an outage.
fn if_up(advice: &str) -> impl FnOnce(Abort) -> Abort {
    move |abort| abort.advise(format!("if the remote service is up, {advice}"))
}

const NEEDS_OUTPUT: &str = "declare `compensable(undo = .., needs = output)` with `verifiable(check = ..)`";
const USE_EFFECT_KEY: &str = "look the effect up by `cx.effect_key()`, in the form in which the step sends it";
const FRESH_INPUTS: &str = "if the inputs identify the effect, generate new inputs for each call of the test";
const UNDONE_ONCE: &str = "both undos succeeded, and only the first changed the count";
const NO_RECORD: &str = "return `CheckResult::NotApplied` instead of an error if the service has no record";

/// Returns why the declaration does not depend on the experiment, or `None` if it does.
fn exemption(experiment: Experiment, contract: &StepContract) -> Option<&'static str> {
    use Experiment::*;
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
        RequestAfterUndo if has_settle(contract) => {
            "the undo waits for `timeout` plus `settle`, which no request may outlast"
        }
        _ => return None,
    })
}

impl Lab<'_> {
    /// Runs one experiment, and cleans up after it.
    pub(super) async fn run(&mut self, experiment: Experiment) -> Judgement {
        if let Some(reason) = exemption(experiment, self.contract) {
            return Judgement::new(Verdict::NotApplicable, reason, None);
        }
        if self.is_unusable {
            return Judgement::new(Verdict::Failed, "not run, because of the failure above", None);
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
            self.is_unusable = abort.is_fatal;
            let advice = match abort.advice {
                Some(advice) => advice,
                None if abort.is_fatal => {
                    self.or_fresh_inputs("make sure that the remote service is up and accepts the inputs")
                }
                None => "if the remote service is up, correct the handling of this reply".to_owned(),
            };
            Judgement::new(Verdict::Failed, abort.detail, Some(advice))
        });
        self.clean_up(experiment, judgement.verdict).await;
        judgement
    }

    /// Adds the advice to generate fresh inputs, if the latest two trials had the same ones.
    fn or_fresh_inputs(&self, advice: &str) -> String {
        if self.repeats_inputs { format!("{advice}; {FRESH_INPUTS}") } else { advice.to_owned() }
    }

    /// Judges a check or an undo that has hit the effect of another call.
    fn confuses_calls(&self, detail: impl Into<String>, advice: &str) -> Judged {
        // For a step that is idempotent without a key, equal inputs may rightly mean the same effect.
        if self.repeats_inputs && self.contract.idempotency == Idempotency::Idempotent {
            suspect(detail, format!("{FRESH_INPUTS}; otherwise, {advice}"))
        } else {
            violated(detail, self.or_fresh_inputs(advice))
        }
    }

    /// Returns `NotObserved`, with advice on how to get a count that would decide the experiment.
    fn needs_count(&self, detail: impl Into<String>) -> Judged {
        let advice = if self.count_works {
            self.or_fresh_inputs("the count rose for an earlier call, but not for this one: send `cx.key()` as the key")
        } else if self.has_count {
            "the count did not rise when the step was sent: make `.effects(..)` count this step's effects".to_owned()
        } else {
            "add `.effects(..)`, which counts the live effects at the remote service".to_owned()
        };
        unobserved(detail, advice)
    }

    async fn read_twice(&mut self) -> Judged {
        let trial = self.trial().await?;
        trial.send().await?;
        if let Reply::Refused(reason) | Reply::Unknown(reason) = trial.resend().await? {
            return Err(Abort::failed(format!("the second request failed: {reason}")));
        }
        // No effect has shown how far the count lags, so allow it the whole wait.
        match trial.count_until(|count| count != 0).await? {
            Some((0, _)) => holds("the count did not change, as `read_only` declares"),
            Some((count, _)) => violated(
                format!("two requests changed the count by {count}"),
                "replace `read_only` with `compensable(undo = ..)`, `no_undo` or `irreversible`",
            ),
            None => self.needs_count("both requests succeeded, but their replies cannot show that nothing changed"),
        }
    }

    async fn sent_twice(&mut self) -> Judged {
        let trial = self.trial().await?;
        // `once` is the count after one request, or `None` if no count has shown the effect.
        let (first, mut once) = self.send(&trial).await?;
        if once.is_some() {
            // An effect may consist of several records, which need not appear together.
            self.let_settle(&trial).await;
            once = trial.count().await?;
        }
        // A request that contains the time in whole seconds must change, as it would on a real retry.
        sleep(Duration::from_secs(1)).await;
        let second = trial.resend().await?;
        let (outputs_differ, replies) = compare_replies(&trial, &first, &second);
        let has_key = self.contract.idempotency == Idempotency::ByKey;
        let key_advice = if has_key {
            "send `cx.key()` as the idempotency key; if the step already does"
        } else {
            "send `cx.key()` and declare `idempotent(key)`; if the service has no keys"
        };
        let advice =
            format!("{key_advice}, declare `not_idempotent` with `verifiable(check = ..)` or `unknown = review`");
        let Some(once) = once else {
            let advice = format!("{advice}; if one effect can have different outputs, count it with `.effects(..)`");
            if !outputs_differ {
                return self.needs_count(format!("{replies}, which does not rule out a second effect"));
            }
            return if has_key { violated(replies, advice) } else { suspect(replies, advice) };
        };
        self.let_settle(&trial).await;
        if let Some(twice) = trial.count().await?
            && twice != once
        {
            return violated(format!("the second request took the count from {once} to {twice}"), advice);
        }
        trial.keep_effects(1);
        // The engine retries without waiting for the effect to show, which defeats deduplication by a lagging lookup.
        // The new call also rules out that an unknown outcome was an outage.
        let may_lag = self.lags() || has_settle(self.contract);
        if may_lag || matches!(second, Reply::Unknown(_)) {
            self.clean_up(Experiment::SentTwice, Verdict::Holds).await;
            let trial = self.trial().await?;
            trial.send().await?;
            trial.resend().await?;
            self.let_settle(&trial).await;
            if let Some(twice) = trial.count().await?
                && twice > once
            {
                return violated(format!("an immediate retry raised the count by {twice} instead of {once}"), advice);
            }
            trial.keep_effects(1);
        }
        holds(format!("the count rose only once, and {replies}"))
    }

    async fn check_sees_effect(&mut self) -> Judged {
        let trial = self.trial().await?;
        let output = trial.send().await?;
        let settle = trial.settle();
        // Whether the check has denied the effect at a time when the engine would believe it.
        let mut missed = false;
        let mut found_after = Duration::ZERO;
        let is_final = |found: &CheckResult<Payload>, elapsed: Duration| {
            // The request has ended, so only `settle` remains of its quiet time.
            let must_be_visible = elapsed >= settle || !has_settle(trial.contract());
            missed |= *found == CheckResult::NotApplied && must_be_visible;
            found_after = elapsed;
            matches!(found, CheckResult::Applied(_) | CheckResult::CannotTell)
        };
        let found = trial.check_until(is_final).await?;
        let after = duration_text(found_after);
        if matches!(found, Ok(CheckResult::Applied(_))) {
            self.check_works = true;
            self.lag = self.lag.max(found_after);
        }
        match found {
            Ok(CheckResult::Applied(_)) if missed => violated(
                format!("the check returned `NotApplied` after `settle`, but found the effect after {after}"),
                format!(
                    "declare `verifiable(check = .., settle = \"{}\")` or longer",
                    duration_text(Duration::from_secs(found_after.as_secs() * 2 + 2))
                ),
            ),
            Ok(CheckResult::Applied(found)) if !trial.request.is_same_output(&found, &output) => violated(
                format!("the step returned {}, but the check returned {}", trial.show(&output), trial.show(&found)),
                "return the step's output from the check, because the body and the undo get it after a lost reply",
            ),
            Ok(CheckResult::Applied(_)) => holds("the check returned the step's output"),
            Ok(_) if missed => violated(
                format!("the check returned `NotApplied`, and had not found the effect after {after}"),
                format!("{USE_EFFECT_KEY}; if the lookup lags, raise `settle` in `verifiable(..)`"),
            ),
            Ok(CheckResult::CannotTell) => unobserved(
                "the check returned `CannotTell` for an effect that exists",
                format!("{USE_EFFECT_KEY}; if that is impossible, replace `verifiable` with `unknown = review`"),
            ),
            Ok(_) => unobserved(format!("the check was still `Pending` after {after}"), "raise `.wait_up_to(..)`"),
            Err(refusal) => violated(format!("the check was refused: {refusal}"), USE_EFFECT_KEY),
        }
    }

    async fn check_sees_nothing(&mut self) -> Judged {
        // Without an undo, the effects of the earlier experiments still exist.
        if self.contract.is_compensable() {
            self.bystander().await?;
        }
        let trial = self.trial().await?;
        match trial.check_until(|found, _| *found != CheckResult::Pending).await.map_err(if_up(NO_RECORD))? {
            Ok(CheckResult::NotApplied) => holds("the check returned `NotApplied`"),
            Ok(CheckResult::CannotTell) => holds("the check returned `CannotTell`"),
            Ok(CheckResult::Applied(output)) => self.confuses_calls(
                format!("the check returned {} for a key that was never sent", trial.show(&output)),
                USE_EFFECT_KEY,
            ),
            Ok(CheckResult::Pending) => violated(
                "the check kept returning `Pending` for a key that was never sent",
                "return `CheckResult::NotApplied` if the service has no record, and cover its lag with `settle`",
            ),
            Err(refusal) => violated(format!("the check was refused: {refusal}"), NO_RECORD),
        }
    }

    async fn undo_twice(&mut self) -> Judged {
        const WRONG_UNDO: &str = "make the undo remove the effect; if nothing can, declare `irreversible` or `no_undo`";
        const REPEATED: &str = "send `cx.undo_key()` as the undo's idempotency key, and treat \"already undone\" as \
                                `Ok`; if the undo already does, look up whether the effect is undone first";
        let trial = self.trial().await?;
        let (output, count) = self.send(&trial).await?;
        let was_found = count.is_none() && self.find(&trial).await?.is_some();
        if let Err(refusal) = trial.undo(Some(&output)).await? {
            return violated(format!("the first undo was refused: {refusal}"), WRONG_UNDO);
        }
        match self.after_undo(&trial, Seen { by_count: count.is_some(), by_check: was_found }).await? {
            Presence::Stays(how) => return violated(format!("the undo succeeded, but {how}"), WRONG_UNDO),
            Presence::Overdone(by) => return overdone(by),
            Presence::Gone(_) | Presence::Unknown => {}
        }
        if let Err(refusal) = trial.undo_again(Some(&output)).await.map_err(if_up(REPEATED))? {
            return violated(format!("the second undo was refused: {refusal}"), REPEATED);
        }
        self.let_settle(&trial).await;
        match count.and(trial.count().await?) {
            Some(0) if self.lags() => self.undo_at_once().await,
            Some(0) => holds(UNDONE_ONCE),
            Some(count) => violated(format!("the second undo changed the count by {count}"), REPEATED),
            None => self.needs_count("both undos succeeded, which does not rule out a second refund or the like"),
        }
    }

    /// Undoes an effect before the count shows it, as the engine does when the next step fails.
    async fn undo_at_once(&mut self) -> Judged {
        const ADVICE: &str = "if the undo has the output but cannot find the effect yet, return a transient error";
        self.clean_up(Experiment::UndoTwice, Verdict::Holds).await;
        let trial = self.trial().await?;
        let output = trial.send().await?;
        if let Err(refusal) = trial.undo(Some(&output)).await? {
            return violated(format!("an undo right after the step was refused: {refusal}"), ADVICE);
        }
        self.let_settle(&trial).await;
        match self.after_undo(&trial, Seen { by_count: true, by_check: false }).await? {
            Presence::Stays(how) => {
                // The cleanup reports what this leaves.
                drop(trial.undo_again(Some(&output)).await);
                violated(format!("an undo right after the step succeeded, but {how}"), ADVICE)
            }
            Presence::Overdone(by) => overdone(by),
            Presence::Gone(_) | Presence::Unknown => holds(UNDONE_ONCE),
        }
    }

    async fn undo_after_lost_reply(&mut self) -> Judged {
        let trial = self.trial().await?;
        let needs_output = !self.contract.undo_is_safe_when_absent();
        // Once a request has ended, the engine waits only for `settle` before the undo. If the count lags, waiting for
        // it would hide an undo whose own lookup lags too. A hurried experiment therefore waits only for `settle`.
        let is_hurried = !needs_output && self.count_works && self.lags();
        let (output, is_counted) = if is_hurried {
            (trial.send().await?, true)
        } else {
            let (output, count) = self.send(&trial).await?;
            (output, count.is_some())
        };
        let found = if needs_output || !is_counted { self.find(&trial).await? } else { None };
        let by_key =
            "if the output is `StepOutput::Unknown`, undo by `cx.effect_key()`, in the form in which the step sends it";
        let (undo_output, advice) = match &found {
            None if needs_output => {
                return unobserved("the check did not find the output that the undo needs", "correct the check first");
            }
            Some(found) if needs_output => (Some(found), "return the step's output from the check".to_owned()),
            _ if is_hurried => {
                (None, format!("{by_key}; if that lookup lags, cover it with `verifiable(.., settle = ..)`"))
            }
            _ => (None, format!("{by_key}, or {NEEDS_OUTPUT}")),
        };
        if is_hurried {
            sleep(trial.settle()).await;
        } else {
            self.let_settle(&trial).await;
        }
        if let Err(refusal) = trial.undo(undo_output).await.map_err(if_up(&advice))? {
            return violated(format!("the undo was refused: {refusal}"), advice);
        }
        if is_hurried {
            self.let_settle(&trial).await;
        }
        let presence = self.after_undo(&trial, Seen { by_count: is_counted, by_check: found.is_some() }).await?;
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
        let advice = format!("treat \"not found\" as `Ok` in the undo, or {NEEDS_OUTPUT}");
        if let Err(refusal) = trial.undo(None).await.map_err(if_up(&advice))? {
            return violated(format!("the undo was refused: {refusal}"), advice);
        }
        self.let_settle(&trial).await;
        let advice = format!("undo only the effect of `cx.effect_key()`, or {NEEDS_OUTPUT}");
        let trial_count = trial.count().await?;
        let bystander_count = bystander.count().await?;
        match before {
            Some(_) if trial_count == Some(0) && bystander_count == before => {
                holds("the undo succeeded, and the count did not change")
            }
            Some(_) => self.confuses_calls("the undo changed the count, although its step was never sent", &advice),
            None if was_found && bystander.check().await? == Ok(CheckResult::NotApplied) => {
                self.confuses_calls("the undo removed the effect of another call", &advice)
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
        let advice = "make the service reject a key after its undo; otherwise, the undo's wait must outlast any \
                      request: raise `timeout` if needed and `.allow(..)` this experiment, or extend the wait with \
                      `verifiable(check = .., settle = ..)`";
        self.judge_late_request(&trial, before, &reply, advice).await
    }

    async fn duplicate_after_undo(&mut self) -> Judged {
        let trial = self.trial().await?;
        let (output, count) = self.send(&trial).await?;
        let was_found = count.is_none() && self.check_sees_undo && self.find(&trial).await?.is_some();
        let is_undone = trial.undo(Some(&output)).await?.is_ok();
        let seen = Seen { by_count: count.is_some(), by_check: was_found };
        if !is_undone || matches!(self.after_undo(&trial, seen).await?, Presence::Stays(_)) {
            return unobserved("the undo did not remove the effect", "correct the undo first");
        }
        let before = trial.count().await?;
        let reply = trial.resend().await?;
        let advice = "make the service remember a key after its undo, or declare `not_idempotent` with \
                      `verifiable(check = .., settle = ..)`";
        match reply {
            Reply::Output(second) if count.is_none() && !trial.request.is_same_output(&second, &output) => {
                violated(format!("the duplicate returned a new output, {}", trial.show(&second)), advice)
            }
            _ if count.is_none() && self.count_works => self.needs_count("the first request had no visible effect"),
            reply => self.judge_late_request(&trial, before, &reply, advice).await,
        }
    }

    /// Judges a request that was sent after its undo. `before` is the count before that request.
    async fn judge_late_request(&mut self, trial: &Trial<'_>, before: Option<i64>, reply: &Reply, fix: &str) -> Judged {
        let judgement = self.observe_late_request(trial, before, reply, fix).await?;
        if judgement.verdict == Verdict::Holds {
            if matches!(reply, Reply::Unknown(_)) {
                // The unknown outcome may have been an outage and not a rejection. A new call that succeeds rules that
                // out.
                self.bystander().await?;
            }
            trial.keep_effects(0);
        }
        Ok(judgement)
    }

    async fn observe_late_request(&self, trial: &Trial<'_>, before: Option<i64>, reply: &Reply, fix: &str) -> Judged {
        self.let_settle(trial).await;
        if self.count_works {
            return if trial.count().await? == before {
                holds("the late request did not change the count")
            } else {
                violated("the late request took effect, and nothing would undo it", fix)
            };
        }
        let found = if self.check_works { trial.check().await?.ok() } else { None };
        match found {
            Some(CheckResult::Applied(_)) if self.check_sees_undo => {
                violated("the check finds the effect of the late request, and nothing would undo it", fix)
            }
            Some(CheckResult::NotApplied) => holds("the check finds no effect of the late request"),
            _ if matches!(reply, Reply::Refused(_)) => holds("the service refused the late request"),
            _ => self.needs_count("the reply to the late request does not show whether it took effect"),
        }
    }
}

/// Returns whether the second reply is an output that differs from the first, and a description of the two.
fn compare_replies(trial: &Trial<'_>, first: &Payload, second: &Reply) -> (bool, String) {
    match second {
        Reply::Output(second) if trial.request.is_same_output(second, first) => {
            (false, "the outputs are equal".to_owned())
        }
        Reply::Output(second) => (true, format!("the outputs differ ({}, {})", trial.show(first), trial.show(second))),
        Reply::Refused(reason) => (false, format!("the second request was refused ({reason})")),
        Reply::Unknown(reason) => (false, format!("the second request had an unknown outcome ({reason})")),
    }
}

fn overdone(by: i64) -> Judged {
    violated(format!("the undo took the count {by} below its start"), "undo only the effect of this call")
}
