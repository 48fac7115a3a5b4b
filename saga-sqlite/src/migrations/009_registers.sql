-- Shared state, updated by compare-and-swap: the state of each limit, and the holder and waiters of each `alone` key.
CREATE TABLE saga_registers (
    name  TEXT NOT NULL PRIMARY KEY,
    value TEXT NOT NULL
) STRICT, WITHOUT ROWID;
