-- Set on the items with a `once` when their turn of an endless saga ends: its tenant, a line break, and its key. Later turns find them by it.
ALTER TABLE {schema}.saga_inbox ADD COLUMN turn_of text COLLATE "C";
CREATE INDEX saga_inbox_earlier_turns ON {schema}.saga_inbox (turn_of, once) WHERE turn_of IS NOT NULL;
