//! An attempt records that a changed type has converted its values.
//!
//! For example, a deploy adds a field with a default to a step's input, and a retry then receives that field. Later
//! decisions compare their own values with this record: see `decide::changed_types`.

use super::role::Role;
use crate::decide::values::changed_types::conversion;
use crate::decide::values::step_types::CallValues;
use crate::decide::{Next, Situation};
use crate::journal::{Entry, Phase};

pub(super) fn apply(at: &Situation<'_>, mut next: Next) -> Next {
    if let Next::Write(entries) = &mut next
        && let Some(last) = entries.last()
        && let Some(record) = record_of_conversion(at, Role::of(last))
    {
        entries.push(record);
    }
    next
}

/// Returns the entry to add, if an attempt starts with other values than the previous one had.
fn record_of_conversion(at: &Situation<'_>, role: Role<'_>) -> Option<Entry> {
    let (values, phase) = values_of_attempt(at, role)?;
    let call = values.call;
    let converted = conversion(at, values, phase)?.record(phase);
    if converted == at.run.converted(call, phase) {
        return None;
    }
    Some(Entry::ValuesConverted { call, phase, digest: converted.digest, is_lossy: converted.is_lossy })
}

fn values_of_attempt<'a>(at: &Situation<'a>, role: Role<'a>) -> Option<(CallValues<'a>, Phase)> {
    match role {
        Role::CallsStep { values, is_child: false } => Some((values, Phase::Forward)),
        Role::StartsAttempt { call, phase } => Some((CallValues::of(call, at.run.step(call)?), phase)),
        Role::CallsStep { is_child: true, .. }
        | Role::CallsBuiltIn
        | Role::StartsDetachedRun { .. }
        | Role::StartsNextTurn { .. }
        | Role::RecallsChild
        | Role::WithdrawsCalls
        | Role::Rewinds
        | Role::TimesOut
        | Role::DeliversSignal { .. }
        | Role::EntersOutput { .. }
        | Role::StartsUnwind(_)
        | Role::Holds
        | Role::Ends(_)
        | Role::Records => None,
    }
}
