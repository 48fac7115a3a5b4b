SELECT saga.saga_start('order', $1, $2::text::jsonb)::text AS run
