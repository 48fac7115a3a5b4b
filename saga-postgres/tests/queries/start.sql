BEGIN;
INSERT INTO orders (number) VALUES (42);
SELECT saga.saga_start('order', 'order-42', '{"number": 42, "lines": [{"name": "crème brûlée", "count": 2}]}');
SELECT saga.saga_signal('order-42', 'Paid', '{"Card": {"cents": 1250}}', once => 'payment-7');
COMMIT;
