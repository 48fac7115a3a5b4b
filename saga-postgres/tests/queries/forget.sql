-- Deletes up to 1,000 runs that ended over 90 days ago and that nothing needs. This frees their keys, unless the key
-- policy remembers them. The condition on `created` is redundant, but that column is indexed.
BEGIN ISOLATION LEVEL READ COMMITTED;
CREATE TEMPORARY TABLE old_runs ON COMMIT DROP AS
SELECT run FROM saga.saga_runs r
WHERE ended AND created < now() - interval '90 days' AND updated < now() - interval '90 days'
    AND saga.saga_is_removable(r)
ORDER BY created LIMIT 1000 FOR UPDATE SKIP LOCKED;
-- Checks again: a discrepancy review may have opened before its run was locked.
DELETE FROM saga.saga_runs r WHERE run = ANY(ARRAY(TABLE old_runs)) AND saga.saga_is_removable(r);
COMMIT;
