-- Schedules. A change compares `plan` with what it has read, so two workers never start the same time.
CREATE TABLE {schema}.saga_schedules (
    name      text COLLATE "C" NOT NULL PRIMARY KEY,
    saga      text NOT NULL,
    -- When a worker has to look at it next; NULL while it is paused, and after its last time.
    due       timestamptz,
    -- A worker also has to look when this run has ended.
    waits_for uuid,
    -- JSON: the declaration, the backlog and the last run.
    plan      text NOT NULL
);
CREATE INDEX saga_schedules_due ON {schema}.saga_schedules (due) WHERE due IS NOT NULL;
CREATE INDEX saga_schedules_waiting ON {schema}.saga_schedules (waits_for) WHERE waits_for IS NOT NULL;
