//! Runs one attempt of the user's own code, and compares its outcome with the *world*, the simulator's
//! ledger of effects.

use super::context::Context;
use super::network::http::attempt::HttpAttempt;
use super::network::http::mocks::Traffic;
use super::network::link::Link;
use super::network::real_io::{self, BlockingThreads};
use super::network::{fake, handling};
use super::world::World;
use saga_engine::authoring::step_table::{AnyStep, AttemptInput, AttemptResult};
use saga_engine::authoring::{AttemptCx, CheckResult, DecodeError, FailureReport};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, Idempotency, Reversibility, StepContract};
use saga_model::decide::Outcome;
use saga_model::exchange::Code;
use saga_model::journal::Phase;
use std::sync::Arc;

const OTHER_FORM: &str = ": make sure that it uses the same key format (long, short or UUID) as the step";
const SAME_KEY: &str =
    ": make sure that the service reads the key where the step sends it, and that the check looks up the same key";

/// The outside world of one execution, as the steps' own code meets it.
#[derive(Clone)]
pub(crate) struct Outside {
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) threads: BlockingThreads,
}

pub(crate) struct RealAttempt<'a> {
    pub(crate) step: &'a Arc<dyn AnyStep>,
    pub(crate) context: &'a Arc<Context>,
    pub(crate) outside: &'a Outside,
    pub(crate) phase: Phase,
    /// Whether faults are injected into the attempt's requests.
    pub(crate) has_faults: bool,
    /// Whether a check may miss an existing effect.
    pub(crate) may_lag: bool,
}

