--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: saga; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA saga;


--
-- Name: saga_add_item(text, text, text, text, bytea, text, text, text, timestamp with time zone); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_add_item(tenant text, key text, kind text, name text, body bytea, sent_by text, note text, once text, at timestamp with time zone) RETURNS text
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $_$
DECLARE
    answer text := 'accepted';
BEGIN
    IF EXISTS (SELECT FROM "saga".saga_pending_items p
               WHERE p.xact = pg_current_xact_id() AND p.tenant = $1 AND p.key = $2 AND p.once = $8) THEN
        answer := 'repeated';
    ELSIF NOT EXISTS (SELECT FROM "saga".saga_pending_runs p WHERE p.tenant = $1 AND p.key = $2) THEN
        answer := "saga".saga_answer((SELECT r FROM "saga".saga_runs r WHERE r.tenant = $1 AND r.key = $2), kind, once);
    END IF;
    IF answer = 'accepted' THEN
        INSERT INTO "saga".saga_pending_items (tenant, key, kind, name, body, sent_by, note, once, at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9);
    END IF;
    RETURN CASE answer WHEN 'repeated' THEN 'accepted' ELSE answer END;
END $_$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: saga_pending_runs; Type: TABLE; Schema: saga; Owner: -
--

CREATE UNLOGGED TABLE saga.saga_pending_runs (
    tenant text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    run uuid NOT NULL,
    saga text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    fingerprint text NOT NULL COLLATE pg_catalog."C",
    input_digest text NOT NULL,
    owner text NOT NULL,
    state text NOT NULL,
    why text,
    kinds text[] NOT NULL,
    bodies bytea[] NOT NULL,
    steps text[],
    due_at timestamp with time zone,
    due_after interval NOT NULL,
    at timestamp with time zone,
    xact xid8 NOT NULL
);


--
-- Name: saga_add_run(saga.saga_pending_runs); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_add_run(added saga.saga_pending_runs) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF "saga".saga_stage_run(added) = 'purged' THEN
        RAISE unique_violation USING CONSTRAINT = 'saga_key_purged',
            MESSAGE = format('the key %L has already run, and its run has ended and was purged: nothing was started', added.key);
    END IF;
END $$;


--
-- Name: saga_allowed_id(uuid, text, text, text, timestamp with time zone); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_allowed_id(run uuid, tenant text, saga text, key text, at timestamp with time zone) RETURNS uuid
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    key_policy text;
    register   text;
    purged     text;
BEGIN
    SELECT g.value INTO key_policy FROM "saga".saga_registers g WHERE g.name = 'operator-state key-policy store';
    IF NOT FOUND OR key = run::text THEN
        RETURN run;
    END IF;
    register := "saga".saga_key_register(tenant, key);
    SELECT g.value INTO purged FROM "saga".saga_registers g WHERE g.name = register;
    IF FOUND AND coalesce((purged::jsonb ->> 'until')::bigint > extract(epoch FROM coalesce(at, clock_timestamp())) * 1000000, true) THEN
        RETURN NULL;
    ELSIF key_policy::jsonb -> 'derive_run_ids' = 'true' THEN
        RETURN "saga".saga_keyed_run((SELECT g.value::uuid FROM "saga".saga_registers g WHERE g.name = 'run-id-seed'), tenant, saga, key);
    END IF;
    RETURN CASE WHEN NOT "saga".saga_is_keyed_run(run) THEN run END;
END $$;


--
-- Name: saga_runs; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_runs (
    run uuid NOT NULL,
    tenant text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    saga text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    fingerprint text NOT NULL COLLATE pg_catalog."C",
    input_digest text NOT NULL,
    owner text NOT NULL,
    state text NOT NULL COLLATE pg_catalog."C",
    step text,
    why text,
    error text,
    past_pivot boolean NOT NULL,
    cancel bigint,
    length bigint NOT NULL,
    inbox_last bigint NOT NULL,
    fence bigint NOT NULL,
    worker text COLLATE pg_catalog."C",
    due timestamp with time zone,
    claims bigint NOT NULL,
    quarantined text,
    quarantined_as text,
    created timestamp with time zone NOT NULL,
    updated timestamp with time zone NOT NULL,
    ended boolean GENERATED ALWAYS AS ((state = ANY (ARRAY['completed'::text, 'refused'::text, 'cancelled'::text, 'abandoned'::text]))) STORED NOT NULL,
    priority text DEFAULT 'normal'::text NOT NULL COLLATE pg_catalog."C",
    CONSTRAINT saga_runs_check CHECK ((((created >= '1970-01-01 00:00:00+00'::timestamp with time zone) AND (created <= '9999-12-31 23:59:59.999999+00'::timestamp with time zone)) AND ((updated >= '1970-01-01 00:00:00+00'::timestamp with time zone) AND (updated <= '9999-12-31 23:59:59.999999+00'::timestamp with time zone)) AND ((due IS NULL) OR ((due >= '1970-01-01 00:00:00+00'::timestamp with time zone) AND (due <= '9999-12-31 23:59:59.999999+00'::timestamp with time zone))))),
    CONSTRAINT saga_runs_claims_check CHECK (((claims >= 0) AND (claims <= '4294967295'::bigint))),
    CONSTRAINT saga_runs_fence_check CHECK ((fence >= 0)),
    CONSTRAINT saga_runs_inbox_last_check CHECK ((inbox_last >= 0)),
    CONSTRAINT saga_runs_length_check CHECK ((length >= 0)),
    CONSTRAINT saga_runs_state_check CHECK ((state = ANY (ARRAY['running'::text, 'waiting'::text, 'unwinding'::text, 'review'::text, 'completed'::text, 'refused'::text, 'cancelled'::text, 'abandoned'::text]))),
    CONSTRAINT saga_runs_version_check CHECK (((version >= 0) AND (version <= '4294967295'::bigint)))
)
WITH (fillfactor='50');


