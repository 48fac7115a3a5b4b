//! The gateway's command line.
//!
//! Both the `gateway` binary and the `approval gateway` subcommand use it. The subcommand lets the demo start a gateway
//! without locating the other binary.

use super::faults::{FaultList, Faults};
use super::ledger::LedgerFile;
use super::serve::serve;
use super::service::Service;
use clap::Parser;
use std::io::Write;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use tokio::net::TcpListener;

/// A publishing gateway for testing sagas, with a durable ledger, idempotency keys and configurable faults.
#[derive(Debug, Parser)]
#[command(version)]
pub struct Arguments {
    /// The port on 127.0.0.1; 0 picks a free one. The address is printed as `listening on http://127.0.0.1:PORT`
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// The SQLite file of the ledger; created if it does not exist
    #[arg(long, value_name = "FILE", default_value = "gateway.db")]
    ledger: PathBuf,
    /// The number of slots that can be held at once
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    slots: u32,
    /// A file with the initial faults, as JSON for `POST /faults`: {"faults": [{"operation": "publish", "fault":
    /// "lose_reply", "times": 1}]}
    #[arg(long, value_name = "FILE")]
    faults: Option<PathBuf>,
    /// Write the address to this file once the gateway is listening
    #[arg(long, value_name = "FILE")]
    address_file: Option<PathBuf>,
}

/// Serves until the process ends.
///
/// # Errors
/// Returns a message for the user if the faults file, the ledger or the port cannot be used.
pub async fn run(arguments: Arguments) -> Result<(), String> {
    let faults = Faults::default();
    if let Some(path) = &arguments.faults {
        faults.replace(read_faults(path)?.faults).map_err(|problem| format!("{}: {problem}", path.display()))?;
    }
    let ledger = LedgerFile::open(&arguments.ledger, arguments.slots)
        .map_err(|error| format!("{}: {error}", arguments.ledger.display()))?;
    // Listen on loopback only, because anyone who can connect can inject faults.
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, arguments.port))
        .await
        .map_err(|error| format!("port {}: {error}; `--port 0` picks a free one", arguments.port))?;
    let address = listener.local_addr().map_err(|error| error.to_string())?;
    let url = format!("http://{address}");
    if let Some(path) = &arguments.address_file {
        write_atomically(path, &format!("{url}\n")).map_err(|error| format!("{}: {error}", path.display()))?;
    }
    // The parent process may have closed the pipe. Keep serving anyway.
    let mut stdout = std::io::stdout();
    let _ = writeln!(stdout, "listening on {url}").and_then(|()| stdout.flush());
    serve(listener, Service::new(ledger, faults).router()).await;
    Ok(())
}

fn read_faults(path: &Path) -> Result<FaultList, String> {
    let text = std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
    serde_json::from_str(&text).map_err(|error| {
        let example = r#"{"faults": [{"operation": "publish", "fault": "lose_reply", "times": 1}]}"#;
        format!("{} is invalid: {error}; expected JSON like {example}", path.display())
    })
}

/// Writes a file through a rename, so that a process that polls it never reads a partial address.
fn write_atomically(path: &Path, text: &str) -> std::io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(".part");
    std::fs::write(&temporary, text)?;
    std::fs::rename(&temporary, path)
}
