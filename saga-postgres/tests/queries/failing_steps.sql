-- The steps that are currently failing, across all open runs. A service that is down appears at the top.
SELECT r.saga, s.step, s.error, count(*) AS runs, sum(s.attempts) AS attempts
FROM saga.saga_runs r
JOIN saga.saga_steps s ON s.run = r.run
WHERE NOT r.ended AND s.status IN ('attempt failed', 'unknown')
GROUP BY r.saga, s.step, s.error
ORDER BY runs DESC;