--
-- Name: saga_answer(saga.saga_runs, text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_answer(target saga.saga_runs, kind text, once text) RETURNS text
    LANGUAGE plpgsql STABLE
    AS $_$
BEGIN
    RETURN CASE
        WHEN target.run IS NULL THEN 'no_such_run'
        WHEN EXISTS (SELECT FROM "saga".saga_inbox i WHERE i.run = target.run AND i.once = $3) THEN 'repeated'
        WHEN EXISTS (SELECT FROM "saga".saga_inbox i WHERE i.turn_of = target.tenant || chr(10) || target.key AND i.once = $3) THEN 'repeated'
        WHEN target.ended THEN target.state
        WHEN $2 = 'signal' THEN 'accepted'
        WHEN target.state = 'unwinding' OR target.state = 'review'
            AND EXISTS (SELECT FROM "saga".saga_journal e WHERE e.run = target.run AND e.kind = 'unwind_started') THEN 'already_unwinding'
        WHEN target.past_pivot THEN 'past_pivot'
        WHEN target.cancel IS NOT NULL THEN 'repeated'
        ELSE 'accepted'
    END;
END $_$;


--
-- Name: saga_audit_is_only_added_to(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_audit_is_only_added_to() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    RAISE EXCEPTION 'the record of what people did is only added to';
END $$;


--
-- Name: saga_cancel(text, text, text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_cancel(key text, who text, reason text, tenant text DEFAULT ''::text) RETURNS text
    LANGUAGE plpgsql
    AS $$
DECLARE
    body   jsonb := jsonb_build_object('cancel', jsonb_build_object('by', who, 'reason', reason));
    answer text;
BEGIN
    PERFORM "saga".saga_check_name('who', who);
    IF reason IS NULL OR octet_length(reason) > 8192 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'the reason must be a text of at most 8192 bytes';
    END IF;
    -- Escape U+0001, which the store uses as its escape character in text columns.
    answer := "saga".saga_add_item(tenant, key, 'cancel', NULL, convert_to(body::text, 'UTF8'), who, replace(reason, chr(1), chr(1) || '1'), NULL, NULL);
    PERFORM "saga".saga_no_such_run(tenant, key) WHERE answer = 'no_such_run';
    RETURN answer;
END $$;


--
-- Name: saga_canonical(jsonb); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_canonical(given jsonb) RETURNS text
    LANGUAGE plpgsql IMMUTABLE
    AS $$
BEGIN
    CASE jsonb_typeof(given)
    WHEN 'object' THEN
        RETURN (SELECT concat('{', string_agg(to_json(e.key) || ':' || "saga".saga_canonical(e.value), ',' ORDER BY to_json(e.key)::text COLLATE "C"), '}')
                FROM jsonb_each(given) e);
    WHEN 'array' THEN
        RETURN (SELECT concat('[', string_agg("saga".saga_canonical(e.value), ',' ORDER BY e.number), ']')
                FROM jsonb_array_elements(given) WITH ORDINALITY e (value, number));
    ELSE
        RETURN given::text;
    END CASE;
END $$;


--
-- Name: saga_check_name(text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_check_name(what text, name text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    IF name IS NULL OR octet_length(name) NOT BETWEEN 1 AND 255 OR name ~ E'[\\x01-\\x1f\\x7f-\\x9f]' THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%s must be 1 to 255 bytes of text without control characters', what);
    END IF;
END $$;


--
-- Name: saga_check_shape(text, jsonb, jsonb); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_check_shape(place text, shape jsonb, given jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $_$
DECLARE
    form    text := CASE jsonb_typeof(shape) WHEN 'object' THEN (SELECT jsonb_object_keys(shape)) ELSE shape #>> '{}' END;
    parts   jsonb := shape -> form;
    actual  text := jsonb_typeof(given);
    wanted  text;
    missing text;
BEGIN
    wanted := CASE
        WHEN form = 'null' AND actual <> 'null' THEN 'null'
        WHEN form = 'bool' AND actual <> 'boolean' THEN 'true or false'
        WHEN form = 'number' AND actual <> 'number' THEN 'a number'
        WHEN form = 'text' AND actual <> 'string' THEN 'a text in quotes'
        WHEN form = 'integer' AND (given::text !~ '^-?[0-9]+$' OR given NOT BETWEEN parts -> 0 AND parts -> 1)
            THEN format('a whole number from %s to %s, without quotes', parts -> 0, parts -> 1)
        WHEN form IN ('list', 'tuple') AND actual <> 'array' THEN 'a list'
        WHEN form IN ('map', 'object') AND actual <> 'object' THEN 'an object'
    END;
    IF wanted IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%s has to be %s', place, wanted);
    ELSIF form = 'maybe' AND actual <> 'null' THEN
        PERFORM "saga".saga_check_shape(place, parts, given);
    ELSIF form IN ('list', 'tuple') THEN
        PERFORM "saga".saga_check_shape(place || '.' || e.number - 1, CASE form WHEN 'list' THEN parts ELSE parts -> (e.number::int - 1) END, e.value)
        FROM jsonb_array_elements(given) WITH ORDINALITY e (value, number);
    ELSIF form IN ('map', 'object') THEN
        SELECT names ->> 0 INTO missing FROM jsonb_array_elements(parts -> 'required') names
        WHERE NOT given ?| ARRAY(SELECT jsonb_array_elements_text(names));
        IF FOUND THEN
            RAISE invalid_parameter_value USING MESSAGE = format('%s.%s is missing', place, missing);
        END IF;
        PERFORM "saga".saga_check_shape(place || '.' || e.key, CASE form WHEN 'map' THEN parts ELSE parts -> 'known' -> e.key END, e.value)
        FROM jsonb_each(given) e;
    ELSIF form = 'one_of' AND (actual = 'string' AND parts -> (given #>> '{}') IN ('null', '"any"')) IS NOT TRUE THEN
        PERFORM "saga".saga_check_shape(place || '.' || v.key, coalesce(nullif(v.value, 'null'), '"null"'), given -> v.key)
        FROM jsonb_each(parts) v WHERE given = jsonb_build_object(v.key, given -> v.key);
        IF NOT FOUND THEN
            RAISE invalid_parameter_value USING MESSAGE = format('%s has to be one of %s', place,
                (SELECT string_agg(format(CASE v.value WHEN 'null' THEN '"%s"' ELSE '{"%s": ..}' END, v.key), ', ') FROM jsonb_each(parts) v));
        END IF;
    END IF;
END $_$;


--
-- Name: saga_pending_items; Type: TABLE; Schema: saga; Owner: -
--

CREATE UNLOGGED TABLE saga.saga_pending_items (
    xact xid8 DEFAULT pg_current_xact_id() NOT NULL,
    number bigint NOT NULL,
    tenant text NOT NULL COLLATE pg_catalog."C",
    key text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL,
    name text,
    body bytea NOT NULL,
    sent_by text NOT NULL,
    note text NOT NULL,
    once text COLLATE pg_catalog."C",
    at timestamp with time zone
);


--
-- Name: saga_commit_item(saga.saga_pending_items); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_commit_item(item saga.saga_pending_items) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    target "saga".saga_runs;
    answer text;
    stamp  timestamptz;
BEGIN
    SELECT * INTO target FROM "saga".saga_runs r WHERE r.tenant = item.tenant AND r.key = item.key FOR UPDATE;
    answer := "saga".saga_answer(target, item.kind, item.once);
    IF answer = 'repeated' THEN
        -- The ID was still free at staging. Force a retry, in which the library can also compare encoded messages.
        IF item.once IS NOT NULL AND NOT "saga".saga_is_same_signal(item.body, "saga".saga_sent_once(item.tenant, item.key, item.once)) THEN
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
    INSERT INTO "saga".saga_inbox (run, number, at, kind, name, body, sent_by, note, once)
    VALUES (target.run, target.inbox_last + 1, greatest(stamp, target.updated), item.kind, item.name, item.body, item.sent_by, item.note, item.once);
    UPDATE "saga".saga_runs r
    SET inbox_last = r.inbox_last + 1,
        cancel = CASE item.kind WHEN 'cancel' THEN r.inbox_last + 1 ELSE r.cancel END,
        due = CASE WHEN r.worker IS NULL THEN least(r.due, stamp) ELSE r.due END
    WHERE r.run = target.run;
END $$;


--
-- Name: saga_commit_pending(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_commit_pending() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    added "saga".saga_pending_runs;
    item  "saga".saga_pending_items;
BEGIN
    IF TG_TABLE_NAME = 'saga_pending_runs' THEN
        PERFORM FROM "saga".saga_pending_runs p WHERE p.tenant = NEW.tenant AND p.key = NEW.key;
    ELSE
        PERFORM FROM "saga".saga_pending_items p WHERE p.xact = NEW.xact AND p.number = NEW.number;
    END IF;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM FROM "saga".saga_runs r WHERE r.run = ANY(ARRAY(
        SELECT (SELECT t.run FROM "saga".saga_runs t WHERE t.tenant = p.tenant AND t.key = p.key) FROM "saga".saga_pending_items p WHERE p.xact = NEW.xact))
    ORDER BY r.run FOR UPDATE;
    FOR added IN WITH moved AS (DELETE FROM "saga".saga_pending_runs p WHERE p.xact = NEW.xact RETURNING *) SELECT * FROM moved ORDER BY tenant, key LOOP
        PERFORM "saga".saga_commit_run(added);
    END LOOP;
    FOR item IN WITH moved AS (DELETE FROM "saga".saga_pending_items p WHERE p.xact = NEW.xact RETURNING *) SELECT * FROM moved ORDER BY number LOOP
        PERFORM "saga".saga_commit_item(item);
    END LOOP;
    RETURN NULL;
END $$;


--
-- Name: saga_commit_run(saga.saga_pending_runs); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_commit_run(added saga.saga_pending_runs) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    stamp timestamptz := coalesce(added.at, clock_timestamp());
BEGIN
    INSERT INTO "saga".saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, why, past_pivot, length, inbox_last,
                                    fence, claims, due, created, updated, priority)
    VALUES (added.run, added.tenant, added.key, added.saga, added.version, added.fingerprint, added.input_digest, added.owner, added.state,
            added.why, false, cardinality(added.kinds), 0, 0, 0, greatest(added.due_at, stamp + added.due_after), stamp, stamp,
            coalesce(added.steps[array_position(added.kinds, 'prioritized')], 'normal'))
    ON CONFLICT DO NOTHING;
    IF NOT FOUND OR "saga".saga_allowed_id(added.run, added.tenant, added.saga, added.key, stamp) IS NULL THEN
        RAISE serialization_failure USING
            MESSAGE = format('somebody started a run with the key %L while this transaction was open: repeat the transaction', added.key);
    END IF;
    INSERT INTO "saga".saga_journal (run, sequence, at, kind, step, body)
    SELECT added.run, e.sequence, stamp, e.kind, e.step, e.body
    FROM unnest(added.kinds, added.steps, added.bodies) WITH ORDINALITY e (kind, step, body, sequence);
END $$;


--
-- Name: saga_delete_journal(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_delete_journal() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    DELETE FROM "saga".saga_journal WHERE run = OLD.run;
    RETURN NULL;
END
$$;


--
-- Name: saga_digest_part(text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_digest_part(part text) RETURNS bytea
    LANGUAGE sql STABLE
    AS $$
    SELECT int8send(octet_length(convert_to(part, 'UTF8'))) || convert_to(part, 'UTF8')
$$;


--
-- Name: saga_find(text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_find(tenant text, key text) RETURNS TABLE(run uuid, saga text, version bigint, fingerprint text, input_digest text)
    LANGUAGE plpgsql STABLE
    SET enable_seqscan TO 'off'
    AS $_$
BEGIN
    RETURN QUERY
    SELECT p.run, p.saga, p.version, p.fingerprint, p.input_digest FROM "saga".saga_pending_runs p WHERE p.tenant = $1 AND p.key = $2
    UNION ALL
    SELECT r.run, r.saga, r.version, r.fingerprint, r.input_digest FROM "saga".saga_runs r WHERE r.tenant = $1 AND r.key = $2
    LIMIT 1;
END $_$;


--
-- Name: saga_free_ids(uuid, bigint); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_free_ids(rewound uuid, rewind bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    target bigint := (SELECT "saga".saga_text(b.body, 'went_back', 'to') FROM "saga".saga_journal b WHERE b.run = rewound AND b.sequence = rewind);
BEGIN
    -- Compare as text, because the signal numbers of an adopted run exceed bigint.
    UPDATE "saga".saga_inbox i SET once = NULL WHERE i.run = rewound AND i.once IS NOT NULL AND i.number::text IN (
        SELECT "saga".saga_text(s.body, 'signal_received', 'signal') FROM "saga".saga_journal s
        WHERE s.run = rewound AND s.sequence < rewind AND s.kind = 'signal_received' AND s.call >= target);
END $$;


--
-- Name: saga_hand_over_ids(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_hand_over_ids() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    heir uuid := "saga".saga_open_turn_after(OLD);
BEGIN
    IF heir IS NULL THEN
        UPDATE "saga".saga_inbox SET turn_of = NULL WHERE turn_of = OLD.tenant || chr(10) || OLD.key;
    ELSE
        UPDATE "saga".saga_inbox SET run = heir WHERE run = OLD.run AND turn_of IS NOT NULL;
    END IF;
    RETURN OLD;
END $$;


--
-- Name: saga_is_keyed_run(uuid); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_is_keyed_run(run uuid) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
    SELECT get_byte(uuid_send(run), 6) >> 4 = 5
$$;


--
-- Name: saga_is_removable(saga.saga_runs); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_is_removable(r saga.saga_runs) RETURNS boolean
    LANGUAGE plpgsql STABLE
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    RETURN r.ended
    AND NOT EXISTS (SELECT FROM "saga".saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = 'discrepancy')
    -- An open run uses its blobs.
    AND NOT EXISTS (
        SELECT FROM "saga".saga_journal e
        WHERE e.kind = 'uses_blobs' AND string_to_array(encode(e.body, 'escape'), '"') @> ARRAY[r.run::text]
            AND (SELECT NOT u.ended FROM "saga".saga_runs u WHERE u.run = e.run))
    -- A later turn is open, and `ask_once` may still read an answer from this turn. Items consumed before this run was
    -- created were inherited from a deleted turn, and do not count.
    AND NOT ("saga".saga_open_turn_after(r) IS NOT NULL
        AND EXISTS (SELECT FROM "saga".saga_inbox i WHERE i.run = r.run AND i.turn_of IS NOT NULL AND i.taken >= r.created)
        AND EXISTS (SELECT FROM "saga".saga_journal e WHERE e.run = r.run AND e.kind = 'request_answered'))
    AND NOT EXISTS (
        WITH RECURSIVE ancestors (run) AS (
            SELECT "saga".saga_parent(r.run)
            UNION
            SELECT "saga".saga_parent(a.run) FROM ancestors a WHERE a.run IS NOT NULL)
        SELECT FROM ancestors a WHERE (SELECT NOT p.ended FROM "saga".saga_runs p WHERE p.run = a.run))
    -- The key of a child starts with the parent ID and a colon. A detached run has such a key too, but no parent.
    AND NOT EXISTS (
        WITH RECURSIVE descendants (run, ended) AS (
            SELECT r.run, true
            UNION
            SELECT c.run, c.ended FROM descendants p, LATERAL (
                SELECT k.run, k.ended FROM "saga".saga_runs k
                WHERE k.tenant = r.tenant AND k.key > p.run || ':' AND k.key < p.run || ';' OFFSET 0) c
            WHERE "saga".saga_parent(c.run) = p.run)
        SELECT FROM descendants d WHERE NOT d.ended);
END $$;


--
-- Name: saga_is_same_signal(bytea, bytea); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_is_same_signal(one bytea, other bytea) RETURNS boolean
    LANGUAGE plpgsql IMMUTABLE STRICT
    AS $$
BEGIN
    IF one = other THEN
        RETURN true;
    END IF;
    RETURN coalesce(
        "saga".saga_text(one, 'signal', 'name') = "saga".saga_text(other, 'signal', 'name')
        AND jsonb_strip_nulls("saga".saga_text(one, 'signal', 'payload')::jsonb)
            = jsonb_strip_nulls("saga".saga_text(other, 'signal', 'payload')::jsonb), false);
EXCEPTION WHEN data_exception THEN
    -- Some valid JSON cannot be converted to jsonb.
    RETURN false;
END $$;


--
-- Name: saga_key_register(text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_key_register(tenant text, key text) RETURNS text
    LANGUAGE sql STABLE
    AS $$
    SELECT 'PURGED-KEY ' || left(encode(sha256(
        "saga".saga_digest_part('start key') || "saga".saga_digest_part(tenant) || "saga".saga_digest_part(key)), 'hex'), 32)
$$;


--
-- Name: saga_registers; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_registers (
    name text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL
)
WITH (fillfactor='50');


--
-- Name: saga_key_registers(text[]); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_key_registers(names text[]) RETURNS SETOF saga.saga_registers
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    RETURN QUERY SELECT * FROM "saga".saga_registers g WHERE g.name = ANY(names)
        AND (g.name IN ('operator-state key-policy store', 'run-id-seed') OR starts_with(g.name, 'PURGED-KEY ')) IS TRUE;
END $$;


--
-- Name: saga_keyed_run(uuid, text, text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_keyed_run(seed uuid, tenant text, saga text, key text) RETURNS uuid
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
    bits bytea := substr(sha256("saga".saga_digest_part('keyed run') || int8send(16) || uuid_send(seed)
        || "saga".saga_digest_part(tenant) || "saga".saga_digest_part(saga) || "saga".saga_digest_part(key)), 1, 16);
BEGIN
    -- Sets the version and the variant.
    RETURN encode(set_byte(set_byte(bits, 6, (get_byte(bits, 6) & 15) | 80), 8, (get_byte(bits, 8) & 63) | 128), 'hex');
END $$;


--
-- Name: saga_no_such_run(text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_no_such_run(tenant text, key text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    RAISE no_data_found USING MESSAGE = format('there is no run with the key %L and the tenant %L', key, tenant);
END $$;


--
-- Name: saga_open_turn_after(saga.saga_runs); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_open_turn_after(turn saga.saga_runs) RETURNS uuid
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
    IF right(turn.key, 37) <> '#' || turn.run THEN
        RETURN NULL;
    END IF;
    RETURN (SELECT t.run FROM "saga".saga_runs t WHERE t.tenant = turn.tenant AND t.key = left(turn.key, -37) AND NOT t.ended);
END $$;


--
-- Name: saga_parent(uuid); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_parent(child uuid) RETURNS uuid
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
    RETURN (SELECT encode(substring(e.body FROM p.at + 17 FOR 36), 'escape')::uuid
            FROM "saga".saga_journal e, position('"parent":{"run":"'::bytea IN e.body) p (at)
            WHERE e.run = child AND e.sequence = 1 AND p.at > 0);
END $$;


--
-- Name: saga_payload(text, jsonb, jsonb); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_payload(what text, shape jsonb, given jsonb) RETURNS text
    LANGUAGE plpgsql
    AS $$
DECLARE
    payload text := "saga".saga_canonical(coalesce(given, 'null'));
BEGIN
    IF octet_length(payload) > 1048576 THEN
        RAISE invalid_parameter_value USING
            MESSAGE = format('the %s has %s bytes; the limit is 1048576: store it elsewhere, and pass a reference', what, octet_length(payload));
    END IF;
    PERFORM "saga".saga_check_shape(what, shape, coalesce(given, 'null'));
    RETURN payload;
END $$;


--
-- Name: saga_remember_key(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_remember_key() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    is_retired boolean := right(OLD.key, 37) = '#' || OLD.run;
    period     jsonb;
    expiry     bigint;
BEGIN
    IF "saga".saga_is_keyed_run(OLD.run) THEN
        INSERT INTO "saga".saga_registers VALUES ('operator-state key-policy store', '{}') ON CONFLICT DO NOTHING;
    ELSE
        SELECT g.value::jsonb -> 'remember_for' INTO period FROM "saga".saga_registers g WHERE g.name = 'operator-state key-policy store';
        expiry := nullif((period ->> 'secs')::bigint * 1000000 + (period ->> 'nanos')::bigint / 1000, 0)
            + extract(epoch FROM clock_timestamp()) * 1000000;
        IF expiry IS NULL OR is_retired OR OLD.key = OLD.run::text OR "saga".saga_parent(OLD.run) IS NOT NULL THEN
            RETURN OLD;
        END IF;
    END IF;
    INSERT INTO "saga".saga_registers AS g
    VALUES ("saga".saga_key_register(OLD.tenant, CASE WHEN is_retired THEN left(OLD.key, -37) ELSE OLD.key END),
            jsonb_build_object('run', OLD.run, 'until', expiry))
    ON CONFLICT (name) DO UPDATE SET value = excluded.value
    WHERE g.value::jsonb ->> 'until' IS NOT NULL AND g.value::jsonb ->> 'run' <> OLD.run::text;
    RETURN OLD;
END $$;


--
-- Name: saga_remove_blobs(); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_remove_blobs() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    DELETE FROM "saga".saga_blobs WHERE run = OLD.run;
    RETURN NULL;
END
$$;


--
-- Name: saga_sent_once(text, text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_sent_once(tenant text, key text, once text) RETURNS bytea
    LANGUAGE plpgsql STABLE
    SET enable_seqscan TO 'off'
    AS $_$
BEGIN
    RETURN coalesce(
        (SELECT p.body FROM "saga".saga_pending_items p
         WHERE p.xact = pg_current_xact_id_if_assigned() AND p.tenant = $1 AND p.key = $2 AND p.once = $3 LIMIT 1),
        (SELECT i.body FROM "saga".saga_inbox i
         WHERE i.run = (SELECT r.run FROM "saga".saga_runs r WHERE r.tenant = $1 AND r.key = $2) AND i.once = $3),
        (SELECT i.body FROM "saga".saga_inbox i WHERE i.turn_of = $1 || chr(10) || $2 AND i.once = $3 LIMIT 1));
END $_$;


--
-- Name: saga_signal(text, text, jsonb, text, text); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_signal(key text, signal text, message jsonb DEFAULT 'null'::jsonb, tenant text DEFAULT ''::text, once text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    signals jsonb;
    body    jsonb;
    answer  text;
BEGIN
    PERFORM "saga".saga_check_name('the name of a signal', signal);
    PERFORM "saga".saga_check_name('once', once) WHERE once IS NOT NULL;
    SELECT d.machine::jsonb -> 'values' -> 'signals' INTO signals FROM "saga".saga_find(tenant, key) f
    JOIN "saga".saga_definitions d ON (d.saga, d.version, d.fingerprint) = (f.saga, f.version, f.fingerprint);
    IF NOT signals ? signal THEN
        RAISE invalid_parameter_value USING MESSAGE = format('the run with the key %L never waits for %L. It waits for: %s', key, signal,
            (SELECT coalesce(string_agg(name, ', '), 'no signal') FROM jsonb_object_keys(signals) name));
    END IF;
    body := jsonb_build_object('signal', jsonb_build_object('name', signal, 'payload', "saga".saga_payload('message', signals -> signal, message)));
    answer := "saga".saga_add_item(tenant, key, 'signal', signal, convert_to(body::text, 'UTF8'), 'signal', '', once, NULL);
    PERFORM "saga".saga_no_such_run(tenant, key) WHERE answer = 'no_such_run';
    IF answer <> 'accepted' THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format('the run with the key %L is already %s, and takes no signal', key, answer);
    END IF;
    IF once IS NOT NULL AND NOT "saga".saga_is_same_signal(convert_to(body::text, 'UTF8'), "saga".saga_sent_once(tenant, key, once)) THEN
        RAISE unique_violation USING
            MESSAGE = format('the deduplication ID %L was used for a different message to the run with the key %L: give each message its own ID', once, key),
            HINT = 'A message that a codec has encoded counts as different.';
    END IF;
END $$;


--
-- Name: saga_stage_run(saga.saga_pending_runs); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_stage_run(added saga.saga_pending_runs) RETURNS text
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF EXISTS (SELECT FROM "saga".saga_find(added.tenant, added.key)) THEN
        RETURN 'existing';
    END IF;
    added.run := "saga".saga_allowed_id(added.run, added.tenant, added.saga, added.key, added.at);
    IF added.run IS NULL THEN
        RETURN 'purged';
    END IF;
    added.xact := pg_current_xact_id();
    -- Blocks while another open transaction starts the same key. If that transaction commits, its run wins.
    INSERT INTO "saga".saga_pending_runs SELECT added.*;
    DELETE FROM "saga".saga_pending_runs p USING "saga".saga_runs r
    WHERE p.tenant = added.tenant AND p.key = added.key AND r.tenant = p.tenant AND r.key = p.key;
    RETURN CASE WHEN FOUND THEN 'existing' ELSE 'created' END;
END $$;


--
-- Name: saga_start(text, text, jsonb, text, bigint, timestamp with time zone); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_start(saga text, key text, input jsonb DEFAULT '{}'::jsonb, tenant text DEFAULT ''::text, version bigint DEFAULT NULL::bigint, start_at timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS uuid
    LANGUAGE plpgsql
    AS $_$
DECLARE
    added   "saga".saga_pending_runs;
    known   jsonb;
    payload text;
    there   record;
    second  record;
BEGIN
    PERFORM "saga".saga_check_name('a key', key);
    PERFORM "saga".saga_check_name('a tenant', tenant) WHERE tenant IS DISTINCT FROM '';
    -- Pick the highest version among live workers. If none is alive, use the worker that was alive most recently.
    -- A worker also has the revisions that it continues. Pick the one with the latest parts.
    SELECT d.version, d.fingerprint, d.machine::jsonb INTO added.version, added.fingerprint, known
    FROM "saga".saga_definitions d
    JOIN "saga".saga_worker_definitions k ON (k.saga, k.version, k.fingerprint) = (d.saga, d.version, d.fingerprint)
    JOIN "saga".saga_workers w ON w.worker = k.worker
    WHERE d.saga = $1 AND d.version = coalesce($5, d.version)
    ORDER BY least(w.until, statement_timestamp()) DESC, d.version DESC,
             (SELECT coalesce(sum(p.value::bigint), 0) FROM jsonb_each_text(d.machine::jsonb #> '{values,revision,parts}') p) DESC,
             w.until DESC LIMIT 1;
    IF known -> 'values' -> 'started' IS NULL THEN
        RAISE invalid_parameter_value USING
            MESSAGE = format('no worker has registered the saga %L%s: check the name, or start a worker that has it', saga, ' in version ' || version),
            HINT = (SELECT concat('Registered: ', string_agg(DISTINCT k.saga || ' v' || k.version, ', ')) FROM "saga".saga_worker_definitions k);
    END IF;
    payload := "saga".saga_payload('input', known -> 'values' -> 'input', input);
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
    PERFORM "saga".saga_add_run(added);
    SELECT f.run, CASE WHEN f.saga <> $1 THEN 'saga' WHEN f.input_digest <> added.input_digest THEN 'input' END AS other
    INTO STRICT there FROM "saga".saga_find(tenant, key) f;
    -- Both the run and its cancel may be staged in this transaction.
    IF there.other IS NULL AND (
        EXISTS (SELECT FROM "saga".saga_runs r WHERE r.run = there.run AND (r.state = 'cancelled' OR r.cancel IS NOT NULL))
        OR there.run <> added.run AND EXISTS (
            SELECT FROM "saga".saga_pending_items p
            WHERE p.xact = pg_current_xact_id_if_assigned() AND p.tenant = $4 AND p.key = $2 AND p.kind = 'cancel')) THEN
        SELECT e.kind, "saga".saga_text(e.body, 'start_delayed', 'delay', 'until')::bigint AS until INTO second
        FROM (SELECT j.kind, j.body FROM "saga".saga_journal j WHERE j.run = there.run AND j.sequence = 2
              UNION ALL
              SELECT p.kinds[2], p.bodies[2] FROM "saga".saga_pending_runs p WHERE p.tenant = $4 AND p.key = $2) e;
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
END $_$;


--
-- Name: saga_text(bytea, text[]); Type: FUNCTION; Schema: saga; Owner: -
--

CREATE FUNCTION saga.saga_text(body bytea, VARIADIC path text[]) RETURNS text
    LANGUAGE plpgsql IMMUTABLE
    AS $$
BEGIN
    RETURN replace(convert_from(body, 'UTF8'), '\u0000', '\ufffd')::json #>> path;
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;


--
-- Name: saga_arranged; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_arranged (
    run uuid NOT NULL,
    review bigint NOT NULL,
    opened timestamp with time zone NOT NULL,
    assignee text COLLATE pg_catalog."C",
    proposed_by text,
    proposed_at timestamp with time zone,
    proposed_action text,
    proposed_note text,
    proposed bytea
);


--
-- Name: saga_audit; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_audit (
    number bigint NOT NULL,
    at timestamp with time zone NOT NULL,
    actor text NOT NULL COLLATE pg_catalog."C",
    action text NOT NULL COLLATE pg_catalog."C",
    run uuid,
    batch uuid,
    refused boolean NOT NULL,
    text text NOT NULL,
    hash text NOT NULL
);


--
-- Name: saga_audit_end; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_audit_end (
    one boolean DEFAULT true NOT NULL,
    number bigint NOT NULL,
    hash text NOT NULL,
    CONSTRAINT saga_audit_end_one_check CHECK (one)
);


--
-- Name: saga_batches; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_batches (
    batch uuid NOT NULL,
    at timestamp with time zone NOT NULL,
    frozen_by text NOT NULL,
    why text NOT NULL,
    what text NOT NULL,
    items text NOT NULL,
    stopped_by text,
    stopped_at timestamp with time zone
);


--
-- Name: saga_blobs; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_blobs (
    run uuid NOT NULL,
    digest text NOT NULL COLLATE pg_catalog."C",
    written timestamp with time zone NOT NULL,
    bytes bytea NOT NULL
);


--
-- Name: saga_reviews; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_reviews (
    run uuid NOT NULL,
    review bigint NOT NULL,
    saga text NOT NULL,
    call bigint,
    step text,
    reason text NOT NULL,
    owner text NOT NULL,
    last text NOT NULL,
    first text,
    actions text NOT NULL,
    opened timestamp with time zone NOT NULL,
    requested_by text,
    requested_at timestamp with time zone,
    decision text,
    settled_by text,
    settled_at timestamp with time zone,
    notify_at timestamp with time zone,
    notify_tries bigint NOT NULL,
    level bigint DEFAULT 0 NOT NULL,
    CONSTRAINT saga_reviews_review_check CHECK (((review >= 0) AND (review <= '4294967295'::bigint)))
);


--
-- Name: saga_compensation_failures; Type: VIEW; Schema: saga; Owner: -
--

CREATE VIEW saga.saga_compensation_failures AS
 SELECT v.run,
    r.tenant,
    r.key,
    v.review,
    v.saga,
    v.call,
    v.step,
    v.reason,
    v.owner,
    saga.saga_text(convert_to(v.last, 'UTF8'::name), VARIADIC ARRAY['message'::text]) AS undo_error,
    saga.saga_text(convert_to(v.first, 'UTF8'::name), VARIADIC ARRAY['message'::text]) AS cause,
    saga.saga_text(convert_to(v.last, 'UTF8'::name), VARIADIC ARRAY['reference'::text]) AS reference,
    v.opened,
    v.requested_by,
    v.decision,
    v.settled_by,
    v.settled_at
   FROM (saga.saga_reviews v
     JOIN saga.saga_runs r ON ((r.run = v.run)))
  WHERE (v.reason = ANY (ARRAY['undo_failed'::text, 'undo_refused'::text]));


--
-- Name: saga_dead_letters; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_dead_letters (
    id uuid NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    topic text NOT NULL,
    body bytea NOT NULL,
    attempts integer NOT NULL,
    written timestamp with time zone NOT NULL,
    at timestamp with time zone NOT NULL,
    error text NOT NULL,
    holds_key boolean NOT NULL,
    run uuid
);


--
-- Name: saga_definitions; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_definitions (
    saga text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    fingerprint text NOT NULL COLLATE pg_catalog."C",
    machine text NOT NULL
);


--
-- Name: saga_inbox; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_inbox (
    run uuid NOT NULL,
    number bigint NOT NULL,
    at timestamp with time zone NOT NULL,
    kind text NOT NULL,
    name text,
    review bigint,
    body bytea NOT NULL,
    sent_by text NOT NULL,
    note text NOT NULL,
    once text COLLATE pg_catalog."C",
    taken timestamp with time zone,
    turn_of text COLLATE pg_catalog."C",
    CONSTRAINT saga_inbox_kind_check CHECK ((kind = ANY (ARRAY['signal'::text, 'cancel'::text, 'child'::text, 'parent'::text, 'decision'::text])))
);


--
-- Name: saga_journal; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_journal (
    run uuid NOT NULL,
    sequence bigint NOT NULL,
    at timestamp with time zone NOT NULL,
    kind text NOT NULL,
    call bigint,
    step text,
    body bytea NOT NULL,
    written_ahead boolean
);


--
-- Name: saga_migrations; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_migrations (
    number bigint NOT NULL,
    name text NOT NULL,
    applied timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);


--
-- Name: saga_outbox; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_outbox (
    id uuid NOT NULL,
    key text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    topic text NOT NULL,
    body bytea NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    held_until timestamp with time zone,
    written timestamp with time zone NOT NULL,
    error text,
    failed integer,
    run uuid
);


--
-- Name: saga_outbox_keys; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_outbox_keys (
    key text NOT NULL COLLATE pg_catalog."C",
    last bigint NOT NULL
);


--
-- Name: saga_paused; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_paused (
    saga text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    paused_by text NOT NULL,
    at timestamp with time zone NOT NULL,
    why text NOT NULL
);


--
-- Name: saga_pending_items_number_seq; Type: SEQUENCE; Schema: saga; Owner: -
--

ALTER TABLE saga.saga_pending_items ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME saga.saga_pending_items_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: saga_schedules; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_schedules (
    name text NOT NULL COLLATE pg_catalog."C",
    saga text NOT NULL,
    due timestamp with time zone,
    waits_for uuid,
    plan text NOT NULL
);


--
-- Name: saga_steps; Type: VIEW; Schema: saga; Owner: -
--

CREATE VIEW saga.saga_steps AS
 SELECT i.run,
    i.call,
    i.step,
        CASE last.kind
            WHEN 'step_intended'::text THEN 'sent'::text
            WHEN 'attempt_started'::text THEN 'sent'::text
            WHEN 'attempt_failed'::text THEN 'attempt failed'::text
            WHEN 'attempt_lost'::text THEN
            CASE local.step
                WHEN 'true'::text THEN 'attempt failed'::text
                ELSE 'unknown'::text
            END
            WHEN 'attempt_interrupted'::text THEN
            CASE local.step
                WHEN 'true'::text THEN 'attempt failed'::text
                ELSE 'unknown'::text
            END
            WHEN 'looked'::text THEN 'looked up'::text
            WHEN 'step_done'::text THEN 'done'::text
            WHEN 'step_failed'::text THEN 'not applied'::text
            WHEN 'undone'::text THEN 'undone'::text
            WHEN 'kept'::text THEN 'kept'::text
            WHEN 'child_recalled'::text THEN 'recalled'::text
            WHEN 'child_reported'::text THEN 'reported'::text
            ELSE NULL::text
        END AS status,
    (1 + tries.forward) AS attempts,
    tries.checks,
    tries.undos AS undo_attempts,
    saga.saga_text(failed.body, VARIADIC ARRAY['attempt_failed'::text, 'report'::text, 'message'::text]) AS error,
    saga.saga_text(failed.body, VARIADIC ARRAY['attempt_failed'::text, 'report'::text, 'reference'::text]) AS reference,
    i.at AS intended
   FROM ((((saga.saga_journal i
     CROSS JOIN LATERAL ( SELECT saga.saga_text(i.body, VARIADIC ARRAY['step_intended'::text, 'transactional'::text]) AS step) local)
     CROSS JOIN LATERAL ( SELECT e.kind
           FROM saga.saga_journal e
          WHERE ((e.run = i.run) AND (e.call = i.call) AND (e.kind = ANY (ARRAY['step_intended'::text, 'attempt_started'::text, 'attempt_failed'::text, 'attempt_lost'::text, 'attempt_interrupted'::text, 'looked'::text, 'step_done'::text, 'step_failed'::text, 'undone'::text, 'kept'::text, 'child_recalled'::text, 'child_reported'::text])))
          ORDER BY e.sequence DESC
         LIMIT 1) last)
     CROSS JOIN LATERAL ( SELECT count(*) FILTER (WHERE (begun.phase = 'forward'::text)) AS forward,
            count(*) FILTER (WHERE (begun.phase = 'check'::text)) AS checks,
            count(*) FILTER (WHERE (begun.phase = 'undo'::text)) AS undos
           FROM ( SELECT saga.saga_text(e.body, VARIADIC ARRAY['attempt_started'::text, 'phase'::text]) AS phase
                   FROM saga.saga_journal e
                  WHERE ((e.run = i.run) AND (e.call = i.call) AND (e.kind = 'attempt_started'::text))) begun) tries)
     LEFT JOIN LATERAL ( SELECT e.body
           FROM saga.saga_journal e
          WHERE ((e.run = i.run) AND (e.call = i.call) AND (e.kind = 'attempt_failed'::text))
          ORDER BY e.sequence DESC
         LIMIT 1) failed ON (true))
  WHERE (i.kind = 'step_intended'::text);


--
-- Name: saga_turn; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_turn (
    one boolean DEFAULT true NOT NULL,
    CONSTRAINT saga_turn_one_check CHECK (one)
);


--
-- Name: saga_worker_definitions; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_worker_definitions (
    worker text NOT NULL COLLATE pg_catalog."C",
    saga text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    fingerprint text NOT NULL COLLATE pg_catalog."C"
);


--
-- Name: saga_workers; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_workers (
    worker text NOT NULL COLLATE pg_catalog."C",
    until timestamp with time zone NOT NULL,
    gone boolean NOT NULL,
    taken_over bigint DEFAULT 0 NOT NULL,
    waited interval DEFAULT '00:00:00'::interval NOT NULL
);


--
-- Name: saga_writers; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_writers (
    writer uuid NOT NULL,
    commits bigint NOT NULL,
    seen timestamp with time zone NOT NULL
)
WITH (fillfactor='10');


--
-- Data for Name: saga_arranged; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_arranged (run, review, opened, assignee, proposed_by, proposed_at, proposed_action, proposed_note, proposed) FROM stdin;
\.


--
-- Data for Name: saga_audit; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_audit (number, at, actor, action, run, batch, refused, text, hash) FROM stdin;
1	2027-01-01 00:01:00+00	anna	start_recovery	\N	\N	f	{"number":1,"at":"2027-01-01T00:01:00.000000Z","deed":{"actor":{"id":"anna","name":"Anna","kind":"person"},"role":"admin","origin":"test","action":"start_recovery","why":"restored","detail":"since 1970-01-01T00:00:00.000000Z"}}	b83bf52432bf0da122d78f8ffd79427fa2dee2c0e478ea1bd346c0ca9cb76f92
\.


--
-- Data for Name: saga_audit_end; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_audit_end (one, number, hash) FROM stdin;
t	1	b83bf52432bf0da122d78f8ffd79427fa2dee2c0e478ea1bd346c0ca9cb76f92
\.


--
-- Data for Name: saga_batches; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_batches (batch, at, frozen_by, why, what, items, stopped_by, stopped_at) FROM stdin;
\.


--
-- Data for Name: saga_blobs; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_blobs (run, digest, written, bytes) FROM stdin;
\.


--
-- Data for Name: saga_dead_letters; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_dead_letters (id, key, number, topic, body, attempts, written, at, error, holds_key, run) FROM stdin;
\.


--
-- Data for Name: saga_definitions; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_definitions (saga, version, fingerprint, machine) FROM stdin;
layover	1	58fbfedd85b49d2e	{"saga":"layover","version":1,"owner":"travel","nodes":[{"shape":"start","text":"layover v1"},{"shape":"wait","text":"sleep"},{"shape":"step","text":"pay"},{"shape":"refused","text":"undone and refused"},{"shape":"completed","text":"completed"}],"edges":[{"from":0,"to":1,"refused":false,"label":""},{"from":1,"to":2,"refused":false,"label":""},{"from":2,"to":3,"refused":true,"label":""},{"from":2,"to":4,"refused":false,"label":""}],"steps":[{"step":"pay","reversibility":"irreversible","idempotency":"not_idempotent","verifiable":false,"retriable":false,"child":false,"two_people":false,"owner":null,"redacted":[],"masked":false}],"redacts":false,"mermaid":"flowchart TD\\n    n0([layover v1])\\n    n1{{sleep}}\\n    n2[[\\"pay<br/><small>irreversible, not idempotent</small>\\"]]\\n    n3([undone and refused])\\n    n4([completed])\\n    n0 --> n1\\n    n1 --> n2\\n    n2 -.->|\\"refused\\"| n3\\n    n2 --> n4\\n","values":{"input":{"object":{"known":{},"required":[]}},"outputs":{"pay":"null"},"signals":{},"results":{"output":"null","error":{"object":[{"name":"class","shape":{"one_of":[["transient",null],["refused",null],["unknown",null]]},"presence":"required"},{"name":"message","shape":{"text":null},"presence":"required"},{"name":"retry_after","shape":{"maybe":{"object":[{"name":"secs","shape":{"integer":[0,18446744073709551615]},"presence":"required"},{"name":"nanos","shape":{"formatted":"nanoseconds"},"presence":"required"}]}},"presence":"optional"}]},"answers":{}},"keys":{},"settle_windows":{"pay":{"timeout":{"secs":30,"nanos":0}}},"raised_timeouts":{"pay":{"timeout":{"secs":30,"nanos":0},"lowered":null}},"is_exclusive":false,"started":{"deadline":null,"fingerprint":6411998721876466990,"rules":3,"saga":"layover","version":1},"parameters":[],"labels":[],"is_coded":false,"signal_notes":{},"step_notes":{},"lasting":{"pay":{"step":"pay"}},"approvals":[],"success_edges":[3],"origin":{"path":"stored_runs::layover","environments":["()"],"steps":{"pay":"()"}},"revision":{"calls":[{"at":"the start","call":"start","next":["a sleep"]},{"at":"a sleep","call":"sleep","next":["pay"]},{"at":"pay","call":{"step":{"name":"pay","inputs":[],"reversibility":"irreversible","idempotency":"not_idempotent"}},"next":["the end"]},{"at":"the end","call":"end"}],"saga_conditions":0},"exact_shapes":{"input":{"object":[]},"outputs":{"pay":"null"},"signals":{}}}}
trip	1	6b12f047abd83bcd	{"saga":"trip","version":1,"owner":"travel","nodes":[{"shape":"start","text":"trip v1"},{"shape":"child","text":"layover"},{"shape":"refused","text":"undone and refused"},{"shape":"completed","text":"completed"}],"edges":[{"from":0,"to":1,"refused":false,"label":""},{"from":1,"to":2,"refused":true,"label":""},{"from":1,"to":3,"refused":false,"label":""}],"steps":[{"step":"layover","reversibility":"irreversible","idempotency":"not_idempotent","verifiable":false,"retriable":false,"child":true,"two_people":false,"owner":null,"redacted":[],"masked":false}],"redacts":false,"mermaid":"flowchart TD\\n    n0([trip v1])\\n    n1[/\\"layover v1<br/><small>a child, irreversible</small>\\"\\\\]\\n    n2([undone and refused])\\n    n3([completed])\\n    n0 --> n1\\n    n1 -.->|\\"refused\\"| n2\\n    n1 --> n3\\n","values":{"input":{"object":{"known":{},"required":[]}},"outputs":{"layover":"null"},"signals":{},"results":{"output":"null","error":{"object":[{"name":"class","shape":{"one_of":[["transient",null],["refused",null],["unknown",null]]},"presence":"required"},{"name":"message","shape":{"text":null},"presence":"required"},{"name":"retry_after","shape":{"maybe":{"object":[{"name":"secs","shape":{"integer":[0,18446744073709551615]},"presence":"required"},{"name":"nanos","shape":{"formatted":"nanoseconds"},"presence":"required"}]}},"presence":"optional"}]},"answers":{}},"keys":{},"settle_windows":{"layover":{"timeout":{"secs":30,"nanos":0}}},"raised_timeouts":{"layover":{"timeout":{"secs":30,"nanos":0},"lowered":null}},"is_exclusive":false,"started":{"deadline":null,"fingerprint":7715493302255500237,"rules":3,"saga":"trip","version":1},"parameters":[],"labels":[],"is_coded":false,"signal_notes":{},"step_notes":{},"lasting":{"layover":{"step":"pay"}},"approvals":[],"success_edges":[2],"origin":{"path":"stored_runs::trip","environments":["()"],"steps":{"pay":"()"}},"revision":{"calls":[{"at":"the start","call":"start","next":["layover"]},{"at":"layover","call":{"child":{"name":"layover","irreversible":true}},"next":["the end"]},{"at":"the end","call":"end"}],"saga_conditions":0},"exact_shapes":{"input":{"object":[]},"outputs":{"layover":"null"},"signals":{}}}}
\.


--
-- Data for Name: saga_inbox; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_inbox (run, number, at, kind, name, review, body, sent_by, note, once, taken, turn_of) FROM stdin;
\.


--
-- Data for Name: saga_journal; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_journal (run, sequence, at, kind, call, step, body, written_ahead) FROM stdin;
01a2dc68-b825-7586-8df0-2b798134d98f	1	2027-01-01 00:02:00+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a2274726970222c2276657273696f6e223a312c2266696e6765727072696e74223a373731353439333330323235353530303233372c22696e70757473223a227b7d222c2272756c6573223a337d7d	\N
01a2dc68-b825-7586-8df0-2b798134d98f	2	2027-01-01 00:02:00+00	step_intended	0	layover	\\x7b22737465705f696e74656e646564223a7b2263616c6c223a302c2273746570223a226c61796f766572222c22696e70757473223a227b7d222c227069766f74223a747275652c226368696c64223a2230316132646336382d623832362d386635382d383932322d373732393035643965623438227d7d	\N
01a2dc68-b826-8f58-8922-772905d9eb48	1	2027-01-01 00:02:00+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226c61796f766572222c2276657273696f6e223a312c2266696e6765727072696e74223a363431313939383732313837363436363939302c22696e70757473223a227b7d222c22706172656e74223a7b2272756e223a2230316132646336382d623832352d373538362d386466302d326237393831333464393866222c2263616c6c223a302c22686f6c6473223a66616c73657d2c2272756c6573223a337d7d	\N
01a2dc68-b826-8f58-8922-772905d9eb48	2	2027-01-01 00:02:00+00	recovery	\N	\N	\\x7b227265636f76657279223a7b2273746172745f636865636b6564223a313739383736313636303030303030307d7d	\N
01a2dc68-b826-8f58-8922-772905d9eb48	3	2027-01-01 00:02:00+00	wait_started	0	\N	\\x7b22776169745f73746172746564223a7b2263616c6c223a302c2277616974223a7b22736c656570223a7b226c656e677468223a333630303030303030307d7d7d7d	\N
\.


--
-- Data for Name: saga_migrations; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_migrations (number, name, applied) FROM stdin;
1	first	2027-01-03 16:36:20.027224+00
2	operators	2027-01-03 16:36:20.04538+00
3	cheaper_commits	2027-01-03 16:36:20.047827+00
4	figures	2027-01-03 16:36:20.048473+00
5	dead_letters	2027-01-03 16:36:20.0528+00
6	ways_to_start	2027-01-03 16:36:20.073969+00
7	registers	2027-01-03 16:36:20.076865+00
8	retention	2027-01-03 16:36:20.080762+00
9	commit_as_owner	2027-01-03 16:36:20.081097+00
10	message_runs	2027-01-03 16:36:20.081384+00
11	isolation_and_queue_order	2027-01-03 16:36:20.082944+00
12	latest_revision	2027-01-03 16:36:20.083614+00
13	priority	2027-01-03 16:36:20.08468+00
14	failing_runs	2027-01-03 16:36:20.085532+00
15	start_keys	2027-01-03 16:36:20.087424+00
\.


--
-- Data for Name: saga_outbox; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_outbox (id, key, number, topic, body, attempts, held_until, written, error, failed, run) FROM stdin;
\.


--
-- Data for Name: saga_outbox_keys; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_outbox_keys (key, last) FROM stdin;
\.


--
-- Data for Name: saga_paused; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_paused (saga, version, paused_by, at, why) FROM stdin;
\.


--
-- Data for Name: saga_pending_items; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_pending_items (xact, number, tenant, key, kind, name, body, sent_by, note, once, at) FROM stdin;
\.


--
-- Data for Name: saga_pending_runs; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_pending_runs (tenant, key, run, saga, version, fingerprint, input_digest, owner, state, why, kinds, bodies, steps, due_at, due_after, at, xact) FROM stdin;
\.


--
-- Data for Name: saga_registers; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_registers (name, value) FROM stdin;
blob-store-id	3d484d9b-547b-41fd-b5db-4b088fe73163
operator-state recovery latest	{"lost":{"since":0,"until":1798761660000000},"by":"anna","reason":"restored","finished":null}
operator-state server latest	{"change":null,"identity":"system 7726621163622873726, timeline 1, table 16647"}
\.


--
-- Data for Name: saga_reviews; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_reviews (run, review, saga, call, step, reason, owner, last, first, actions, opened, requested_by, requested_at, decision, settled_by, settled_at, notify_at, notify_tries, level) FROM stdin;
\.


--
-- Data for Name: saga_runs; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims, quarantined, quarantined_as, created, updated, priority) FROM stdin;
01a2dc68-b825-7586-8df0-2b798134d98f		trip	trip	1	6b12f047abd83bcd	44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a	travel	waiting	layover	waits for its child (run 01a2dc68-b826-8f58-8922-772905d9eb48) to end	\N	t	\N	2	0	1	\N	\N	0	\N	\N	2027-01-01 00:02:00+00	2027-01-01 00:02:00+00	normal
01a2dc68-b826-8f58-8922-772905d9eb48		01a2dc68-b825-7586-8df0-2b798134d98f:0:layover	layover	1	58fbfedd85b49d2e	44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a	travel	waiting	\N	sleeps	\N	f	\N	3	0	1	\N	2027-01-01 01:02:00.000605+00	0	\N	\N	2027-01-01 00:02:00+00	2027-01-01 00:02:00+00	normal
\.


--
-- Data for Name: saga_schedules; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_schedules (name, saga, due, waits_for, plan) FROM stdin;
\.


--
-- Data for Name: saga_turn; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_turn (one) FROM stdin;
t
\.


--
-- Data for Name: saga_worker_definitions; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_worker_definitions (worker, saga, version, fingerprint) FROM stdin;
worker/01a2dc68-b814-7184-a678-ec9e132bbc17	layover	1	58fbfedd85b49d2e
worker/01a2dc68-b814-7184-a678-ec9e132bbc17	trip	1	6b12f047abd83bcd
\.


--
-- Data for Name: saga_workers; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_workers (worker, until, gone, taken_over, waited) FROM stdin;
worker/01a2dc68-b814-7184-a678-ec9e132bbc17	2027-01-01 00:02:00+00	t	0	00:00:00
\.


--
-- Data for Name: saga_writers; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_writers (writer, commits, seen) FROM stdin;
b1aa0c29-d752-4efc-9863-fd73aff7241b	2	2027-01-03 16:36:20.127592+00
\.


--
-- Name: saga_pending_items_number_seq; Type: SEQUENCE SET; Schema: saga; Owner: -
--

SELECT pg_catalog.setval('saga.saga_pending_items_number_seq', 1, false);


--
-- Name: saga_arranged saga_arranged_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_arranged
    ADD CONSTRAINT saga_arranged_pkey PRIMARY KEY (run, review);


--
-- Name: saga_audit_end saga_audit_end_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_audit_end
    ADD CONSTRAINT saga_audit_end_pkey PRIMARY KEY (one);


--
-- Name: saga_audit saga_audit_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_audit
    ADD CONSTRAINT saga_audit_pkey PRIMARY KEY (number);


--
-- Name: saga_batches saga_batches_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_batches
    ADD CONSTRAINT saga_batches_pkey PRIMARY KEY (batch);


--
-- Name: saga_blobs saga_blobs_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_blobs
    ADD CONSTRAINT saga_blobs_pkey PRIMARY KEY (run, digest);


--
-- Name: saga_dead_letters saga_dead_letters_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_dead_letters
    ADD CONSTRAINT saga_dead_letters_pkey PRIMARY KEY (id);


--
-- Name: saga_definitions saga_definitions_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_definitions
    ADD CONSTRAINT saga_definitions_pkey PRIMARY KEY (saga, version, fingerprint);


--
-- Name: saga_inbox saga_inbox_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_inbox
    ADD CONSTRAINT saga_inbox_pkey PRIMARY KEY (run, number);


--
-- Name: saga_journal saga_journal_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_journal
    ADD CONSTRAINT saga_journal_pkey PRIMARY KEY (run, sequence);


--
-- Name: saga_migrations saga_migrations_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_migrations
    ADD CONSTRAINT saga_migrations_pkey PRIMARY KEY (number);


--
-- Name: saga_outbox saga_outbox_key_number_key; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_outbox
    ADD CONSTRAINT saga_outbox_key_number_key UNIQUE (key, number);


--
-- Name: saga_outbox_keys saga_outbox_keys_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_outbox_keys
    ADD CONSTRAINT saga_outbox_keys_pkey PRIMARY KEY (key);


--
-- Name: saga_outbox saga_outbox_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_outbox
    ADD CONSTRAINT saga_outbox_pkey PRIMARY KEY (id);


--
-- Name: saga_paused saga_paused_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_paused
    ADD CONSTRAINT saga_paused_pkey PRIMARY KEY (saga, version);


--
-- Name: saga_pending_items saga_pending_items_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_pending_items
    ADD CONSTRAINT saga_pending_items_pkey PRIMARY KEY (xact, number);


--
-- Name: saga_pending_runs saga_pending_runs_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_pending_runs
    ADD CONSTRAINT saga_pending_runs_pkey PRIMARY KEY (tenant, key);


--
-- Name: saga_registers saga_registers_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_registers
    ADD CONSTRAINT saga_registers_pkey PRIMARY KEY (name);


--
-- Name: saga_reviews saga_reviews_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_reviews
    ADD CONSTRAINT saga_reviews_pkey PRIMARY KEY (run, review);


--
-- Name: saga_runs saga_runs_fingerprint_check; Type: CHECK CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE saga.saga_runs
    ADD CONSTRAINT saga_runs_fingerprint_check CHECK (((octet_length(fingerprint) = 16) AND (btrim(textsend(fingerprint), '\x30313233343536373839616263646566'::bytea) = '\x'::bytea))) NOT VALID;


--
-- Name: saga_runs saga_runs_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_runs
    ADD CONSTRAINT saga_runs_pkey PRIMARY KEY (run);


--
-- Name: saga_runs saga_runs_tenant_key_key; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_runs
    ADD CONSTRAINT saga_runs_tenant_key_key UNIQUE (tenant, key);


--
-- Name: saga_schedules saga_schedules_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_schedules
    ADD CONSTRAINT saga_schedules_pkey PRIMARY KEY (name);


--
-- Name: saga_turn saga_turn_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_turn
    ADD CONSTRAINT saga_turn_pkey PRIMARY KEY (one);


--
-- Name: saga_worker_definitions saga_worker_definitions_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_worker_definitions
    ADD CONSTRAINT saga_worker_definitions_pkey PRIMARY KEY (worker, saga, version, fingerprint);


--
-- Name: saga_workers saga_workers_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_workers
    ADD CONSTRAINT saga_workers_pkey PRIMARY KEY (worker);


--
-- Name: saga_writers saga_writers_pkey; Type: CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_writers
    ADD CONSTRAINT saga_writers_pkey PRIMARY KEY (writer);


--
-- Name: saga_audit_actor; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_audit_actor ON saga.saga_audit USING btree (actor, number);


--
-- Name: saga_audit_batch; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_audit_batch ON saga.saga_audit USING btree (batch, number) WHERE (batch IS NOT NULL);


--
-- Name: saga_audit_run; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_audit_run ON saga.saga_audit USING btree (run, number) WHERE (run IS NOT NULL);


--
-- Name: saga_batches_at; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_batches_at ON saga.saga_batches USING btree (at, batch);


--
-- Name: saga_dead_letters_holding; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_dead_letters_holding ON saga.saga_dead_letters USING btree (key) WHERE holds_key;


--
-- Name: saga_inbox_earlier_turns; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_inbox_earlier_turns ON saga.saga_inbox USING btree (turn_of, once) WHERE (turn_of IS NOT NULL);


--
-- Name: saga_inbox_once; Type: INDEX; Schema: saga; Owner: -
--

CREATE UNIQUE INDEX saga_inbox_once ON saga.saga_inbox USING btree (run, once) WHERE (once IS NOT NULL);


--
-- Name: saga_inbox_waiting; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_inbox_waiting ON saga.saga_inbox USING btree (run, number) WHERE (taken IS NULL);


--
-- Name: saga_journal_labels; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_journal_labels ON saga.saga_journal USING btree (step COLLATE "C", run) WHERE (kind = 'labelled'::text);


--
-- Name: saga_journal_uses_blobs; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_journal_uses_blobs ON saga.saga_journal USING gin (string_to_array(encode(body, 'escape'::text), '"'::text)) WHERE (kind = 'uses_blobs'::text);


--
-- Name: saga_outbox_failing; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_outbox_failing ON saga.saga_outbox USING btree (written) WHERE (error IS NOT NULL);


--
-- Name: saga_pending_runs_own; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_pending_runs_own ON saga.saga_pending_runs USING btree (xact);


--
-- Name: saga_reviews_open; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_reviews_open ON saga.saga_reviews USING btree (opened, run, review) WHERE (settled_at IS NULL);


--
-- Name: saga_reviews_opened; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_reviews_opened ON saga.saga_reviews USING btree (opened, run, review);


--
-- Name: saga_reviews_to_notify; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_reviews_to_notify ON saga.saga_reviews USING btree (notify_at, run, review) WHERE (notify_at IS NOT NULL);


--
-- Name: saga_runs_aside; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_aside ON saga.saga_runs USING btree (run) WHERE (quarantined IS NOT NULL);


--
-- Name: saga_runs_created; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_created ON saga.saga_runs USING btree (created, run);


--
-- Name: saga_runs_ended; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_ended ON saga.saga_runs USING btree (created, run) WHERE ended;


--
-- Name: saga_runs_failing; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_failing ON saga.saga_runs USING btree (created, run) WHERE ((error IS NOT NULL) AND (NOT ended));


--
-- Name: saga_runs_leased; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_leased ON saga.saga_runs USING btree (worker) WHERE (worker IS NOT NULL);


--
-- Name: saga_runs_open; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_open ON saga.saga_runs USING btree (saga, version, fingerprint) WHERE (NOT ended);


--
-- Name: saga_runs_outcomes; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_outcomes ON saga.saga_runs USING btree (state, saga, version) WHERE ended;


--
-- Name: saga_runs_runnable; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_runnable ON saga.saga_runs USING btree (saga, version, fingerprint, due, run) WHERE (due IS NOT NULL);


--
-- Name: saga_runs_turns; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_turns ON saga.saga_runs USING btree (saga, version, fingerprint, tenant, due, run) WHERE (due IS NOT NULL);


--
-- Name: saga_schedules_due; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_schedules_due ON saga.saga_schedules USING btree (due) WHERE (due IS NOT NULL);


--
-- Name: saga_schedules_waiting; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_schedules_waiting ON saga.saga_schedules USING btree (waits_for) WHERE (waits_for IS NOT NULL);


--
-- Name: saga_audit saga_audit_is_not_changed; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE TRIGGER saga_audit_is_not_changed BEFORE DELETE OR UPDATE OR TRUNCATE ON saga.saga_audit FOR EACH STATEMENT EXECUTE FUNCTION saga.saga_audit_is_only_added_to();


--
-- Name: saga_runs saga_blobs_go_with_their_run; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE TRIGGER saga_blobs_go_with_their_run AFTER DELETE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION saga.saga_remove_blobs();


--
-- Name: saga_pending_items saga_commit_items; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE CONSTRAINT TRIGGER saga_commit_items AFTER INSERT ON saga.saga_pending_items DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION saga.saga_commit_pending();

ALTER TABLE saga.saga_pending_items ENABLE ALWAYS TRIGGER saga_commit_items;


--
-- Name: saga_pending_runs saga_commit_runs; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE CONSTRAINT TRIGGER saga_commit_runs AFTER INSERT ON saga.saga_pending_runs DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION saga.saga_commit_pending();

ALTER TABLE saga.saga_pending_runs ENABLE ALWAYS TRIGGER saga_commit_runs;


--
-- Name: saga_runs saga_delete_journal; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE TRIGGER saga_delete_journal AFTER DELETE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION saga.saga_delete_journal();


--
-- Name: saga_runs saga_ids_follow_their_key; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE TRIGGER saga_ids_follow_their_key BEFORE DELETE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION saga.saga_hand_over_ids();


--
-- Name: saga_runs saga_keys_outlive_their_runs; Type: TRIGGER; Schema: saga; Owner: -
--

CREATE TRIGGER saga_keys_outlive_their_runs BEFORE DELETE ON saga.saga_runs FOR EACH ROW EXECUTE FUNCTION saga.saga_remember_key();


--
-- Name: saga_arranged saga_arranged_run_fkey; Type: FK CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_arranged
    ADD CONSTRAINT saga_arranged_run_fkey FOREIGN KEY (run) REFERENCES saga.saga_runs(run) ON DELETE CASCADE;


--
-- Name: saga_inbox saga_inbox_run_fkey; Type: FK CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_inbox
    ADD CONSTRAINT saga_inbox_run_fkey FOREIGN KEY (run) REFERENCES saga.saga_runs(run) ON DELETE CASCADE;


--
-- Name: saga_reviews saga_reviews_run_fkey; Type: FK CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_reviews
    ADD CONSTRAINT saga_reviews_run_fkey FOREIGN KEY (run) REFERENCES saga.saga_runs(run) ON DELETE CASCADE;


--
-- Name: saga_worker_definitions saga_worker_definitions_worker_fkey; Type: FK CONSTRAINT; Schema: saga; Owner: -
--

ALTER TABLE ONLY saga.saga_worker_definitions
    ADD CONSTRAINT saga_worker_definitions_worker_fkey FOREIGN KEY (worker) REFERENCES saga.saga_workers(worker) ON DELETE CASCADE;


--
-- PostgreSQL database dump complete
--


