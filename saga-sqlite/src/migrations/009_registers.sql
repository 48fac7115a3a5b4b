-- What workers share and change by compare-and-swap: the state of each limit, and who has or awaits each key of `alone`.
CREATE TABLE saga_registers (
    name  TEXT NOT NULL PRIMARY KEY,
    value TEXT NOT NULL
) STRICT, WITHOUT ROWID;
