//! The server under test, and the temporary schemas or databases on it.

use crate::{Outcome, TIMEOUT};
use saga_core::store::StoreError;
use saga_mysql::MySqlOptions;
use saga_mysql::sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection};
use saga_postgres::{PgOptions, PgStore};

/// The URL of a server, by protocol.
pub(crate) enum Url {
    Postgres(String),
    MySql(String),
}

/// The options of a store on either kind of server.
#[derive(Clone)]
pub(crate) enum Options {
    Postgres(PgOptions),
    MySql(MySqlOptions),
}

pub(crate) enum Server {
    /// The pool of the open store drops the schemas.
    Postgres(Box<PgOptions>, Box<PgStore>),
    /// The string is the URL.
    MySql(MySqlOptions, String),
}

impl Server {
    /// Checks that a store can be opened, in a temporary schema or database with this name.
    pub(crate) async fn connect(url: Url, durable_storage: bool, name: &str) -> Outcome<Server> {
        let cannot_open = |error: StoreError| format!("cannot open the store: {error}");
        match url {
            Url::Postgres(url) => {
                let options = PgOptions::url(&url).request_timeout(TIMEOUT);
                let options = if durable_storage { options.durable_storage() } else { options };
                let store = options.clone().schema(name).listen(false).open().await.map_err(cannot_open)?;
                let server = Server::Postgres(Box::new(options), Box::new(store));
                server.remove(name).await?;
                Ok(server)
            }
            Url::MySql(url) => {
                let options = MySqlOptions::url(&url).request_timeout(TIMEOUT);
                let options = if durable_storage { options.durable_storage() } else { options };
                let first = options.clone().database(name);
                // The database does not exist yet, so this only validates the URL. That must happen before sqlx uses
                // it, because sqlx would ignore a misspelled request for encryption.
                if let Err(invalid @ StoreError::NotAStore(_)) = first.clone().existing().open().await {
                    return Err(cannot_open(invalid).into());
                }
                let server = Server::MySql(options, url);
                server.create(name).await?;
                let opened = first.open().await.map(drop);
                server.remove(name).await?;
                opened.map_err(cannot_open)?;
                Ok(server)
            }
        }
    }

    /// Returns the options of a store in a new schema or database.
    pub(crate) async fn create(&self, name: &str) -> Outcome<Options> {
        match self {
            // Opening the store creates its schema.
            Server::Postgres(options, _) => Ok(Options::Postgres(options.clone().schema(name))),
            Server::MySql(options, url) => {
                let created = execute_on_mysql(url, format!("CREATE DATABASE {name}")).await;
                created.map_err(|error| {
                    format!(
                        "cannot create a temporary database: {error}\nThe user needs all privileges on the databases \
                         `saga\\_conformance\\_%`"
                    )
                })?;
                Ok(Options::MySql(options.clone().database(name)))
            }
        }
    }

    /// Drops a temporary schema or database.
    pub(crate) async fn remove(&self, name: &str) -> Outcome<()> {
        let (kind, dropped) = match self {
            Server::Postgres(_, store) => {
                let statement = AssertSqlSafe(format!("DROP SCHEMA IF EXISTS {name} CASCADE"));
                ("schema", store.pool().await?.execute(statement).await.map(drop).map_err(Into::into))
            }
            Server::MySql(_, url) => ("database", execute_on_mysql(url, format!("DROP DATABASE {name}")).await),
        };
        Ok(dropped.map_err(|error| format!("cannot drop the {kind} {name}; drop it manually: {error}"))?)
    }
}

async fn execute_on_mysql(url: &str, statement: String) -> Outcome<()> {
    let execute = async {
        let mut connection = MySqlConnection::connect(url).await?;
        connection.execute(AssertSqlSafe(statement)).await?;
        connection.close().await
    };
    Ok(tokio::time::timeout(TIMEOUT, execute).await??)
}
