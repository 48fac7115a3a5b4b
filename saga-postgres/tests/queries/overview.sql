-- Open runs by saga and state, with the oldest of each group and the number that are waiting for a worker.
SELECT saga, version, state, count(*) AS runs, min(created) AS oldest,
       count(*) FILTER (WHERE worker IS NULL AND due <= clock_timestamp()) AS due_without_worker
FROM saga.saga_runs
WHERE NOT ended
GROUP BY saga, version, state
ORDER BY runs DESC;
