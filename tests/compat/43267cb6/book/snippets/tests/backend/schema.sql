-- The columns are in the order that `typed_sagas::store::backend::columns` reads and writes them.
-- The checks on run IDs and review numbers ensure that even a damaged row can be identified.

-- ANCHOR: runs
CREATE TABLE IF NOT EXISTS runs (
    run BLOB PRIMARY KEY CHECK (length(run) = 16), tenant TEXT, key TEXT,
    saga TEXT, version INT, fingerprint TEXT, input_digest TEXT, owner TEXT, created INT,
    state TEXT, ended INT, step TEXT, why TEXT, error TEXT, past_pivot INT, cancel INT, length INT, inbox_last INT,
    fence INT, worker TEXT, due INT, claims INT, quarantined TEXT, aside TEXT, updated INT,
    UNIQUE (tenant, key)
) STRICT;

-- An ended run has no due time and no worker, so these indexes do not grow with history.
CREATE INDEX IF NOT EXISTS runs_by_due ON runs (due, run) WHERE due IS NOT NULL;
CREATE INDEX IF NOT EXISTS runs_by_tenant ON runs (tenant, due, run) WHERE due IS NOT NULL;
CREATE INDEX IF NOT EXISTS runs_by_worker ON runs (worker) WHERE worker IS NOT NULL;
-- ANCHOR_END: runs
CREATE INDEX IF NOT EXISTS open_runs ON runs (saga, version, fingerprint) WHERE NOT ended;

CREATE TABLE IF NOT EXISTS journal (
    run BLOB REFERENCES runs ON DELETE CASCADE, sequence INT, at INT, kind TEXT, call INT, step TEXT, body BLOB,
    PRIMARY KEY (run, sequence)
) STRICT;

-- `once` is the deduplication ID. If `turn_key` is set, the ID also applies to the later turns of an endless saga.
CREATE TABLE IF NOT EXISTS inbox (
    run BLOB REFERENCES runs ON DELETE CASCADE, number INT, at INT, body BLOB, sender TEXT, note TEXT,
    kind TEXT, signal TEXT, once TEXT, taken INT, turn_tenant TEXT, turn_key TEXT,
    PRIMARY KEY (run, number)
) STRICT;
CREATE INDEX IF NOT EXISTS inbox_by_turn ON inbox (turn_tenant, turn_key, once) WHERE turn_key IS NOT NULL;

CREATE TABLE IF NOT EXISTS reviews (
    run BLOB REFERENCES runs ON DELETE CASCADE, review INT CHECK (review BETWEEN 0 AND 4294967295),
    saga TEXT, call INT, step TEXT, reason TEXT, owner TEXT, level INT, last_failure TEXT, first_failure TEXT,
    actions TEXT, opened INT, requested_by TEXT, requested_at INT, decision TEXT, settled_by TEXT, settled_at INT,
    notify_at INT, notify_attempts INT,
    PRIMARY KEY (run, review)
) STRICT;
CREATE INDEX IF NOT EXISTS reviews_by_notice ON reviews (notify_at) WHERE notify_at IS NOT NULL;

CREATE TABLE IF NOT EXISTS assignments (
    run BLOB REFERENCES runs ON DELETE CASCADE, review INT, opened INT, assignee TEXT,
    proposed_by TEXT, proposed_at INT, action TEXT, note TEXT, body BLOB,
    PRIMARY KEY (run, review)
) STRICT;

CREATE TABLE IF NOT EXISTS workers (
    worker TEXT PRIMARY KEY, until INT, taken_over INT, waited INT, has_left INT
) STRICT;

CREATE TABLE IF NOT EXISTS worker_definitions (
    worker TEXT REFERENCES workers ON DELETE CASCADE, saga TEXT, version INT, fingerprint TEXT,
    PRIMARY KEY (worker, saga, version, fingerprint)
) STRICT;

CREATE TABLE IF NOT EXISTS descriptions (
    saga TEXT, version INT, fingerprint TEXT, description TEXT,
    PRIMARY KEY (saga, version, fingerprint)
) STRICT;

CREATE TABLE IF NOT EXISTS pauses (
    saga TEXT, version INT, actor TEXT, at INT, why TEXT,
    PRIMARY KEY (saga, version)
) STRICT;

CREATE TABLE IF NOT EXISTS batches (
    batch BLOB PRIMARY KEY, what TEXT, items TEXT, actor TEXT, at INT, why TEXT, stopped_by TEXT, stopped_at INT
) STRICT;

CREATE TABLE IF NOT EXISTS audit (
    number INT PRIMARY KEY, actor TEXT, action TEXT, run BLOB, batch BLOB, refused INT, text TEXT, hash TEXT
) STRICT;

CREATE TABLE IF NOT EXISTS schedules (name TEXT PRIMARY KEY, saga TEXT, due INT, waits_for BLOB, plan TEXT) STRICT;

CREATE TABLE IF NOT EXISTS registers (name TEXT PRIMARY KEY, value TEXT) STRICT;

-- The columns of `RunRow`.
CREATE VIEW IF NOT EXISTS run_rows AS
    SELECT *, (SELECT count(*) FROM inbox WHERE run = r.run AND kind = 'signal' AND taken IS NULL) FROM runs r;

CREATE VIEW IF NOT EXISTS open_reviews AS SELECT * FROM reviews WHERE settled_at IS NULL;

-- The items whose deduplication IDs apply to the run `receiver`: its own, and those of its earlier turns.
CREATE VIEW IF NOT EXISTS received AS
    SELECT run AS receiver, * FROM inbox
    UNION ALL
    SELECT r.run, i.* FROM runs r JOIN inbox i ON i.turn_tenant = r.tenant AND i.turn_key = r.key;

CREATE VIEW IF NOT EXISTS worker_sagas AS SELECT * FROM worker_definitions JOIN workers USING (worker);
