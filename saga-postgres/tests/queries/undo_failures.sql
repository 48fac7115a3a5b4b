-- Effects whose undo failed, with the undo's error and the reason for undoing.
SELECT owner, saga, key, step, undo_error, cause, reference, opened
FROM saga.saga_compensation_failures
WHERE settled_at IS NULL
ORDER BY opened;
