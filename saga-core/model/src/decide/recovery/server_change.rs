//! After a change of the store's server, a run looks a step up before it sends it.
//!
//! For example, the workers are stopped, and a standby that lags is promoted. No worker notices the loss, so no recovery
//! starts, and a run would send its transfer a second time. Most changes of server lose nothing, however, so the run
//! takes only the precaution that needs no person: it puts the step in doubt, and the step's check resolves that.

use super::{Precondition, write};
use crate::decide::Situation;
use crate::decide::inputs::lost_inputs::server_change_to_rule_out;
use crate::journal::{Look, RecoveryEvent, StepState};
use crate::run::CallNumber;

/// Puts the step in doubt, unless a change of server has done so before.
pub(crate) fn before_attempt(at: &Situation<'_>, call: CallNumber) -> Precondition {
    if let Some(step) = at.run.step(call)
        && let Some(changed) = server_change_to_rule_out(at, &step.step)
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
