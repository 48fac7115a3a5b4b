-- Runs at every start, as one transaction. The lock makes instances that start together take turns.
SELECT pg_advisory_xact_lock(hashtext('shop schema'));

CREATE TABLE IF NOT EXISTS products (
    name  text PRIMARY KEY,
    cents integer NOT NULL CHECK (cents > 0)
);

CREATE TABLE IF NOT EXISTS orders (
    id     text PRIMARY KEY,
    card   text NOT NULL, -- the provider's token, never a card number
    items  text[] NOT NULL,
    status text NOT NULL DEFAULT 'open'
);

-- Sample data.
INSERT INTO products VALUES ('book', 1500), ('lamp', 4000), ('piano', 250000) ON CONFLICT DO NOTHING;
