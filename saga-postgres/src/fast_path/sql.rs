//! The text of the fast path's single statement.
//!
//! The server initializes every part of a statement on each execution. The statement therefore includes only the parts
//! that its writes need, and takes a single write as scalars instead of arrays.
//!
//! A condition of a partial index is wrapped in `IS TRUE`. If the statistics are from a quiet moment, the planner would
//! otherwise take that index for empty, and scan all of it for each row instead of using the primary key.

use crate::rows::{LENGTH, RUN, USED_PREFIX};
use std::ops::RangeFrom;
use std::sync::OnceLock;

/// The timestamp of all writes: from the injected clock, or else from the server.
const NOW: &str = "coalesce($1, now())";

/// The columns of each kind of row, in bind order.
const APPEND: &str = "run fence length seen state step why error past_pivot ends entries";
const NEW_RUN: &str = "run tenant key saga version fingerprint input_digest owner state step why error past_pivot \
    entries worker lease priority";
const RELEASE: &str = "keeps due_at due_after recipient";
const MESSAGE: &str = "run recipient kind name body sent_by note worker lease";
const ITEM: &str = "run number";
const REGISTER: &str = "run name value";
const ENTRY: &str = "run sequence kind call step body";

/// The conditions mirror [`saga_store::rules::Standing::append`]. Quarantined runs are left to the kernel, which closes
/// their review.
const CHANGE: &str = "
    UPDATE {schema}.saga_runs r
    SET state = a.state, step = a.step, why = a.why, error = a.error, past_pivot = a.past_pivot, length = a.length + a.entries, claims = 0,
        {lease}, updated = {now}
    FROM ({rows}) a
    WHERE r.run = {run} AND (r.fence = a.fence AND r.length = a.length AND r.inbox_last <= a.seen AND r.updated <= {now}
                             AND r.worker IS NOT NULL AND NOT r.ended AND r.quarantined IS NULL {condition}) IS TRUE {after_locks}
    RETURNING r.run, a.entries";

/// The lease after an append that keeps it or ends the run.
const KEEPING: &str = "worker = CASE WHEN NOT a.ends THEN r.worker END, due = CASE WHEN NOT a.ends THEN r.due END";

/// The lease after any append, and the further conditions of [`FastWrite`](saga_store::backend::FastWrite).
const RELEASING: (&str, &str) = (
    "worker = CASE WHEN a.keeps THEN r.worker END,
     due = CASE WHEN a.keeps THEN r.due WHEN a.due_after IS NULL THEN a.due_at
                ELSE least({now} + a.due_after, '9999-12-31T23:59:59.999999Z') END",
    "AND (a.keeps OR a.ends OR r.inbox_last = 0 OR (
         SELECT true FROM {schema}.saga_inbox i
         WHERE i.run = r.run AND i.taken IS NULL AND i.kind <> 'signal' AND i.kind <> 'child' LIMIT 1) IS NULL)
     AND (a.recipient IS NULL OR (SELECT NOT t.ended FROM {schema}.saga_runs t WHERE t.run = a.recipient))",
);

/// Locks senders and recipients in ID order, like all other writers.
const LOCK: &str = "
    locked AS MATERIALIZED (SELECT FROM {schema}.saga_runs WHERE run = ANY(ARRAY({rows})) ORDER BY run FOR UPDATE),";
const AFTER_LOCKS: &str = "AND (SELECT count(*) FROM locked) > 0";

const CREATE: &str = "
    INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
                                    length, worker, due, inbox_last, fence, claims, created, updated, priority)
    SELECT run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
           entries, worker, least({now} + lease, '9999-12-31T23:59:59.999999Z'), 0,
           (worker IS NOT NULL)::integer, (worker IS NOT NULL)::integer, {now}, {now}, priority
    FROM ({rows}) n {filter}
    RETURNING run, length {check} AS entries";

