-- Pieces of large payloads, if this is the blob store. No foreign key: a piece may be written before its run exists.
CREATE TABLE {schema}.saga_blobs (
    run     uuid        NOT NULL,
    -- The SHA-256 of `bytes`, in hexadecimal.
    digest  text        COLLATE "C" NOT NULL,
    written timestamptz NOT NULL,
    bytes   bytea       NOT NULL,
    PRIMARY KEY (run, digest)
);

-- Runs as its owner, like a cascading delete, so a role that purges runs needs no privilege on this table.
CREATE FUNCTION {schema}.saga_remove_blobs() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    DELETE FROM {schema}.saga_blobs WHERE run = OLD.run;
    RETURN NULL;
END
$$;
REVOKE ALL ON FUNCTION {schema}.saga_remove_blobs() FROM PUBLIC;
CREATE TRIGGER saga_blobs_go_with_their_run AFTER DELETE ON {schema}.saga_runs FOR EACH ROW EXECUTE FUNCTION {schema}.saga_remove_blobs();
