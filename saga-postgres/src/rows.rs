//! The column lists, in the order that the shared decoders expect, and parameters that many statements have.

use crate::escape;
use crate::statements::Statement;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, Page};

/// The columns of a `LoadedRun`, from a table with the alias `r`. A `RunRow` also needs [`UNCONSUMED`].
pub(crate) const RUN: &str = "r.run, r.tenant, r.key, r.saga, r.version, r.fingerprint, r.input_digest, r.owner, \
     r.created, r.state, r.ended, r.step, r.why, r.error, r.past_pivot, r.cancel, r.length, r.inbox_last, r.fence, \
     r.worker, r.due, r.claims, r.quarantined, r.quarantined_as, r.updated";

/// The journal length of the run `r`, including the entries that were [written ahead](crate::write_ahead) of its row.
pub(crate) const LENGTH: &str = "coalesce((SELECT max(j.sequence) FROM {schema}.saga_journal j \
     WHERE j.run = r.run AND j.sequence > r.length AND j.written_ahead), r.length)";

/// Counts the unconsumed signals of the run `r`. Skips the lookup if its inbox was always empty.
pub(crate) const UNCONSUMED: &str = "CASE WHEN r.inbox_last = 0 THEN 0 ELSE (SELECT count(*) FROM {schema}.saga_inbox i \
     WHERE i.run = r.run AND i.taken IS NULL AND i.kind = 'signal') END";

/// The columns of a `StoredEntry`.
pub(crate) const ENTRY: &str = "sequence, at, kind, call, step, body";

/// The columns of an `InboxItem`.
pub(crate) const ITEM: &str = "number, at, body, sent_by, note";

/// The columns of a `ReviewRow`, from a table with the alias `v`. `settled_at` alone says whether it is settled, as in
/// all conditions.
pub(crate) const REVIEW: &str = "v.run, v.review, v.saga, v.call, v.step, v.reason, v.owner, v.level, v.last, v.first, \
     v.actions, v.opened, v.requested_by, v.requested_at, \
     CASE WHEN v.settled_at IS NOT NULL THEN coalesce(v.decision, '') END, coalesce(v.settled_by, ''), v.settled_at";

/// Continues a `FROM` list that has the prefix `w.name`, and keeps the prefixes with which a register's name starts.
pub(crate) const USED_PREFIX: &str = r#"LATERAL (
    SELECT name FROM {schema}.saga_registers WHERE name >= w.name COLLATE "C" ORDER BY name LIMIT 1) g
    WHERE starts_with(g.name, w.name)"#;

pub(crate) fn bind_page(statement: Statement, page: Page) -> Statement {
    statement.bind(bigint(page.skip)).bind(i64::from(page.limit))
}

pub(crate) fn bind_definition(statement: Statement, definition: &DefinitionRow) -> Statement {
    let DefinitionRow { saga, version, fingerprint } = definition;
    statement.bind(escape::escape(saga)).bind(i64::from(*version)).bind(fingerprint.to_string())
}

pub(crate) fn ids(runs: &[RunId]) -> Vec<uuid::Uuid> {
    runs.iter().map(|run| run.0).collect()
}

/// Converts a number to a `bigint`. It saturates, because a larger number matches no stored value anyway.
pub(crate) fn bigint(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
