//! One server that the store may connect to. Each new connection gets the current credentials.

use super::address::{Address, name};
use super::probe::Probe;
use crate::fault::Fault;
use crate::session::{Session, with_timeout, without_float_digits};
use saga_store::StoreError;
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, Executor, PgConnection, PgPool};
use std::error::Error;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

type Prepared = Pin<Box<dyn Future<Output = Result<PgConnectOptions, Box<dyn Error + Send + Sync>>> + Send>>;

/// The hook set by [`crate::PgOptions::before_connect`].
#[derive(Clone)]
pub(crate) struct BeforeConnect(pub(crate) Arc<dyn Fn(PgConnectOptions) -> Prepared + Send + Sync>);

impl fmt::Debug for BeforeConnect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BeforeConnect")
    }
}

pub(crate) enum Source {
    Address(Box<Address>),
    /// The application's pool.
    Pool(PgPool),
}

pub(crate) struct Server {
    source: Source,
    before_connect: Option<BeforeConnect>,
    pub(crate) timeout: Duration,
    /// How long the store's own pool keeps a connection that it does not use.
    pub(crate) idle_timeout: Duration,
    /// The last result of [`Server::options`].
    latest: Mutex<Option<PgConnectOptions>>,
    probe: Probe,
}

impl Server {
    pub(crate) fn new(
        source: Source,
        before_connect: Option<BeforeConnect>,
        default_timeout: Duration,
        idle_timeout: Duration,
    ) -> Arc<Server> {
        let timeout = match &source {
            Source::Address(address) => address.timeout.unwrap_or(default_timeout),
            Source::Pool(_) => default_timeout,
        };
        Arc::new(Server {
            source,
            before_connect,
            timeout,
            idle_timeout,
            latest: Mutex::new(None),
            probe: Probe::default(),
        })
    }

    pub(crate) fn name(&self) -> String {
        match &self.source {
            Source::Address(address) => name(&address.base),
            Source::Pool(pool) => name(&pool.connect_options()),
        }
    }

    pub(crate) fn shared_pool(&self) -> Option<&PgPool> {
        match &self.source {
            Source::Address(_) => None,
            Source::Pool(pool) => Some(pool),
        }
    }

    /// Returns the options for a new pool. [`Server::options`] must be called before that pool is used.
    pub(crate) fn latest_options(&self) -> PgConnectOptions {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner).clone().unwrap_or_else(|| self.configured())
    }

    /// Returns the current options, without the changes of the `before_connect` hook.
    fn configured(&self) -> PgConnectOptions {
        without_float_digits(match &self.source {
            Source::Address(address) => address.options(),
            Source::Pool(pool) => {
                let options = pool.connect_options();
                // Set the mode to its current value, because any TLS setter clears the certificates that sqlx has
                // cached.
                PgConnectOptions::clone(&options).ssl_mode(options.get_ssl_mode())
            }
        })
    }

    /// Returns the options for a new connection. Runs the [`Probe`], unless it succeeded less than `max_age` ago.
    pub(crate) async fn options(&self, max_age: Duration) -> Result<PgConnectOptions, Fault> {
        let mut options = self.configured();
        if let Some(BeforeConnect(prepare)) = &self.before_connect {
            let failed =
                |reason: String| Fault::Store(StoreError::Unavailable(format!("`before_connect` failed: {reason}")));
            let prepared = tokio::time::timeout(self.timeout, prepare(options)).await;
            let prepared = prepared.map_err(|_| failed(format!("it took longer than {:?}", self.timeout)))?;
            options = prepared.map_err(|error| failed(error.to_string()))?;
        }
        if let Source::Address(address) = &self.source {
            let explain = |error: std::io::Error| address.tls.explain(error.into());
            let checked = async { self.probe.check(address, options, max_age).await.map_err(explain) };
            options = with_timeout(self.timeout, Box::pin(checked)).await?;
        }
        *self.latest.lock().unwrap_or_else(PoisonError::into_inner) = Some(options.clone());
        Ok(options)
    }

    /// Probes the server for a connection that the pool has opened by itself, if sqlx has not enforced every setting.
    pub(crate) async fn probe_again(&self) -> Result<(), sqlx::Error> {
        if self.probe.is_only_check() {
            let probed = Box::pin(self.options(Duration::ZERO)).await;
            probed.map_err(|fault| sqlx::Error::Tls(fault.into_store_error().into()))?;
        }
        Ok(())
    }

    /// Opens a connection, but does not set up its session.
    pub(crate) async fn connect(&self, session: &Session, options: &PgConnectOptions) -> Result<PgConnection, Fault> {
        match with_timeout(self.timeout, session.connect(options)).await {
            Err(Fault::Sql(error)) => Ok(self.explain(Err(error))?),
            Ok(connection) => Ok(self.explain(Ok(connection))?),
            Err(other) => Err(other),
        }
    }

    /// Takes the result of a new connection, and adds advice about the URL's parameters to its error.
    pub(crate) fn explain<T>(&self, connected: Result<T, sqlx::Error>) -> Result<T, sqlx::Error> {
        match (connected, &self.source) {
            (Ok(connection), _) => {
                self.probe.note_connection();
                Ok(connection)
            }
            (Err(error), Source::Address(address)) => Err(self.probe.explain(address.tls.explain(error))),
            (Err(error), Source::Pool(_)) => Err(error),
        }
    }

    /// Applies the keepalive parameters of the connection URL.
    pub(crate) async fn set_up(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        match &self.source {
            Source::Address(address) if !address.keepalives.is_empty() => {
                connection.execute(AssertSqlSafe(address.keepalives.clone())).await.map(drop)
            }
            _ => Ok(()),
        }
    }
}
