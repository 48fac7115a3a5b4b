DROP TABLE orders, carts, articles;
