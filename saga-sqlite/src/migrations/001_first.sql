-- The initial schema. Later changes go in new migrations. All timestamps are microseconds since the Unix epoch.

CREATE TABLE saga_runs (
    run             TEXT    NOT NULL PRIMARY KEY,
    -- Empty if the run has no tenant.
    tenant          TEXT    NOT NULL,
    key             TEXT    NOT NULL,
    saga            TEXT    NOT NULL,
    version         INTEGER NOT NULL,
    fingerprint     TEXT    NOT NULL,
    input_digest    TEXT    NOT NULL,
    -- The owner of the review that opens if the run is quarantined.
    owner           TEXT    NOT NULL,
    state           TEXT    NOT NULL,
    step            TEXT,
    why             TEXT,
    error           TEXT,
    past_pivot      INTEGER NOT NULL DEFAULT 0,
    cancel          INTEGER,
    length          INTEGER NOT NULL DEFAULT 0,
    inbox_last      INTEGER NOT NULL DEFAULT 0,
    fence           INTEGER NOT NULL DEFAULT 0,
    worker          TEXT,
    due             INTEGER,
    claims          INTEGER NOT NULL DEFAULT 0,
    quarantined     TEXT,
    quarantined_as  TEXT,
    created         INTEGER NOT NULL,
    updated         INTEGER NOT NULL,
    -- 1 if the run has ended. Avoids IN, because SQLite rebuilds an IN list in an index condition on every write.
    ended           INTEGER NOT NULL GENERATED ALWAYS AS (
        state = 'completed' OR state = 'refused' OR state = 'cancelled' OR state = 'abandoned'
    ) VIRTUAL,
    -- 0 if the library cannot decode the row (such as an unknown state or an out-of-range timestamp).
    readable        INTEGER NOT NULL GENERATED ALWAYS AS (
        length(run) = 36
        AND run NOT GLOB '*[^0-9a-f-]*'
        AND run GLOB '????????-????-????-????-????????????'
        AND length(replace(run, '-', '')) = 32
        AND version BETWEEN 0 AND 4294967295
        AND length(fingerprint) = 16 AND fingerprint NOT GLOB '*[^0-9a-f]*'
        AND (state = 'running' OR state = 'waiting' OR state = 'unwinding' OR state = 'review'
             OR state = 'completed' OR state = 'refused' OR state = 'cancelled' OR state = 'abandoned')
        AND coalesce(cancel, 0) BETWEEN 0 AND 4611686018427387903
        AND length BETWEEN 0 AND 4611686018427387903
        AND inbox_last BETWEEN 0 AND 4611686018427387903
        AND fence BETWEEN 0 AND 4611686018427387903
        AND claims BETWEEN 0 AND 4294967295
        AND coalesce(due, 0) BETWEEN 0 AND 253402300799999999
        AND created BETWEEN 0 AND 253402300799999999
        AND updated BETWEEN 0 AND 253402300799999999
    ) VIRTUAL,
    UNIQUE (tenant, key)
) STRICT;

-- For claims. Ended runs have no due time, so this index does not grow with the history.
CREATE INDEX saga_runs_runnable ON saga_runs (saga, version, fingerprint, due, run) WHERE due IS NOT NULL;
-- For claiming round-robin across tenants, when more runs are due than one claim takes.
CREATE INDEX saga_runs_turns ON saga_runs (saga, version, fingerprint, tenant, due, run) WHERE due IS NOT NULL;
-- For lease renewals.
CREATE INDEX saga_runs_leased ON saga_runs (worker) WHERE worker IS NOT NULL;
-- For finding the open runs of a definition, including runs in an unknown state.
CREATE INDEX saga_runs_open ON saga_runs (saga, version, fingerprint, state) WHERE ended = 0;
CREATE INDEX saga_runs_ended ON saga_runs (state) WHERE ended = 1;
CREATE INDEX saga_runs_created ON saga_runs (created, run);
CREATE INDEX saga_runs_aside ON saga_runs (run) WHERE quarantined IS NOT NULL;
CREATE INDEX saga_runs_unreadable ON saga_runs (run) WHERE readable = 0;

