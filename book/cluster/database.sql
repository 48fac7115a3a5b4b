CREATE ROLE saga LOGIN PASSWORD 'change-me-4';
CREATE DATABASE orders OWNER saga;
-- So that `saga store check` sees which standby is synchronous.
GRANT pg_read_all_stats TO saga;
