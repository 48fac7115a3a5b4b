-- Schedules. A change compares `plan` with what it has read, so two workers never start the same time.
CREATE TABLE saga_schedules (
    name      TEXT NOT NULL PRIMARY KEY,
    saga      TEXT NOT NULL,
    -- When a worker has to look at it next; NULL while it is paused, and after its last time.
    due       INTEGER,
    -- A worker also has to look when this run has ended.
    waits_for TEXT,
    -- JSON: the declaration, the backlog and the last run.
    plan      TEXT NOT NULL
) STRICT;
CREATE INDEX saga_schedules_due ON saga_schedules (due) WHERE due IS NOT NULL;
CREATE INDEX saga_schedules_waiting ON saga_schedules (waits_for) WHERE waits_for IS NOT NULL;

-- Set on the items with a `once` when their turn of an endless saga ends: its tenant, a line break, and its key. Later turns find them by it.
ALTER TABLE saga_inbox ADD COLUMN turn_of TEXT;
CREATE INDEX saga_inbox_earlier_turns ON saga_inbox (turn_of, once) WHERE turn_of IS NOT NULL;

-- A run has one entry for each label. Its `step` is the label's name, type and value, written so that values sort as texts.
CREATE INDEX saga_journal_labels ON saga_journal (step, run) WHERE kind = 'labelled';

-- The pieces of large payloads, where this store is the blob store. A piece is written before its run, so no foreign key binds them.
CREATE TABLE saga_blobs (
    run     TEXT    NOT NULL,
    -- SHA-256 of `bytes`, in hexadecimal digits.
    digest  TEXT    NOT NULL,
    written INTEGER NOT NULL,
    bytes   BLOB    NOT NULL,
    PRIMARY KEY (run, digest)
) STRICT;
CREATE TRIGGER saga_blobs_go_with_their_run AFTER DELETE ON saga_runs BEGIN
    DELETE FROM saga_blobs WHERE run = old.run;
END;
