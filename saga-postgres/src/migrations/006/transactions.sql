-- Staging tables for the starts, signals and cancels in an application transaction. A deferred trigger moves the rows
-- to the real tables at commit, so the open transaction locks no run and cannot block workers. No row outlives it.
CREATE UNLOGGED TABLE {schema}.saga_pending_runs (
    tenant       text    COLLATE "C" NOT NULL,
    key          text    COLLATE "C" NOT NULL,
    run          uuid    NOT NULL,
    saga         text    COLLATE "C" NOT NULL,
    version      bigint  NOT NULL,
    fingerprint  text    COLLATE "C" NOT NULL,
    input_digest text    NOT NULL,
    owner        text    NOT NULL,
    state        text    NOT NULL,
    why          text,
    -- The first entries of the journal.
    kinds        text[]  NOT NULL,
    bodies       bytea[] NOT NULL,
    steps        text[],
    -- The run is due at `due_at`, or `due_after` after the commit, whichever is later.
    due_at       timestamptz,
    due_after    interval NOT NULL,
    -- The commit time, if a test overrides the server clock.
    at           timestamptz,
    xact         xid8    NOT NULL,
    PRIMARY KEY (tenant, key)
);
CREATE INDEX saga_pending_runs_own ON {schema}.saga_pending_runs (xact);

CREATE UNLOGGED TABLE {schema}.saga_pending_items (
    xact    xid8   NOT NULL DEFAULT pg_current_xact_id(),
    number  bigint GENERATED ALWAYS AS IDENTITY,
    tenant  text   COLLATE "C" NOT NULL,
    key     text   COLLATE "C" NOT NULL,
    kind    text   NOT NULL,
    name    text,
    body    bytea  NOT NULL,
    sent_by text   NOT NULL,
    note    text   NOT NULL,
    once    text   COLLATE "C",
    at      timestamptz,
    PRIMARY KEY (xact, number)
);

-- Returns the run with this key, including one that the current transaction has staged.
CREATE FUNCTION {schema}.saga_find(tenant text, key text)
RETURNS TABLE (run uuid, saga text, version bigint, fingerprint text, input_digest text) LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    RETURN QUERY
    SELECT p.run, p.saga, p.version, p.fingerprint, p.input_digest FROM {schema}.saga_pending_runs p WHERE p.tenant = $1 AND p.key = $2
    UNION ALL
    SELECT r.run, r.saga, r.version, r.fingerprint, r.input_digest FROM {schema}.saga_runs r WHERE r.tenant = $1 AND r.key = $2
    LIMIT 1;
END $$;

-- Stages a run, unless its key is taken.
CREATE FUNCTION {schema}.saga_add_run(added {schema}.saga_pending_runs) RETURNS void LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF EXISTS (SELECT FROM {schema}.saga_find(added.tenant, added.key)) THEN
        RETURN;
    END IF;
    added.xact := pg_current_xact_id();
    -- Blocks while another open transaction starts the same key. If that transaction commits, its run wins.
    INSERT INTO {schema}.saga_pending_runs SELECT added.*;
    DELETE FROM {schema}.saga_pending_runs p USING {schema}.saga_runs r
    WHERE p.tenant = added.tenant AND p.key = added.key AND r.tenant = p.tenant AND r.key = p.key;
END $$;

