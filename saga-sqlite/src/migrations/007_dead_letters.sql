-- The error and the number of the most recent failed delivery attempt, or NULL if none has failed.
ALTER TABLE saga_outbox ADD COLUMN error TEXT;
ALTER TABLE saga_outbox ADD COLUMN failed INTEGER;
CREATE INDEX saga_outbox_failing ON saga_outbox (place) WHERE error IS NOT NULL;

-- Messages that are not sent again until an operator retries or skips them. They are moved here from saga_outbox.
CREATE TABLE saga_dead_letters (
    id        TEXT    NOT NULL PRIMARY KEY,
    key       TEXT    NOT NULL,
    number    INTEGER NOT NULL,
    topic     TEXT    NOT NULL,
    body      BLOB    NOT NULL,
    attempts  INTEGER NOT NULL,
    written   INTEGER NOT NULL,
    -- When the relay gave up on the message, and why.
    at        INTEGER NOT NULL,
    error     TEXT    NOT NULL,
    -- 1 if it blocks the messages with the same key in saga_outbox.
    holds_key INTEGER NOT NULL
) STRICT;

CREATE INDEX saga_dead_letters_holding ON saga_dead_letters (key, number) WHERE holds_key = 1;
