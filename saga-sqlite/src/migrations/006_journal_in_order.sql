-- Stores entries in insertion order. The old table was clustered by run, so a commit for a hundred runs wrote to a
-- hundred pages.
CREATE TABLE saga_journal_in_order (
    run      TEXT    NOT NULL REFERENCES saga_runs (run) ON DELETE CASCADE,
    sequence INTEGER NOT NULL,
    at       INTEGER NOT NULL,
    kind     TEXT    NOT NULL,
    call     INTEGER,
    step     TEXT,
    body     BLOB    NOT NULL,
    UNIQUE (run, sequence)
) STRICT;
-- Skip orphaned entries, which remain if runs were deleted while `foreign_keys` was off.
INSERT INTO saga_journal_in_order SELECT run, sequence, at, kind, call, step, body FROM saga_journal WHERE run IN (SELECT run FROM saga_runs);
DROP TABLE saga_journal;
-- Keep the rename from validating the views, which refer to the table that was just dropped.
PRAGMA legacy_alter_table = ON;
ALTER TABLE saga_journal_in_order RENAME TO saga_journal;
PRAGMA legacy_alter_table = OFF;
