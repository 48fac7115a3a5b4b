//! The writes to other runs that accompany an entry: the start of a child, and messages between parent and child.
//!
//! [`saga_model::decide::child_effects`] determines them; this module encodes them for the store.

use super::codec;
use super::new_run::{RunNames, prepare_run, row_of};
use crate::authoring::Labels;
use crate::encoding::Encoding;
use saga_model::decide::{ChildEffect, Command, child_effects};
use saga_model::definition::Definition;
use saga_model::journal::{Entry, RecoveryEvent, Run};
use saga_model::run::{Priority, RunId, Timestamp};
use saga_store::{DefinitionRow, InboxKind, RelatedWrite};

/// Encodes an effect of `run`, which follows `definition`. A child has the tenant, priority and context of its parent.
///
/// `declared` returns the labels and the priority that the child's saga declares, and `recovery` its first events.
pub(crate) fn related_write(
    definition: &Definition,
    run: &Run,
    effect: ChildEffect,
    declared: impl FnOnce(&DefinitionRow) -> Option<(Option<Labels>, Option<Priority>)>,
    recovery: impl FnOnce() -> Vec<RecoveryEvent>,
    encoding: &Encoding,
) -> Result<RelatedWrite, String> {
    Ok(match effect {
        ChildEffect::Begin { child, key, saga, inputs, parent } => {
            let definition = definition.child(&saga).ok_or_else(|| format!("`{saga}` is not a child of this saga"))?;
            let names = RunNames { run: child, tenant: run.tenant.clone(), key };
            let prepared = prepare_run(definition, row_of(definition), names, &inputs, parent, encoding, Timestamp(0))?;
            let (labels, priority) = declared(&prepared.new.definition).unwrap_or_default();
            let prepared = prepared.with_priority(run.priority().or(priority), encoding)?;
            let prepared = prepared.with_context(run.context(), encoding)?.with_recovery(recovery(), encoding)?;
            RelatedWrite::Begin(Box::new(prepared.with_metadata(labels, encoding)?.new))
        }
        ChildEffect::SendToChild(child, command) => message(child, InboxKind::Parent, command, encoding)?,
        ChildEffect::SendToParent(parent, command) => message(parent, InboxKind::Child, command, encoding)?,
    })
}

/// Returns the messages that the end of `run` sends to its parent and children.
pub(crate) fn messages_at_end(run: &Run, end: &Entry, encoding: &Encoding) -> Result<Vec<RelatedWrite>, String> {
    let messages = child_effects(run, end).into_iter().filter_map(|effect| match effect {
        ChildEffect::SendToChild(child, command) => Some(message(child, InboxKind::Parent, command, encoding)),
        ChildEffect::SendToParent(parent, command) => Some(message(parent, InboxKind::Child, command, encoding)),
        ChildEffect::Begin { .. } => None,
    });
    messages.collect()
}

fn message(run: RunId, kind: InboxKind, command: Command, encoding: &Encoding) -> Result<RelatedWrite, String> {
    let by = if matches!(kind, InboxKind::Parent) { "its parent" } else { "its child" };
    let post = codec::inbox_post(run, kind, command, by, encoding).map_err(|error| error.to_string())?;
    Ok(RelatedWrite::Tell(Box::new(post)))
}
