-- Starts a run, and returns its ID. `input` is a JSON object with the parameters of the saga, by name. A repeated start
-- returns the existing run, even if that run has another version.
CREATE OR REPLACE FUNCTION {schema}.saga_start(saga text, key text, input jsonb DEFAULT '{}', tenant text DEFAULT '', version bigint DEFAULT NULL,
                                    start_at timestamptz DEFAULT NULL)
RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    added   {schema}.saga_pending_runs;
    known   jsonb;
    payload text;
    there   record;
    second  record;
BEGIN
    PERFORM {schema}.saga_check_name('a key', key);
    PERFORM {schema}.saga_check_name('a tenant', tenant) WHERE tenant IS DISTINCT FROM '';
    -- Pick the highest version among live workers. If none is alive, use the worker that was alive most recently.
    -- A worker also has the revisions that it continues. Pick the one with the latest parts.
    SELECT d.version, d.fingerprint, d.machine::jsonb INTO added.version, added.fingerprint, known
    FROM {schema}.saga_definitions d
    JOIN {schema}.saga_worker_definitions k ON (k.saga, k.version, k.fingerprint) = (d.saga, d.version, d.fingerprint)
    JOIN {schema}.saga_workers w ON w.worker = k.worker
    WHERE d.saga = $1 AND d.version = coalesce($5, d.version)
    ORDER BY least(w.until, statement_timestamp()) DESC, d.version DESC,
             (SELECT coalesce(sum(p.value::bigint), 0) FROM jsonb_each_text(d.machine::jsonb #> '{values,revision,parts}') p) DESC,
             w.until DESC LIMIT 1;
    IF known -> 'values' -> 'started' IS NULL THEN
        RAISE invalid_parameter_value USING
            MESSAGE = format('no worker has registered the saga %L%s: check the name, or start a worker that has it', saga, ' in version ' || version),
            HINT = (SELECT concat('Registered: ', string_agg(DISTINCT k.saga || ' v' || k.version, ', ')) FROM {schema}.saga_worker_definitions k);
    END IF;
    payload := {schema}.saga_payload('input', known -> 'values' -> 'input', input);
    -- A UUIDv7: the time in milliseconds, followed by random digits.
    added.run := lpad(to_hex((extract(epoch FROM clock_timestamp()) * 1000)::bigint), 12, '0') || '7' || right(replace(gen_random_uuid()::text, '-', ''), 19);
    added.tenant := tenant;
    added.key := key;
    added.saga := saga;
    added.owner := known ->> 'owner';
    added.input_digest := encode(sha256(convert_to(payload, 'UTF8')), 'hex');
    added.state := 'running';
    added.due_after := '0';
    added.kinds := ARRAY['started'];
    added.bodies := ARRAY[convert_to(
        jsonb_build_object('started', known -> 'values' -> 'started' || jsonb_build_object('tenant', tenant, 'inputs', payload))::text, 'UTF8')];
    IF start_at >= '10000-01-01Z' THEN
        RAISE invalid_parameter_value USING MESSAGE = 'start_at must be before the year 10000';
    ELSIF start_at > clock_timestamp() THEN
        added.state := 'waiting';
        added.why := 'starts later';
        added.due_at := start_at;
        added.kinds[2] := 'start_delayed';
        added.bodies[2] := convert_to(format('{"start_delayed":{"delay":{"until":%s}}}', (extract(epoch FROM start_at) * 1000000)::bigint), 'UTF8');
    END IF;
    IF known -> 'values' ? 'priority' THEN
        added.kinds := added.kinds || 'prioritized'::text;
        added.steps := array_fill(NULL::text, ARRAY[cardinality(added.bodies)]) || (known -> 'values' ->> 'priority');
        added.bodies := added.bodies || convert_to(format('{"prioritized":{"priority":%s}}', known -> 'values' -> 'priority'), 'UTF8');
    END IF;
    PERFORM {schema}.saga_add_run(added);
    SELECT f.run, CASE WHEN f.saga <> $1 THEN 'saga' WHEN f.input_digest <> added.input_digest THEN 'input' END AS other
    INTO STRICT there FROM {schema}.saga_find(tenant, key) f;
    -- Both the run and its cancel may be staged in this transaction.
    IF there.other IS NULL AND (
        EXISTS (SELECT FROM {schema}.saga_runs r WHERE r.run = there.run AND (r.state = 'cancelled' OR r.cancel IS NOT NULL))
        OR there.run <> added.run AND EXISTS (
            SELECT FROM {schema}.saga_pending_items p
            WHERE p.xact = pg_current_xact_id_if_assigned() AND p.tenant = $4 AND p.key = $2 AND p.kind = 'cancel')) THEN
        SELECT e.kind, {schema}.saga_text(e.body, 'start_delayed', 'delay', 'until')::bigint AS until INTO second
        FROM (SELECT j.kind, j.body FROM {schema}.saga_journal j WHERE j.run = there.run AND j.sequence = 2
              UNION ALL
              SELECT p.kinds[2], p.bodies[2] FROM {schema}.saga_pending_runs p WHERE p.tenant = $4 AND p.key = $2) e;
        -- Compare the start times. A later turn of an endless saga does not record one, so it always matches.
        IF (CASE second.kind WHEN 'turn_began' THEN true
                             WHEN 'start_delayed' THEN second.until = (extract(epoch FROM start_at) * 1000000)::bigint
                             ELSE added.due_at IS NULL END) THEN
            RAISE WARNING 'the key % belongs to run %, which is cancelled, so nothing starts: use a new key', quote_literal(key), there.run;
        ELSE
            there.other := 'start time';
        END IF;
    END IF;
    IF there.other IS NOT NULL THEN
        RAISE unique_violation USING MESSAGE = format('the key %L belongs to run %s, which has another %s', key, there.run, there.other);
    END IF;
    RETURN there.run;
END $$;
