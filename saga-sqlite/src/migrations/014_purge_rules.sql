-- Makes `saga_removable_runs` agree with `kernel/retention.rs` in saga-store. It also keeps the runs of an open recovery,
-- the first turn of an open endless saga, and a run whose open review has an unknown reason.
DROP VIEW IF EXISTS saga_removable_runs;

-- Ended runs that nothing needs any more. The key of a child starts with the parent ID and a colon. A detached run has
-- such a key too, but its first entry names no parent.
CREATE VIEW saga_removable_runs AS
SELECT r.run, r.created, r.updated FROM saga_runs r
WHERE r.ended = 1
    -- An open recovery may list it as unguarded: see `LostPeriod::may_have_continued`. Every worker knows of the recovery
    -- after ten seconds. If the register has lost its period, keep the run.
    AND NOT EXISTS (
        SELECT 1 FROM saga_registers g
        WHERE g.name = 'operator-state recovery latest' AND json_extract(g.value, '$.finished') IS NULL
            AND coalesce(r.created <= json_extract(g.value, '$.lost.until') + 10000000
                AND r.updated > json_extract(g.value, '$.lost.since'), 1))
    -- It is the first turn of an open endless saga, whose ID callers keep. Every later turn has a `turn_began` entry.
    AND NOT (substr(r.key, -37) = '#' || r.run
        AND NOT EXISTS (SELECT 1 FROM saga_journal e WHERE e.run = r.run AND e.kind = 'turn_began')
        AND EXISTS (SELECT 1 FROM saga_runs t CROSS JOIN saga_journal e ON e.run = t.run AND e.kind = 'turn_began'
                    WHERE t.tenant = r.tenant AND t.key = substr(r.key, 1, length(r.key) - 37) AND t.ended = 0))
    -- An open review is about a discrepancy. One whose reason is unknown may be, too.
    AND NOT EXISTS (
        SELECT 1 FROM saga_reviews v WHERE v.run = r.run AND v.settled_at IS NULL AND v.reason NOT IN (
            'unknown_outcome', 'undo_failed', 'undo_refused', 'forward_exhausted', 'crash_loop', 'journal_broken',
            'definition_missing', 'answer_wanted'))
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
