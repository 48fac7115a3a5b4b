-- high, normal or low. It copies the journal entry of kind prioritized. Adding the column does not rewrite the table.
ALTER TABLE {schema}.saga_runs ADD COLUMN priority text COLLATE "C" NOT NULL DEFAULT 'normal';

CREATE OR REPLACE FUNCTION {schema}.saga_commit_run(added {schema}.saga_pending_runs) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    stamp timestamptz := coalesce(added.at, clock_timestamp());
BEGIN
    INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, why, past_pivot, length, inbox_last,
                                    fence, claims, due, created, updated, priority)
    VALUES (added.run, added.tenant, added.key, added.saga, added.version, added.fingerprint, added.input_digest, added.owner, added.state,
            added.why, false, cardinality(added.kinds), 0, 0, 0, greatest(added.due_at, stamp + added.due_after), stamp, stamp,
            coalesce(added.steps[array_position(added.kinds, 'prioritized')], 'normal'))
    ON CONFLICT (tenant, key) DO NOTHING;
    IF NOT FOUND THEN
        RAISE serialization_failure USING
            MESSAGE = format('somebody started a run with the key %L while this transaction was open: repeat the transaction', added.key);
    END IF;
    INSERT INTO {schema}.saga_journal (run, sequence, at, kind, step, body)
    SELECT added.run, e.sequence, stamp, e.kind, e.step, e.body
    FROM unnest(added.kinds, added.steps, added.bodies) WITH ORDINALITY e (kind, step, body, sequence);
END $$;

