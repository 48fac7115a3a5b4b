-- Schedules. Updates compare-and-swap on `plan`, so two workers never start a run for the same scheduled time.
CREATE TABLE {schema}.saga_schedules (
    name      text COLLATE "C" NOT NULL PRIMARY KEY,
    saga      text NOT NULL,
    -- When a worker must next process the schedule. NULL while it is paused, and after its last scheduled time.
    due       timestamptz,
    -- A run whose end also makes the schedule due.
    waits_for uuid,
    -- JSON: the declaration, the backlog and the last run.
    plan      text NOT NULL
);
CREATE INDEX saga_schedules_due ON {schema}.saga_schedules (due) WHERE due IS NOT NULL;
CREATE INDEX saga_schedules_waiting ON {schema}.saga_schedules (waits_for) WHERE waits_for IS NOT NULL;
