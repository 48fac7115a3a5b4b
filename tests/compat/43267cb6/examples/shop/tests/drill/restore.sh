pg_verifybackup "$BACKUP"
cp -a "$BACKUP" "$PGDATA"
rm -f "$PGDATA/standby.signal"
touch "$PGDATA/recovery.signal"
cat >> "$PGDATA/postgresql.auto.conf" <<SETTINGS
restore_command = 'cp "$ARCHIVE/%f" %p'
recovery_target_time = '$TARGET'
recovery_target_action = promote
SETTINGS
