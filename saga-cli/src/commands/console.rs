//! `saga console` and `saga token`.

use crate::arguments::Arguments;
use crate::connection::{actor_name, client};
use crate::exit::Exit;
use crate::screen::{Format, Screen};
use saga_console::{People, Person, Proxy, Served, fresh_token};
use std::net::SocketAddr;
use std::path::Path;
use tokio::net::TcpListener;

/// Serves the console until Ctrl-C is pressed.
pub(super) async fn serve(
    arguments: &Arguments,
    listen: SocketAddr,
    people: Option<&Path>,
    proxies: &[Proxy],
    screen: Screen,
) -> Result<(), Exit> {
    let (people, token) = match people {
        Some(file) => {
            let text = crate::files::text(file)?;
            (People::read(&text).map_err(|error| Exit::Usage(format!("{}: {error}", file.display())))?, None)
        }
        None => {
            let (token, person) = person(arguments, None, true)?;
            (People::new(vec![person]).map_err(|error| Exit::Usage(error.to_string()))?, Some(token))
        }
    };
    let client = client(arguments).await?;
    let listener = TcpListener::bind(listen).await.map_err(|error| Exit::Failed(format!("{listen}: {error}")))?;
    // Scripts that pass port 0 need the actual address.
    screen.print(&format!("http://{}/", listener.local_addr()?))?;
    if let Some(token) = token {
        eprintln!("Log in with this token, which is valid until you stop this command: {token}");
    }
    let stop = async {
        // If the signal handler cannot be installed, serve until the process is killed.
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    Ok(Served::new(client, people).behind(proxies.iter().copied()).serve(listener, stop).await?)
}

/// Creates a token. The entry for the `--people` file goes to standard output, and the token only to standard error.
pub(super) fn token(arguments: &Arguments, name: Option<&str>, payloads: bool, screen: Screen) -> Result<(), Exit> {
    let (token, person) = person(arguments, name, payloads)?;
    let screen = Screen { format: Format::Json, ..screen };
    screen.one(&person, String::new)?;
    eprintln!("Save this token now, because it cannot be shown again: {token}");
    Ok(())
}

fn person(arguments: &Arguments, display_name: Option<&str>, payloads: bool) -> Result<(String, Person), Exit> {
    let id = actor_name(arguments)?;
    let (token, digest) = fresh_token();
    let display_name = display_name.unwrap_or(&id).to_owned();
    Ok((token, Person { token: digest, id, name: display_name, role: arguments.role, payloads }))
}
