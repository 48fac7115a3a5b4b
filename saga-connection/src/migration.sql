CREATE TABLE IF NOT EXISTS saga_barriers (
    run        uuid        NOT NULL,
    key        text        COLLATE "C" NOT NULL,
    state      text        NOT NULL CHECK (state IN ('absent', 'applied', 'undone')),
    epoch      bigint      NOT NULL,
    output     bytea,
    is_encoded boolean     NOT NULL DEFAULT false,
    writer     bigint,
    store      uuid,
    at         timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (run, key)
);
