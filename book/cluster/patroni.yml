# /etc/saga-db/patroni.yml, the same on all machines.
scope: sagas

# Read once, when the cluster is created. Change it later with `patronictl edit-config`.
bootstrap:
  initdb: [data-checksums, encoding: UTF8]
  dcs:
    synchronous_mode: true
    synchronous_mode_strict: true
    ttl: 20
    loop_wait: 5
    retry_timeout: 5
    primary_start_timeout: 0
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 200
        password_encryption: scram-sha-256
        # Commits wait until a standby has found the new primary. By default it tries every 5 seconds.
        wal_retrieve_retry_interval: 500ms

postgresql:
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  parameters:
    unix_socket_directories: ''
  # Add the network of the workers if it is another one.
  pg_hba:
    - host all all samenet scram-sha-256
    - host replication replicator samenet scram-sha-256
