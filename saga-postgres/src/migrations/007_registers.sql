-- What workers share and change by compare-and-swap: the state of each limit, and who has or awaits each key of `alone`.
CREATE TABLE {schema}.saga_registers (
    name  text COLLATE "C" NOT NULL PRIMARY KEY,
    value text NOT NULL
) WITH (fillfactor = 50);

-- The same condition without a regular expression, which the server matched again for each commit of each run. The rows that are there meet it.
ALTER TABLE {schema}.saga_runs
    DROP CONSTRAINT IF EXISTS saga_runs_fingerprint_check,
    ADD CONSTRAINT saga_runs_fingerprint_check
        CHECK (octet_length(fingerprint) = 16 AND btrim(textsend(fingerprint), '0123456789abcdef'::bytea) = '') NOT VALID;
