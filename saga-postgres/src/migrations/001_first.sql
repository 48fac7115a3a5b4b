-- The initial schema. Later changes go in new migrations. `{schema}` is replaced with the configured schema name.

CREATE TABLE {schema}.saga_runs (
    run             uuid        NOT NULL PRIMARY KEY,
    -- Empty if the run has no tenant.
    tenant          text        COLLATE "C" NOT NULL,
    key             text        COLLATE "C" NOT NULL,
    saga            text        COLLATE "C" NOT NULL,
    version         bigint      NOT NULL CHECK (version BETWEEN 0 AND 4294967295),
    fingerprint     text        COLLATE "C" NOT NULL CHECK (fingerprint ~ '^[0-9a-f]{16}$'),
    input_digest    text        NOT NULL,
    -- The owner of the review that opens if the run is quarantined.
    owner           text        NOT NULL,
    state           text        COLLATE "C" NOT NULL CHECK (state IN
                        ('running', 'waiting', 'unwinding', 'review', 'completed', 'refused', 'cancelled', 'abandoned')),
    step            text,
    why             text,
    error           text,
    past_pivot      boolean     NOT NULL,
    -- The inbox number of the accepted cancel, if any.
    cancel          bigint,
    length          bigint      NOT NULL CHECK (length >= 0),
    inbox_last      bigint      NOT NULL CHECK (inbox_last >= 0),
    fence           bigint      NOT NULL CHECK (fence >= 0),
    worker          text        COLLATE "C",
    -- When the run is due or its lease expires. NULL if it has ended, or only waits for an inbox item.
    due             timestamptz,
    claims          bigint      NOT NULL CHECK (claims BETWEEN 0 AND 4294967295),
    quarantined     text,
    quarantined_as  text,
    created         timestamptz NOT NULL,
    updated         timestamptz NOT NULL,
    ended           boolean     NOT NULL GENERATED ALWAYS AS
                        (state IN ('completed', 'refused', 'cancelled', 'abandoned')) STORED,
    UNIQUE (tenant, key),
    -- The range that the library can decode: no infinity, and no year after 9999.
    CHECK (created BETWEEN '1970-01-01T00:00:00Z' AND '9999-12-31T23:59:59.999999Z'
           AND updated BETWEEN '1970-01-01T00:00:00Z' AND '9999-12-31T23:59:59.999999Z'
           AND (due IS NULL OR due BETWEEN '1970-01-01T00:00:00Z' AND '9999-12-31T23:59:59.999999Z'))
) WITH (fillfactor = 70);

-- For claims. Ended runs have no due time, so this index does not grow with the history.
CREATE INDEX saga_runs_runnable ON {schema}.saga_runs (saga, version, fingerprint, due, run) WHERE due IS NOT NULL;
-- For claiming round-robin across tenants, when more runs are due than one claim takes.
CREATE INDEX saga_runs_turns ON {schema}.saga_runs (saga, version, fingerprint, tenant, due, run) WHERE due IS NOT NULL;
-- For lease renewals.
CREATE INDEX saga_runs_leased ON {schema}.saga_runs (worker) WHERE worker IS NOT NULL;
-- For finding the open runs of a definition.
CREATE INDEX saga_runs_open ON {schema}.saga_runs (saga, version, fingerprint) WHERE NOT ended;
CREATE INDEX saga_runs_created ON {schema}.saga_runs (created, run);
CREATE INDEX saga_runs_aside ON {schema}.saga_runs (run) WHERE quarantined IS NOT NULL;

CREATE TABLE {schema}.saga_journal (
    run      uuid        NOT NULL REFERENCES {schema}.saga_runs (run) ON DELETE CASCADE,
    sequence bigint      NOT NULL,
    at       timestamptz NOT NULL,
    kind     text        NOT NULL,
    call     bigint,
    step     text,
    -- JSON, stored as bytes so that it is returned exactly as written.
    body     bytea       NOT NULL,
    PRIMARY KEY (run, sequence)
);

