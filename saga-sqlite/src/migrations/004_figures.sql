-- The number of escalations. Those from before this migration are not counted.
ALTER TABLE saga_reviews ADD COLUMN level INTEGER NOT NULL DEFAULT 0;

-- Claim statistics of a worker: the number of runs that it took over after their lease expired, and the longest time,
-- in microseconds, that a due run recently waited to be claimed.
ALTER TABLE saga_workers ADD COLUMN taken_over INTEGER NOT NULL DEFAULT 0;
ALTER TABLE saga_workers ADD COLUMN waited INTEGER NOT NULL DEFAULT 0;
