//! `saga console` and `saga token`.

use crate::arguments::{Arguments, Console, Token};
use crate::connection::{actor_name, client};
use crate::escape::escape_controls;
use crate::exit::Exit;
use crate::files;
use crate::screen::{Format, Screen};
use saga_console::{ConsoleServer, LoginConfigError, Oidc, PeopleFile, Person, ProxyLogin, Users, fresh_token};
use saga_operator::AnyRole;
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::Path;
use tokio::net::TcpListener;

/// The environment variable with the client secret. It has no flag, because other users can see command lines.
const SECRET_VARIABLE: &str = "SAGA_OIDC_CLIENT_SECRET";

/// Serves the console until Ctrl-C is pressed.
pub(super) async fn serve(arguments: &Arguments, command: &Console, screen: Screen) -> Result<(), Exit> {
    let listen = command.listen;
    let access = arguments.access();
    let is_shared = command.people.is_some() || command.oidc.is_some() || command.proxy_login.is_some();
    if is_shared && access.is_limited() {
        let message = "`--only-tenant` and `--only-owner` limit only your own token: to limit other people, put `tenants` \
                       and `owners` into the file of `--people`, `--oidc` or `--proxy-login`";
        return Err(Exit::Usage(message.to_owned()));
    }
    if !is_shared && arguments.role == AnyRole::Client {
        return Err(Exit::Usage(
            "the role `client` is for services: choose another role for your own token".to_owned(),
        ));
    }
    let file =
        command.people.as_ref().map(PeopleFile::open).transpose().map_err(|error| Exit::Usage(error.to_string()))?;
    let proxy_login = command.proxy_login.as_deref().map(|path| read_config(path, ProxyLogin::read)).transpose()?;
    let oidc = oidc(command).await?;
    let own_token = if is_shared { None } else { Some(person(arguments, None, true)?) };
    let client = client(arguments).await?;
    let mut served = match (file, &own_token) {
        (Some(file), _) => ConsoleServer::from_file(client, file),
        (None, Some((_, person))) => {
            let people =
                Users::new(vec![person.clone()]).and_then(|people| people.with_access(&person.id, access.clone()));
            ConsoleServer::new(client, people.map_err(|error| Exit::Usage(error.to_string()))?)
        }
        (None, None) => ConsoleServer::new(client, Users::default()),
    };
    if let Some(oidc) = oidc {
        served = served.with_oidc(oidc);
    }
    if let Some(proxy_login) = proxy_login {
        served = served.with_proxy_login(proxy_login);
    }
    let listener = TcpListener::bind(listen).await.map_err(|error| Exit::Failed(format!("{listen}: {error}")))?;
    // Scripts that pass port 0 need the actual address.
    screen.print(&format!("http://{}/", listener.local_addr()?))?;
    if let Some((token, person)) = own_token {
        // One line that ends with the token, because scripts take its last word.
        let description = describe(&person, arguments);
        eprintln!("{description} Log in with this token, which is valid until you stop this command: {token}");
    }
    Ok(served.behind(command.proxy.iter().copied()).serve(listener, super::until_interrupted()).await?)
}

fn read_config<T>(path: &Path, read: impl FnOnce(&str) -> Result<T, LoginConfigError>) -> Result<T, Exit> {
    read(&files::text(path)?).map_err(|error| Exit::Usage(format!("{}: {error}", path.display())))
}

/// Reads the configuration of `--oidc`, and checks it against the provider.
async fn oidc(command: &Console) -> Result<Option<Oidc>, Exit> {
    let Some(path) = &command.oidc else { return Ok(None) };
    let secret_in_environment = std::env::var(SECRET_VARIABLE).ok().filter(|secret| !secret.is_empty());
    let secret = match (&command.oidc_secret_file, secret_in_environment) {
        (Some(file), None) => files::text(file)?,
        (None, Some(secret)) => secret,
        _ => {
            let message =
                format!("expected the client secret in exactly one of `--oidc-secret-file` and {SECRET_VARIABLE}");
            return Err(Exit::Usage(message));
        }
    };
    let oidc = read_config(path, |json| Oidc::read(json, secret.trim()))?;
    match oidc.discover().await {
        Ok(()) => {}
        // Tokens are the way in while the provider is down, so the console must start.
        Err(error) if command.people.is_some() => {
            eprintln!("Single sign-on does not work yet: {}", escape_controls(&error.to_string()));
        }
        Err(error) => return Err(Exit::Failed(format!("{}: {error}", path.display()))),
    }
    Ok(Some(oidc))
}

/// An entry of the `--people` file. The optional fields are left out, so that earlier releases can read the others.
#[derive(Serialize)]
struct Entry<'a> {
    token: &'a str,
    id: &'a str,
    name: &'a str,
    role: &'a str,
    payloads: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    tenants: Option<&'a BTreeSet<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owners: Option<&'a BTreeSet<String>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    program: bool,
}

/// Creates a token. The entry for the `--people` file goes to standard output, and the token only to standard error.
pub(super) fn token(arguments: &Arguments, command: &Token, screen: Screen) -> Result<(), Exit> {
    if !arguments.has_role {
        let roles = Vec::from_iter(AnyRole::all().map(AnyRole::name)).join(", ");
        return Err(Exit::Usage(format!("a token needs a role: add `--role` with one of {roles}")));
    }
    let (token, person) = person(arguments, command.name.as_deref(), command.payloads)?;
    let access = arguments.access();
    let entry = Entry {
        token: &person.token,
        id: &person.id,
        name: &person.name,
        role: arguments.role.name(),
        payloads: person.payloads,
        tenants: access.tenants(),
        owners: access.owners(),
        program: command.program,
    };
    Screen { format: Format::Json, ..screen }.one(&entry, String::new)?;
    // One line that ends with the token, because scripts take its last word.
    eprintln!("{} Save this token now, because it cannot be shown again: {token}", describe(&person, arguments));
    Ok(())
}

fn describe(Person { id, payloads, .. }: &Person, arguments: &Arguments) -> String {
    let role = arguments.role.name();
    let access = arguments.access();
    let may = if *payloads { "may" } else { "may not" };
    escape_controls(&format!("{id} has the role {role} ({access}), and {may} read inputs and results."))
}

fn person(arguments: &Arguments, display_name: Option<&str>, payloads: bool) -> Result<(String, Person), Exit> {
    let id = actor_name(arguments)?;
    let (token, digest) = fresh_token();
    let display_name = display_name.unwrap_or(&id).to_owned();
    Ok((token, Person { token: digest, id, name: display_name, role: arguments.role.base(), payloads }))
}
