-- Versions with open runs, and the number of live workers for each. A version without open runs can be removed.
SELECT r.saga, r.version, r.fingerprint, count(*) AS open_runs,
       (SELECT count(*) FROM saga.saga_worker_definitions d JOIN saga.saga_workers w ON w.worker = d.worker
        WHERE d.saga = r.saga AND d.version = r.version AND d.fingerprint = r.fingerprint
          AND w.until > clock_timestamp()) AS workers
FROM saga.saga_runs r
WHERE NOT r.ended
GROUP BY r.saga, r.version, r.fingerprint
ORDER BY r.saga, r.version;
