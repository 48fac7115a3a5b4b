//! The command line of the order example. Without a subcommand, it runs the demo.

use ::process_order::order::process_order;
#[cfg(unix)]
use ::process_order::show;
use ::process_order::{mysql, payments, worker};
use clap::{Parser, Subcommand};
use std::error::Error;
use std::io::Write;
use std::process::ExitCode;
use tokio::net::TcpListener;
use typed_sagas::SagaType;

/// Orders that deduct stock, charge the customer, and notify the kitchen.
#[derive(Debug, Parser)]
#[command(version, name = "process-order")]
struct Arguments {
    /// Use three servers with synchronous replication: the demo kills the primary, and workers require a standby
    #[arg(long, global = true)]
    cluster: bool,
    /// Run the demo on MariaDB, or on the MySQL server program in SAGA_MYSQL. `work` and `payments` follow their URL
    #[arg(long, global = true)]
    mysql: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the demo: start a database, the payment service and three workers, kill them, and check the result (the
    /// default)
    Show {
        /// The number of orders
        #[arg(long, default_value_t = 500)]
        orders: u32,
    },
    /// Run a worker until Ctrl-C
    Work {
        /// The database: postgres://.. or mysql://..
        #[arg(long, value_name = "URL")]
        database: String,
        /// The payment service: HOST:PORT
        #[arg(long, value_name = "ADDRESS")]
        payments: String,
        /// The kitchen's database, if it has one of its own: postgres://.. or mysql://..
        #[arg(long, value_name = "URL")]
        kitchen: Option<String>,
    },
    /// Run the payment service, and print its address
    Payments {
        /// The service's database: postgres://.. or mysql://..
        #[arg(long, value_name = "URL")]
        database: String,
    },
    /// Print the saga's graph as a Mermaid diagram
    Machine,
}

#[tokio::main]
async fn main() -> ExitCode {
    let filter = tracing_subscriber::EnvFilter::try_from_default_env().unwrap_or_else(|_| "error".into());
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();
    let Arguments { cluster, mysql, command } = Arguments::parse();
    match run(command.unwrap_or(Command::Show { orders: 500 }), cluster, mysql).await {
        Ok(code) => code,
        Err(error) => {
            // A failure to write to stderr cannot be reported anywhere.
            let _ = writeln!(std::io::stderr(), "process-order: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(command: Command, cluster: bool, mysql: bool) -> Result<ExitCode, Box<dyn Error>> {
    match command {
        #[cfg(unix)]
        Command::Show { orders } if mysql => return mysql::show::run(orders, cluster).await,
        #[cfg(unix)]
        Command::Show { orders } => return show::run(orders, cluster).await,
        #[cfg(not(unix))]
        Command::Show { .. } => {
            let reason = "`show` starts its database with a Unix shell: run it in WSL, or run `payments` and `work` with a server of your own";
            return Err(reason.into());
        }
        Command::Work { database, payments, kitchen } => {
            let kitchen = kitchen.as_deref().unwrap_or(&database);
            match (uses_mysql(&database, mysql)?, uses_mysql(kitchen, mysql)?) {
                (false, false) => worker::run(&database, &payments, kitchen, cluster).await?,
                (true, true) => mysql::worker::run(&database, &payments, kitchen, cluster).await?,
                _ => return Err("`--database` and `--kitchen` must both be PostgreSQL or both be MySQL".into()),
            }
        }
        Command::Payments { database } => {
            let uses_mysql = uses_mysql(&database, mysql)?;
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            writeln!(std::io::stdout(), "{}", listener.local_addr()?)?;
            if uses_mysql {
                mysql::payments::serve(&database, listener).await?;
            } else {
                payments::serve(&database, listener).await?;
            }
        }
        Command::Machine => writeln!(std::io::stdout(), "{}", process_order::DEFINITION)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns whether to use MySQL for the database at `url`. Fails if `--mysql` contradicts the URL.
fn uses_mysql(url: &str, flag: bool) -> Result<bool, &'static str> {
    let is_mysql = url.starts_with("mysql://") || url.starts_with("mariadb://");
    if flag && !is_mysql { Err("`--mysql` needs a URL that starts with mysql:// or mariadb://") } else { Ok(is_mysql) }
}
