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
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF EXISTS (SELECT FROM "saga".saga_find(added.tenant, added.key)) THEN
        RETURN;
    END IF;
    added.xact := pg_current_xact_id();
    -- Blocks while another open transaction starts the same key. If that transaction commits, its run wins.
    INSERT INTO "saga".saga_pending_runs SELECT added.*;
    DELETE FROM "saga".saga_pending_runs p USING "saga".saga_runs r
    WHERE p.tenant = added.tenant AND p.key = added.key AND r.tenant = p.tenant AND r.key = p.key;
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
        due = CASE WHEN r.worker IS NULL THEN stamp ELSE r.due END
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
    INSERT INTO "saga".saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, why, past_pivot, length, inbox_last, fence,
                                    claims, due, created, updated)
    VALUES (added.run, added.tenant, added.key, added.saga, added.version, added.fingerprint, added.input_digest, added.owner, added.state, added.why,
            false, cardinality(added.kinds), 0, 0, 0, greatest(added.due_at, stamp + added.due_after), stamp, stamp)
    ON CONFLICT (tenant, key) DO NOTHING;
    IF NOT FOUND THEN
        RAISE serialization_failure USING
            MESSAGE = format('somebody started a run with the key %L while this transaction was open: repeat the transaction', added.key);
    END IF;
    INSERT INTO "saga".saga_journal (run, sequence, at, kind, step, body)
    SELECT added.run, e.sequence, stamp, e.kind, e.step, e.body FROM unnest(added.kinds, added.steps, added.bodies) WITH ORDINALITY e (kind, step, body, sequence);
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
    SELECT d.version, d.fingerprint, d.machine::jsonb INTO added.version, added.fingerprint, known
    FROM "saga".saga_definitions d
    JOIN "saga".saga_worker_definitions k ON (k.saga, k.version, k.fingerprint) = (d.saga, d.version, d.fingerprint)
    JOIN "saga".saga_workers w ON w.worker = k.worker
    WHERE d.saga = $1 AND d.version = coalesce($5, d.version)
    ORDER BY least(w.until, statement_timestamp()) DESC, d.version DESC, w.until DESC LIMIT 1;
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
    PERFORM "saga".saga_add_run(added);
    SELECT f.run, CASE WHEN f.saga <> $1 THEN 'saga' WHEN f.input_digest <> added.input_digest THEN 'input' END AS other
    INTO STRICT there FROM "saga".saga_find(tenant, key) f;
    IF there.other IS NULL AND EXISTS (SELECT FROM "saga".saga_runs r WHERE r.run = there.run AND (r.state = 'cancelled' OR r.cancel IS NOT NULL)) THEN
        SELECT e.kind, "saga".saga_text(e.body, 'start_delayed', 'delay', 'until')::bigint AS until INTO second
        FROM "saga".saga_journal e WHERE e.run = there.run AND e.sequence = 2;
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
    body bytea NOT NULL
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
-- Name: saga_registers; Type: TABLE; Schema: saga; Owner: -
--

CREATE TABLE saga.saga_registers (
    name text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL
)
WITH (fillfactor='50');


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
\.


