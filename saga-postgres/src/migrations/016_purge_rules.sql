-- Makes `saga_is_removable` agree with `kernel/retention.rs` in saga-store. It also keeps the runs of an open recovery,
-- the first turn of an open endless saga, and a run whose open review has an unknown reason. No table is locked.

-- Returns whether an open recovery may list a run with these times as unguarded: see `LostPeriod::may_have_continued`.
-- It runs as its owner, because a role that purges runs need not have a privilege on the registers.
CREATE FUNCTION {schema}.saga_is_in_open_recovery(created timestamptz, updated timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    recovery   jsonb;
    lost_since timestamptz;
    lost_until timestamptz;
BEGIN
    -- The operator's reason may contain a NUL, which jsonb rejects.
    SELECT replace(g.value, E'\\u0000', E'\\u0020')::jsonb INTO recovery
    FROM {schema}.saga_registers g WHERE g.name = 'operator-state recovery latest';
    IF NOT FOUND OR recovery ->> 'finished' IS NOT NULL THEN
        RETURN false;
    END IF;
    lost_since := timestamptz 'epoch' + (recovery #>> '{lost,since}')::bigint * interval '1 microsecond';
    lost_until := timestamptz 'epoch' + (recovery #>> '{lost,until}')::bigint * interval '1 microsecond';
    -- Every worker knows of the recovery after ten seconds. If the register has lost its period, keep the run.
    RETURN coalesce(created <= lost_until + interval '10 seconds' AND updated > lost_since, true);
END $$;

-- Returns whether this is the first turn of an open endless saga. Every later turn has a `turn_began` entry.
CREATE FUNCTION {schema}.saga_is_first_turn(r {schema}.saga_runs) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
    open_turn uuid := {schema}.saga_open_turn_after(r);
BEGIN
    RETURN open_turn IS NOT NULL
    AND NOT EXISTS (SELECT FROM {schema}.saga_journal e WHERE e.run = r.run AND e.kind = 'turn_began')
    AND EXISTS (SELECT FROM {schema}.saga_journal e WHERE e.run = open_turn AND e.kind = 'turn_began');
END $$;

-- Roles that could purge before must still be able to, even if functions are private by default.
GRANT EXECUTE ON FUNCTION {schema}.saga_is_in_open_recovery, {schema}.saga_is_first_turn TO PUBLIC;

-- Returns whether the run has ended and nothing needs it any more, so that it can be purged.
CREATE OR REPLACE FUNCTION {schema}.saga_is_removable(r {schema}.saga_runs) RETURNS boolean LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET jit = off AS $$
BEGIN
    RETURN r.ended
    AND NOT {schema}.saga_is_in_open_recovery(r.created, r.updated)
    -- Callers keep the ID that the start returned.
    AND NOT {schema}.saga_is_first_turn(r)
    -- An open review is about a discrepancy. One whose reason is unknown may be, too.
    AND NOT EXISTS (
        SELECT FROM {schema}.saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason NOT IN (
            'unknown_outcome', 'undo_failed', 'undo_refused', 'forward_exhausted', 'crash_loop', 'journal_broken',
            'definition_missing', 'answer_wanted'))
    -- An open run uses its blobs.
    AND NOT EXISTS (
        SELECT FROM {schema}.saga_journal e
        WHERE e.kind = 'uses_blobs' AND string_to_array(encode(e.body, 'escape'), '"') @> ARRAY[r.run::text]
            AND (SELECT NOT u.ended FROM {schema}.saga_runs u WHERE u.run = e.run))
    -- A later turn is open, and `ask_once` may still read an answer from this turn. Items consumed before this run was
    -- created were inherited from a deleted turn, and do not count.
    AND NOT ({schema}.saga_open_turn_after(r) IS NOT NULL
        AND EXISTS (SELECT FROM {schema}.saga_inbox i WHERE i.run = r.run AND i.turn_of IS NOT NULL AND i.taken >= r.created)
        AND EXISTS (SELECT FROM {schema}.saga_journal e WHERE e.run = r.run AND e.kind = 'request_answered'))
    AND NOT EXISTS (
        WITH RECURSIVE ancestors (run) AS (
            SELECT {schema}.saga_parent(r.run)
            UNION
            SELECT {schema}.saga_parent(a.run) FROM ancestors a WHERE a.run IS NOT NULL)
        SELECT FROM ancestors a WHERE (SELECT NOT p.ended FROM {schema}.saga_runs p WHERE p.run = a.run))
    -- The key of a child starts with the parent ID and a colon. A detached run has such a key too, but no parent.
    AND NOT EXISTS (
        WITH RECURSIVE descendants (run, ended) AS (
            SELECT r.run, true
            UNION
            SELECT c.run, c.ended FROM descendants p, LATERAL (
                SELECT k.run, k.ended FROM {schema}.saga_runs k
                WHERE k.tenant = r.tenant AND k.key > p.run || ':' AND k.key < p.run || ';' OFFSET 0) c
            WHERE {schema}.saga_parent(c.run) = p.run)
        SELECT FROM descendants d WHERE NOT d.ended);
END $$;