/// Aborts the statement like [`RESULT`] if the key policy forbids a start. A filter would run before the insert, and so
/// miss a purge for which the insert has to wait.
const CHECK_KEY: &str = "
    / ((key = run::text OR {schema}.saga_allowed_id(run, tenant, saga, key, created) = run) IS TRUE)::integer";

/// Skips the new runs whose register is a prefix of an existing one's name.
const IF_FREE: &str = " WHERE n.run <> ALL(ARRAY(SELECT w.run FROM wanted w, {used_prefix}))";

/// If a child's ID or key is taken, the statement fails, and the kernel takes over.
const IF_PARENT_CHANGED: &str = " WHERE (n.parent IN (SELECT run FROM changed)) IS TRUE";

/// Posts the messages, and wakes or leases their recipients. `recipients` has their rows as they were, which the lock
/// makes the latest ones. Its `e` has the same role as in [`JOURNAL`].
const TELL: &str = "
    messages AS MATERIALIZED (SELECT * FROM ({rows}) e WHERE {accepted}),
    recipients AS MATERIALIZED (
        SELECT t.*, m.kind AS item_kind, m.name AS item_name, m.body AS item_body, m.sent_by, m.note, m.worker AS claimant, m.lease,
               m.worker IS NOT NULL AND t.worker IS NULL AND t.quarantined IS NULL AS is_claimed
        FROM messages m, LATERAL (
            SELECT {columns}, {length} AS reach FROM {schema}.saga_runs r WHERE r.run = m.recipient FOR UPDATE) t
        WHERE (NOT t.ended) IS TRUE),
    told AS (
        UPDATE {schema}.saga_runs r
        SET inbox_last = t.inbox_last + 1, length = t.reach, fence = t.fence + t.is_claimed::integer,
            claims = least(t.claims + t.is_claimed::integer, 4294967295),
            worker = CASE WHEN t.is_claimed THEN t.claimant ELSE t.worker END,
            due = CASE WHEN t.is_claimed THEN least({now} + t.lease, '9999-12-31T23:59:59.999999Z')
                       WHEN t.worker IS NULL THEN least(t.due, {now}) ELSE t.due END
        FROM recipients t WHERE r.run = ANY(ARRAY[t.run]) RETURNING 1),
    posted AS (
        INSERT INTO {schema}.saga_inbox (run, number, at, kind, name, body, sent_by, note)
        SELECT run, inbox_last + 1, greatest({now}, updated), item_kind, item_name, item_body, sent_by, note FROM recipients
        RETURNING 1),";

/// Adds a row for each recipient to the result. If one has ended since the statement began, a count differs, and the
/// statement fails like that of [`RESULT`].
const WITH_RECIPIENTS: &str = "
    SELECT CASE WHEN row_number() OVER () = 1 THEN s.runs END, s.at,
           s.is_whole / ((SELECT count(*) FROM messages) = ALL(ARRAY[(SELECT count(*) FROM told), (SELECT count(*) FROM posted)]))::integer,
           {columns}, r.reach
    FROM ({result}) s (runs, at, is_whole) LEFT JOIN recipients r ON true";

/// If another transaction has added the same register meanwhile, the statement fails, and the kernel takes over.
const ADD_REGISTERS: &str = "
    added AS (INSERT INTO {schema}.saga_registers SELECT e.name, e.value FROM wanted e WHERE {accepted}),";

const DELETE_REGISTERS: &str = "
    deleted AS (
        DELETE FROM {schema}.saga_registers g USING ({rows}) e
        WHERE g.name = ANY(ARRAY[e.name]) AND g.value = e.value AND {accepted}),";

/// Marks inbox items as consumed. Its `e` has the same role as in [`JOURNAL`].
const TAKE: &str = "
    taken AS (
        UPDATE {schema}.saga_inbox i SET taken = {now} FROM ({rows}) e
        WHERE i.run = ANY(ARRAY[e.run]) AND i.number = e.number AND (i.taken IS NULL) IS TRUE AND {accepted}),";

