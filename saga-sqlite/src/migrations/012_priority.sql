-- high, normal or low. It copies the journal entry of kind prioritized. Adding the column does not rewrite the table.
ALTER TABLE saga_runs ADD COLUMN priority TEXT NOT NULL DEFAULT 'normal';
