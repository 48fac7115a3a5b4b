pg_ctl start --log="$PGDATA/alone.log" -o "-c listen_addresses=127.0.0.1 -c port=$PORT -c synchronous_standby_names= \
    -c hba_file=$PGDATA/pg_hba.conf -c ident_file=$PGDATA/pg_ident.conf"
