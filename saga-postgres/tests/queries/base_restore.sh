pg_verifybackup "$BACKUP"
cp -a "$BACKUP" "$PGDATA"
rm -f "$PGDATA/standby.signal"
echo "synchronous_standby_names = ''" >> "$PGDATA/postgresql.auto.conf"