CREATE TABLE {schema}.saga_inbox (
    run     uuid        NOT NULL REFERENCES {schema}.saga_runs (run) ON DELETE CASCADE,
    number  bigint      NOT NULL,
    at      timestamptz NOT NULL,
    kind    text        NOT NULL CHECK (kind IN ('signal', 'cancel', 'child', 'parent', 'decision')),
    name    text,
    review  bigint,
    body    bytea       NOT NULL,
    sent_by text        NOT NULL,
    note    text        NOT NULL,
    once    text        COLLATE "C",
    -- When the run consumed the item, or NULL while it is pending.
    taken   timestamptz,
    PRIMARY KEY (run, number)
);

CREATE UNIQUE INDEX saga_inbox_once ON {schema}.saga_inbox (run, once) WHERE once IS NOT NULL;
CREATE INDEX saga_inbox_waiting ON {schema}.saga_inbox (run, number) WHERE taken IS NULL;

CREATE TABLE {schema}.saga_reviews (
    run          uuid        NOT NULL REFERENCES {schema}.saga_runs (run) ON DELETE CASCADE,
    review       bigint      NOT NULL CHECK (review BETWEEN 0 AND 4294967295),
    saga         text        NOT NULL,
    call         bigint,
    step         text,
    reason       text        NOT NULL,
    owner        text        NOT NULL,
    -- The most recent failure, as JSON: class, code, reference and message.
    last         text        NOT NULL,
    first        text,
    actions      text        NOT NULL,
    opened       timestamptz NOT NULL,
    requested_by text,
    requested_at timestamptz,
    decision     text,
    settled_by   text,
    settled_at   timestamptz,
    -- When to notify the owner next (NULL once notified), and the number of attempts so far.
    notify_at    timestamptz,
    notify_tries bigint      NOT NULL,
    PRIMARY KEY (run, review)
);

CREATE INDEX saga_reviews_opened ON {schema}.saga_reviews (opened, run, review);
CREATE INDEX saga_reviews_open ON {schema}.saga_reviews (opened, run, review) WHERE settled_at IS NULL;
CREATE INDEX saga_reviews_to_notify ON {schema}.saga_reviews (notify_at, run, review) WHERE notify_at IS NOT NULL;

-- A single row, used as a mutex. Claims that enforce tenant limits lock it until they commit.
CREATE TABLE {schema}.saga_turn (
    one boolean NOT NULL PRIMARY KEY DEFAULT true CHECK (one)
);
INSERT INTO {schema}.saga_turn DEFAULT VALUES;

CREATE TABLE {schema}.saga_workers (
    worker text        COLLATE "C" NOT NULL PRIMARY KEY,
    until  timestamptz NOT NULL,
    -- Set when the worker shuts down, so that a late renewal cannot revive it. `until` is then the shutdown time.
    gone   boolean     NOT NULL
);

-- A commit counter for each writing connection, which shows whether a commit succeeded if its response was lost.
CREATE TABLE {schema}.saga_writers (
    writer  uuid        NOT NULL PRIMARY KEY,
    commits bigint      NOT NULL,
    seen    timestamptz NOT NULL
) WITH (fillfactor = 10);

CREATE TABLE {schema}.saga_worker_definitions (
    worker      text   COLLATE "C" NOT NULL REFERENCES {schema}.saga_workers (worker) ON DELETE CASCADE,
    saga        text   COLLATE "C" NOT NULL,
    version     bigint NOT NULL,
    fingerprint text   COLLATE "C" NOT NULL,
    PRIMARY KEY (worker, saga, version, fingerprint)
);

-- Extracts the string at `path` from stored JSON. Returns NULL if the JSON cannot be parsed.
CREATE FUNCTION {schema}.saga_text(body bytea, VARIADIC path text[]) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN convert_from(body, 'UTF8')::json #>> path;
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END $$;