impl RealAttempt<'_> {
    pub(crate) async fn run(self, cx: AttemptCx, input: AttemptInput) -> Result<AttemptResult, DecodeError> {
        let contract = self.step.contract();
        let world = &self.context.world;
        let phase = self.phase;
        let link = Arc::new(Link::new(self.context.clone(), contract, phase, cx.clone(), self.has_faults));
        let http = HttpAttempt::new(link.clone(), self.outside.traffic.clone(), self.step.clone(), &input);
        let key = link.effect_name();
        let has_output = input.made.is_some();
        // A late request may find that a later step has deleted its record.
        let existed = world.has_effect(&key) && !world.resources(|resources| resources.was_superseded(&key));
        world.announce(&cx.effect_key, cx.effect_target());
        world.announce(&cx.key, cx.target());
        let sent = world.sent(&key);
        world.start_attempt(&key);
        self.context.executed.note(contract.function(), phase);
        let attempt = catch_async_panic(self.step.attempt(phase, cx, input));
        let mut attempt = std::pin::pin!(fake::scope(link.clone(), http.scope(attempt)));
        // Count accesses only during a poll, because other tasks use the world while this one is pending.
        let mut used_world = false;
        let attempt = std::future::poll_fn(|task_context| {
            let accesses = world.accesses();
            let polled = attempt.as_mut().poll(task_context);
            used_world |= world.accesses() > accesses;
            polled
        });
        let result = match tokio::time::timeout(contract.timeout.min(LONGEST), attempt).await {
            Ok(Ok(attempted)) => Ok(attempted?),
            Ok(Err(message)) => Err(real_io::explain_panic(&link.subject(), &message)
                .unwrap_or_else(|| format!("{} panics: {message}", link.subject()))),
            Err(_) => Err(format!(
                "{} takes longer than its limit of {:?}, although no delay was injected",
                link.subject(),
                contract.timeout
            )),
        };
        let had_no_overlap = world.end_attempt(&key);
        let AttemptResult { outcome, author, returned_class, has_seen_write, .. } = match result {
            Ok(result) => result,
            Err(message) => {
                let report = FailureReport::internal(Class::Unknown, "simulated", message.clone());
                self.report(Some(message));
                return Ok(Outcome::Failed(report, None).into());
            }
        };
        self.report(real_io::explain_failure(&link.subject(), &outcome, &self.outside.threads));
        let requests = if had_no_overlap { world.sent(&key) - sent } else { 0 };
        if used_world || requests > 0 {
            world.add_user(contract.function());
        }
        // A fault can make the network or the step repeat a request.
        let has_several_requests = phase == Phase::Forward && requests > 1;
        if has_several_requests && !link.is_disturbed() && !link.cx.reporter.has_checkpoints {
            self.report(Some(format!(
                "{} sends {requests} requests in one attempt. If a later request fails, the effects of the earlier \
                 ones remain. The remote service may also drop requests that share a key. Make each request a \
                 separate step",
                link.subject()
            )));
        }
        match (&outcome, phase) {
            (Outcome::Undone, _) => world.resources(|resources| resources.note_undone(&key)),
            (Outcome::Failed(report, _), Phase::Forward) if report.class == Class::Refused && !existed => {
                world.resources(|resources| resources.note_refused(&key));
            }
            _ => {}
        }
        http.check_requests(&outcome).await;
        let is_observed = world.is_used_by(contract.function()) || http.record_effects(&outcome).await;
        self.report(handling::check(&link, &outcome, returned_class));
        match (&outcome, phase) {
            (Outcome::Done(_), Phase::Forward) if !is_observed => apply_modelled_effect(world, contract, &key),
            (Outcome::Undone, Phase::Undo) if !is_observed => world.revert_any_form(&key),
            _ if link.is_excused() => {}
            _ => self.report(self.mistake(&link, &outcome, existed, has_output)),
        }
        Ok(AttemptResult { author, has_seen_write, ..outcome.into() })
    }

    fn report(&self, mistake: Option<String>) {
        if let Some(mistake) = mistake {
            self.context.report_bug(&**self.step, mistake);
        }
    }

    /// Compares an outcome with the world. `existed` is whether the effect existed before the attempt.
    fn mistake(&self, link: &Link, outcome: &Outcome, existed: bool, has_output: bool) -> Option<String> {
        let world = &self.context.world;
        let contract = link.contract;
        let key = link.effect_name();
        let subject = link.subject();
        if let Some(mistake) = unreadable_error(link, outcome) {
            return Some(mistake);
        }
        Some(match (outcome, self.phase) {
            _ if has_blob_failure(link, outcome) => return None,
            (Outcome::Undone, Phase::Undo) if world.has_effect(&key) => {
                let hint = if world.was_reverted(&world.sent_as(&link.cx.key)) {
                    ": the undo used its own key; use `cx.effect_key()` to identify the effect"
                } else if world.has_alias(&key) {
                    OTHER_FORM
                } else if !has_output {
                    ": it was called without an output, because the outcome was unknown"
                } else if self.outside.traffic.has_mocks() {
                    ": the mock has not accepted any request that could remove it"
                } else {
                    ""
                };
                // Users' tests compare this message, so it must not change.
                format!("{subject} says that it is undone, and the effect is still there{hint}")
            }
            (Outcome::Failed(report, _), Phase::Undo) if report.class == Class::Refused && !existed => format!(
                "{subject} returned a `refused` error when there was nothing to undo ({}): it must succeed in that \
                 case, because an undo may come twice, or after a request that had no effect",
                report.message
            ),
            // After a checkpoint, a refusal does not claim that there is no effect.
            (Outcome::Failed(..), Phase::Forward) if link.cx.reporter.checkpoint().is_some() => return None,
            (Outcome::Failed(report, _), Phase::Forward)
                if report.class == Class::Refused && existed && contract.idempotency != Idempotency::NotIdempotent =>
            {
                format!(
                    "{subject} returned a `refused` error on a retry, although its earlier attempt took effect ({}): \
                     an idempotent step must return the original result when it is retried after a lost reply",
                    report.message
                )
            }
            // A lag that the contract allows is not a bug.
            (Outcome::Found(CheckResult::NotApplied), Phase::Check) if existed && !self.may_lag => {
                let form = match (world.has_alias(&key), self.outside.traffic.has_mocks()) {
                    (true, _) => OTHER_FORM,
                    (false, true) => SAME_KEY,
                    (false, false) => "",
                };
                format!(
                    "{subject} returned `NotApplied`, but the effect exists (the check says that it is not there, and \
                     it is){form}; if the check can lag, declare the maximum lag with `settle = \"..\"`"
                )
            }
            (Outcome::Found(CheckResult::Applied(_)), Phase::Check)
                if !existed && world.was_reverted(&key) && self.context.loss().is_some() =>
            {
                if !contract.detects_undo() {
                    return None;
                }
                return Some(format!("{subject} declares `detects_undo`, but finds an effect that was undone"));
            }
            (Outcome::Found(CheckResult::Applied(_)), Phase::Check)
                if !existed && !world.has_effect(&key) && !contract.is_read_only() =>
            {
                format!(
                    "{subject} returned `Applied`, but the effect does not exist (the check says that it is there, \
                     and it is not)"
                )
            }
            _ => return None,
        })
    }
}

/// Whether the blob store failed, so that the engine reports that error instead of the step's.
fn has_blob_failure(link: &Link, outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Failed(..)) && link.cx.blobs.as_ref().is_some_and(|blobs| blobs.failure().is_some())
}

/// Describes the mistake if the step has failed with an error that cannot be journaled.
pub(crate) fn unreadable_error(link: &Link, outcome: &Outcome) -> Option<String> {
    let (Outcome::Failed(report, None), Phase::Forward) = (outcome, link.phase) else { return None };
    if Code::of(report) == Some(Code::UnrecordableOutput) || has_blob_failure(link, outcome) {
        return None;
    }
    Some(format!(
        "{} fails with an error that cannot be read back from JSON ({}), so the saga would never see it: serde cannot \
         tag a variant that holds a plain string or number, so give it a named field",
        link.subject(),
        report.message
    ))
}

/// Applies the effect as the contract declares it, for a step whose requests the simulator does not see.
pub(crate) fn apply_modelled_effect(world: &World, contract: &StepContract, key: &str) {
    world.accept_any_form(key);
    match (contract.reversibility, contract.idempotency) {
        (Reversibility::ReadOnly, _) => {}
        (_, Idempotency::NotIdempotent) => world.add(key),
        _ => drop(world.apply(key)),
    }
}
