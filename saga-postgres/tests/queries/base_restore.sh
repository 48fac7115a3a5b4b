pg_verifybackup "$BACKUP"
cp -a "$BACKUP" "$PGDATA"
rm -f "$PGDATA/standby.signal"
