-- Lets later turns of an endless saga detect duplicates. When a turn ends, this is set on each of its items that has a
-- deduplication ID (`once`). The value is the tenant, a newline and the run key.
ALTER TABLE {schema}.saga_inbox ADD COLUMN turn_of text COLLATE "C";
CREATE INDEX saga_inbox_earlier_turns ON {schema}.saga_inbox (turn_of, once) WHERE turn_of IS NOT NULL;
