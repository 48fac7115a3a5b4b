//! Compares the store with `psql`: each connection parameter and `PG*` variable is honoured, ignored with a warning, or
//! refused by name.

use crate::common::{certificate, run_sql, server_certificate};
use Outcome::{Connects, Refuses, Warns};
use saga_cluster::Cluster;
use saga_postgres::{PgOptions, PgStore};
use saga_programs::skip_without;
use std::fs;
use std::process::Command;

const SECRET: &str = "hunter2";

#[derive(Debug, Clone, Copy)]
enum Outcome {
    Connects,
    /// The store connects and logs one warning, which contains this text.
    Warns(&'static str),
    Refuses(&'static str),
}

/// The settings, whether `psql` connects, and the store's expected outcome.
///
/// The settings are a query string and upper-case environment variables. `{own}` is the server's certificate, issued
/// for 127.0.0.1, and `{other}` is an unrelated one. The prefix `N+` means that `psql` behaves this way from version N
/// on. The prefix `?+` means that its behaviour depends on its version or on OpenSSL.
type Case = (&'static str, bool, Outcome);

const CONNECTS: &str = "the store connected";

const WITH_TLS: &[Case] = &[
    ("sslmode=require", true, Connects),
    ("sslmode=require&sslrootcert={own}", true, Connects),
    ("sslmode=require&sslrootcert={other}", false, Refuses("sslrootcert")),
    ("PGSSLMODE=require PGSSLROOTCERT={other}", false, Refuses("sslrootcert")),
    ("15+ sslmode=require HOME={home}/with_root", false, Refuses("sslrootcert")),
    ("?+ sslmode=verify-full&sslrootcert={own} HOME={home}/with_crl", false, Refuses("root.crl")),
    ("sslmode=verify-ca&sslrootcert={own}", true, Connects),
    ("sslmode=verify-ca&sslrootcert={other} SSL_CERT_FILE={own}", false, Refuses("sslrootcert")),
    ("sslmode=verify-full&sslrootcert={other} SSL_CERT_FILE={own}", false, Refuses("sslrootcert")),
    ("sslmode=verify-ca&sslrootcert={own}&host=db.invalid&hostaddr=127.0.0.1", true, Connects),
    ("sslmode=verify-full&sslrootcert={own}&host=db.invalid&hostaddr=127.0.0.1", false, Refuses("db.invalid")),
    ("sslmode=verify-full&sslrootcert={home}/missing.crt", false, Refuses("missing.crt")),
    ("16+ sslrootcert=system", false, Refuses("certificate")),
    ("16+ sslrootcert=system SSL_CERT_FILE={own}", true, Connects),
    ("16+ sslmode=verify-full PGSSLROOTCERT=system SSL_CERT_FILE={own}", true, Connects),
    ("16+ sslmode=require&sslrootcert=system SSL_CERT_FILE={own}", false, Connects),
    ("16+ sslmode=require&sslrootcert=system", false, Refuses("sslrootcert")),
    ("16+ sslmode=prefer&sslrootcert=system", false, Refuses("sslrootcert=system")),
    ("16+ sslmode=disable PGSSLROOTCERT=system", false, Warns("PGSSLROOTCERT")),
    ("?+ sslmode=verify-full&sslrootcert={own}&sslcrl={home}/with_crl/.postgresql/root.crl", false, Refuses("sslcrl")),
    ("sslmode=require&sslpassword=hunter2", true, Warns("sslpassword")),
    ("sslmode=require&ssl_min_protocol_version=TLSv1.2", true, Connects),
    ("sslmode=require&ssl_min_protocol_version=TLSv1.3", false, Refuses("ssl_min_protocol_version")),
    ("sslmode=require PGSSLMINPROTOCOLVERSION=TLSv1.3", false, Refuses("PGSSLMINPROTOCOLVERSION")),
    ("16+ sslmode=require&sslcertmode=require", false, Refuses("sslcertmode")),
    ("sslmode=require&host={socket}", true, Connects),
    ("sslmode=verify-ca&sslrootcert={own}&host=localhost", true, Connects),
    ("sslmode=require&sslrootcert={own}&host=localhost", true, Connects),
    ("14+ sslmode=verify-ca&sslrootcert={own}&host=localhost&sslsni=1", true, Warns("no host name")),
    ("sslmode=verify-ca&host=localhost SSL_CERT_FILE={own}", false, Warns("sslrootcert")),
    ("sslmode=require&sslrootcert={home}/missing.crt", true, Warns("sslrootcert")),
    ("sslmode=require PGSSLCRL={home}/with_crl/.postgresql/root.crl", true, Warns("PGSSLCRL")),
    ("sslmode=require&ssl_max_protocol_version=TLSv1.2", true, Warns("ssl_max_protocol_version")),
    ("16+ sslmode=require&sslcertmode=disable", true, Connects),
    ("15+ sslmode=require HOME={home}/with_locked_key", false, Warns("postgresql.key")),
    ("sslmode=require&sslcert={other} PGSSLKEY=LS0thunter2", false, Refuses("sslkey")),
    // psql refuses these because the server asks for no password.
    ("sslmode=require&channel_binding=require SSL_CERT_FILE={own}", false, Warns("channel_binding")),
    ("sslmode=require&channel_binding=require", false, Refuses("channel_binding")),
    ("sslmode=verify-ca&sslrootcert={own}&host=localhost&channel_binding=require", false, Refuses("channel_binding")),
    // psql lets `ssl=true` lower the mode.
    ("sslmode=verify-full&ssl=true", true, Refuses("sslrootcert")),
    ("ssl=true PGSSLMODE=verify-full", true, Refuses("sslrootcert")),
    ("sslrootcert={other}", true, Warns("sslrootcert")),
    ("sslmode=require&sslaccept=strict SSL_CERT_FILE={own}", false, Connects),
    ("sslmode=require&sslaccept=strict", false, Refuses("`sslaccept`")),
    ("PGSSLMODE=no-verify", false, Connects),
];

const WITHOUT_TLS: &[Case] = &[
    ("", true, Connects),
    ("sslmode=disable PGSSLMODE=require", true, Connects),
    ("PGSSLMODE=verify_full", false, Refuses("PGSSLMODE")),
    ("PGREQUIRESSL=1", false, Refuses("TLS")),
    ("requiressl=1", false, Refuses("TLS")),
    ("ssl=true", false, Refuses("TLS")),
    ("ssl_mode=require", false, Refuses("ssl_mode")),
    ("channel_binding=require", false, Refuses("channel_binding")),
    ("PGCHANNELBINDING=require", false, Refuses("PGCHANNELBINDING")),
    ("channel_binding=prefer&gssencmode=disable&client_encoding=UTF8", true, Connects),
    ("require_auth=scram-sha-256", false, Refuses("require_auth")),
    ("16+ PGREQUIREAUTH=scram-sha-256", false, Refuses("PGREQUIREAUTH")),
    ("16+ require_auth=none&host={socket}", true, Warns("require_auth")),
    ("16+ require_auth=md5,scram-sha-256&user=app&password=first", true, Warns("require_auth")),
    ("16+ require_auth=!none,!password&user=app&password=first", true, Warns("require_auth")),
    ("require_auth=!scram-sha-256&user=app&password=first", false, Refuses("method, `scram-sha-256`")),
    ("require_auth=none,!md5", false, Refuses("must list")),
    ("require_auth=hunter2", false, Refuses("must list")),
    ("ssl_min_protocol_version=TLSv1.3", true, Warns("not encrypted")),
    ("gssencmode=require", false, Refuses("gssencmode")),
    ("host={socket}&requirepeer=somebody", false, Refuses("requirepeer")),
    ("PGSERVICE=missing", false, Warns("PGSERVICE")),
    ("host=&service=missing", false, Refuses("`service`")),
    ("PGSERVICE=plain PGSERVICEFILE={home}/services", true, Warns("PGSERVICE")),
    ("PGSERVICE=strict PGSERVICEFILE={home}/services", false, Refuses("TLS")),
    ("service=strict&sslmode=disable PGSERVICEFILE={home}/services", true, Warns("service")),
    ("PGTARGETSESSIONATTRS=standby", false, Warns("PGTARGETSESSIONATTRS")),
    ("target_session_attrs=standby", false, Refuses("target_session_attrs")),
    ("target_session_attrs=prefer-standby", true, Warns("target_session_attrs")),
    ("?+ oauth_client_secret=hunter2", false, Warns("oauth_client_secret")),
    ("schema=hunter2", false, Warns("`schema`")),
    ("schema=requirements", false, Warns("`schema`")),
    ("pgbouncer", false, Warns("`pgbouncer`")),
    ("supa=base-pooler.x&options[search_path]=public", false, Warns("`supa`")),
    ("password=x&hunter2=y", false, Warns("parameter 2")),
    ("sslaccept=accept_invalid_certs", false, Warns("`sslaccept`")),
    ("sslaccept=strict", false, Refuses("`sslaccept`")),
    ("sslmod=verify-full", false, Refuses("`sslmod`")),
    ("slmode=require", false, Refuses("`slmode`")),
    ("channelBinding=require", false, Refuses("`channelBinding`")),
    ("sslrotcert={other}", false, Refuses("`sslrotcert`")),
    ("sslmode=disable&channel_binding=require", false, Refuses("channel_binding")),
    ("sslmode=disable PGSSLMINPROTOCOLVERSION=TLSv1.3", true, Warns("PGSSLMINPROTOCOLVERSION")),
    ("PGREQUIREPEER=somebody", true, Warns("PGREQUIREPEER")),
    ("client_encoding=LATIN1", true, Warns("client_encoding")),
    ("PGHOSTADDR=nonsense", false, Warns("PGHOSTADDR")),
    ("sslmode=disable#note", false, Warns("`#`")),
    ("application_name=a#1&sslmode=require", false, Refuses("TLS")),
    ("user=a+b", false, Connects),
    ("user=app PGPASSFILE={home}/malformed HOME={home}/with_password", false, Connects),
    ("PGPASSFILE={home}/other.crt", true, Warns("permissions")),
    ("connect_timeout=-1", true, Connects),
    ("PGPASSFILE={home}/malformed", true, Connects),
    ("host=127.0.0.1%2C{socket}", true, Connects),
    ("connect_timeout=30&keepalives=1&keepalives_idle=60", true, Connects),
    ("connect_timeout=soon", false, Warns("connect_timeout")),
];

/// The store's half of a case. It runs in a child process, because a test cannot safely set environment variables.
#[tokio::test]
#[ignore = "the other tests of this file run it"]
async fn open_the_store() {
    let Ok(url) = std::env::var("SAGA_STORE") else { return };
    tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_writer(std::io::stderr).init();
    let options = PgOptions::url(&url).existing().listen(false);
    tracing::info!(?options);
    match options.open().await {
        Ok(_) => tracing::info!("result: {CONNECTS}"),
        Err(error) => tracing::info!("result: {error}"),
    }
}

fn text(command: &mut Command) -> String {
    let output = command.output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

/// Creates a home directory with the files that the cases refer to.
fn home(cluster: &Cluster) -> tempfile::TempDir {
    let home = tempfile::tempdir().unwrap();
    certificate(home.path(), "other");
    let script = format!(
        "set -e; umask 077; mkdir -p with_root/.postgresql with_crl/.postgresql with_locked_key/.postgresql with_password; cp other.crt with_root/.postgresql/root.crt
         echo '*:*:*:app:first' > with_password/.pgpass; chmod 644 other.crt
         printf '[plain]\\nport=1\\n[strict]\\nsslmode=require\\n' > services
         cp other.crt with_locked_key/.postgresql/postgresql.crt
         openssl pkey -in other.key -aes128 -passout pass:{SECRET} -out with_locked_key/.postgresql/postgresql.key
         echo {SECRET} > malformed; touch index; printf '[ca]\\ndefault_ca=c\\n[c]\\ndatabase=index\\n' > ca.conf
         openssl ca -config ca.conf -gencrl -cert other.crt -keyfile other.key -md sha256 -crldays 1 -out with_crl/.postgresql/root.crl"
    );
    let output = cluster.shell(&script).current_dir(&home).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    home
}

async fn compare(cluster: &Cluster, cases: &[Case]) {
    let home = home(cluster);
    let psql = |options: &str| format!("psql --no-psqlrc --no-password --no-align --tuples-only {options}");
    let show = |name: &str| text(&mut cluster.shell(&psql(&format!("{} -c 'SHOW {name}'", cluster.url()))));
    let version = show("server_version_num").trim().parse::<u32>().unwrap() / 10_000;
    let (socket, own) = (show("unix_socket_directories"), show("ssl_cert_file"));
    let mut mismatches = Vec::new();
    for &(case, psql_connects, expected) in cases {
        let (since, settings) = case.split_once("+ ").unwrap_or(("0", case));
        let settings = format!("HOME={{home}} SSL_CERT_FILE={{other}} SSL_CERT_DIR={{home}}/with_crl {settings}")
            .replace("{other}", "{home}/other.crt")
            .replace("{home}", home.path().to_str().unwrap())
            .replace("{socket}", socket.trim())
            .replace("{own}", own.trim());
        let (variables, query): (Vec<&str>, Vec<&str>) =
            settings.split_whitespace().partition(|word| word.starts_with(char::is_uppercase));
        let run = |command: &mut Command| {
            command.envs(variables.iter().map(|variable| variable.split_once('=').unwrap()));
            text(command.env("SAGA_STORE", format!("{}?{}", cluster.url(), query.concat())))
        };
        let printed = run(&mut cluster.shell(&psql("\"$SAGA_STORE\" -c 'SELECT 6 * 7'")));
        if since.parse().is_ok_and(|since: u32| version >= since)
            && (printed.lines().next() == Some("42")) != psql_connects
        {
            mismatches.push(format!("{case}: psql printed {printed}"));
        }
        let child = ["--exact", "psql_parity::open_the_store", "--ignored", "--nocapture"];
        let log = run(Command::new(std::env::current_exe().unwrap()).args(child));
        let result =
            log.lines().filter(|line| line.contains("psql_parity")).find_map(|line| line.split_once("result: "));
        let result = result.map_or("", |(_, result)| result);
        let warnings: Vec<&str> =
            log.lines().filter(|line| line.contains("WARN") && line.contains("saga_postgres")).collect();
        let is_right = match expected {
            Connects => result == CONNECTS && warnings.is_empty(),
            Warns(text) => result == CONNECTS && matches!(warnings[..], [warning] if warning.contains(text)),
            Refuses(text) => result.contains(text),
        };
        if !is_right {
            mismatches.push(format!("{case}: expected {expected:?}, got {result:?} and {warnings:?}"));
        }
        if log.contains(SECRET) {
            mismatches.push(format!("{case}: the log contains the secret"));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_server_with_tls() {
    skip_without!(OpenSsl);
    let mut cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    run_sql(&cluster.url(), "ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'").await;
    let own = cluster.encrypt().unwrap();
    compare(&cluster, WITH_TLS).await;

    // Before version 3.2, OpenSSL creates an X.509 version 1 certificate this way.
    let sign = "openssl req -new -key server.key -subj /CN=db | openssl x509 -req -signkey server.key -text";
    let old = cluster.shell(sign).current_dir(own.parent().unwrap()).output().unwrap().stdout;
    if String::from_utf8_lossy(&old).contains("Version: 1") {
        cluster.while_stopped(|| fs::write(&own, old).unwrap()).unwrap();
        let error = PgStore::open(&cluster.url()).await.unwrap_err();
        assert!(error.to_string().contains("X.509 version 3"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_server_without_tls() {
    skip_without!(OpenSsl);
    let mut cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    run_sql(&cluster.url(), "CREATE ROLE \"a b\" LOGIN SUPERUSER; CREATE ROLE app LOGIN SUPERUSER PASSWORD 'first'")
        .await;
    cluster.authenticate("host all app 127.0.0.1/32 scram-sha-256").unwrap();
    compare(&cluster, WITHOUT_TLS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_server_with_a_certificate_for_another_host() {
    skip_without!(OpenSsl);
    const VERIFY_CA: &str = "sslmode=verify-ca&sslrootcert={own}";
    const WRONG_FILE: Case =
        ("sslmode=verify-ca&sslrootcert={other} SSL_CERT_FILE={own}", false, Refuses("sslrootcert"));
    let mut cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    let own = cluster.encrypt().unwrap();
    for (extensions, cases) in [
        ("subjectAltName=DNS:*.db.invalid basicConstraints=CA:FALSE", &[(VERIFY_CA, true, Connects), WRONG_FILE][..]),
        ("basicConstraints=CA:FALSE", &[(VERIFY_CA, true, Warns("no host name")), WRONG_FILE]),
        (
            "basicConstraints=CA:TRUE",
            &[
                ("sslmode=require&sslrootcert={own}", true, Warns("CA:TRUE")),
                ("sslmode=require&sslrootcert={other}", false, Refuses("sslrootcert")),
                (VERIFY_CA, true, Refuses("CA:TRUE")),
            ],
        ),
    ] {
        cluster.while_stopped(|| server_certificate(own.parent().unwrap(), "server", extensions)).unwrap();
        compare(&cluster, cases).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_server_with_scram_and_a_private_certificate() {
    skip_without!(OpenSsl);
    const CASES: &[Case] = &[
        ("user=app&password=hunter2%25&channel_binding=require", true, Refuses("Add `sslrootcert=FILE`")),
        (
            "user=app&password=hunter2%25&channel_binding=require&sslmode=verify-ca&sslrootcert={own}",
            true,
            Refuses("remove `channel_binding`"),
        ),
        (
            "user=app&password=hunter2%25&channel_binding=require&sslrootcert={own}&host=db.invalid&hostaddr=127.0.0.1",
            true,
            Warns("`sslmode=verify-full` instead"),
        ),
        ("16+ user=app&password=hunter2%25&require_auth=scram-sha-256", true, Warns("meets `require_auth`")),
        ("user=app&password=hunter2%25&require_auth=md5", false, Refuses("method, `scram-sha-256`")),
        ("sslmode=require&ssl_min_protocol_version=TLSv1.3", true, Warns("meets `ssl_min_protocol_version`")),
    ];
    let mut cluster = Cluster::start().unwrap();
    drop(PgStore::open(&cluster.url()).await.unwrap());
    run_sql(&cluster.url(), "CREATE ROLE app LOGIN SUPERUSER PASSWORD 'hunter2%'").await;
    let own = cluster.encrypt().unwrap();
    let folder = own.parent().unwrap();
    server_certificate(folder, "server", "subjectAltName=DNS:db.invalid basicConstraints=CA:FALSE");
    cluster.authenticate("hostssl all app 127.0.0.1/32 scram-sha-256").unwrap();
    compare(&cluster, CASES).await;
}
