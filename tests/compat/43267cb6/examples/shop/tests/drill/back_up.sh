pg_basebackup --dbname="$DATABASE" --pgdata="$BACKUP" --checkpoint=fast
