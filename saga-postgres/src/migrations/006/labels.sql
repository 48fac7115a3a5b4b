-- Each label is a journal entry. Its `step` encodes the name, type and value so that text order matches value order.
CREATE INDEX saga_journal_labels ON {schema}.saga_journal (step COLLATE "C", run) WHERE kind = 'labelled';
