-- After a restore: each open run and its last recorded step, most recently updated first.
SELECT r.saga, r.tenant, r.key, r.run, r.state, r.updated,
       (SELECT j.step FROM saga.saga_journal j WHERE j.run = r.run AND j.call IS NOT NULL AND j.step IS NOT NULL
        ORDER BY j.sequence DESC LIMIT 1) AS last_step
FROM saga.saga_runs r
WHERE NOT r.ended
ORDER BY r.updated DESC;