CREATE TABLE saga_journal (
    run      TEXT    NOT NULL REFERENCES saga_runs (run) ON DELETE CASCADE,
    sequence INTEGER NOT NULL,
    at       INTEGER NOT NULL,
    kind     TEXT    NOT NULL,
    call     INTEGER,
    step     TEXT,
    body     BLOB    NOT NULL,
    PRIMARY KEY (run, sequence)
) STRICT, WITHOUT ROWID;

CREATE TABLE saga_inbox (
    run    TEXT    NOT NULL REFERENCES saga_runs (run) ON DELETE CASCADE,
    number INTEGER NOT NULL,
    at     INTEGER NOT NULL,
    kind   TEXT    NOT NULL,
    name   TEXT,
    review INTEGER,
    body   BLOB    NOT NULL,
    by     TEXT    NOT NULL,
    note   TEXT    NOT NULL,
    once   TEXT,
    -- When the run consumed the item, or NULL while it is pending.
    taken  INTEGER,
    PRIMARY KEY (run, number)
) STRICT, WITHOUT ROWID;

CREATE UNIQUE INDEX saga_inbox_once ON saga_inbox (run, once) WHERE once IS NOT NULL;
CREATE INDEX saga_inbox_waiting ON saga_inbox (run, number, kind) WHERE taken IS NULL;

CREATE TABLE saga_reviews (
    run          TEXT    NOT NULL REFERENCES saga_runs (run) ON DELETE CASCADE,
    review       INTEGER NOT NULL,
    saga         TEXT    NOT NULL,
    call         INTEGER,
    step         TEXT,
    reason       TEXT    NOT NULL,
    owner        TEXT    NOT NULL,
    -- The most recent failure, as JSON: class, code, reference and message.
    last         TEXT    NOT NULL,
    first        TEXT,
    actions      TEXT    NOT NULL,
    opened       INTEGER NOT NULL,
    requested_by TEXT,
    requested_at INTEGER,
    decision     TEXT,
    settled_by   TEXT,
    settled_at   INTEGER,
    -- When to notify the owner next, or NULL once notified.
    notify_at    INTEGER,
    -- The number of notification attempts since the review was opened or escalated.
    notify_tries INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (run, review)
) STRICT, WITHOUT ROWID;

CREATE INDEX saga_reviews_opened ON saga_reviews (opened, run, review);
CREATE INDEX saga_reviews_open ON saga_reviews (opened, run, review) WHERE settled_at IS NULL;
CREATE INDEX saga_reviews_to_notify ON saga_reviews (notify_at, run, review) WHERE notify_at IS NOT NULL;

CREATE TABLE saga_workers (
    worker TEXT    NOT NULL PRIMARY KEY,
    until  INTEGER NOT NULL,
    -- Set when the worker shuts down, so that a late renewal cannot revive it. `until` is then the shutdown time.
    gone   INTEGER NOT NULL DEFAULT 0
) STRICT, WITHOUT ROWID;

CREATE TABLE saga_worker_definitions (
    worker      TEXT    NOT NULL REFERENCES saga_workers (worker) ON DELETE CASCADE,
    saga        TEXT    NOT NULL,
    version     INTEGER NOT NULL,
    fingerprint TEXT    NOT NULL,
    PRIMARY KEY (worker, saga, version, fingerprint)
) STRICT, WITHOUT ROWID;

-- The `_readable` views are for manual queries. They show timestamps as text, and keep NULL as NULL.
CREATE VIEW saga_runs_readable AS
SELECT run, tenant, key, saga, version, owner, state, ended, step, why, error, past_pivot, cancel IS NOT NULL AS cancel_requested,
       length, worker, claims, quarantined,
       strftime('%Y-%m-%dT%H:%M:%S', due / 1000000, 'unixepoch') || printf('.%06dZ', due % 1000000) AS due,
       strftime('%Y-%m-%dT%H:%M:%S', created / 1000000, 'unixepoch') || printf('.%06dZ', created % 1000000) AS created,
       strftime('%Y-%m-%dT%H:%M:%S', updated / 1000000, 'unixepoch') || printf('.%06dZ', updated % 1000000) AS updated
