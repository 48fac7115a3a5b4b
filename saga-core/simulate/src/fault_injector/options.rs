//! Lists the faults that can hit an attempt as a whole.
//!
//! The order of the list matters: its first option is the default, and a random schedule picks an option by its index.

use super::FaultInjector;
use crate::choice::Choice;
use crate::events::reports;
use crate::long_retries::MAX_ATTEMPTS;
use crate::network::link::may_be_late;
use crate::{long_steps, real_env_reduction, reduction};
use saga_engine::authoring::AttemptCx;
use saga_engine::authoring::step_table::AnyStep;
use saga_model::contract::{Idempotency, StepContract};
use saga_model::journal::Phase;

impl FaultInjector {
    /// Returns the options at this attempt's choice point, without those that are redundant in the search.
    pub(super) async fn options(&self, phase: Phase, cx: &AttemptCx) -> Vec<Choice> {
        let context = &self.context;
        let contract = self.contract();
        let mut options = basic_options(contract, phase);
        if self.may_lag(phase, cx).await {
            options.push(Choice::Lags);
        }
        if context.has_concurrent_attempt(cx.run, cx.call).await {
            options.insert(1, Choice::Slow);
        }
        let must_not_repeat = phase == Phase::Forward && contract.idempotency == Idempotency::NotIdempotent;
        if !contract.is_transactional() && reduction::may_disconnect(context, must_not_repeat) {
            options.push(Choice::Disconnect);
        }
        let is_remote = reports::is_remote(contract);
        if phase == Phase::Forward && is_remote && reduction::may_kill(context) {
            options.push(Choice::Killed);
        }
        let is_modelled = self.declared.is_some();
        let can_use_blobs = cx.blobs.is_some() && !is_modelled;
        if context.has_events && can_use_blobs {
            options.push(Choice::BlobStoreFails);
        }
        if is_remote {
            options.extend(self.secondary_faults(phase, cx));
        }
        options.extend(long_steps::faults(phase, cx, is_modelled));

        reduction::filter_secondary_faults(context, cx.attempt, &mut options);
        reduction::filter_attempt_faults(context, &mut options);
        real_env_reduction::filter_attempt(context, contract, &mut options);
        options
    }

    /// Returns the faults of a remote step that the search tries last. See [`Choice::is_secondary`].
    fn secondary_faults(&self, phase: Phase, cx: &AttemptCx) -> Vec<Choice> {
        let contract = self.contract();
        let mut faults = match phase {
            Phase::Check => return Vec::new(),
            Phase::Undo => vec![Choice::Stopped],
            // A request to a mock stays in progress by a fault of its own.
            Phase::Forward if self.declared.is_none() && self.outside.traffic.has_mocks() => {
                vec![Choice::Stopped, Choice::LocalError]
            }
            Phase::Forward => vec![Choice::InProgress, Choice::Stopped, Choice::LocalError],
        };
        // A service stores the response to the first request with a key.
        let is_first_with_key = contract.idempotency == Idempotency::ByKey && cx.attempt == 1;
        if self.context.has_events && is_first_with_key {
            if self.retries.policy(contract, phase).times <= MAX_ATTEMPTS {
                faults.push(Choice::StoredError);
            }
            if phase == Phase::Forward && contract.retriable {
                faults.push(Choice::StoredRefusal);
            }
            // A cron schedule would miss its times in so long an outage.
            if !self.context.is_scheduled {
                faults.push(Choice::KeyForgotten);
            }
        }
        faults
    }
}

/// Returns the options that follow from the contract and the phase alone.
fn basic_options(contract: &StepContract, phase: Phase) -> Vec<Choice> {
    if contract.is_transactional() {
        // The remaining faults are injected when the transaction commits.
        let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore];
        if phase == Phase::Undo || !contract.retriable {
            options.push(Choice::Refused);
        }
        return options;
    }
    let mut options = vec![Choice::Go, Choice::Transient, Choice::DieBefore, Choice::DieAfter];
    match phase {
        Phase::Forward => {
            options.extend([Choice::RequestLost, Choice::ReplyLost]);
            if !contract.retriable {
                options.push(Choice::Refused);
            }
            if may_be_late(contract) {
                options.push(Choice::Late);
            }
        }
        Phase::Check => options.extend([Choice::Pending, Choice::CannotTell]),
        Phase::Undo => options.extend([Choice::RequestLost, Choice::ReplyLost, Choice::Refused]),
    }
    options
}
