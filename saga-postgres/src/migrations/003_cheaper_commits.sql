-- The foreign key cost one lookup per entry, a third of the cost of a commit. It is redundant, because one statement
-- writes both a run and its entries. A trigger replaces its cascading delete.
ALTER TABLE {schema}.saga_journal DROP CONSTRAINT saga_journal_run_fkey;

CREATE FUNCTION {schema}.saga_delete_journal() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM {schema}.saga_journal WHERE run = OLD.run;
    RETURN NULL;
END
$$;

CREATE TRIGGER saga_delete_journal AFTER DELETE ON {schema}.saga_runs
    FOR EACH ROW EXECUTE FUNCTION {schema}.saga_delete_journal();

-- Do not index `updated`: an update that changes any indexed column must write to every index of the table.
DROP INDEX {schema}.saga_runs_ended;
CREATE INDEX saga_runs_ended ON {schema}.saga_runs (created, run) WHERE ended;

-- Leave room on each page for new row versions: neighbouring runs are all updated several times in quick succession.
ALTER TABLE {schema}.saga_runs SET (fillfactor = 50);
