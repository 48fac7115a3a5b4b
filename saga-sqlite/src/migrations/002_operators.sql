-- The audit log. `hash` is the SHA-256 of the previous hash and `text`, which exposes a changed or deleted row.
CREATE TABLE saga_audit (
    number  INTEGER NOT NULL PRIMARY KEY,
    at      INTEGER NOT NULL,
    actor   TEXT    NOT NULL,
    action  TEXT    NOT NULL,
    -- Not a foreign key, because audit records outlive their runs.
    run     TEXT,
    batch   TEXT,
    refused INTEGER NOT NULL,
    text    TEXT    NOT NULL,
    hash    TEXT    NOT NULL
) STRICT;

CREATE INDEX saga_audit_run ON saga_audit (run, number) WHERE run IS NOT NULL;
CREATE INDEX saga_audit_batch ON saga_audit (batch, number) WHERE batch IS NOT NULL;
CREATE INDEX saga_audit_actor ON saga_audit (actor, number);

CREATE TRIGGER saga_audit_is_not_replaced BEFORE INSERT ON saga_audit
WHEN NEW.number <= (SELECT coalesce(max(number), 0) FROM saga_audit)
BEGIN SELECT raise(ABORT, 'the record of what people did is only added to'); END;
CREATE TRIGGER saga_audit_is_not_changed BEFORE UPDATE ON saga_audit
BEGIN SELECT raise(ABORT, 'the record of what people did is only added to'); END;
CREATE TRIGGER saga_audit_is_not_removed BEFORE DELETE ON saga_audit
BEGIN SELECT raise(ABORT, 'the record of what people did is only added to'); END;

-- The assignee of a review, and a proposed decision that awaits approval by a second person.
CREATE TABLE saga_arranged (
    run             TEXT    NOT NULL REFERENCES saga_runs (run) ON DELETE CASCADE,
    review          INTEGER NOT NULL,
    -- When the review was opened. This tells quarantine reviews apart, which all have the number 0.
    opened          INTEGER NOT NULL,
    assignee        TEXT,
    proposed_by     TEXT,
    proposed_at     INTEGER,
    proposed_action TEXT,
    proposed_note   TEXT,
    proposed        BLOB,
    PRIMARY KEY (run, review)
) STRICT, WITHOUT ROWID;

-- Saga definitions, as registered by workers. `machine` holds the definition as JSON.
CREATE TABLE saga_definitions (
    saga        TEXT    NOT NULL,
    version     INTEGER NOT NULL,
    fingerprint TEXT    NOT NULL,
    machine     TEXT    NOT NULL,
    PRIMARY KEY (saga, version, fingerprint)
) STRICT, WITHOUT ROWID;

-- Paused saga versions. No worker claims their runs.
CREATE TABLE saga_paused (
    saga    TEXT    NOT NULL,
    version INTEGER NOT NULL,
    by      TEXT    NOT NULL,
    at      INTEGER NOT NULL,
    why     TEXT    NOT NULL,
    PRIMARY KEY (saga, version)
) STRICT, WITHOUT ROWID;

-- Batches: fixed lists of runs that are processed one by one. The result for each run is in saga_audit.
CREATE TABLE saga_batches (
    batch      TEXT    NOT NULL PRIMARY KEY,
    at         INTEGER NOT NULL,
    by         TEXT    NOT NULL,
    why        TEXT    NOT NULL,
    what       TEXT    NOT NULL,
    -- JSON: pairs of a run ID and a review number, which may be null.
    items      TEXT    NOT NULL,
    stopped_by TEXT,
    stopped_at INTEGER
) STRICT, WITHOUT ROWID;

CREATE INDEX saga_batches_at ON saga_batches (at, batch);

-- Including `ended` makes this a covering index for counting ended runs by state.
DROP INDEX saga_runs_ended;
CREATE INDEX saga_runs_ended ON saga_runs (state, ended) WHERE ended = 1;

CREATE VIEW saga_audit_readable AS
SELECT number, strftime('%Y-%m-%dT%H:%M:%S', at / 1000000, 'unixepoch') || printf('.%06dZ', at % 1000000) AS at,
       actor, json_extract(text, '$.deed.actor.name') AS name, action, run, json_extract(text, '$.deed.review') AS review,
       json_extract(text, '$.deed.why') AS why, json_extract(text, '$.deed.detail') AS detail,
       json_extract(text, '$.refused') AS refused, json_extract(text, '$.deed.origin') AS origin, batch
FROM saga_audit;