-- The latest status of each step that has an intent, and of each child that was started.
CREATE VIEW {schema}.saga_steps AS
SELECT i.run, i.call, i.step,
       CASE last.kind
           WHEN 'step_intended' THEN 'sent'
           WHEN 'attempt_started' THEN 'sent'
           WHEN 'attempt_failed' THEN 'attempt failed'
           -- A transactional step is rolled back with its attempt, so its outcome is known.
           WHEN 'attempt_lost' THEN CASE local.step WHEN 'true' THEN 'attempt failed' ELSE 'unknown' END
           WHEN 'attempt_interrupted' THEN CASE local.step WHEN 'true' THEN 'attempt failed' ELSE 'unknown' END
           WHEN 'looked' THEN 'looked up'
           WHEN 'step_done' THEN 'done'
           WHEN 'step_failed' THEN 'not applied'
           WHEN 'undone' THEN 'undone'
           WHEN 'kept' THEN 'kept'
           WHEN 'child_recalled' THEN 'recalled'
           WHEN 'child_reported' THEN 'reported'
       END AS status,
       1 + tries.forward AS attempts, tries.checks, tries.undos AS undo_attempts,
       {schema}.saga_text(failed.body, 'attempt_failed', 'report', 'message') AS error,
       {schema}.saga_text(failed.body, 'attempt_failed', 'report', 'reference') AS reference,
       i.at AS intended
FROM {schema}.saga_journal i
CROSS JOIN LATERAL (SELECT {schema}.saga_text(i.body, 'step_intended', 'transactional') AS step) local
CROSS JOIN LATERAL (
    SELECT e.kind FROM {schema}.saga_journal e
    WHERE e.run = i.run AND e.call = i.call AND e.kind IN
        ('step_intended', 'attempt_started', 'attempt_failed', 'attempt_lost', 'attempt_interrupted', 'looked', 'step_done',
         'step_failed', 'undone', 'kept', 'child_recalled', 'child_reported')
    ORDER BY e.sequence DESC LIMIT 1) last
CROSS JOIN LATERAL (
    SELECT count(*) FILTER (WHERE phase = 'forward') AS forward, count(*) FILTER (WHERE phase = 'check') AS checks,
           count(*) FILTER (WHERE phase = 'undo') AS undos
    FROM (SELECT {schema}.saga_text(e.body, 'attempt_started', 'phase') AS phase FROM {schema}.saga_journal e
          WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_started') begun) tries
LEFT JOIN LATERAL (
    SELECT e.body FROM {schema}.saga_journal e
    WHERE e.run = i.run AND e.call = i.call AND e.kind = 'attempt_failed' ORDER BY e.sequence DESC LIMIT 1) failed ON true
WHERE i.kind = 'step_intended';

-- Failed undos that need an operator, with the error of the undo and the reason for undoing.
CREATE VIEW {schema}.saga_compensation_failures AS
SELECT v.run, r.tenant, r.key, v.review, v.saga, v.call, v.step, v.reason, v.owner,
       {schema}.saga_text(convert_to(v.last, 'UTF8'), 'message') AS undo_error,
       {schema}.saga_text(convert_to(v.first, 'UTF8'), 'message') AS cause,
       {schema}.saga_text(convert_to(v.last, 'UTF8'), 'reference') AS reference,
       v.opened, v.requested_by, v.decision, v.settled_by, v.settled_at
FROM {schema}.saga_reviews v JOIN {schema}.saga_runs r ON r.run = v.run
WHERE v.reason IN ('undo_failed', 'undo_refused');

-- Messages that steps wrote in their transactions. A message is deleted once it is delivered.
CREATE TABLE {schema}.saga_outbox (
    id         uuid        NOT NULL PRIMARY KEY,
    key        text        COLLATE "C" NOT NULL,
    number     bigint      NOT NULL,
    topic      text        NOT NULL,
    body       bytea       NOT NULL,
    attempts   integer     NOT NULL DEFAULT 0,
    held_until timestamptz,
    written    timestamptz NOT NULL,
    UNIQUE (key, number)
);

-- The last message number of each key. A writer locks the row until it commits, so numbers follow commit order.
CREATE TABLE {schema}.saga_outbox_keys (
    key  text   COLLATE "C" NOT NULL PRIMARY KEY,
    last bigint NOT NULL
);
