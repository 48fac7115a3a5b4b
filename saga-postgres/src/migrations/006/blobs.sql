-- The pieces of large payloads, where this store is the blob store. A piece is written before its run, so no foreign key binds them.
CREATE TABLE {schema}.saga_blobs (
    run     uuid        NOT NULL,
    -- SHA-256 of `bytes`, in hexadecimal digits.
    digest  text        COLLATE "C" NOT NULL,
    written timestamptz NOT NULL,
    bytes   bytea       NOT NULL,
    PRIMARY KEY (run, digest)
);

-- With its owner's rights, as a cascade has: a role that may purge runs needs no privilege on this table.
CREATE FUNCTION {schema}.saga_remove_blobs() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    DELETE FROM {schema}.saga_blobs WHERE run = OLD.run;
    RETURN NULL;
END
$$;
REVOKE ALL ON FUNCTION {schema}.saga_remove_blobs() FROM PUBLIC;
CREATE TRIGGER saga_blobs_go_with_their_run AFTER DELETE ON {schema}.saga_runs FOR EACH ROW EXECUTE FUNCTION {schema}.saga_remove_blobs();
