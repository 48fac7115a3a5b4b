-- `readable` is computed on every write to a run, and took a fifth of the time of a commit. These conditions are
-- equivalent, but examine each character only once.
DROP INDEX saga_runs_unreadable;
ALTER TABLE saga_runs DROP COLUMN readable;
ALTER TABLE saga_runs ADD COLUMN readable INTEGER GENERATED ALWAYS AS (
    run GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f]-[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
    AND version BETWEEN 0 AND 4294967295
    AND fingerprint GLOB '[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]'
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
) VIRTUAL;
CREATE INDEX saga_runs_unreadable ON saga_runs (run) WHERE readable = 0;
