-- MySQL commits each DDL statement separately, so a migration can be interrupted between any two of them. Every
-- statement must therefore be safe to repeat.
--
-- Text is stored as UTF-8 in binary columns. Unlike collations, they distinguish case, accents and trailing spaces.
-- Times are microseconds since 1970 in UTC. IDs are the 16 bytes of a UUID.
-- The columns are in the order of `saga_core::store::backend::columns`.
-- There are no foreign keys, because their checks take gap locks even under READ COMMITTED.

CREATE TABLE IF NOT EXISTS saga_runs (
    run            BINARY(16)      NOT NULL PRIMARY KEY,
    tenant         VARBINARY(255)  NOT NULL,
    -- An ended turn of an endless saga appends its ID to its key.
    run_key        VARBINARY(292)  NOT NULL,
    saga           VARBINARY(255)  NOT NULL,
    version        INT UNSIGNED    NOT NULL,
    fingerprint    BINARY(16)      NOT NULL,
    input_digest   VARBINARY(255)  NOT NULL,
    owner          VARBINARY(255)  NOT NULL,
    created        BIGINT          NOT NULL,
    state          VARBINARY(32)   NOT NULL,
    ended          BOOLEAN         NOT NULL,
    step           LONGBLOB,
    why            LONGBLOB,
    error          LONGBLOB,
    past_pivot     BOOLEAN         NOT NULL,
    -- The inbox number of the accepted cancel.
    cancel         BIGINT UNSIGNED,
    length         BIGINT UNSIGNED NOT NULL,
    inbox_last     BIGINT UNSIGNED NOT NULL,
    fence          BIGINT UNSIGNED NOT NULL,
    worker         VARBINARY(512),
    -- When the run is due or its lease expires.
    due            BIGINT,
    claims         INT UNSIGNED    NOT NULL,
    quarantined    LONGBLOB,
    quarantined_as VARBINARY(32),
    updated        BIGINT          NOT NULL,
    UNIQUE KEY by_key (tenant, run_key),
    -- There are no partial indexes. With `ended` first, the open runs are one range that does not grow with history.
    KEY by_due (ended, saga, version, fingerprint, due),
    KEY by_tenant (ended, tenant, saga, version, fingerprint, due),
    KEY by_worker (worker),
    KEY by_age (created),
    -- Stores that release 0.1.2 created may lack this index, so no statement names it.
    KEY by_state (state, created)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_journal (
    run         BINARY(16)      NOT NULL,
    seq         BIGINT UNSIGNED NOT NULL,
    at          BIGINT          NOT NULL,
    kind        VARBINARY(64)   NOT NULL,
    call_number INT UNSIGNED,
    step        LONGBLOB,
    body        LONGBLOB        NOT NULL,
    PRIMARY KEY (run, seq)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- A partial index of the journal: the few kinds of entries that are searched across runs.
CREATE TABLE IF NOT EXISTS saga_journal_terms (
    run  BINARY(16)      NOT NULL,
    seq  BIGINT UNSIGNED NOT NULL,
    kind VARBINARY(64)   NOT NULL,
    term VARBINARY(1024),
    PRIMARY KEY (run, seq),
    KEY by_term (kind, term)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_inbox (
    run         BINARY(16)      NOT NULL,
    number      BIGINT UNSIGNED NOT NULL,
    at          BIGINT          NOT NULL,
    body        LONGBLOB        NOT NULL,
    sent_by     LONGBLOB        NOT NULL,
    note        LONGBLOB        NOT NULL,
    kind        VARBINARY(32)   NOT NULL,
    name        LONGBLOB,
    -- The deduplication ID.
    once        VARBINARY(255),
    -- When the run consumed the item.
    taken       BIGINT,
    -- Set if the ID also applies to later turns of the endless saga that has this tenant and key.
    turn_tenant VARBINARY(255),
    turn_key    VARBINARY(292),
    PRIMARY KEY (run, number),
    KEY by_taken (run, taken, number),
    KEY by_once (run, once),
    KEY by_turn (turn_key, turn_tenant, once)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_reviews (
    run             BINARY(16)    NOT NULL,
    review          INT UNSIGNED  NOT NULL,
    saga            LONGBLOB      NOT NULL,
    call_number     INT UNSIGNED,
    step            LONGBLOB,
    reason          VARBINARY(64) NOT NULL,
    owner           LONGBLOB      NOT NULL,
    level           INT UNSIGNED  NOT NULL,
    -- These three are JSON.
    last_failure    LONGBLOB      NOT NULL,
    first_failure   LONGBLOB,
    actions         LONGBLOB      NOT NULL,
    opened          BIGINT        NOT NULL,
    requested_by    LONGBLOB,
    requested_at    BIGINT,
    decision        LONGBLOB,
    settled_by      LONGBLOB,
    settled_at      BIGINT,
    notify_at       BIGINT,
    notify_attempts INT UNSIGNED,
    -- A copy of the reference in `last_failure`, for searches.
    reference       LONGBLOB,
    PRIMARY KEY (run, review),
    KEY by_age (opened),
    KEY by_settled (settled_at, opened),
    KEY by_notice (notify_at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_assignments (
    run             BINARY(16)   NOT NULL,
    review          INT UNSIGNED NOT NULL,
    opened          BIGINT       NOT NULL,
    assignee        LONGBLOB,
    proposed_by     LONGBLOB,
    proposed_at     BIGINT,
    proposed_action VARBINARY(64),
    proposed_note   LONGBLOB,
    proposed_body   LONGBLOB,
    PRIMARY KEY (run, review)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_workers (
    worker     VARBINARY(512)  NOT NULL PRIMARY KEY,
    live_until BIGINT          NOT NULL,
    -- Set when the worker shuts down, so that a late renewal cannot revive it.
    gone       BOOLEAN         NOT NULL,
    taken_over BIGINT UNSIGNED NOT NULL DEFAULT 0,
    waited     BIGINT          NOT NULL DEFAULT 0
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_worker_definitions (
    worker      VARBINARY(512)  NOT NULL,
    saga        VARBINARY(255)  NOT NULL,
    version     INT UNSIGNED    NOT NULL,
    fingerprint BINARY(16)      NOT NULL,
    PRIMARY KEY (worker, saga, version, fingerprint)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_definitions (
    saga        VARBINARY(255)  NOT NULL,
    version     INT UNSIGNED    NOT NULL,
    fingerprint BINARY(16)      NOT NULL,
    description LONGBLOB        NOT NULL,
    PRIMARY KEY (saga, version, fingerprint)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_pauses (
    saga      VARBINARY(255) NOT NULL,
    version   INT UNSIGNED   NOT NULL,
    paused_by LONGBLOB       NOT NULL,
    at        BIGINT         NOT NULL,
    why       LONGBLOB       NOT NULL,
    PRIMARY KEY (saga, version)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_batches (
    batch      BINARY(16) NOT NULL PRIMARY KEY,
    what       LONGBLOB   NOT NULL,
    items      LONGBLOB   NOT NULL,
    created_by LONGBLOB   NOT NULL,
    at         BIGINT     NOT NULL,
    why        LONGBLOB   NOT NULL,
    stopped_by LONGBLOB,
    stopped_at BIGINT,
    KEY by_age (at)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_audit (
    number  BIGINT UNSIGNED NOT NULL PRIMARY KEY,
    actor   VARBINARY(255)  NOT NULL,
    action  VARBINARY(255)  NOT NULL,
    run     BINARY(16),
    batch   BINARY(16),
    refused BOOLEAN         NOT NULL,
    text    LONGBLOB        NOT NULL,
    hash    VARBINARY(255)  NOT NULL,
    KEY by_run (run),
    KEY by_batch (batch, refused, run)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- The number and hash of the newest audit record. Locking this row keeps the records in one chain.
CREATE TABLE IF NOT EXISTS saga_audit_end (
    one    TINYINT         NOT NULL PRIMARY KEY,
    number BIGINT UNSIGNED NOT NULL,
    hash   VARBINARY(255)  NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

INSERT INTO saga_audit_end VALUES (1, 0, '') ON DUPLICATE KEY UPDATE one = one;

-- The random ID of this store.
CREATE TABLE IF NOT EXISTS saga_store (
    one TINYINT    NOT NULL PRIMARY KEY,
    id  BINARY(16) NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

INSERT INTO saga_store VALUES (1, UNHEX(REPLACE(UUID(), '-', ''))) ON DUPLICATE KEY UPDATE one = one;

-- Each claim locks this row. Nothing else reads it, because a SERIALIZABLE transaction would lock it too.
CREATE TABLE IF NOT EXISTS saga_claim_lock (
    one TINYINT NOT NULL PRIMARY KEY
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

INSERT INTO saga_claim_lock VALUES (1) ON DUPLICATE KEY UPDATE one = one;

CREATE TABLE IF NOT EXISTS saga_schedules (
    name      VARBINARY(1024) NOT NULL PRIMARY KEY,
    saga      LONGBLOB        NOT NULL,
    due       BIGINT,
    waits_for BINARY(16),
    plan      LONGBLOB        NOT NULL,
    KEY by_due (due),
    KEY by_run (waits_for)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_registers (
    name  VARBINARY(1024) NOT NULL PRIMARY KEY,
    value LONGBLOB        NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- A commit counter for each connection, which shows whether a commit succeeded if its response was lost.
CREATE TABLE IF NOT EXISTS saga_writers (
    writer  BINARY(16)      NOT NULL PRIMARY KEY,
    commits BIGINT UNSIGNED NOT NULL,
    seen    BIGINT          NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_outbox (
    id          BINARY(16)      NOT NULL PRIMARY KEY,
    message_key VARBINARY(1024) NOT NULL,
    number      BIGINT UNSIGNED NOT NULL,
    topic       LONGBLOB        NOT NULL,
    body        LONGBLOB        NOT NULL,
    written     BIGINT          NOT NULL,
    run         BINARY(16),
    attempts    INT UNSIGNED    NOT NULL,
    -- The error of the last failed attempt, and that attempt's number.
    error       LONGBLOB,
    failed      INT UNSIGNED,
    held_until  BIGINT,
    -- Not unique, because a uniqueness check would lock the gaps next to delivered messages.
    KEY by_key (message_key, number),
    KEY by_failure (failed)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- The last message number of each key. A writer locks the row until it commits, so numbers follow commit order.
CREATE TABLE IF NOT EXISTS saga_outbox_keys (
    message_key VARBINARY(1024) NOT NULL PRIMARY KEY,
    number      BIGINT UNSIGNED NOT NULL
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_dead_letters (
    id          BINARY(16)      NOT NULL PRIMARY KEY,
    message_key VARBINARY(1024) NOT NULL,
    number      BIGINT UNSIGNED NOT NULL,
    topic       LONGBLOB        NOT NULL,
    body        LONGBLOB        NOT NULL,
    written     BIGINT          NOT NULL,
    run         BINARY(16),
    attempts    INT UNSIGNED    NOT NULL,
    error       LONGBLOB        NOT NULL,
    at          BIGINT          NOT NULL,
    holds_key   BOOLEAN         NOT NULL,
    KEY by_key (message_key, holds_key)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

CREATE TABLE IF NOT EXISTS saga_blobs (
    run     BINARY(16)     NOT NULL,
    digest  VARBINARY(255) NOT NULL,
    written BIGINT         NOT NULL,
    bytes   LONGBLOB       NOT NULL,
    PRIMARY KEY (run, digest)
) ENGINE = InnoDB ROW_FORMAT = DYNAMIC;

-- Records that release 0.1.4 or a later one created the store. The script may be run again on an older store.
INSERT IGNORE INTO saga_registers
SELECT 'CREATED-SINCE', '0.1.4' FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM saga_migrations);
