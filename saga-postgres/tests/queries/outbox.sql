-- Undelivered messages by topic: the oldest, the highest number of attempts, and the number of dead letters.
SELECT topic, count(*) AS messages, min(written) AS oldest, max(attempts) AS most_tries, count(*) FILTER (WHERE dead) AS dead
FROM (SELECT topic, written, attempts, false AS dead FROM saga.saga_outbox
      UNION ALL SELECT topic, written, attempts, true FROM saga.saga_dead_letters) m
GROUP BY topic
ORDER BY oldest;
