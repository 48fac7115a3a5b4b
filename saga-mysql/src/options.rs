//! The options for opening a store, and their defaults.

use crate::isolation::IsolationLevel;
use crate::server::Storage;
use saga_core::store::{Clock, StoreError};
use sqlx::mysql::{MySqlConnectOptions, MySqlPoolOptions, MySqlSslMode};
use sqlx::{ConnectOptions, MySqlPool};
use sqlx_core::Url;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The supported URL parameters. sqlx ignores any other, even a misspelled request for encryption.
const PARAMETERS: &str = "ssl-mode, ssl-ca, ssl-cert, ssl-key, tls-sni-servername, socket, charset, collation, \
    time-zone, statement-cache-capacity, enable-cleartext-plugin";
const ALIASES: &str = "sslmode, sslca, sslcert, sslkey, timezone";

const EXPECTED_URL: &str = "expected mysql://user:password@host:port/database, with special characters percent-encoded";

/// The options of a [`MySqlStore`](crate::MySqlStore).
#[derive(Clone)]
pub struct MySqlOptions {
    source: Source,
    pub(crate) database: Option<String>,
    pub(crate) clock: Option<Arc<dyn Clock>>,
    pub(crate) existing: bool,
    pub(crate) isolation_level: Option<IsolationLevel>,
    pub(crate) storage: Storage,
    pub(crate) request_timeout: Duration,
}

#[derive(Clone)]
enum Source {
    Url(String),
    Pool(MySqlPool),
}

/// Omits the URL, which may contain a password.
impl fmt::Debug for MySqlOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MySqlOptions").field("database", &self.database).finish_non_exhaustive()
    }
}

impl MySqlOptions {
    /// Connects to the database at this URL: `mysql://user:password@host:port/database`. The scheme can also be
    /// `mariadb`. The parameters are those of [`MySqlConnectOptions`], and `enable-cleartext-plugin=true` for logins
    /// with a token. Any other is an error.
    pub fn url(url: &str) -> MySqlOptions {
        MySqlOptions::new(Source::Url(url.to_owned()))
    }

    /// Uses the application's pool for transactional steps.
    ///
    /// For all other work, the store opens up to 12 connections of its own as it needs them. Each new one uses the
    /// pool's current options, so `Pool::set_connect_options` renews their credentials too.
    pub fn pool(pool: MySqlPool) -> MySqlOptions {
        MySqlOptions::new(Source::Pool(pool))
    }

    fn new(source: Source) -> MySqlOptions {
        let request_timeout = Duration::from_secs(10);
        MySqlOptions {
            source,
            database: None,
            clock: None,
            existing: false,
            isolation_level: None,
            storage: Storage::default(),
            request_timeout,
        }
    }

    /// Keeps the store's tables in another database of the same server. Transactional steps still use the database in
    /// the URL. The database must exist.
    #[must_use]
    pub fn database(mut self, database: &str) -> MySqlOptions {
        self.database = Some(database.to_owned());
        self
    }

    /// Sets the isolation level of transactional steps and their undos. Other transactions of the pool keep theirs.
    ///
    /// By default, steps have the level of the pool's connections, which is usually `REPEATABLE READ`. Unless that is
    /// `READ COMMITTED`, a worker with a transactional step then logs a warning at each start if a release before 0.1.4
    /// created the store.
    #[must_use]
    pub fn isolation_level(mut self, level: IsolationLevel) -> MySqlOptions {
        self.isolation_level = Some(level);
        self
    }

    /// Opens an existing store without migrating it: a missing store or an older schema is an error. Use this in tools
    /// that inspect the store of running workers.
    #[must_use]
    pub fn existing(mut self) -> MySqlOptions {
        self.existing = true;
        self
    }

    /// Declares that the server's storage layer makes each commit durable, as with Amazon Aurora. The store then
    /// accepts any value for the settings that control syncing to the disk, except for
    /// `innodb_flush_log_at_trx_commit`, which makes a commit wait for that storage. Values other than 1 cause a
    /// warning, and no new store is created with 0.
    ///
    /// The store cannot verify this. On an ordinary server with such settings, a crash loses commits, and steps then
    /// run again.
    #[must_use]
    pub fn durable_storage(mut self) -> MySqlOptions {
        self.storage.is_durable = true;
        self
    }

    /// Declares that the server's storage writes each page atomically, as with Amazon RDS Optimized Writes. The store
    /// then accepts `innodb_doublewrite = OFF`, and still checks all other settings.
    ///
    /// The store cannot verify this. On other storage, a crash can leave a page half written.
    #[must_use]
    pub fn atomic_page_writes(mut self) -> MySqlOptions {
        self.storage.has_atomic_pages = true;
        self
    }

