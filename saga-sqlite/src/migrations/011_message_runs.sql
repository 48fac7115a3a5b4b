-- The run whose step published the message, or NULL if it is not known. The run may have been purged since.
ALTER TABLE saga_outbox ADD COLUMN run TEXT;
ALTER TABLE saga_dead_letters ADD COLUMN run TEXT;
