-- Replaces `readable` with three partial indexes of the rows that the library cannot decode. SQLite computes generated
-- columns on every update, but evaluates an index condition only if the update changes one of its columns.
DROP INDEX saga_runs_unreadable;
ALTER TABLE saga_runs DROP COLUMN readable;

-- Columns that are written once.
CREATE INDEX saga_runs_misnamed ON saga_runs (run) WHERE NOT (
    run GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
    AND version BETWEEN 0 AND 4294967295
    AND fingerprint GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
    AND created BETWEEN 0 AND 253402300799999999
);
-- Columns that change with the lease, the inbox or the state.
CREATE INDEX saga_runs_misplaced ON saga_runs (run) WHERE NOT (
    (state = 'running' OR state = 'waiting' OR state = 'unwinding' OR state = 'review'
     OR state = 'completed' OR state = 'refused' OR state = 'cancelled' OR state = 'abandoned')
    AND coalesce(cancel, 0) BETWEEN 0 AND 4611686018427387903
    AND inbox_last BETWEEN 0 AND 4611686018427387903
    AND fence BETWEEN 0 AND 4611686018427387903
    AND coalesce(due, 0) BETWEEN 0 AND 253402300799999999
);
-- Columns that change with every journal entry.
CREATE INDEX saga_runs_miscounted ON saga_runs (run) WHERE NOT (
    length BETWEEN 0 AND 4611686018427387903
    AND claims BETWEEN 0 AND 4294967295
    AND updated BETWEEN 0 AND 253402300799999999
);

-- Finds the undecodable rows without a table scan. Each condition must match that of its index.
CREATE VIEW saga_unreadable AS
SELECT rowid AS row FROM saga_runs INDEXED BY saga_runs_misnamed WHERE NOT (
    run GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
    AND version BETWEEN 0 AND 4294967295
    AND fingerprint GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
    AND created BETWEEN 0 AND 253402300799999999
)
UNION SELECT rowid AS row FROM saga_runs INDEXED BY saga_runs_misplaced WHERE NOT (
    (state = 'running' OR state = 'waiting' OR state = 'unwinding' OR state = 'review'
     OR state = 'completed' OR state = 'refused' OR state = 'cancelled' OR state = 'abandoned')
    AND coalesce(cancel, 0) BETWEEN 0 AND 4611686018427387903
    AND inbox_last BETWEEN 0 AND 4611686018427387903
    AND fence BETWEEN 0 AND 4611686018427387903
    AND coalesce(due, 0) BETWEEN 0 AND 253402300799999999
)
UNION SELECT rowid AS row FROM saga_runs INDEXED BY saga_runs_miscounted WHERE NOT (
    length BETWEEN 0 AND 4611686018427387903
    AND claims BETWEEN 0 AND 4294967295
    AND updated BETWEEN 0 AND 253402300799999999
);

-- Claims and counts both read open runs. Sharing one index saves an index write when a run starts and when it ends.
DROP INDEX saga_runs_runnable;
DROP INDEX saga_runs_open;
CREATE INDEX saga_runs_open ON saga_runs (saga, version, fingerprint, due, run, state) WHERE ended = 0;
