CREATE TABLE articles (
    id    bigint  PRIMARY KEY,
    cents bigint  NOT NULL CHECK (cents > 0),
    stock integer NOT NULL CHECK (stock >= 0)
);

CREATE TABLE carts (
    id              bigint  PRIMARY KEY,
    owner           text    NOT NULL,
    stripe_customer text    NOT NULL,
    article         bigint  NOT NULL REFERENCES articles,
    quantity        integer NOT NULL CHECK (quantity > 0)
);

-- A cart has at most one order. The order is confirmed once it has a payment.
CREATE TABLE orders (
    cart      bigint PRIMARY KEY REFERENCES carts,
    placed_by text,
    payment   text
);
