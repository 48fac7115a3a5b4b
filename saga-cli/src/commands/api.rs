//! `saga api`: serves the HTTP API.

use super::until_interrupted;
use crate::arguments::{Api, Arguments};
use crate::connection::client;
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use axum::http::request::Parts;
use saga_api::bearer_token;
use saga_console::{PeopleFile, client_address};
use std::net::SocketAddr;
use tokio::net::TcpListener;

pub(super) async fn serve(arguments: &Arguments, command: &Api, screen: Screen) -> Result<(), Exit> {
    if arguments.access().is_limited() {
        let message = "`--only-tenant` and `--only-owner` do not apply to the API: put `tenants` and `owners` into the file of `--people`";
        return Err(Exit::Usage(message.to_owned()));
    }
    let people = PeopleFile::open(&command.people).map_err(|error| Exit::Usage(error.to_string()))?;
    let listen = command.listen;
    let proxies = command.proxy.clone();
    if !listen.ip().is_loopback() && proxies.is_empty() {
        print_message("warning: this server has no TLS. Put a TLS proxy in front of it, and name that with `--proxy`");
    }
    let identify = move |request: &Parts| {
        let origin = client_address(request, &proxies).map_or_else(|| "API".to_owned(), |from| format!("API, {from}"));
        people.identify(bearer_token(request)?, &origin)
    };
    let router = saga_api::Api::new(client(arguments).await?, identify).rate_limit(command.rate).router();
    let listener = TcpListener::bind(listen).await.map_err(|error| Exit::Failed(format!("{listen}: {error}")))?;
    // Scripts that pass port 0 need the actual address.
    screen.print(&format!("http://{}/", listener.local_addr()?))?;
    let service = router.into_make_service_with_connect_info::<SocketAddr>();
    Ok(axum::serve(listener, service).with_graceful_shutdown(until_interrupted()).await?)
}
