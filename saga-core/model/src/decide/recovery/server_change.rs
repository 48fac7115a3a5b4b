//! After a change of the store's server, a run looks a step up before it sends it.
//!
//! For example, the workers are stopped, and a standby that lags is promoted. No worker notices the loss, so no recovery
//! starts, and a run would send its transfer a second time. Most changes of server lose nothing, however, so the run
//! takes only the precaution that needs no person: it puts the step in doubt, and the step's check resolves that.

use super::{Precondition, write};
use crate::contract::{OnUnknown, StepContract};
use crate::decide::Situation;
use crate::journal::{Look, RecoveryEvent, StepState};
use crate::run::{CallNumber, Timestamp};

/// Returns the time of the change, if a call of this step has to be looked up because of it.
pub(crate) fn to_rule_out(at: &Situation<'_>, step: &str) -> Option<Timestamp> {
    let changed = at.server_change?;
    // A recovery puts every step in doubt anyway.
    if !at.run.may_precede(changed) || at.run.active_recovery().is_some() {
        return None;
    }
    let contract = at.definition.step(step)?;
    let is_child = at.definition.child(step).is_some();
    if is_protected_by_its_check(contract) && !is_child { Some(changed) } else { None }
}

/// Returns whether a second request would double the step's effect, and a check can prevent that without a person.
pub fn is_protected_by_its_check(contract: &StepContract) -> bool {
    let can_be_doubled = !contract.may_be_sent_again() && !contract.is_read_only() && !contract.is_transactional();
    can_be_doubled && contract.verification.is_some() && contract.unknown == OnUnknown::Resolve
}

/// Puts the step in doubt, unless a change of server has done so before.
pub(crate) fn before_attempt(at: &Situation<'_>, call: CallNumber) -> Precondition {
    if let Some(step) = at.run.step(call)
        && let Some(changed) = to_rule_out(at, &step.step)
        && !at.run.was_doubted_by_server_change(call)
    {
        return Err(write(RecoveryEvent::DoubtedByServerChange { call, changed }));
    }
    Ok(())
}

/// Returns whether the step is sent although its check cannot tell.
///
/// For example, a provider's search can find a payment, but never rules one out. After a failover that has lost nothing,
/// every run would then wait for a person. That person has been told of the change, and can start a recovery.
pub(crate) fn sends_unconfirmed(at: &Situation<'_>, call: CallNumber, step: &StepState) -> bool {
    let is_only_precaution = at.run.active_recovery().is_none() && at.run.is_in_doubt_only_from_restore(call);
    is_only_precaution && step.check.look == Some(Look::CannotTell)
}
