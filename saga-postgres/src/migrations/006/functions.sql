-- The public SQL functions, for programs in other languages. They run in the transaction of the caller.

-- Starts a run, and returns its ID. Replaced in 008/starts.sql.
CREATE FUNCTION {schema}.saga_start(saga text, key text, input jsonb DEFAULT '{}', tenant text DEFAULT '', version bigint DEFAULT NULL,
                                    start_at timestamptz DEFAULT NULL)
RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    added   {schema}.saga_pending_runs;
    known   jsonb;
    payload text;
    there   record;
BEGIN
    PERFORM {schema}.saga_check_name('a key', key);
    PERFORM {schema}.saga_check_name('a tenant', tenant) WHERE tenant IS DISTINCT FROM '';
    -- Pick the highest version among live workers. If none is alive, use the worker that was alive most recently.
    SELECT d.version, d.fingerprint, d.machine::jsonb INTO added.version, added.fingerprint, known
    FROM {schema}.saga_definitions d
    JOIN {schema}.saga_worker_definitions k ON (k.saga, k.version, k.fingerprint) = (d.saga, d.version, d.fingerprint)
    JOIN {schema}.saga_workers w ON w.worker = k.worker
    WHERE d.saga = $1 AND d.version = coalesce($5, d.version)
    ORDER BY least(w.until, statement_timestamp()) DESC, d.version DESC, w.until DESC LIMIT 1;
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
    PERFORM {schema}.saga_add_run(added);
    SELECT f.run, CASE WHEN f.saga <> $1 THEN 'saga' WHEN f.version <> $5 THEN 'version' WHEN f.input_digest <> added.input_digest THEN 'input' END AS other
    INTO STRICT there FROM {schema}.saga_find(tenant, key) f;
    IF there.other IS NOT NULL THEN
        RAISE unique_violation USING MESSAGE = format('the key %L belongs to run %s, which has another %s', key, there.run, there.other);
    END IF;
    RETURN there.run;
END $$;

CREATE FUNCTION {schema}.saga_no_such_run(tenant text, key text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    RAISE no_data_found USING MESSAGE = format('there is no run with the key %L and the tenant %L', key, tenant);
END $$;

-- Sends a signal. A second call with the same `once` does nothing. Replaced in 008/deduplication.sql.
CREATE FUNCTION {schema}.saga_signal(key text, signal text, message jsonb DEFAULT 'null', tenant text DEFAULT '', once text DEFAULT NULL)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    signals jsonb;
    body    jsonb;
    answer  text;
BEGIN
    PERFORM {schema}.saga_check_name('the name of a signal', signal);
    PERFORM {schema}.saga_check_name('once', once) WHERE once IS NOT NULL;
    SELECT d.machine::jsonb -> 'values' -> 'signals' INTO signals FROM {schema}.saga_find(tenant, key) f
    JOIN {schema}.saga_definitions d ON (d.saga, d.version, d.fingerprint) = (f.saga, f.version, f.fingerprint);
    IF NOT signals ? signal THEN
        RAISE invalid_parameter_value USING MESSAGE = format('the run with the key %L never waits for %L. It waits for: %s', key, signal,
            (SELECT coalesce(string_agg(name, ', '), 'no signal') FROM jsonb_object_keys(signals) name));
    END IF;
    body := jsonb_build_object('signal', jsonb_build_object('name', signal, 'payload', {schema}.saga_payload('message', signals -> signal, message)));
    answer := {schema}.saga_add_item(tenant, key, 'signal', signal, convert_to(body::text, 'UTF8'), 'signal', '', once, NULL);
    PERFORM {schema}.saga_no_such_run(tenant, key) WHERE answer = 'no_such_run';
    IF answer <> 'accepted' THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format('the run with the key %L is already %s, and takes no signal', key, answer);
    END IF;
END $$;

-- Cancels a run. Returns accepted, already_unwinding, past_pivot, or the state in which the run has ended.
CREATE FUNCTION {schema}.saga_cancel(key text, who text, reason text, tenant text DEFAULT '') RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    body   jsonb := jsonb_build_object('cancel', jsonb_build_object('by', who, 'reason', reason));
    answer text;
BEGIN
    PERFORM {schema}.saga_check_name('who', who);
    IF reason IS NULL OR octet_length(reason) > 8192 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'the reason must be a text of at most 8192 bytes';
    END IF;
    -- Escape U+0001, which the store uses as its escape character in text columns.
    answer := {schema}.saga_add_item(tenant, key, 'cancel', NULL, convert_to(body::text, 'UTF8'), who, replace(reason, chr(1), chr(1) || '1'), NULL, NULL);
    PERFORM {schema}.saga_no_such_run(tenant, key) WHERE answer = 'no_such_run';
    RETURN answer;
END $$;
