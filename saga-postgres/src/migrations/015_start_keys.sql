-- The key policy: see `start_keys.rs` in saga-store, with which these functions must agree. Those that read registers
-- run as their owner, because a role that starts or purges runs need not have a privilege on that table.

-- A new store gets its ID at once, so that every backup has it.
INSERT INTO {schema}.saga_registers SELECT 'blob-store-id', gen_random_uuid()
WHERE NOT EXISTS (SELECT FROM {schema}.saga_runs) ON CONFLICT DO NOTHING;

-- Returns one part of the input of a digest: its length, and then its bytes.
CREATE FUNCTION {schema}.saga_digest_part(part text) RETURNS bytea LANGUAGE sql STABLE AS $$
    SELECT int8send(octet_length(convert_to(part, 'UTF8'))) || convert_to(part, 'UTF8')
$$;

-- Returns the name of the register that remembers a key.
CREATE FUNCTION {schema}.saga_key_register(tenant text, key text) RETURNS text LANGUAGE sql STABLE AS $$
    SELECT 'PURGED-KEY ' || left(encode(sha256(
        {schema}.saga_digest_part('start key') || {schema}.saga_digest_part(tenant) || {schema}.saga_digest_part(key)), 'hex'), 32)
$$;

-- Returns the ID that is derived from a key.
CREATE FUNCTION {schema}.saga_keyed_run(seed uuid, tenant text, saga text, key text) RETURNS uuid LANGUAGE plpgsql STABLE AS $$
DECLARE
    bits bytea := substr(sha256({schema}.saga_digest_part('keyed run') || int8send(16) || uuid_send(seed)
        || {schema}.saga_digest_part(tenant) || {schema}.saga_digest_part(saga) || {schema}.saga_digest_part(key)), 1, 16);
BEGIN
    -- Sets the version and the variant.
    RETURN encode(set_byte(set_byte(bits, 6, (get_byte(bits, 6) & 15) | 80), 8, (get_byte(bits, 8) & 63) | 128), 'hex');
END $$;

CREATE FUNCTION {schema}.saga_is_keyed_run(run uuid) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
    SELECT get_byte(uuid_send(run), 6) >> 4 = 5
$$;

-- Returns those of these registers that exist and belong to the key policy.
CREATE FUNCTION {schema}.saga_key_registers(names text[]) RETURNS SETOF {schema}.saga_registers LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
    RETURN QUERY SELECT * FROM {schema}.saga_registers g WHERE g.name = ANY(names)
        AND (g.name IN ('operator-state key-policy store', 'run-id-seed') OR starts_with(g.name, 'PURGED-KEY ')) IS TRUE;
END $$;

-- Returns the ID with which a free key may start a run: `run`, or the derived one. Returns NULL if the key is remembered,
-- or if `run` must not be derived.
--
-- It is volatile in order to take a new snapshot. An insert may have waited for the purge that freed the key.
CREATE FUNCTION {schema}.saga_allowed_id(run uuid, tenant text, saga text, key text, at timestamptz) RETURNS uuid
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    key_policy text;
    register   text;
    purged     text;
BEGIN
    SELECT g.value INTO key_policy FROM {schema}.saga_registers g WHERE g.name = 'operator-state key-policy store';
    IF NOT FOUND OR key = run::text THEN
        RETURN run;
    END IF;
    register := {schema}.saga_key_register(tenant, key);
    SELECT g.value INTO purged FROM {schema}.saga_registers g WHERE g.name = register;
    IF FOUND AND coalesce((purged::jsonb ->> 'until')::bigint > extract(epoch FROM coalesce(at, clock_timestamp())) * 1000000, true) THEN
        RETURN NULL;
    ELSIF key_policy::jsonb -> 'derive_run_ids' = 'true' THEN
        RETURN {schema}.saga_keyed_run((SELECT g.value::uuid FROM {schema}.saga_registers g WHERE g.name = 'run-id-seed'), tenant, saga, key);
    END IF;
    RETURN CASE WHEN NOT {schema}.saga_is_keyed_run(run) THEN run END;
END $$;

