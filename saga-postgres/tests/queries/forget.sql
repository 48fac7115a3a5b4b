-- Deletes runs that ended long ago and that nothing needs, a thousand at a time, with their keys: the same start would be
-- a new run. It also asks when a run began, because that has an index.
DELETE FROM saga.saga_runs
WHERE run IN (SELECT run FROM saga.saga_runs r
              WHERE ended AND created < now() - interval '90 days' AND updated < now() - interval '90 days'
                  AND saga.saga_is_removable(r)
              ORDER BY created LIMIT 1000);