/// Inserts the entries.
const JOURNAL: &str = "
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, kind, call, step, body, at)
        SELECT e.*, {now} FROM ({rows}) e WHERE {accepted} RETURNING 1)";

/// If a trigger silently suppresses an entry, the count differs and a division by zero aborts the statement. Otherwise an
/// incomplete write would be acknowledged.
const RESULT: &str = "
    SELECT {runs}, {now}, 1 / (cardinality(ARRAY(TABLE written)) = {entries})::integer FROM done";

/// What the writes of a statement need. Their parameters are bound in the order of the fields.
#[derive(Clone, Copy)]
pub(super) struct Parts {
    /// Whether any write adds a register.
    pub(super) adds: bool,
    /// The number of appends.
    pub(super) appends: usize,
    /// Whether any append releases its run or writes to another one. The appends then have the columns of [`RELEASE`].
    pub(super) releases: bool,
    /// The number of new runs, not counting children.
    pub(super) new: usize,
    /// Whether any append starts a child run.
    pub(super) children: bool,
    /// Whether any append posts to another run's inbox.
    pub(super) messages: bool,
    /// Whether any append consumes inbox items.
    pub(super) takes: bool,
    /// Whether any write deletes a register.
    pub(super) deletes: bool,
}

/// The statements, indexed by the number of appends and the number of new runs (0, 1 or more), and by the other parts.
static TEXTS: [[[OnceLock<String>; 64]; 3]; 3] = [const { [const { [const { OnceLock::new() }; 64] }; 3] }; 3];

impl Parts {
    pub(super) fn text(self) -> &'static str {
        let flags = [self.adds, self.releases, self.children, self.messages, self.takes, self.deletes];
        let mask = flags.into_iter().fold(0, |mask, is_needed| (mask << 1) | usize::from(is_needed));
        TEXTS[self.appends.min(2)][self.new.min(2)][mask].get_or_init(|| self.build())
    }

    /// Assembles the statement. Parts get their placeholders in the order in which they are built, which must be the
    /// order in which `statement::execute` binds the values.
    fn build(self) -> String {
        let mut placeholders = Placeholders::new();
        let wanted = if self.adds { placeholders.fill_arrays("wanted AS ({rows}),", REGISTER) } else { String::new() };
        let done = self.run_writes(&mut placeholders);
        let locked = if self.messages { placeholders.fill_arrays(LOCK, "run") } else { String::new() };
        let rest = self.dependent_writes_and_result(&mut placeholders);

        let text = format!("WITH {locked} {wanted} {done}, {rest}").replace("{now}", NOW);
        let text = text.replace("{used_prefix}", USED_PREFIX).replace("{columns}", RUN).replace("{length}", LENGTH);
        // Shorter is faster: sqlx hashes the text on each use.
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the parts that write to `saga_runs`. Their union, `done`, has the runs whose writes were accepted.
    fn run_writes(self, placeholders: &mut Placeholders) -> String {
        let mut writes = Vec::new();
        if self.appends > 0 {
            writes.push(("changed", self.update_runs(placeholders)));
        }
        if self.new > 0 {
            let filter = format!("{} ON CONFLICT DO NOTHING", if self.adds { IF_FREE } else { "" });
            let insert = CREATE.replace("{filter}", &filter).replace("{check}", CHECK_KEY);
            writes.push(("created", placeholders.fill(&insert, NEW_RUN, Binding::for_rows(self.new))));
        }
        if self.children {
            let insert = CREATE.replace("{filter}", IF_PARENT_CHANGED).replace("{check}", "");
            writes.push(("begun", placeholders.fill_arrays(&insert, &format!("{NEW_RUN} parent"))));
        }

        if let [(_, only)] = &writes[..] {
            return format!("done AS ({only})");
        }
        let parts: String = writes.iter().map(|(name, sql)| format!("{name} AS ({sql}), ")).collect();
        let tables = Vec::from_iter(writes.iter().map(|(name, _)| format!("TABLE {name}")));
        format!("{parts} done AS ({})", tables.join(" UNION ALL "))
    }

    /// Returns the `UPDATE` of the runs that have an append.
    fn update_runs(self, placeholders: &mut Placeholders) -> String {
        let columns = if self.releases { format!("{APPEND} {RELEASE}") } else { APPEND.to_owned() };
        let (lease, condition) = if self.releases { RELEASING } else { (KEEPING, "") };
        // `ANY(..)` forces one join plan, even on a small table: an index lookup per append, in order.
        let run = if self.appends > 1 { "ANY(ARRAY[a.run])" } else { "a.run" };
        let after_locks = if self.messages { AFTER_LOCKS } else { "" };
        let update = CHANGE
            .replace("{lease}", lease)
            .replace("{condition}", condition)
            .replace("{run}", run)
            .replace("{after_locks}", after_locks);
        placeholders.fill(&update, &columns, Binding::for_rows(self.appends))
    }

    /// Returns the remaining parts and the final `SELECT`. The parts write only for the runs in `done`, through
    /// `{accepted}`.
    fn dependent_writes_and_result(self, placeholders: &mut Placeholders) -> String {
        let mut sql = String::new();
        if self.messages {
            sql.push_str(&placeholders.fill_arrays(TELL, MESSAGE));
        }
        if self.takes {
            sql.push_str(&placeholders.fill_arrays(TAKE, ITEM));
        }
        if self.deletes {
            sql.push_str(&placeholders.fill_arrays(DELETE_REGISTERS, REGISTER));
        }
        if self.adds {
            sql.push_str(ADD_REGISTERS);
        }
        sql.push_str(&placeholders.fill_arrays(JOURNAL, ENTRY));
        if self.messages {
            sql.push_str(&WITH_RECIPIENTS.replace("{result}", RESULT));
        } else {
            sql.push_str(RESULT);
        }

        let writes_one_run = self.appends + self.new + usize::from(self.children) == 1;
        // `IS TRUE` makes the test a hashed subplan. Hash joins are disabled, so a join would be quadratic.
        let accepted = if writes_one_run { "EXISTS (TABLE done)" } else { "(e.run IN (SELECT run FROM done)) IS TRUE" };
        let runs = if writes_one_run { "ARRAY[run]" } else { "array_agg(run)" };
        let entries = if writes_one_run { "entries" } else { "sum(entries)" };
        sql.replace("{accepted}", accepted).replace("{runs}", runs).replace("{entries}", entries)
    }
}

