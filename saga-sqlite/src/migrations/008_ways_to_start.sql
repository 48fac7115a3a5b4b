-- Schedules. Updates compare-and-swap on `plan`, so two workers never start a run for the same scheduled time.
CREATE TABLE saga_schedules (
    name      TEXT NOT NULL PRIMARY KEY,
    saga      TEXT NOT NULL,
    -- When a worker must next process the schedule. NULL while it is paused, and after its last scheduled time.
    due       INTEGER,
    -- A run whose end also makes the schedule due.
    waits_for TEXT,
    -- JSON: the declaration, the backlog and the last run.
    plan      TEXT NOT NULL
) STRICT;
CREATE INDEX saga_schedules_due ON saga_schedules (due) WHERE due IS NOT NULL;
CREATE INDEX saga_schedules_waiting ON saga_schedules (waits_for) WHERE waits_for IS NOT NULL;

-- Lets later turns of an endless saga detect duplicates. When a turn ends, this is set on each of its items that has a
-- deduplication ID (`once`). The value is the tenant, a newline and the run key.
ALTER TABLE saga_inbox ADD COLUMN turn_of TEXT;
CREATE INDEX saga_inbox_earlier_turns ON saga_inbox (turn_of, once) WHERE turn_of IS NOT NULL;

-- Each label is a journal entry. Its `step` encodes the name, type and value so that text order matches value order.
CREATE INDEX saga_journal_labels ON saga_journal (step, run) WHERE kind = 'labelled';

-- Pieces of large payloads, if this is the blob store. No foreign key: a piece may be written before its run exists.
CREATE TABLE saga_blobs (
    run     TEXT    NOT NULL,
    -- The SHA-256 of `bytes`, in hexadecimal.
    digest  TEXT    NOT NULL,
    written INTEGER NOT NULL,
    bytes   BLOB    NOT NULL,
    PRIMARY KEY (run, digest)
) STRICT;
CREATE TRIGGER saga_blobs_go_with_their_run AFTER DELETE ON saga_runs BEGIN
    DELETE FROM saga_blobs WHERE run = old.run;
END;
