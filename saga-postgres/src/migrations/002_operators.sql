-- As in migration 1, but replaces NUL with U+FFFD, because PostgreSQL text cannot contain NUL.
CREATE OR REPLACE FUNCTION {schema}.saga_text(body bytea, VARIADIC path text[]) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN replace(convert_from(body, 'UTF8'), '\u0000', '\ufffd')::json #>> path;
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;

-- The audit log. `hash` is the SHA-256 of the previous hash and `text`, which exposes a changed or deleted row.
CREATE TABLE {schema}.saga_audit (
    number  bigint      NOT NULL PRIMARY KEY,
    at      timestamptz NOT NULL,
    actor   text        COLLATE "C" NOT NULL,
    action  text        COLLATE "C" NOT NULL,
    -- Not a foreign key, because audit records outlive their runs.
    run     uuid,
    batch   uuid,
    refused boolean     NOT NULL,
    text    text        NOT NULL,
    hash    text        NOT NULL
);

CREATE INDEX saga_audit_run ON {schema}.saga_audit (run, number) WHERE run IS NOT NULL;
CREATE INDEX saga_audit_batch ON {schema}.saga_audit (batch, number) WHERE batch IS NOT NULL;
CREATE INDEX saga_audit_actor ON {schema}.saga_audit (actor, number);

-- A single row with the end of the hash chain. A writer locks it until it commits, so the chain cannot fork.
CREATE TABLE {schema}.saga_audit_end (
    one    boolean NOT NULL PRIMARY KEY DEFAULT true CHECK (one),
    number bigint  NOT NULL,
    hash   text    NOT NULL
);
INSERT INTO {schema}.saga_audit_end (number, hash) VALUES (0, '');

CREATE FUNCTION {schema}.saga_audit_is_only_added_to() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'the record of what people did is only added to';
END $$;
CREATE TRIGGER saga_audit_is_not_changed BEFORE UPDATE OR DELETE OR TRUNCATE ON {schema}.saga_audit
    FOR EACH STATEMENT EXECUTE FUNCTION {schema}.saga_audit_is_only_added_to();

-- The assignee of a review, and a proposed decision that awaits approval by a second person.
CREATE TABLE {schema}.saga_arranged (
    run             uuid        NOT NULL REFERENCES {schema}.saga_runs (run) ON DELETE CASCADE,
    review          bigint      NOT NULL,
    -- When the review was opened. This tells quarantine reviews apart, which all have the number 0.
    opened          timestamptz NOT NULL,
    assignee        text        COLLATE "C",
    proposed_by     text,
    proposed_at     timestamptz,
    proposed_action text,
    proposed_note   text,
    proposed        bytea,
    PRIMARY KEY (run, review)
);

-- Saga definitions, as registered by workers. `machine` holds the definition as JSON.
CREATE TABLE {schema}.saga_definitions (
    saga        text   COLLATE "C" NOT NULL,
    version     bigint NOT NULL,
    fingerprint text   COLLATE "C" NOT NULL,
    machine     text   NOT NULL,
    PRIMARY KEY (saga, version, fingerprint)
);

-- Paused saga versions. No worker claims their runs.
CREATE TABLE {schema}.saga_paused (
    saga      text        COLLATE "C" NOT NULL,
    version   bigint      NOT NULL,
    paused_by text        NOT NULL,
    at        timestamptz NOT NULL,
    why       text        NOT NULL,
    PRIMARY KEY (saga, version)
);

-- Batches: fixed lists of runs that are processed one by one. The result for each run is in saga_audit.
CREATE TABLE {schema}.saga_batches (
    batch      uuid        NOT NULL PRIMARY KEY,
    at         timestamptz NOT NULL,
    frozen_by  text        NOT NULL,
    why        text        NOT NULL,
    what       text        NOT NULL,
    -- JSON: pairs of a run ID and a review number, which may be null.
    items      text        NOT NULL,
    stopped_by text,
    stopped_at timestamptz
);

CREATE INDEX saga_batches_at ON {schema}.saga_batches (at, batch);

-- For purging ended runs after their retention period.
CREATE INDEX saga_runs_ended ON {schema}.saga_runs (updated, run) WHERE ended;
