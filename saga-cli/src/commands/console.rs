//! `saga console` and `saga token`.

use crate::arguments::Arguments;
use crate::connection::{client, name};
use crate::exit::Exit;
use crate::screen::{Form, Screen};
use saga_console::{People, Person, Proxy, Served, fresh_token};
use std::net::SocketAddr;
use std::path::Path;
use tokio::net::TcpListener;

/// Serves the console until somebody presses Ctrl-C.
pub(super) async fn serve(
    arguments: &Arguments,
    listen: SocketAddr,
    people: Option<&Path>,
    proxies: &[Proxy],
    screen: Screen,
) -> Result<(), Exit> {
    let wrong = |error: &dyn std::fmt::Display| Exit::Usage(error.to_string());
    let (people, token) = match people {
        Some(file) => {
            let text = crate::files::text(file)?;
            (People::read(&text).map_err(|error| wrong(&format!("{}: {error}", file.display())))?, None)
        }
        None => {
            let (token, person) = person(arguments, None, true)?;
            (People::new(vec![person]).map_err(|error| wrong(&error))?, Some(token))
        }
    };
    let client = client(arguments).await?;
    let listener = TcpListener::bind(listen).await.map_err(|error| Exit::Failed(format!("{listen}: {error}")))?;
    // For scripts that had it choose a port.
    screen.print(&format!("http://{}/", listener.local_addr()?))?;
    if let Some(token) = token {
        eprintln!("Log in with this token. It works until you stop this command: {token}");
    }
    let stop = async {
        // Where there are no signals, the console is stopped with its process.
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    Ok(Served::new(client, people).behind(proxies.iter().copied()).serve(listener, stop).await?)
}

/// Makes a token. Standard output gets the person for the file of `--people`, and never the token itself.
pub(super) fn token(arguments: &Arguments, name: Option<&str>, payloads: bool, screen: Screen) -> Result<(), Exit> {
    let (token, person) = person(arguments, name, payloads)?;
    let screen = Screen { form: Form::Json, ..screen };
    screen.one(&person, String::new)?;
    eprintln!("The token. Keep it now, nobody can show it again: {token}");
    Ok(())
}

fn person(arguments: &Arguments, called: Option<&str>, payloads: bool) -> Result<(String, Person), Exit> {
    let id = name(arguments)?;
    let (token, digest) = fresh_token();
    let called = called.unwrap_or(&id).to_owned();
    Ok((token, Person { token: digest, id, name: called, role: arguments.role, payloads }))
}
