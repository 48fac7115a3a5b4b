-- A run has one entry for each label. Its `step` is the label's name, type and value, written so that values sort as texts.
CREATE INDEX saga_journal_labels ON {schema}.saga_journal (step COLLATE "C", run) WHERE kind = 'labelled';
