//! The command line of the order example. Without a subcommand, it runs the demo.

use ::process_order::kitchen::Kitchen;
use ::process_order::order::{Shop, process_order};
use ::process_order::payments::{self, Payments};
#[cfg(unix)]
use ::process_order::show;
use clap::{Parser, Subcommand};
use std::error::Error;
use std::io::Write;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use typed_sagas::{
    Engine, PgOptions, PgStore, SagaType, Settings,
    outbox::{Relay, RelaySettings},
};

/// Orders that deduct stock, charge the customer, and notify the kitchen.
#[derive(Debug, Parser)]
#[command(version, name = "process-order")]
struct Arguments {
    /// Use three servers with synchronous replication: the demo kills the primary, and workers require a standby
    #[arg(long, global = true)]
    cluster: bool,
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
        /// The database: postgres://..
        #[arg(long, value_name = "URL")]
        database: String,
        /// The payment service: HOST:PORT
        #[arg(long, value_name = "ADDRESS")]
        payments: String,
        /// The kitchen's database, if it has one of its own: postgres://..
        #[arg(long, value_name = "URL")]
        kitchen: Option<String>,
    },
    /// Run the payment service, and print its address
    Payments {
        /// The service's database: postgres://..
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
    let Arguments { cluster, command } = Arguments::parse();
    match run(command.unwrap_or(Command::Show { orders: 500 }), cluster).await {
        Ok(code) => code,
        Err(error) => {
            // A failure to write to stderr cannot be reported anywhere.
            let _ = writeln!(std::io::stderr(), "process-order: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn run(command: Command, cluster: bool) -> Result<ExitCode, Box<dyn Error>> {
    match command {
        #[cfg(unix)]
        Command::Show { orders } => return show::run(orders, cluster).await,
        #[cfg(not(unix))]
        Command::Show { .. } => {
            let reason = "`show` starts PostgreSQL with a Unix shell: run it in WSL, or run `payments` and `work` with a server of your own";
            return Err(reason.into());
        }
        Command::Work { database, payments, kitchen } => {
            let options = PgOptions::url(&database);
            let store = if cluster { options.replicated() } else { options }.open().await?;
            work(store, &payments, kitchen.as_deref().unwrap_or(&database)).await?;
        }
        Command::Payments { database } => {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            writeln!(std::io::stdout(), "{}", listener.local_addr()?)?;
            payments::serve(&database, listener).await?;
        }
        Command::Machine => writeln!(std::io::stdout(), "{}", &process_order::DEFINITION)?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn work(store: PgStore, payments: &str, kitchen: &str) -> Result<(), Box<dyn Error>> {
    let shop = Shop { store: store.clone(), payments: Payments::at(payments) };
    let mut settings = Settings::default();
    // A short lease, because the demo kills workers. On a production cluster, use `Settings::replicated()`.
    (settings.lease, settings.renew) = (Duration::from_secs(2), Duration::from_millis(400));
    // Each transactional step holds a connection while it runs.
    settings.concurrency = 32;
    let engine =
        Engine::builder(Arc::new(store.clone()), shop).settings(settings).saga::<process_order>().start().await?;
    let relay = Relay::start(store, Kitchen::at(kitchen)?, RelaySettings::default());
    tokio::signal::ctrl_c().await?;
    engine.stop(Duration::from_secs(5)).await;
    relay.stop().await;
    Ok(())
}
