//! The size limits of all stores, and the functions that validate a write before it is stored.
//!
//! An invalid name is refused with [`Refused::BadText`], and an oversized value with [`Refused::TooLarge`].

use super::audit::AuditRecord;
use super::error::Refused;
use super::writes::{InboxKind, InboxPost, NewEntry, NewRun, QuarantineDecision, RelatedWrite, Write};

pub use saga_model::payload::LARGEST_PAYLOAD;

/// The longest tenant, key, saga name, signal name, owner or worker name: 255 bytes.
pub const LONGEST_NAME: usize = 255;

/// The largest journal entry in bytes. It allows for a payload, its escaping and the surrounding JSON.
pub const LARGEST_ENTRY: usize = 8 * LARGEST_PAYLOAD;

/// The longest free text (reasons, notes, messages): 8 KiB. Longer text is refused, never truncated.
pub const LONGEST_NOTE: usize = 8 * 1_024;

/// The maximum number of entries in one append, and of items in one page.
pub const LONGEST_BATCH: u32 = 1_000;

/// Validates a name: 1 to [`LONGEST_NAME`] bytes without control characters. `what` describes it in the error.
pub fn name(what: &'static str, text: &str) -> Result<(), Refused> {
    if text.is_empty() || text.len() > LONGEST_NAME || text.chars().any(char::is_control) {
        return Err(Refused::BadText { what, limit: LONGEST_NAME });
    }
    Ok(())
}

/// Validates a tenant, which is a [name] or empty.
pub fn tenant(text: &str) -> Result<(), Refused> {
    if text.is_empty() { Ok(()) } else { name("a tenant", text) }
}

fn size(what: &'static str, size: usize, limit: usize) -> Result<(), Refused> {
    if size > limit { Err(Refused::TooLarge { what, size, limit, unit: "bytes" }) } else { Ok(()) }
}

fn entries(entries: &[NewEntry]) -> Result<(), Refused> {
    let count = entries.len();
    let limit = LONGEST_BATCH as usize;
    if count > limit {
        return Err(Refused::TooLarge { what: "one write", size: count, limit, unit: "entries" });
    }
    entries.iter().try_for_each(|entry| size("an entry", entry.body.len(), LARGEST_ENTRY))
}

/// Validates the names and sizes of a write. Every store calls this first.
pub fn check(write: &Write) -> Result<(), Refused> {
    match write {
        Write::Create(run) => new(run),
        Write::Append(append) => {
            entries(&append.entries)?;
            related_writes(&append.relatives)
        }
        Write::Post(item) => post(item),
    }
}

/// Validates the names and sizes of a new run.
pub fn new(run: &NewRun) -> Result<(), Refused> {
    tenant(&run.tenant)?;
    name("a key", &run.key)?;
    name("a saga's name", &run.definition.saga)?;
    name("an owner", &run.owner)?;
    size("the input", run.input_size, LARGEST_PAYLOAD)?;
    entries(&run.entries)
}

/// Validates the names and sizes of an inbox item.
pub fn post(post: &InboxPost) -> Result<(), Refused> {
    name("the sender", &post.by)?;
    size("the note", post.note.len(), LONGEST_NOTE)?;
    if let Some(once) = &post.once {
        name("a deduplication ID", once)?;
    }
    match &post.kind {
        InboxKind::Aside(QuarantineDecision::Escalate { owner }) => name("an owner", owner)?,
        InboxKind::Aside(QuarantineDecision::Abandon { entries: ending, relatives: related, .. }) => {
            entries(ending)?;
            related_writes(related)?;
        }
        _ => {}
    }
    size("the message", post.body.len(), LARGEST_ENTRY)
}

/// Validates an audit record, before its action is performed.
pub fn deed(record: &AuditRecord) -> Result<(), Refused> {
    name("an actor", &record.actor.id)?;
    name("an action", &record.action)?;
    size("an actor's name", record.actor.name.len(), LONGEST_NAME)?;
    size("a role", record.role.len(), LONGEST_NAME)?;
    size("an origin", record.origin.len(), LONGEST_NAME)?;
    size("the reason", record.why.len(), LONGEST_NOTE)?;
    size("the detail of an audit record", record.detail.len(), LONGEST_NOTE)
}

fn related_writes(writes: &[RelatedWrite]) -> Result<(), Refused> {
    writes.iter().try_for_each(|related| match related {
        RelatedWrite::Begin(run) => new(run),
        RelatedWrite::Tell(item) => post(item),
    })
}
