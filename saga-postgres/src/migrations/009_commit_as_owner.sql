-- Before PostgreSQL 18, a deferred trigger runs as the role that is active at commit. Running it as its owner lets a
-- role without table grants start a run through a SECURITY DEFINER function.
ALTER FUNCTION {schema}.saga_commit_pending() SECURITY DEFINER SET search_path = pg_catalog, pg_temp;
REVOKE ALL ON FUNCTION {schema}.saga_commit_pending() FROM PUBLIC;
