-- Returns the body of the item with this deduplication ID: staged, in the inbox of the run, or from an earlier turn.
CREATE FUNCTION {schema}.saga_sent_once(tenant text, key text, once text) RETURNS bytea LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    RETURN coalesce(
        (SELECT p.body FROM {schema}.saga_pending_items p
         WHERE p.xact = pg_current_xact_id_if_assigned() AND p.tenant = $1 AND p.key = $2 AND p.once = $3 LIMIT 1),
        (SELECT i.body FROM {schema}.saga_inbox i
         WHERE i.run = (SELECT r.run FROM {schema}.saga_runs r WHERE r.tenant = $1 AND r.key = $2) AND i.once = $3),
        (SELECT i.body FROM {schema}.saga_inbox i WHERE i.turn_of = $1 || chr(10) || $2 AND i.once = $3 LIMIT 1));
END $$;

-- Returns whether two items are the same signal, treating null fields as absent. Returns NULL if either item is NULL.
CREATE FUNCTION {schema}.saga_is_same_signal(one bytea, other bytea) RETURNS boolean LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    IF one = other THEN
        RETURN true;
    END IF;
    RETURN coalesce(
        {schema}.saga_text(one, 'signal', 'name') = {schema}.saga_text(other, 'signal', 'name')
        AND jsonb_strip_nulls({schema}.saga_text(one, 'signal', 'payload')::jsonb)
            = jsonb_strip_nulls({schema}.saga_text(other, 'signal', 'payload')::jsonb), false);
EXCEPTION WHEN data_exception THEN
    -- Some valid JSON cannot be converted to jsonb.
    RETURN false;
END $$;

-- Stages a signal or a cancel if the run accepts it now. Returns the response, mapping repeated to accepted.
CREATE OR REPLACE FUNCTION {schema}.saga_add_item(tenant text, key text, kind text, name text, body bytea, sent_by text, note text, once text, at timestamptz)
RETURNS text LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    answer text := 'accepted';
BEGIN
    IF EXISTS (SELECT FROM {schema}.saga_pending_items p
               WHERE p.xact = pg_current_xact_id() AND p.tenant = $1 AND p.key = $2 AND p.once = $8) THEN
        answer := 'repeated';
    ELSIF NOT EXISTS (SELECT FROM {schema}.saga_pending_runs p WHERE p.tenant = $1 AND p.key = $2) THEN
        answer := {schema}.saga_answer((SELECT r FROM {schema}.saga_runs r WHERE r.tenant = $1 AND r.key = $2), kind, once);
    END IF;
    IF answer = 'accepted' THEN
        INSERT INTO {schema}.saga_pending_items (tenant, key, kind, name, body, sent_by, note, once, at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9);
    END IF;
    RETURN CASE answer WHEN 'repeated' THEN 'accepted' ELSE answer END;
END $$;

CREATE OR REPLACE FUNCTION {schema}.saga_commit_item(item {schema}.saga_pending_items) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    target {schema}.saga_runs;
    answer text;
    stamp  timestamptz;
BEGIN
    SELECT * INTO target FROM {schema}.saga_runs r WHERE r.tenant = item.tenant AND r.key = item.key FOR UPDATE;
    answer := {schema}.saga_answer(target, item.kind, item.once);
    IF answer = 'repeated' THEN
        -- The ID was still free at staging. Force a retry, in which the library can also compare encoded messages.
        IF item.once IS NOT NULL AND NOT {schema}.saga_is_same_signal(item.body, {schema}.saga_sent_once(item.tenant, item.key, item.once)) THEN
            RAISE serialization_failure USING MESSAGE = format(
                'somebody used the deduplication ID %L while this transaction was open: repeat the transaction', item.once);
        END IF;
        RETURN;
    ELSIF answer <> 'accepted' THEN
        RAISE serialization_failure USING MESSAGE = format(
            'the run with the key %L went on while this transaction was open, and takes no %s any more (%s): repeat the transaction',
            item.key, item.kind, answer);
    END IF;
    stamp := coalesce(item.at, clock_timestamp());
    INSERT INTO {schema}.saga_inbox (run, number, at, kind, name, body, sent_by, note, once)
    VALUES (target.run, target.inbox_last + 1, greatest(stamp, target.updated), item.kind, item.name, item.body, item.sent_by, item.note, item.once);
    UPDATE {schema}.saga_runs r
    SET inbox_last = r.inbox_last + 1,
        cancel = CASE item.kind WHEN 'cancel' THEN r.inbox_last + 1 ELSE r.cancel END,
        due = CASE WHEN r.worker IS NULL THEN stamp ELSE r.due END
    WHERE r.run = target.run;
END $$;

-- Sends a signal. A second call with the same `once` and the same message does nothing.
CREATE OR REPLACE FUNCTION {schema}.saga_signal(key text, signal text, message jsonb DEFAULT 'null', tenant text DEFAULT '', once text DEFAULT NULL)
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
    IF once IS NOT NULL AND NOT {schema}.saga_is_same_signal(convert_to(body::text, 'UTF8'), {schema}.saga_sent_once(tenant, key, once)) THEN
        RAISE unique_violation USING
            MESSAGE = format('the deduplication ID %L was used for a different message to the run with the key %L: give each message its own ID', once, key),
            HINT = 'A message that a codec has encoded counts as different.';
    END IF;
END $$;

-- Frees the deduplication IDs of the signals that a rewind discards. `rewind` is the `sequence` of its journal entry.
CREATE FUNCTION {schema}.saga_free_ids(rewound uuid, rewind bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    target bigint := (SELECT {schema}.saga_text(b.body, 'went_back', 'to') FROM {schema}.saga_journal b WHERE b.run = rewound AND b.sequence = rewind);
BEGIN
    -- Compare as text, because the signal numbers of an adopted run exceed bigint.
    UPDATE {schema}.saga_inbox i SET once = NULL WHERE i.run = rewound AND i.once IS NOT NULL AND i.number::text IN (
        SELECT {schema}.saga_text(s.body, 'signal_received', 'signal') FROM {schema}.saga_journal s
        WHERE s.run = rewound AND s.sequence < rewind AND s.kind = 'signal_received' AND s.call >= target);
END $$;

-- Earlier schemas did not free those IDs.
SELECT {schema}.saga_free_ids(b.run, b.sequence) FROM {schema}.saga_journal b JOIN {schema}.saga_runs r USING (run)
WHERE b.kind = 'went_back' AND NOT r.ended;
