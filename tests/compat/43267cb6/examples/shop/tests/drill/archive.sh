psql "$DATABASE" -v ON_ERROR_STOP=1 <<SQL
ALTER SYSTEM SET archive_mode = on;
ALTER SYSTEM SET archive_command = 'test ! -f "$ARCHIVE/%f" && cp %p "$ARCHIVE/%f"';
SQL
