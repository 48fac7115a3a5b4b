-- Overdue runs, oldest first. A delay longer than a poll or a lease means too few workers, or none with that saga.
SELECT saga, version, run, tenant, key, state, step, clock_timestamp() - due AS late_by
FROM saga.saga_runs
WHERE due < clock_timestamp() - interval '30 seconds'
ORDER BY due
LIMIT 20;
