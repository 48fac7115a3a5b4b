-- For finding the runs that use the blobs of a given run. Splitting the JSON at its quotes yields the owner IDs.
CREATE INDEX saga_journal_uses_blobs ON {schema}.saga_journal USING gin (string_to_array(encode(body, 'escape'), '"'))
    WHERE kind = 'uses_blobs';

-- Returns the parent ID from the first entry of a run. A payload cannot match the pattern, as its quotes are escaped.
CREATE FUNCTION {schema}.saga_parent(child uuid) RETURNS uuid LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT encode(substring(e.body FROM p.at + 17 FOR 36), 'escape')::uuid
            FROM {schema}.saga_journal e, position('"parent":{"run":"'::bytea IN e.body) p (at)
            WHERE e.run = child AND e.sequence = 1 AND p.at > 0);
END $$;

-- Returns the open turn of the same endless saga, if any. A turn that was continued has the key `<key>#<run ID>`.
CREATE FUNCTION {schema}.saga_open_turn_after(turn {schema}.saga_runs) RETURNS uuid LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF right(turn.key, 37) <> '#' || turn.run THEN
        RETURN NULL;
    END IF;
    RETURN (SELECT t.run FROM {schema}.saga_runs t WHERE t.tenant = turn.tenant AND t.key = left(turn.key, -37) AND NOT t.ended);
END $$;

-- Returns whether the run has ended and nothing needs it any more, so that it can be purged.
CREATE FUNCTION {schema}.saga_is_removable(r {schema}.saga_runs) RETURNS boolean LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET jit = off AS $$
BEGIN
    RETURN r.ended
    AND NOT EXISTS (SELECT FROM {schema}.saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = 'discrepancy')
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

-- When a turn of an endless saga is deleted, its deduplication IDs move to the open turn. When a deletion frees the key
-- itself, the IDs stop applying to that key. Runs as its owner, like a cascading delete.
CREATE FUNCTION {schema}.saga_hand_over_ids() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
    heir uuid := {schema}.saga_open_turn_after(OLD);
BEGIN
    IF heir IS NULL THEN
        UPDATE {schema}.saga_inbox SET turn_of = NULL WHERE turn_of = OLD.tenant || chr(10) || OLD.key;
    ELSE
        UPDATE {schema}.saga_inbox SET run = heir WHERE run = OLD.run AND turn_of IS NOT NULL;
    END IF;
    RETURN OLD;
END $$;
REVOKE ALL ON FUNCTION {schema}.saga_hand_over_ids() FROM PUBLIC;
CREATE TRIGGER saga_ids_follow_their_key BEFORE DELETE ON {schema}.saga_runs
    FOR EACH ROW EXECUTE FUNCTION {schema}.saga_hand_over_ids();

-- Earlier schemas kept deduplication IDs after their key was freed. Keep them only where a later turn holds the key.
UPDATE {schema}.saga_inbox i SET turn_of = NULL
WHERE i.turn_of IS NOT NULL AND NOT EXISTS (
    SELECT FROM {schema}.saga_runs t JOIN {schema}.saga_journal e ON e.run = t.run AND e.sequence = 2 AND e.kind = 'turn_began'
    WHERE t.tenant = split_part(i.turn_of, chr(10), 1) AND t.key = split_part(i.turn_of, chr(10), 2));
