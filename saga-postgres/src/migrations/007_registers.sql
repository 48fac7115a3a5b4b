-- Shared state, updated by compare-and-swap: the state of each limit, and the holder and waiters of each `alone` key.
CREATE TABLE {schema}.saga_registers (
    name  text COLLATE "C" NOT NULL PRIMARY KEY,
    value text NOT NULL
) WITH (fillfactor = 50);

-- The same check without a regular expression, which ran on every update of a run. Existing rows already satisfy it.
ALTER TABLE {schema}.saga_runs
    DROP CONSTRAINT IF EXISTS saga_runs_fingerprint_check,
    ADD CONSTRAINT saga_runs_fingerprint_check
        CHECK (octet_length(fingerprint) = 16 AND btrim(textsend(fingerprint), '0123456789abcdef'::bytea) = '') NOT VALID;
