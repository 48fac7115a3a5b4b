GRANT USAGE ON SCHEMA saga TO web;
GRANT SELECT ON saga.saga_definitions, saga.saga_workers, saga.saga_worker_definitions TO web;
GRANT SELECT, INSERT, UPDATE ON saga.saga_runs TO web;
GRANT SELECT, INSERT ON saga.saga_journal, saga.saga_inbox TO web;
GRANT SELECT, INSERT, DELETE ON saga.saga_pending_runs, saga.saga_pending_items TO web;
