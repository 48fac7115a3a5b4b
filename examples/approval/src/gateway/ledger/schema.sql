-- The gateway's ledger. It is meant to be inspected by hand, with `sqlite3 gateway.db`.

CREATE TABLE IF NOT EXISTS reservations (
    id INTEGER PRIMARY KEY,
    key TEXT NOT NULL UNIQUE,               -- the idempotency key of the reserve
    submission TEXT NOT NULL,
    revision INTEGER NOT NULL,
    slot INTEGER,                           -- NULL if the reservation is barred
    -- barred: the release arrived before the reserve, which is then always refused
    state TEXT NOT NULL CHECK (state IN ('held', 'consumed', 'released', 'barred')),
    at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
    CHECK ((slot IS NULL) = (state = 'barred'))
) STRICT;

-- Prevents two submissions from holding the same slot.
CREATE UNIQUE INDEX IF NOT EXISTS one_holder_per_slot ON reservations (slot) WHERE state = 'held';

CREATE TABLE IF NOT EXISTS publications (
    id INTEGER PRIMARY KEY,
    key TEXT NOT NULL UNIQUE,               -- the idempotency key of the publish
    reservation INTEGER NOT NULL UNIQUE REFERENCES reservations (id),
    submission TEXT NOT NULL,
    revision INTEGER NOT NULL,
    title TEXT NOT NULL,
    body TEXT NOT NULL,
    at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now'))
) STRICT;

-- An append-only log of every request that reached the ledger, whatever its outcome.
CREATE TABLE IF NOT EXISTS effects (
    number INTEGER PRIMARY KEY,
    key TEXT NOT NULL,
    kind TEXT NOT NULL CHECK (kind IN ('reserve', 'publish', 'release')),
    submission TEXT NOT NULL,
    revision INTEGER NOT NULL,
    outcome TEXT NOT NULL CHECK (outcome IN ('applied', 'duplicate', 'refused', 'absent')),
    code TEXT,
    at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now'))
) STRICT;

-- The reply for each idempotency key, written in the same transaction as the effect.
CREATE TABLE IF NOT EXISTS replies (
    key TEXT PRIMARY KEY,
    operation TEXT NOT NULL,
    request TEXT,                           -- NULL if the key was barred before its request arrived
    status INTEGER NOT NULL,
    reply TEXT NOT NULL
) STRICT;
