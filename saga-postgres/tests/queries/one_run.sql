-- The journal of one run, in order.
SELECT j.sequence, j.at, j.kind, j.step, convert_from(j.body, 'UTF8') AS entry
FROM saga.saga_runs r
JOIN saga.saga_journal j ON j.run = r.run
WHERE r.tenant = '' AND r.key = 'order-1'
ORDER BY j.sequence;
