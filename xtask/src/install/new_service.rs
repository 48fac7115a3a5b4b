//! Writes a service for each store with the installed `saga new`, builds and tests both, and places an order.

use super::{Installations, Sandbox, Source};
use crate::Result;
use crate::command::run_command;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// `saga` was installed from `source`, which is a repository. It has to find that out by itself.
pub(super) fn check(sandbox: &Sandbox<'_>, saga: &Path, source: &Source, installations: Installations) -> Result<()> {
    for store in ["sqlite", "postgres"] {
        println!("  a new service on {store}");
        let name = format!("shop-on-{store}");
        let mut new = Command::new(saga);
        new.current_dir(&sandbox.folder).args(["new", &name, "--store", store]);
        run_command(new)?;
        let project = sandbox.folder.join(&name);
        let cargo = |arguments: &[&str]| run_command(sandbox.cargo(&project, source, arguments));
        cargo(&["fmt", "--check"])?;
        // With the tests among its targets, the program gets their features, so the library is compiled only once.
        cargo(&["build", "--quiet", "--all-targets"])?;
        cargo(&["test", "--quiet"])?;
        if installations == Installations::All {
            cargo(&["clippy", "--quiet", "--all-targets", "--", "--deny", "warnings"])?;
        }
        if store == "sqlite" {
            let program = sandbox.target().join("debug").join(&name);
            serve_orders(&program, &project).map_err(|error| format!("{}: {error}", program.display()))?;
        }
    }
    Ok(())
}

/// The running service, which is killed if the check fails.
struct Service(Child);

impl Drop for Service {
    fn drop(&mut self) {
        // Both fail only if the process has ended already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn serve_orders(program: &Path, project: &Path) -> io::Result<()> {
    let mut command = Command::new(program);
    command.current_dir(project).env_clear().env("ADDRESS", "127.0.0.1:0").stdout(Stdio::piped());
    let mut service = Service(command.spawn()?);
    let mut log = BufReader::new(service.0.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?).lines();
    let address = loop {
        let line = log.next().ok_or_else(|| io::Error::other("the service ended before it listened"))??;
        if let Some((_, address)) = line.split_once("listening on http://") {
            break address.to_owned();
        }
    };
    let cheap = r#"{"item": "book", "cents": 1500}"#;
    let costly = r#"{"item": "book", "cents": 90000}"#;
    expect_status(&address, "PUT /orders/order-1", cheap, 200)?;
    expect_status(&address, "PUT /orders/order-1", cheap, 200)?;
    expect_status(&address, "PUT /orders/order-1", costly, 409)?;
    expect_status(&address, "PUT /orders/order-2", costly, 402)?;
    // The console redirects to its login page.
    expect_status(&address, "GET /admin/runs", "", 303)?;
    expect_status(&address, "GET /admin/login", "", 200)?;

    Command::new("sh").args(["-c", r#"kill -TERM "$0""#, &service.0.id().to_string()]).status()?;
    let log = log.collect::<io::Result<Vec<_>>>()?.join("\n");
    let status = service.0.wait()?;
    let counts = ["charging", "releasing"].map(|action| log.matches(action).count());
    if !status.success() || counts != [1, 1] {
        return Err(io::Error::other(format!("expected one charge, one undo and a clean stop, got {status}:\n{log}")));
    }
    Ok(())
}

fn expect_status(address: &str, request: &str, body: &str, status: u16) -> io::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(Duration::from_secs(60)))?;
    let headers = format!("Host: {address}\r\nConnection: close\r\nContent-Type: application/json");
    write!(stream, "{request} HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    if !response.starts_with(&format!("HTTP/1.1 {status} ")) {
        return Err(io::Error::other(format!("expected {status} for `{request}`, got\n{response}")));
    }
    Ok(())
}
