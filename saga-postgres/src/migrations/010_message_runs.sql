-- The run whose step published the message, or NULL if it is not known. The run may have been purged since.
ALTER TABLE {schema}.saga_outbox ADD COLUMN run uuid;
ALTER TABLE {schema}.saga_dead_letters ADD COLUMN run uuid;