FROM saga_runs;

CREATE VIEW saga_journal_readable AS
SELECT run, sequence,
       strftime('%Y-%m-%dT%H:%M:%S', at / 1000000, 'unixepoch') || printf('.%06dZ', at % 1000000) AS at,
       kind, call, step, CAST(body AS TEXT) AS body
FROM saga_journal;

CREATE VIEW saga_inbox_readable AS
SELECT run, number,
       strftime('%Y-%m-%dT%H:%M:%S', at / 1000000, 'unixepoch') || printf('.%06dZ', at % 1000000) AS at,
       kind, name, review, by, note, CAST(body AS TEXT) AS body,
       strftime('%Y-%m-%dT%H:%M:%S', taken / 1000000, 'unixepoch') || printf('.%06dZ', taken % 1000000) AS taken
FROM saga_inbox;

CREATE VIEW saga_reviews_readable AS
SELECT run, review, saga, call, step, reason, owner,
       CASE WHEN json_valid(last) THEN json_extract(last, '$.message') ELSE last END AS last,
       CASE WHEN json_valid(last) THEN json_extract(last, '$.reference') END AS reference,
       CASE WHEN json_valid(first) THEN json_extract(first, '$.message') ELSE first END AS first,
       actions,
       strftime('%Y-%m-%dT%H:%M:%S', opened / 1000000, 'unixepoch') || printf('.%06dZ', opened % 1000000) AS opened,
       requested_by,
       strftime('%Y-%m-%dT%H:%M:%S', requested_at / 1000000, 'unixepoch') || printf('.%06dZ', requested_at % 1000000) AS requested_at,
       decision, settled_by,
       strftime('%Y-%m-%dT%H:%M:%S', settled_at / 1000000, 'unixepoch') || printf('.%06dZ', settled_at % 1000000) AS settled_at,
       strftime('%Y-%m-%dT%H:%M:%S', notify_at / 1000000, 'unixepoch') || printf('.%06dZ', notify_at % 1000000) AS notify_at,
       notify_tries
FROM saga_reviews;

CREATE VIEW saga_workers_readable AS
SELECT w.worker,
       strftime('%Y-%m-%dT%H:%M:%S', w.until / 1000000, 'unixepoch') || printf('.%06dZ', w.until % 1000000) AS until,
       group_concat(d.saga || ' v' || d.version, ', ') AS definitions
FROM saga_workers w LEFT JOIN saga_worker_definitions d ON d.worker = w.worker
GROUP BY w.worker;