--
-- Data for Name: saga_audit_end; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_audit_end (one, number, hash) FROM stdin;
t	0	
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
deposit	1	a70de2977bf7b622	{"saga":"deposit","version":1,"owner":"billing","nodes":[{"shape":"start","text":"deposit v1"},{"shape":"branch","text":"name == \\"key 0\\""},{"shape":"wait","text":"wait for Approved"},{"shape":"step","text":"write"},{"shape":"refused","text":"undone and refused"},{"shape":"completed","text":"completed"}],"edges":[{"from":0,"to":1,"refused":false,"label":""},{"from":1,"to":2,"refused":false,"label":""},{"from":1,"to":3,"refused":false,"label":"else"},{"from":2,"to":3,"refused":false,"label":""},{"from":3,"to":4,"refused":true,"label":""},{"from":3,"to":5,"refused":false,"label":""}],"steps":[{"step":"write","reversibility":"kept","idempotency":"idempotent","verifiable":false,"retriable":false,"child":false,"two_people":false,"owner":null,"redacted":[],"masked":false}],"redacts":false,"mermaid":"flowchart TD\\n    n0([deposit v1])\\n    n1{\\"name == #quot;key 0#quot;\\"}\\n    n2{{\\"wait for Approved\\"}}\\n    n3[\\"write<br/><small>may stay, idempotent</small>\\"]\\n    n4([undone and refused])\\n    n5([completed])\\n    n0 --> n1\\n    n1 --> n2\\n    n1 -->|\\"else\\"| n3\\n    n2 --> n3\\n    n3 -.->|\\"refused\\"| n4\\n    n3 --> n5\\n","values":{"input":{"object":{"known":{"account":{"integer":[0,4294967295]},"name":{"text":null}},"required":[["account"],["name"]]}},"outputs":{"write":"null"},"signals":{"Approved":"null"},"keys":{},"started":{"deadline":null,"fingerprint":12037526519278974498,"rules":1,"saga":"deposit","version":1},"parameters":["account","name"],"labels":[],"is_coded":false,"signal_notes":{"Approved":{"remind":null,"two_people":false,"matching":null,"docs":[["",""]]}},"step_notes":{},"lasting":{},"approvals":[],"success_edges":[5],"exact_shapes":{"input":{"object":[{"name":"account","shape":{"integer":[0,4294967295]},"presence":"required"},{"name":"name","shape":{"text":null},"presence":"required"}]},"outputs":{"write":"null"},"signals":{"Approved":"null"}}}}
order	1	d6549555f0549a4a	{"saga":"order","version":1,"owner":"billing","nodes":[{"shape":"start","text":"order v1"},{"shape":"step","text":"write"},{"shape":"refused","text":"undone and refused"},{"shape":"branch","text":"waits"},{"shape":"wait","text":"wait for Approved"},{"shape":"completed","text":"completed"}],"edges":[{"from":0,"to":1,"refused":false,"label":""},{"from":1,"to":2,"refused":true,"label":""},{"from":1,"to":3,"refused":false,"label":""},{"from":3,"to":4,"refused":false,"label":""},{"from":3,"to":5,"refused":false,"label":"else"},{"from":4,"to":5,"refused":false,"label":""}],"steps":[{"step":"write","reversibility":"kept","idempotency":"idempotent","verifiable":false,"retriable":false,"child":false,"two_people":false,"owner":null,"redacted":[],"masked":false}],"redacts":false,"mermaid":"flowchart TD\\n    n0([order v1])\\n    n1[\\"write<br/><small>may stay, idempotent</small>\\"]\\n    n2([undone and refused])\\n    n3{\\"waits\\"}\\n    n4{{\\"wait for Approved\\"}}\\n    n5([completed])\\n    n0 --> n1\\n    n1 -.->|\\"refused\\"| n2\\n    n1 --> n3\\n    n3 --> n4\\n    n3 -->|\\"else\\"| n5\\n    n4 --> n5\\n","values":{"input":{"object":{"known":{"waits":"bool"},"required":[["waits"]]}},"outputs":{"write":"null"},"signals":{"Approved":"null"},"keys":{},"started":{"deadline":null,"fingerprint":15444133218497108554,"rules":1,"saga":"order","version":1},"parameters":["waits"],"labels":[],"is_coded":false,"signal_notes":{"Approved":{"remind":null,"two_people":false,"matching":null,"docs":[["",""]]}},"step_notes":{},"lasting":{},"approvals":[],"success_edges":[2],"exact_shapes":{"input":{"object":[{"name":"waits","shape":"bool","presence":"required"}]},"outputs":{"write":"null"},"signals":{"Approved":"null"}}}}
payout	1	617b6fb96284fe8e	{"saga":"payout","version":1,"owner":"billing","nodes":[{"shape":"start","text":"payout v1"},{"shape":"step","text":"transfer"},{"shape":"refused","text":"undone and refused"},{"shape":"completed","text":"completed"}],"edges":[{"from":0,"to":1,"refused":false,"label":""},{"from":1,"to":2,"refused":true,"label":""},{"from":1,"to":3,"refused":false,"label":""}],"steps":[{"step":"transfer","reversibility":"kept","idempotency":"idempotent","verifiable":false,"retriable":false,"child":false,"two_people":false,"owner":null,"redacted":[],"masked":false}],"redacts":false,"mermaid":"flowchart TD\\n    n0([payout v1])\\n    n1[\\"transfer<br/><small>may stay, idempotent</small>\\"]\\n    n2([undone and refused])\\n    n3([completed])\\n    n0 --> n1\\n    n1 -.->|\\"refused\\"| n2\\n    n1 --> n3\\n","values":{"input":{"object":{"known":{"name":{"text":null}},"required":[["name"]]}},"outputs":{"transfer":"null"},"signals":{},"keys":{},"started":{"deadline":null,"fingerprint":7024330885826936462,"rules":1,"saga":"payout","version":1},"parameters":["name"],"labels":[],"is_coded":false,"signal_notes":{},"step_notes":{"transfer":{"has_worth":false,"two_people_above":null,"link":null}},"lasting":{},"approvals":[],"success_edges":[2],"exact_shapes":{"input":{"object":[{"name":"name","shape":{"text":null},"presence":"required"}]},"outputs":{"transfer":"null"},"signals":{}}}}
\.


--
-- Data for Name: saga_inbox; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_inbox (run, number, at, kind, name, review, body, sent_by, note, once, taken, turn_of) FROM stdin;
\.


--
-- Data for Name: saga_journal; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_journal (run, sequence, at, kind, call, step, body) FROM stdin;
01a2d2fa-7afb-71d8-be92-d1d494e5cd19	1	2027-01-01 00:00:05+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226f72646572222c2276657273696f6e223a312c2266696e6765727072696e74223a31353434343133333231383439373130383535342c22696e70757473223a227b5c2277616974735c223a66616c73657d222c2272756c6573223a317d7d
01a2d2fa-7afb-71d8-be92-d1d494e5cd19	2	2027-01-01 00:00:05+00	step_intended	0	write	\\x7b22737465705f696e74656e646564223a7b2263616c6c223a302c2273746570223a227772697465222c22696e70757473223a227b5c226e616d655c223a5c226f726465725c227d222c22776f726b6572223a22776f726b65722f30316132643266612d376164652d373535652d623963632d383731663566633339653535227d7d
01a2d2fa-7afb-71d8-be92-d1d494e5cd19	3	2027-01-01 00:00:05+00	step_done	0	write	\\x7b22737465705f646f6e65223a7b2263616c6c223a302c226f7574707574223a226e756c6c222c226279223a227265706c79227d7d
01a2d2fa-7afb-71d8-be92-d1d494e5cd19	4	2027-01-01 00:00:05+00	ended	\N	\N	\\x7b22656e646564223a7b22656e64223a7b22636f6d706c65746564223a7b226f7574707574223a226e756c6c227d7d7d7d
01a2d2fa-7b01-73c6-b2ed-3efb706ab73f	1	2027-01-01 00:00:05+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226f72646572222c2276657273696f6e223a312c2266696e6765727072696e74223a31353434343133333231383439373130383535342c22696e70757473223a227b5c2277616974735c223a747275657d222c2272756c6573223a317d7d
01a2d2fa-7b01-73c6-b2ed-3efb706ab73f	2	2027-01-01 00:00:05+00	step_intended	0	write	\\x7b22737465705f696e74656e646564223a7b2263616c6c223a302c2273746570223a227772697465222c22696e70757473223a227b5c226e616d655c223a5c226f726465725c227d222c22776f726b6572223a22776f726b65722f30316132643266612d376164652d373535652d623963632d383731663566633339653535227d7d
01a2d2fa-7b05-756a-bf6f-540df20ddda4	1	2027-01-01 00:00:05+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920305c227d222c2272756c6573223a317d7d
01a2d2fa-7b01-73c6-b2ed-3efb706ab73f	3	2027-01-01 00:00:05+00	step_done	0	write	\\x7b22737465705f646f6e65223a7b2263616c6c223a302c226f7574707574223a226e756c6c222c226279223a227265706c79227d7d
01a2d2fa-7b01-73c6-b2ed-3efb706ab73f	4	2027-01-01 00:00:05+00	wait_started	1	\N	\\x7b22776169745f73746172746564223a7b2263616c6c223a312c2277616974223a7b227369676e616c223a7b226e616d65223a22417070726f766564227d7d7d7d
01a2d2fa-7b06-77e4-ac3c-c301fe65f191	1	2027-01-01 00:00:05+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420305c227d222c2272756c6573223a317d7d
01a2d2fa-7b06-77e4-ac3c-c301fe65f191	2	2027-01-01 00:00:05+00	step_intended	0	transfer	\\x7b22737465705f696e74656e646564223a7b2263616c6c223a302c2273746570223a227472616e73666572222c22696e70757473223a227b5c226e616d655c223a5c226c696d697420305c227d222c22776f726b6572223a22776f726b65722f30316132643266612d376164652d373535652d623963632d383731663566633339653535227d7d
01a2d2fa-7b15-7199-b9ab-aadf44f0326c	1	2027-01-01 00:00:05+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520305c227d222c2272756c6573223a317d7d
01a2d2fa-7b05-756a-bf6f-540df20ddda4	2	2027-01-01 00:00:05+00	wait_started	0	\N	\\x7b22776169745f73746172746564223a7b2263616c6c223a302c2277616974223a7b227369676e616c223a7b226e616d65223a22417070726f766564227d7d7d7d
01a2d2fa-7d0e-723e-a578-812d7b3420dd	1	2027-01-01 00:00:05.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920315c227d222c2272756c6573223a317d7d
01a2d2fa-7d1a-722a-80e4-4c0d77bfb63e	1	2027-01-01 00:00:05.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420315c227d222c2272756c6573223a317d7d
01a2d2fa-7d1c-71a6-9446-78bbd062eafb	1	2027-01-01 00:00:05.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520315c227d222c2272756c6573223a317d7d
01a2d2fa-7f12-7199-a95a-8eb0d77217fd	1	2027-01-01 00:00:06+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920325c227d222c2272756c6573223a317d7d
01a2d2fa-7f18-726d-94ae-247851825dfe	1	2027-01-01 00:00:06+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420325c227d222c2272756c6573223a317d7d
01a2d2fa-7f1a-753b-924a-d10d939c2b23	1	2027-01-01 00:00:06+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520325c227d222c2272756c6573223a317d7d
01a2d2fa-8112-7658-be7f-737f51bebbb3	1	2027-01-01 00:00:06.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920335c227d222c2272756c6573223a317d7d
01a2d2fa-8118-74ad-8e3e-144621c15114	1	2027-01-01 00:00:06.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420335c227d222c2272756c6573223a317d7d
01a2d2fa-811b-74e0-81db-fb08fbd3c8f8	1	2027-01-01 00:00:06.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520335c227d222c2272756c6573223a317d7d
01a2d2fa-8313-75c7-b893-47ab9f217042	1	2027-01-01 00:00:07+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920345c227d222c2272756c6573223a317d7d
01a2d2fa-8319-72a8-8682-dd923fd5b8cf	1	2027-01-01 00:00:07+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420345c227d222c2272756c6573223a317d7d
01a2d2fa-831c-7650-9ab0-9c92a31fdce8	1	2027-01-01 00:00:07+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520345c227d222c2272756c6573223a317d7d
01a2d2fa-8513-710b-a86f-401b194e6dd0	1	2027-01-01 00:00:07.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920355c227d222c2272756c6573223a317d7d
01a2d2fa-8519-7435-adb0-17fac53c812b	1	2027-01-01 00:00:07.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420355c227d222c2272756c6573223a317d7d
01a2d2fa-851b-72ab-9c90-edcd9b22dcf7	1	2027-01-01 00:00:07.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520355c227d222c2272756c6573223a317d7d
01a2d2fa-8713-7276-bc7c-9b14159f3c38	1	2027-01-01 00:00:08+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920365c227d222c2272756c6573223a317d7d
01a2d2fa-877d-771a-971b-57ef9030b528	1	2027-01-01 00:00:08+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420365c227d222c2272756c6573223a317d7d
01a2d2fa-8781-7166-967a-671da317650d	1	2027-01-01 00:00:08+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520365c227d222c2272756c6573223a317d7d
01a2d2fa-897b-731e-9833-831478f99ae8	1	2027-01-01 00:00:08.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920375c227d222c2272756c6573223a317d7d
01a2d2fa-8980-77e4-830d-fb41123c86dc	1	2027-01-01 00:00:08.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420375c227d222c2272756c6573223a317d7d
01a2d2fa-8982-71e5-a4da-8ba60a70b961	1	2027-01-01 00:00:08.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520375c227d222c2272756c6573223a317d7d
01a2d2fa-8b79-751d-88e5-2bc967f2fcf8	1	2027-01-01 00:00:09+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920385c227d222c2272756c6573223a317d7d
01a2d2fa-8b7f-7197-b423-b5a83a2d777e	1	2027-01-01 00:00:09+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420385c227d222c2272756c6573223a317d7d
01a2d2fa-8b81-726a-9df8-30fc85ed4f16	1	2027-01-01 00:00:09+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520385c227d222c2272756c6573223a317d7d
01a2d2fa-8d78-7608-9702-1c86e12c1460	1	2027-01-01 00:00:09.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226465706f736974222c2276657273696f6e223a312c2266696e6765727072696e74223a31323033373532363531393237383937343439382c22696e70757473223a227b5c226163636f756e745c223a372c5c226e616d655c223a5c226b657920395c227d222c2272756c6573223a317d7d
01a2d2fa-8d7f-7701-896c-b471db9d954d	1	2027-01-01 00:00:09.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a227061796f7574222c2276657273696f6e223a312c2266696e6765727072696e74223a373032343333303838353832363933363436322c22696e70757473223a227b5c226e616d655c223a5c226c696d697420395c227d222c2272756c6573223a317d7d
01a2d2fa-8d80-7199-a648-f7ea75fd81e6	1	2027-01-01 00:00:09.5+00	started	\N	\N	\\x7b2273746172746564223a7b2273616761223a226578706f7274222c2276657273696f6e223a312c2266696e6765727072696e74223a31373234303132343739353633383537373333382c22696e70757473223a227b5c226e616d655c223a5c2264756520395c227d222c2272756c6573223a317d7d
\.


--
-- Data for Name: saga_migrations; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_migrations (number, name, applied) FROM stdin;
1	first	2027-01-01 20:39:20.472439+00
2	operators	2027-01-01 20:39:20.484781+00
3	cheaper_commits	2027-01-01 20:39:20.48675+00
4	figures	2027-01-01 20:39:20.487674+00
5	dead_letters	2027-01-01 20:39:20.490762+00
6	ways_to_start	2027-01-01 20:39:20.525855+00
7	registers	2027-01-01 20:39:20.52863+00
8	retention	2027-01-01 20:39:20.53345+00
9	commit_as_owner	2027-01-01 20:39:20.534005+00
10	message_runs	2027-01-01 20:39:20.534369+00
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
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba	01a2d2fa-7b05-756a-bf6f-540df20ddda4
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761609500000 01a2d2fa-8d78-7608-9702-1c86e12c1460	01a2d2fa-8d78-7608-9702-1c86e12c1460
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761605500000 01a2d2fa-7d0e-723e-a578-812d7b3420dd	01a2d2fa-7d0e-723e-a578-812d7b3420dd
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761606000000 01a2d2fa-7f12-7199-a95a-8eb0d77217fd	01a2d2fa-7f12-7199-a95a-8eb0d77217fd
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761606500000 01a2d2fa-8112-7658-be7f-737f51bebbb3	01a2d2fa-8112-7658-be7f-737f51bebbb3
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761607000000 01a2d2fa-8313-75c7-b893-47ab9f217042	01a2d2fa-8313-75c7-b893-47ab9f217042
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761607500000 01a2d2fa-8513-710b-a86f-401b194e6dd0	01a2d2fa-8513-710b-a86f-401b194e6dd0
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761608000000 01a2d2fa-8713-7276-bc7c-9b14159f3c38	01a2d2fa-8713-7276-bc7c-9b14159f3c38
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761608500000 01a2d2fa-897b-731e-9833-831478f99ae8	01a2d2fa-897b-731e-9833-831478f99ae8
alone 6df6772117543571fd3d2e890e4a357268e62a235708243a92a4887bcb9a9eba 00001798761609000000 01a2d2fa-8b79-751d-88e5-2bc967f2fcf8	01a2d2fa-8b79-751d-88e5-2bc967f2fcf8
limit bank	{"shares":{"worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55":{"usage":{"under_way":1,"recent":0,"waiting":[0,9]},"at":1798761609500164,"served":2,"is_lost":false}},"turn":2}
\.


--
-- Data for Name: saga_reviews; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_reviews (run, review, saga, call, step, reason, owner, last, first, actions, opened, requested_by, requested_at, decision, settled_by, settled_at, notify_at, notify_tries, level) FROM stdin;
\.


--
-- Data for Name: saga_runs; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims, quarantined, quarantined_as, created, updated) FROM stdin;
01a2d2fa-7afb-71d8-be92-d1d494e5cd19		ended	order	1	d6549555f0549a4a	610016202154c9ebb723699b3a902b2c04d042679e1b4bc4e503d1d67aab002f	billing	completed	\N	\N	\N	f	\N	4	0	1	\N	\N	0	\N	\N	2027-01-01 00:00:05+00	2027-01-01 00:00:05+00
01a2d2fa-7b01-73c6-b2ed-3efb706ab73f		waiting	order	1	d6549555f0549a4a	2a567b5be60db791442e56ee2e9e5f71b50cd932d18646ffc28470fad45aeb83	billing	waiting	\N	waits for the signal Approved	\N	f	\N	4	0	1	\N	\N	0	\N	\N	2027-01-01 00:00:05+00	2027-01-01 00:00:05+00
01a2d2fa-7b15-7199-b9ab-aadf44f0326c		due 0	export	1	ef413a28d770f8ba	01ac22f108f38ff4f6100cff130edccce727577f06edd04abf16068b080de583	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:05+00	0	\N	\N	2027-01-01 00:00:05+00	2027-01-01 00:00:05+00
01a2d2fa-7b05-756a-bf6f-540df20ddda4		key 0	deposit	1	a70de2977bf7b622	fa262ed66612d617675d15f50b49d6d2ca432b01fdde44179f75e87c707c9b55	billing	waiting	\N	waits for the signal Approved	\N	f	\N	2	0	1	\N	\N	0	\N	\N	2027-01-01 00:00:05+00	2027-01-01 00:00:05+00
01a2d2fa-7d1c-71a6-9446-78bbd062eafb		due 1	export	1	ef413a28d770f8ba	eeb486f9ad691237886975dc0fb05407ff9ab5ef5f29d8cbea7484530d204de0	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:05.5+00	0	\N	\N	2027-01-01 00:00:05.5+00	2027-01-01 00:00:05.5+00
01a2d2fa-7d0e-723e-a578-812d7b3420dd		key 1	deposit	1	a70de2977bf7b622	3a16f6cc9e8b630ff21ee8dd9336285fd50a9d5f6dfab86cddf4042c0fdfc518	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	2	\N	2027-01-01 00:00:10.005652+00	0	\N	\N	2027-01-01 00:00:05.5+00	2027-01-01 00:00:05.5+00
01a2d2fa-7f1a-753b-924a-d10d939c2b23		due 2	export	1	ef413a28d770f8ba	469263873d6d4a0d050208ba132833e14758c9641632df282e648cd06bf233e4	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:06+00	0	\N	\N	2027-01-01 00:00:06+00	2027-01-01 00:00:06+00
01a2d2fa-7f12-7199-a95a-8eb0d77217fd		key 2	deposit	1	a70de2977bf7b622	dcf656bb44cf608e7c790e5dc22a37bb2218bdcc7172a1b5b5f0fe3fe28f97aa	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:36.00427+00	0	\N	\N	2027-01-01 00:00:06+00	2027-01-01 00:00:06+00
01a2d2fa-7b06-77e4-ac3c-c301fe65f191		limit 0	payout	1	617b6fb96284fe8e	44eb3fd7bcd8e87cb0ebde6dd42f3e2101bccf527da56422347f2636c8966917	billing	running	transfer	is attempting transfer (attempt 1)	\N	f	\N	2	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:05+00	2027-01-01 00:00:05+00
01a2d2fa-8112-7658-be7f-737f51bebbb3		key 3	deposit	1	a70de2977bf7b622	640a04c9d3609a2734f56c202da6d9abc54f6235b2ff05bf38d551d0da95d935	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:36.503137+00	0	\N	\N	2027-01-01 00:00:06.5+00	2027-01-01 00:00:06.5+00
01a2d2fa-7d1a-722a-80e4-4c0d77bfb63e		limit 1	payout	1	617b6fb96284fe8e	d15fe843b84d6698358ad1f1e4cd8536fd43da0896b26b99da9e6a8bb5decd90	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:05.5+00	2027-01-01 00:00:05.5+00
01a2d2fa-7f18-726d-94ae-247851825dfe		limit 2	payout	1	617b6fb96284fe8e	81e6b186e508a5fc9f6cdddc957c09ccd0f8485024945bd81075894083ac847d	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:06+00	2027-01-01 00:00:06+00
01a2d2fa-811b-74e0-81db-fb08fbd3c8f8		due 3	export	1	ef413a28d770f8ba	51e86e1072a0177dc632fbc1c1a4bd8d514571981a4f7b05dbc85f886aeba229	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:06.5+00	0	\N	\N	2027-01-01 00:00:06.5+00	2027-01-01 00:00:06.5+00
01a2d2fa-831c-7650-9ab0-9c92a31fdce8		due 4	export	1	ef413a28d770f8ba	7c610b10c6b37daba7408ad74ac8c1a1970b95fff5ea542734f0170c1ed20cc9	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:07+00	0	\N	\N	2027-01-01 00:00:07+00	2027-01-01 00:00:07+00
01a2d2fa-8313-75c7-b893-47ab9f217042		key 4	deposit	1	a70de2977bf7b622	db3ea8f63844805746256367801459e5c4493faa7f8234933e12135984597f89	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:37.003963+00	0	\N	\N	2027-01-01 00:00:07+00	2027-01-01 00:00:07+00
01a2d2fa-851b-72ab-9c90-edcd9b22dcf7		due 5	export	1	ef413a28d770f8ba	789962cac67f775eddaf19d6cf644e9113b0b781ad362673782c3b3b56685a70	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:07.5+00	0	\N	\N	2027-01-01 00:00:07.5+00	2027-01-01 00:00:07.5+00
01a2d2fa-8513-710b-a86f-401b194e6dd0		key 5	deposit	1	a70de2977bf7b622	d7fbbc2efcd0fffc35b7652fe343562d918c149ffc5e80ffcd46f30cf18db5e8	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:37.504064+00	0	\N	\N	2027-01-01 00:00:07.5+00	2027-01-01 00:00:07.5+00
01a2d2fa-8781-7166-967a-671da317650d		due 6	export	1	ef413a28d770f8ba	ada73558e1cf28e8f9a581cda6ed0d8c8686f1a6be746d8a3eac5ef1da36f429	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:08+00	0	\N	\N	2027-01-01 00:00:08+00	2027-01-01 00:00:08+00
01a2d2fa-8713-7276-bc7c-9b14159f3c38		key 6	deposit	1	a70de2977bf7b622	49545a0339becb85395d04714040fb2a112db8fa4af20008ff8ab274d781b95e	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:38.004973+00	0	\N	\N	2027-01-01 00:00:08+00	2027-01-01 00:00:08+00
01a2d2fa-8118-74ad-8e3e-144621c15114		limit 3	payout	1	617b6fb96284fe8e	de0dbace74b6238a3b38d3fdb2e0f34e446ef56b88a02543468d6dc820026e78	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:06.5+00	2027-01-01 00:00:06.5+00
01a2d2fa-8319-72a8-8682-dd923fd5b8cf		limit 4	payout	1	617b6fb96284fe8e	718d56f90a50a2c3b0cd60a0a3d26c0001ef33bdaebc2d29483b7cd2f9cd4d24	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:07+00	2027-01-01 00:00:07+00
01a2d2fa-8519-7435-adb0-17fac53c812b		limit 5	payout	1	617b6fb96284fe8e	ac717d013cd77cc6b65da9372eed5f6795c6b12f829887f52eb2c69e1ac025bf	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:07.5+00	2027-01-01 00:00:07.5+00
01a2d2fa-877d-771a-971b-57ef9030b528		limit 6	payout	1	617b6fb96284fe8e	682bddc34eb75cfbf28c520d739afd0e43b13332d4cdf4f74df68f1c89503bf6	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:08+00	2027-01-01 00:00:08+00
01a2d2fa-8982-71e5-a4da-8ba60a70b961		due 7	export	1	ef413a28d770f8ba	b7c4056d7373a83f0136b84be6bae3255f42f6e41ead26b6a3c19fbdbd9c0b09	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:08.5+00	0	\N	\N	2027-01-01 00:00:08.5+00	2027-01-01 00:00:08.5+00
01a2d2fa-897b-731e-9833-831478f99ae8		key 7	deposit	1	a70de2977bf7b622	3f497aa03d28b3edc6161697f52af4e4f8c2e37d6f452d62bad1e9abc73a5d88	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:38.503583+00	0	\N	\N	2027-01-01 00:00:08.5+00	2027-01-01 00:00:08.5+00
01a2d2fa-8d7f-7701-896c-b471db9d954d		limit 9	payout	1	617b6fb96284fe8e	fd5d7a7cc638396c758cc95e73fb4b75017e8ba01f52c4865136576c219b6395	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:24.5+00	0	\N	\N	2027-01-01 00:00:09.5+00	2027-01-01 00:00:09.5+00
01a2d2fa-8980-77e4-830d-fb41123c86dc		limit 7	payout	1	617b6fb96284fe8e	5efdb09ec0e9f6f8c809ef51fe7ff1c22e00210d260e75dbdf817809f82da70e	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	0	\N	\N	2027-01-01 00:00:08.5+00	2027-01-01 00:00:08.5+00
01a2d2fa-8b81-726a-9df8-30fc85ed4f16		due 8	export	1	ef413a28d770f8ba	763d0f4371b6e507f0f479094ed9e3dcfcce366a6460eca10172934ea9b6f47b	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:09+00	0	\N	\N	2027-01-01 00:00:09+00	2027-01-01 00:00:09+00
01a2d2fa-8b79-751d-88e5-2bc967f2fcf8		key 8	deposit	1	a70de2977bf7b622	8d39af2033387933c1170b4172c177bf5287b5a870af20a85f1e48971f28d11f	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:39.003827+00	0	\N	\N	2027-01-01 00:00:09+00	2027-01-01 00:00:09+00
01a2d2fa-8b7f-7197-b423-b5a83a2d777e		limit 8	payout	1	617b6fb96284fe8e	2344e2ce1ef49ae367f4f03bfbdf06edd28f28a3bd37f2365e93095196dec98f	billing	waiting	\N	waits for its turn at the limit `bank`	\N	f	\N	1	0	1	worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:24+00	0	\N	\N	2027-01-01 00:00:09+00	2027-01-01 00:00:09+00
01a2d2fa-8d78-7608-9702-1c86e12c1460		key 9	deposit	1	a70de2977bf7b622	df9b01117b5135d316fd12d223882b456c18bf9541dc1fdcaf9b2c8cc8d7e760	billing	waiting	\N	waits for run 01a2d2fa-7b05-756a-bf6f-540df20ddda4, which has the same `account`	\N	f	\N	1	0	1	\N	2027-01-01 00:00:39.5052+00	0	\N	\N	2027-01-01 00:00:09.5+00	2027-01-01 00:00:09.5+00
01a2d2fa-8d80-7199-a648-f7ea75fd81e6		due 9	export	1	ef413a28d770f8ba	97b56680d8673118dc1182f3a8599f0f0e2498b93ebc45f4fddbeeaf39a6600f	billing	running	\N	\N	\N	f	\N	1	0	0	\N	2027-01-01 00:00:09.5+00	0	\N	\N	2027-01-01 00:00:09.5+00	2027-01-01 00:00:09.5+00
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
worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	deposit	1	a70de2977bf7b622
worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	order	1	d6549555f0549a4a
worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	payout	1	617b6fb96284fe8e
\.


--
-- Data for Name: saga_workers; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_workers (worker, until, gone, taken_over, waited) FROM stdin;
worker/01a2d2fa-7ade-755e-b9cc-871f5fc39e55	2027-01-01 00:00:23.5+00	f	0	00:00:00.496142
\.


--
-- Data for Name: saga_writers; Type: TABLE DATA; Schema: saga; Owner: -
--

COPY saga.saga_writers (writer, commits, seen) FROM stdin;
630418b7-01d0-4d33-968b-1ab1f50b0387	1	2027-01-01 20:39:20.568701+00
49ca0137-b4ae-4dfb-9ff6-2198e07f5d25	30	2027-01-01 20:39:25.364571+00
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
-- Name: saga_runs_leased; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_leased ON saga.saga_runs USING btree (worker) WHERE (worker IS NOT NULL);


--
-- Name: saga_runs_open; Type: INDEX; Schema: saga; Owner: -
--

CREATE INDEX saga_runs_open ON saga.saga_runs USING btree (saga, version, fingerprint) WHERE (NOT ended);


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


