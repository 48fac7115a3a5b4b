-- For finding the runs that use blobs of other runs. They are rare, so all of them can be scanned.
CREATE INDEX saga_journal_uses_blobs ON saga_journal (run) WHERE kind = 'uses_blobs';

-- Ended runs that nothing needs any more. The key of a child starts with the parent ID and a colon. A detached run has
-- such a key too, but its first entry names no parent.
CREATE VIEW saga_removable_runs AS
SELECT r.run, r.created, r.updated FROM saga_runs r
WHERE r.ended = 1
    AND NOT EXISTS (SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason = 'discrepancy')
    -- An open run uses its blobs.
    AND r.run NOT IN (
        SELECT owner.value FROM saga_journal e INDEXED BY saga_journal_uses_blobs CROSS JOIN saga_runs u ON u.run = e.run,
            json_each(iif(json_valid(CAST(e.body AS TEXT)), CAST(e.body AS TEXT), '{}'), '$.uses_blobs.owners') owner
        WHERE e.kind = 'uses_blobs' AND u.ended = 0 AND owner.value IS NOT NULL)
    -- A later turn is open, and `ask_once` may still read an answer from this turn. Items consumed before this run was
    -- created were inherited from a deleted turn, and do not count.
    AND NOT (substr(r.key, -37) = '#' || r.run
        AND EXISTS (SELECT 1 FROM saga_inbox i CROSS JOIN saga_runs t
                    WHERE i.run = r.run AND i.turn_of IS NOT NULL AND i.taken >= r.created
                        AND t.tenant = r.tenant AND t.key = substr(r.key, 1, length(r.key) - 37) AND t.ended = 0)
        AND EXISTS (SELECT 1 FROM saga_journal e WHERE e.run = r.run AND e.kind = 'request_answered'))
    AND NOT EXISTS (
        WITH RECURSIVE ancestors (run, key, ended) AS (
            SELECT r.run, r.key, r.ended
            UNION
            SELECT p.run, p.key, p.ended FROM ancestors c CROSS JOIN saga_runs p ON p.run = substr(c.key, 1, 36)
            WHERE p.run <> c.run AND EXISTS (SELECT 1 FROM saga_journal e WHERE e.run = c.run AND e.sequence = 1
                                             AND instr(e.body, CAST('"parent":{"run":"' || p.run AS BLOB))))
        SELECT 1 FROM ancestors WHERE ended = 0)
    AND NOT EXISTS (
        WITH RECURSIVE descendants (run, ended) AS (
            SELECT r.run, r.ended
            UNION
            SELECT c.run, c.ended FROM descendants p
            CROSS JOIN saga_runs c ON c.tenant = r.tenant AND c.key > p.run || ':' AND c.key < p.run || ';'
            WHERE EXISTS (SELECT 1 FROM saga_journal e WHERE e.run = c.run AND e.sequence = 1
                          AND instr(e.body, CAST('"parent":{"run":"' || p.run AS BLOB))))
        SELECT 1 FROM descendants WHERE ended = 0);

-- When a turn of an endless saga is deleted, its deduplication IDs move to the open turn. When a deletion frees the key
-- itself, the IDs stop applying to that key.
CREATE TRIGGER saga_ids_follow_their_key BEFORE DELETE ON saga_runs BEGIN
    UPDATE saga_inbox SET turn_of = NULL WHERE turn_of = old.tenant || char(10) || old.key;
    UPDATE saga_inbox SET run = t.run FROM saga_runs t
    WHERE saga_inbox.run = old.run AND saga_inbox.turn_of IS NOT NULL AND saga_inbox.taken IS NOT NULL
        AND substr(old.key, -37) = '#' || old.run
        AND t.tenant = old.tenant AND t.key = substr(old.key, 1, length(old.key) - 37) AND t.ended = 0;
END;

-- Earlier schemas kept deduplication IDs after their key was freed. Keep them only where a later turn holds the key.
UPDATE saga_inbox SET turn_of = NULL
WHERE turn_of IS NOT NULL AND NOT EXISTS (
    SELECT 1 FROM saga_runs t JOIN saga_journal e ON e.run = t.run AND e.sequence = 2 AND e.kind = 'turn_began'
    WHERE t.tenant = substr(turn_of, 1, instr(turn_of, char(10)) - 1) AND t.key = substr(turn_of, instr(turn_of, char(10)) + 1));

-- Earlier schemas also kept the deduplication IDs of signals that a rewind had discarded.
UPDATE saga_inbox SET once = NULL
WHERE once IS NOT NULL AND turn_of IS NULL AND (run, number) IN (
    SELECT s.run, json_extract(CAST(s.body AS TEXT), '$.signal_received.signal')
    FROM saga_runs r CROSS JOIN saga_journal b ON b.run = r.run AND b.kind = 'went_back'
    CROSS JOIN saga_journal s ON s.run = b.run AND s.sequence < b.sequence AND s.kind = 'signal_received'
    WHERE r.ended = 0 AND CASE WHEN json_valid(CAST(b.body AS TEXT)) AND json_valid(CAST(s.body AS TEXT))
                               THEN s.call >= json_extract(CAST(b.body AS TEXT), '$.went_back.to') END);