-- Returns how a run responds to a signal or a cancel: accepted, repeated, already_unwinding, past_pivot, no_such_run,
-- or the state in which it ended.
CREATE FUNCTION {schema}.saga_answer(target {schema}.saga_runs, kind text, once text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN CASE
        WHEN target.run IS NULL THEN 'no_such_run'
        WHEN EXISTS (SELECT FROM {schema}.saga_inbox i WHERE i.run = target.run AND i.once = $3) THEN 'repeated'
        WHEN EXISTS (SELECT FROM {schema}.saga_inbox i WHERE i.turn_of = target.tenant || chr(10) || target.key AND i.once = $3) THEN 'repeated'
        WHEN target.ended THEN target.state
        WHEN $2 = 'signal' THEN 'accepted'
        WHEN target.state = 'unwinding' OR target.state = 'review'
            AND EXISTS (SELECT FROM {schema}.saga_journal e WHERE e.run = target.run AND e.kind = 'unwind_started') THEN 'already_unwinding'
        WHEN target.past_pivot THEN 'past_pivot'
        WHEN target.cancel IS NOT NULL THEN 'repeated'
        ELSE 'accepted'
    END;
END $$;

-- Replaced in 008/deduplication.sql.
CREATE FUNCTION {schema}.saga_add_item(tenant text, key text, kind text, name text, body bytea, sent_by text, note text, once text, at timestamptz)
RETURNS text LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    answer text := 'accepted';
BEGIN
    IF NOT EXISTS (SELECT FROM {schema}.saga_pending_runs p WHERE p.tenant = $1 AND p.key = $2) THEN
        answer := {schema}.saga_answer((SELECT r FROM {schema}.saga_runs r WHERE r.tenant = $1 AND r.key = $2), kind, once);
    END IF;
    IF answer = 'accepted' THEN
        INSERT INTO {schema}.saga_pending_items (tenant, key, kind, name, body, sent_by, note, once, at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9);
    END IF;
    RETURN CASE answer WHEN 'repeated' THEN 'accepted' ELSE answer END;
END $$;

CREATE FUNCTION {schema}.saga_commit_run(added {schema}.saga_pending_runs) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    stamp timestamptz := coalesce(added.at, clock_timestamp());
BEGIN
    INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, why, past_pivot, length, inbox_last, fence,
                                    claims, due, created, updated)
    VALUES (added.run, added.tenant, added.key, added.saga, added.version, added.fingerprint, added.input_digest, added.owner, added.state, added.why,
            false, cardinality(added.kinds), 0, 0, 0, greatest(added.due_at, stamp + added.due_after), stamp, stamp)
    ON CONFLICT (tenant, key) DO NOTHING;
    IF NOT FOUND THEN
        RAISE serialization_failure USING
            MESSAGE = format('somebody started a run with the key %L while this transaction was open: repeat the transaction', added.key);
    END IF;
    INSERT INTO {schema}.saga_journal (run, sequence, at, kind, step, body)
    SELECT added.run, e.sequence, stamp, e.kind, e.step, e.body FROM unnest(added.kinds, added.steps, added.bodies) WITH ORDINALITY e (kind, step, body, sequence);
END $$;

CREATE FUNCTION {schema}.saga_commit_item(item {schema}.saga_pending_items) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    target {schema}.saga_runs;
    answer text;
    stamp  timestamptz;
BEGIN
    SELECT * INTO target FROM {schema}.saga_runs r WHERE r.tenant = item.tenant AND r.key = item.key FOR UPDATE;
    answer := {schema}.saga_answer(target, item.kind, item.once);
    IF answer = 'repeated' THEN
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

-- The first call moves all rows of the transaction. It locks in the same order as workers: runs by ID, then new keys.
CREATE FUNCTION {schema}.saga_commit_pending() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    added {schema}.saga_pending_runs;
    item  {schema}.saga_pending_items;
BEGIN
    IF TG_TABLE_NAME = 'saga_pending_runs' THEN
        PERFORM FROM {schema}.saga_pending_runs p WHERE p.tenant = NEW.tenant AND p.key = NEW.key;
    ELSE
        PERFORM FROM {schema}.saga_pending_items p WHERE p.xact = NEW.xact AND p.number = NEW.number;
    END IF;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    PERFORM FROM {schema}.saga_runs r WHERE r.run = ANY(ARRAY(
        SELECT (SELECT t.run FROM {schema}.saga_runs t WHERE t.tenant = p.tenant AND t.key = p.key) FROM {schema}.saga_pending_items p WHERE p.xact = NEW.xact))
    ORDER BY r.run FOR UPDATE;
    FOR added IN WITH moved AS (DELETE FROM {schema}.saga_pending_runs p WHERE p.xact = NEW.xact RETURNING *) SELECT * FROM moved ORDER BY tenant, key LOOP
        PERFORM {schema}.saga_commit_run(added);
    END LOOP;
    FOR item IN WITH moved AS (DELETE FROM {schema}.saga_pending_items p WHERE p.xact = NEW.xact RETURNING *) SELECT * FROM moved ORDER BY number LOOP
        PERFORM {schema}.saga_commit_item(item);
    END LOOP;
    RETURN NULL;
END $$;

CREATE CONSTRAINT TRIGGER saga_commit_runs AFTER INSERT ON {schema}.saga_pending_runs
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION {schema}.saga_commit_pending();
CREATE CONSTRAINT TRIGGER saga_commit_items AFTER INSERT ON {schema}.saga_pending_items
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION {schema}.saga_commit_pending();
-- Fire even in a session that disables triggers for a bulk load.
ALTER TABLE {schema}.saga_pending_runs ENABLE ALWAYS TRIGGER saga_commit_runs;
ALTER TABLE {schema}.saga_pending_items ENABLE ALWAYS TRIGGER saga_commit_items;