/// How the rows of a part are bound. Either way, each column is one parameter.
#[derive(Clone, Copy)]
enum Binding {
    Scalars,
    Arrays,
}

impl Binding {
    fn for_rows(count: usize) -> Binding {
        if count > 1 { Binding::Arrays } else { Binding::Scalars }
    }
}

/// Numbers the placeholders of one statement.
struct Placeholders {
    unused: RangeFrom<u32>,
}

impl Placeholders {
    fn new() -> Placeholders {
        // `$1` is the injected clock: see `NOW`.
        Placeholders { unused: 2.. }
    }

    /// Replaces `{rows}` in `part` with a `SELECT` of the next placeholders, one for each of `columns`. For example,
    /// the scalar columns `run number` may become `SELECT ($2) AS run, ($3) AS number`.
    fn fill(&mut self, part: &str, columns: &str, binding: Binding) -> String {
        // In a select list, arrays are unnested in lockstep. In `FROM`, the server would first materialize each one.
        let unnest = match binding {
            Binding::Scalars => "",
            Binding::Arrays => "unnest",
        };
        let mut values = Vec::new();
        for (name, number) in columns.split(' ').zip(&mut self.unused) {
            values.push(format!("{unnest}(${number}) AS {name}"));
        }
        part.replace("{rows}", &format!("SELECT {}", values.join(", ")))
    }

    fn fill_arrays(&mut self, part: &str, columns: &str) -> String {
        self.fill(part, columns, Binding::Arrays)
    }
}
