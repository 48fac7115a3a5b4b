//! The writes to other runs that accompany an entry: the start of a child, and messages between parent and child.
//!
//! [`saga_model::decide::child_effects`] determines them; this module encodes them for the store.

use super::codec;
use super::encoding::Seal;
use super::new_run::{Known, beginning, row_of};
use crate::authoring::Labels;
use saga_model::decide::{ChildEffect, Command, child_effects};
use saga_model::definition::Definition;
use saga_model::journal::{Entry, Run};
use saga_model::run::{RunId, Timestamp};
use saga_store::{DefinitionRow, InboxKind, InboxPost, RelatedWrite};

/// Encodes an effect of a run that follows `definition`. A child has the tenant of its parent.
pub(crate) fn related_write(
    definition: &Definition,
    tenant: &str,
    effect: ChildEffect,
    labels_of: impl FnOnce(&DefinitionRow) -> Option<Labels>,
    seal: &Seal,
) -> Result<RelatedWrite, String> {
    Ok(match effect {
        ChildEffect::Begin { child, key, saga, inputs, parent } => {
            let machine = definition.child(&saga).ok_or_else(|| format!("`{saga}` is no child of this saga"))?;
            let known = Known { run: child, tenant: tenant.to_owned(), key };
            let begun = beginning(machine, row_of(machine), known, &inputs, parent, seal, Timestamp(0))?;
            let labels = labels_of(&begun.new.definition);
            RelatedWrite::Begin(Box::new(begun.with_notes(labels, seal)?.new))
        }
        ChildEffect::TellChild(child, command) => message(child, InboxKind::Parent, command, seal)?,
        ChildEffect::TellParent(parent, command) => message(parent, InboxKind::Child, command, seal)?,
    })
}

/// Returns the messages that the end of `run` sends to its parent and children.
pub(crate) fn messages_at_end(run: &Run, end: &Entry, seal: &Seal) -> Result<Vec<RelatedWrite>, String> {
    let messages = child_effects(run, end).into_iter().filter_map(|effect| match effect {
        ChildEffect::TellChild(child, command) => Some(message(child, InboxKind::Parent, command, seal)),
        ChildEffect::TellParent(parent, command) => Some(message(parent, InboxKind::Child, command, seal)),
        ChildEffect::Begin { .. } => None,
    });
    messages.collect()
}

fn message(run: RunId, kind: InboxKind, mut command: Command, seal: &Seal) -> Result<RelatedWrite, String> {
    let by = if matches!(kind, InboxKind::Parent) { "its parent" } else { "its child" }.to_owned();
    let body = codec::post(&mut command, seal).map_err(|error| error.to_string())?;
    Ok(RelatedWrite::Tell(Box::new(InboxPost { run, kind, body, by, note: String::new(), once: None })))
}