    /// Sets the timeout for one response. The default is 10 seconds.
    ///
    /// After a timeout the store reconnects, because a failed machine or network does not close its connections. Keep
    /// the timeout shorter than a lease, so that a retry can still renew the lease.
    #[must_use]
    #[doc(alias = "answer_within")]
    pub fn request_timeout(mut self, limit: Duration) -> MySqlOptions {
        self.request_timeout = limit;
        self
    }

    /// The former name of [`Self::request_timeout`].
    #[doc(hidden)]
    #[must_use]
    pub fn answer_within(self, limit: Duration) -> MySqlOptions {
        self.request_timeout(limit)
    }

    /// Replaces the server's clock, for tests.
    #[must_use]
    pub fn clock(mut self, clock: impl Clock) -> MySqlOptions {
        self.clock = Some(Arc::new(clock));
        self
    }

    /// Returns the application's pool, or a new one that has not connected yet.
    pub(crate) fn connect_lazily(&self) -> Result<MySqlPool, StoreError> {
        let invalid =
            |reason| StoreError::NotAStore(format!("the connection URL of the database is not valid: {reason}"));
        match &self.source {
            Source::Pool(pool) => Ok(pool.clone()),
            Source::Url(url) => Ok(MySqlPoolOptions::new().connect_lazy_with(parse(url).map_err(invalid)?)),
        }
    }
}

/// Parses a URL. The error never quotes it, because it may contain a password.
fn parse(url: &str) -> Result<MySqlConnectOptions, String> {
    let url = Url::parse(url).map_err(|_| EXPECTED_URL)?;
    let has_known_scheme = ["mysql", "mariadb"].contains(&url.scheme());
    // An `@` after the host means that a `/`, `?` or `#` in the password was not encoded.
    let has_unencoded_password = url.fragment().is_some() || url.path().contains('@');
    if !has_known_scheme || has_unencoded_password {
        return Err(EXPECTED_URL.to_owned());
    }
    check_parameter_names(&url)?;
    let options = MySqlConnectOptions::from_url(&url).map_err(|error| error.to_string())?;
    // The application asked for TLS, but left it out of sqlx, where `ssl-mode=preferred` would then never encrypt.
    let driver_lacks_tls = cfg!(feature = "tls-no-provider") && !sqlx_core::net::tls::available();
    if driver_lacks_tls && !matches!(options.get_ssl_mode(), MySqlSslMode::Disabled) {
        return Err(
            "sqlx has no TLS: enable one of its features, such as `tls-rustls-aws-lc-rs-native-roots`".to_owned()
        );
    }
    let verifies = matches!(options.get_ssl_mode(), MySqlSslMode::VerifyCa | MySqlSslMode::VerifyIdentity);
    if !verifies && url.query_pairs().any(|(name, _)| name == "ssl-ca" || name == "sslca") {
        return Err("`ssl-ca` has no effect without `ssl-mode=verify_ca` or `ssl-mode=verify_identity`".to_owned());
    }
    let cleartext = wants_cleartext_plugin(&url)?;
    let is_server_trusted = verifies || options.get_socket().is_some();
    if cleartext && !is_server_trusted {
        let message = "`enable-cleartext-plugin` reveals the password to the server, so it needs \
                       `ssl-mode=verify_identity`, `ssl-mode=verify_ca` or `socket`";
        return Err(message.to_owned());
    }
    Ok(options.enable_cleartext_plugin(cleartext))
}

/// Fails on the first parameter that is not supported.
fn check_parameter_names(url: &Url) -> Result<(), String> {
    for (name, _) in url.query_pairs() {
        let is_supported = PARAMETERS.split(", ").chain(ALIASES.split(", ")).any(|known| known == name);
        if is_supported {
            continue;
        }
        // After an unencoded `?` in the password, the rest of it looks like a parameter, and must not be quoted.
        let may_be_password = url.query().is_some_and(|query| query.contains('@'));
        if may_be_password {
            return Err(EXPECTED_URL.to_owned());
        }
        return Err(format!("the parameter `{name}` is not supported; expected one of {PARAMETERS}"));
    }
    Ok(())
}

/// Returns the last value of `enable-cleartext-plugin`. sqlx has this option, but does not read it from a URL.
fn wants_cleartext_plugin(url: &Url) -> Result<bool, String> {
    let last = url.query_pairs().filter(|(name, _)| name == "enable-cleartext-plugin").last();
    let Some((_, value)) = last else { return Ok(false) };
    value.parse().map_err(|_| "`enable-cleartext-plugin` must be `true` or `false`".to_owned())
}