-- Stages a run under the ID that the key policy gives it. Returns created, existing or purged.
CREATE FUNCTION {schema}.saga_stage_run(added {schema}.saga_pending_runs) RETURNS text LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF EXISTS (SELECT FROM {schema}.saga_find(added.tenant, added.key)) THEN
        RETURN 'existing';
    END IF;
    added.run := {schema}.saga_allowed_id(added.run, added.tenant, added.saga, added.key, added.at);
    IF added.run IS NULL THEN
        RETURN 'purged';
    END IF;
    added.xact := pg_current_xact_id();
    -- Blocks while another open transaction starts the same key. If that transaction commits, its run wins.
    INSERT INTO {schema}.saga_pending_runs SELECT added.*;
    DELETE FROM {schema}.saga_pending_runs p USING {schema}.saga_runs r
    WHERE p.tenant = added.tenant AND p.key = added.key AND r.tenant = p.tenant AND r.key = p.key;
    RETURN CASE WHEN FOUND THEN 'existing' ELSE 'created' END;
END $$;

-- Roles that could start runs before must still be able to, even if functions are private by default.
GRANT EXECUTE ON FUNCTION {schema}.saga_key_registers, {schema}.saga_allowed_id, {schema}.saga_stage_run TO PUBLIC;

CREATE OR REPLACE FUNCTION {schema}.saga_add_run(added {schema}.saga_pending_runs) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF {schema}.saga_stage_run(added) = 'purged' THEN
        RAISE unique_violation USING CONSTRAINT = 'saga_key_purged',
            MESSAGE = format('the key %L has already run, and its run has ended and was purged: nothing was started', added.key);
    END IF;
END $$;

CREATE OR REPLACE FUNCTION {schema}.saga_commit_run(added {schema}.saga_pending_runs) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    stamp timestamptz := coalesce(added.at, clock_timestamp());
BEGIN
    INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, why, past_pivot, length, inbox_last,
                                    fence, claims, due, created, updated, priority)
    VALUES (added.run, added.tenant, added.key, added.saga, added.version, added.fingerprint, added.input_digest, added.owner, added.state,
            added.why, false, cardinality(added.kinds), 0, 0, 0, greatest(added.due_at, stamp + added.due_after), stamp, stamp,
            coalesce(added.steps[array_position(added.kinds, 'prioritized')], 'normal'))
    ON CONFLICT DO NOTHING;
    IF NOT FOUND OR {schema}.saga_allowed_id(added.run, added.tenant, added.saga, added.key, stamp) IS NULL THEN
        RAISE serialization_failure USING
            MESSAGE = format('somebody started a run with the key %L while this transaction was open: repeat the transaction', added.key);
    END IF;
    INSERT INTO {schema}.saga_journal (run, sequence, at, kind, step, body)
    SELECT added.run, e.sequence, stamp, e.kind, e.step, e.body
    FROM unnest(added.kinds, added.steps, added.bodies) WITH ORDINALITY e (kind, step, body, sequence);
END $$;

-- Remembers the key of a run that SQL or an earlier release deletes. The library has already done so for its own purges.
CREATE FUNCTION {schema}.saga_remember_key() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    is_retired boolean := right(OLD.key, 37) = '#' || OLD.run;
    period     jsonb;
    expiry     bigint;
BEGIN
    IF {schema}.saga_is_keyed_run(OLD.run) THEN
        INSERT INTO {schema}.saga_registers VALUES ('operator-state key-policy store', '{}') ON CONFLICT DO NOTHING;
    ELSE
        SELECT g.value::jsonb -> 'remember_for' INTO period FROM {schema}.saga_registers g WHERE g.name = 'operator-state key-policy store';
        expiry := nullif((period ->> 'secs')::bigint * 1000000 + (period ->> 'nanos')::bigint / 1000, 0)
            + extract(epoch FROM clock_timestamp()) * 1000000;
        IF expiry IS NULL OR is_retired OR OLD.key = OLD.run::text OR {schema}.saga_parent(OLD.run) IS NOT NULL THEN
            RETURN OLD;
        END IF;
    END IF;
    INSERT INTO {schema}.saga_registers AS g
    VALUES ({schema}.saga_key_register(OLD.tenant, CASE WHEN is_retired THEN left(OLD.key, -37) ELSE OLD.key END),
            jsonb_build_object('run', OLD.run, 'until', expiry))
    ON CONFLICT (name) DO UPDATE SET value = excluded.value
    WHERE g.value::jsonb ->> 'until' IS NOT NULL AND g.value::jsonb ->> 'run' <> OLD.run::text;
    RETURN OLD;
END $$;
REVOKE ALL ON FUNCTION {schema}.saga_remember_key() FROM PUBLIC;
CREATE TRIGGER saga_keys_outlive_their_runs BEFORE DELETE ON {schema}.saga_runs
    FOR EACH ROW EXECUTE FUNCTION {schema}.saga_remember_key();
