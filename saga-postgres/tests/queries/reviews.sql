-- Open reviews, oldest first: owner, age and reason.
SELECT v.owner, clock_timestamp() - v.opened AS age, v.reason, v.saga, v.step, r.tenant, r.key, v.run, v.review,
       v.last::json ->> 'message' AS last_answer, v.requested_by
FROM saga.saga_reviews v
JOIN saga.saga_runs r ON r.run = v.run
WHERE v.settled_at IS NULL
ORDER BY v.opened;