-- The latest status of each step that has an intent, and of each child that was started.
CREATE VIEW saga_steps AS
SELECT i.run, i.call, i.step,
       CASE (SELECT e.kind FROM saga_journal e WHERE e.run = i.run AND e.call = i.call
                 AND e.kind IN ('step_intended', 'attempt_started', 'attempt_failed', 'attempt_lost', 'attempt_interrupted',
                                'looked', 'step_done', 'step_failed', 'undone', 'kept', 'child_recalled', 'child_reported')
             ORDER BY e.sequence DESC LIMIT 1)
           WHEN 'step_intended' THEN 'sent'
           WHEN 'attempt_started' THEN 'sent'
           WHEN 'attempt_failed' THEN 'attempt failed'
           -- A transactional step is rolled back with its attempt, so its outcome is known.
           WHEN 'attempt_lost' THEN iif(c.is_local, 'attempt failed', 'unknown')
           WHEN 'attempt_interrupted' THEN iif(c.is_local, 'attempt failed', 'unknown')
           WHEN 'looked' THEN 'looked up'
           WHEN 'step_done' THEN 'done'
           WHEN 'step_failed' THEN 'not applied'
           WHEN 'undone' THEN 'undone'
           WHEN 'kept' THEN 'kept'
           WHEN 'child_recalled' THEN 'recalled'
           WHEN 'child_reported' THEN
               (SELECT CASE
                           WHEN NOT json_valid(CAST(e.body AS TEXT)) THEN 'reported'
                           WHEN json_type(CAST(e.body AS TEXT), '$.child_reported.report.completed') IS NOT NULL THEN 'done'
                           WHEN json_type(CAST(e.body AS TEXT), '$.child_reported.report.abandoned') IS NOT NULL THEN 'unknown'
                           WHEN count(*) OVER () > 1 THEN 'undone'
                           ELSE 'not applied'
                       END
                FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'child_reported'
                ORDER BY e.sequence DESC LIMIT 1)
       END AS status,
       (c.child IS NULL) + (SELECT count(*) FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_started'
                 AND CASE WHEN json_valid(CAST(e.body AS TEXT)) THEN json_extract(CAST(e.body AS TEXT), '$.attempt_started.phase') END = 'forward') AS attempts,
       (SELECT count(*) FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_started'
                 AND CASE WHEN json_valid(CAST(e.body AS TEXT)) THEN json_extract(CAST(e.body AS TEXT), '$.attempt_started.phase') END = 'check') AS checks,
       (SELECT count(*) FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_started'
                 AND CASE WHEN json_valid(CAST(e.body AS TEXT)) THEN json_extract(CAST(e.body AS TEXT), '$.attempt_started.phase') END = 'undo') AS undo_attempts,
       (SELECT CASE WHEN json_valid(CAST(e.body AS TEXT)) THEN json_extract(CAST(e.body AS TEXT), '$.attempt_failed.report.message') END
             FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_failed'
             ORDER BY e.sequence DESC LIMIT 1) AS error,
       (SELECT CASE WHEN json_valid(CAST(e.body AS TEXT)) THEN json_extract(CAST(e.body AS TEXT), '$.attempt_failed.report.reference') END
             FROM saga_journal e WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_failed'
             ORDER BY e.sequence DESC LIMIT 1) AS reference,
       strftime('%Y-%m-%dT%H:%M:%S', i.at / 1000000, 'unixepoch') || printf('.%06dZ', i.at % 1000000) AS intended,
       c.child
FROM saga_journal i
JOIN (SELECT run, sequence,
             CASE WHEN json_valid(CAST(body AS TEXT)) THEN json_extract(CAST(body AS TEXT), '$.step_intended.child') END AS child,
             CASE WHEN json_valid(CAST(body AS TEXT)) THEN json_extract(CAST(body AS TEXT), '$.step_intended.transactional') END AS is_local
      FROM saga_journal WHERE kind = 'step_intended') c ON c.run = i.run AND c.sequence = i.sequence
WHERE i.kind = 'step_intended';

-- Each child run and its parent, with the states of both.
CREATE VIEW saga_children AS
SELECT s.run AS parent, p.key AS parent_key, p.state AS parent_state, s.call, s.step AS saga, s.child, c.state, c.why
FROM saga_steps s JOIN saga_runs p ON p.run = s.run LEFT JOIN saga_runs c ON c.run = s.child
WHERE s.child IS NOT NULL;

-- Failed undos that need an operator, with the error of the undo and the reason for undoing.
CREATE VIEW saga_compensation_failures AS
SELECT v.run, r.tenant, r.key, v.review, v.saga, v.call, v.step, v.reason, v.owner, v.last AS undo_error, v.first AS cause,
       v.reference, v.opened, v.requested_by, v.decision, v.settled_by, v.settled_at
FROM saga_reviews_readable v JOIN saga_runs r ON r.run = v.run
WHERE v.reason IN ('undo_failed', 'undo_refused');

-- Messages that steps wrote in their transactions. A message is deleted once it is delivered.
CREATE TABLE saga_outbox (
    -- SQLite has a single writer, so insertion order is commit order.
    place      INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT,
    id         TEXT    NOT NULL UNIQUE,
    key        TEXT    NOT NULL,
    number     INTEGER NOT NULL,
    topic      TEXT    NOT NULL,
    body       BLOB    NOT NULL,
    attempts   INTEGER NOT NULL DEFAULT 0,
    held_until INTEGER,
    written    INTEGER NOT NULL,
    UNIQUE (key, number)
) STRICT;
