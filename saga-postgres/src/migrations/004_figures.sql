-- The number of escalations. Those from before this migration are not counted.
ALTER TABLE {schema}.saga_reviews ADD COLUMN level bigint NOT NULL DEFAULT 0;

-- Claim statistics of a worker: the number of runs that it took over after their lease expired, and the longest time
-- that a due run recently waited to be claimed.
ALTER TABLE {schema}.saga_workers ADD COLUMN taken_over bigint NOT NULL DEFAULT 0;
ALTER TABLE {schema}.saga_workers ADD COLUMN waited interval NOT NULL DEFAULT '0';
