DROP TABLE saga_barriers;
