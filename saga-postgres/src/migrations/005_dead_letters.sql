-- The error and the number of the most recent failed delivery attempt, or NULL if none has failed.
ALTER TABLE {schema}.saga_outbox ADD COLUMN error text;
ALTER TABLE {schema}.saga_outbox ADD COLUMN failed integer;
CREATE INDEX saga_outbox_failing ON {schema}.saga_outbox (written) WHERE error IS NOT NULL;

-- Messages that are not sent again until an operator retries or skips them. They are moved here from saga_outbox.
CREATE TABLE {schema}.saga_dead_letters (
    id        uuid        NOT NULL PRIMARY KEY,
    key       text        COLLATE "C" NOT NULL,
    number    bigint      NOT NULL,
    topic     text        NOT NULL,
    body      bytea       NOT NULL,
    attempts  integer     NOT NULL,
    written   timestamptz NOT NULL,
    -- When the relay gave up on the message, and why.
    at        timestamptz NOT NULL,
    error     text        NOT NULL,
    -- Whether it blocks the messages with the same key in saga_outbox.
    holds_key boolean     NOT NULL
);

CREATE INDEX saga_dead_letters_holding ON {schema}.saga_dead_letters (key) WHERE holds_key;
