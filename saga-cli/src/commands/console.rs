//! `saga console` and `saga token`.

use crate::arguments::{Arguments, Console, Token};
use crate::connection::{actor_name, client};
use crate::escape::escape_controls;
use crate::exit::Exit;
use crate::screen::{Format, Screen};
use saga_console::{People, PeopleFile, Person, Served, fresh_token};
use saga_core::operator::{Access, Role};
use serde::Serialize;
use std::collections::BTreeSet;
use tokio::net::TcpListener;

/// Serves the console until Ctrl-C is pressed.
pub(super) async fn serve(arguments: &Arguments, command: &Console, screen: Screen) -> Result<(), Exit> {
    let (listen, access) = (command.listen, arguments.access());
    let (served, own_token) = match &command.people {
        Some(_) if access.is_limited() => {
            let message = "`--only-tenant` and `--only-owner` limit only your own token: with `--people`, put `tenants` \
                           and `owners` into the file";
            return Err(Exit::Usage(message.to_owned()));
        }
        Some(file) => {
            let people = PeopleFile::open(file).map_err(|error| Exit::Usage(error.to_string()))?;
            (Served::from_file(client(arguments).await?, people), None)
        }
        None => {
            let (token, person) = person(arguments, None, true)?;
            let people =
                People::new(vec![person.clone()]).and_then(|people| people.with_access(&person.id, access.clone()));
            let people = people.map_err(|error| Exit::Usage(error.to_string()))?;
            (Served::new(client(arguments).await?, people), Some((token, person)))
        }
    };
    let listener = TcpListener::bind(listen).await.map_err(|error| Exit::Failed(format!("{listen}: {error}")))?;
    // Scripts that pass port 0 need the actual address.
    screen.print(&format!("http://{}/", listener.local_addr()?))?;
    if let Some((token, person)) = own_token {
        // Scripts take the token from the end of the first line.
        eprintln!("Log in with this token, which is valid until you stop this command: {token}");
        eprintln!("{}", describe(&person, &access));
    }
    let stop = async {
        // If the signal handler cannot be installed, serve until the process is killed.
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    Ok(served.behind(command.proxy.iter().copied()).serve(listener, stop).await?)
}

/// An entry of the `--people` file. The optional fields are left out, so that earlier releases can read the others.
#[derive(Serialize)]
struct Entry<'a> {
    #[serde(flatten)]
    person: &'a Person,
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
        let roles = Role::ALL.map(Role::name).join(", ");
        return Err(Exit::Usage(format!("a token needs a role: add `--role` with one of {roles}")));
    }
    let (token, person) = person(arguments, command.name.as_deref(), command.payloads)?;
    let access = arguments.access();
    let entry = Entry { person: &person, tenants: access.tenants(), owners: access.owners(), program: command.program };
    Screen { format: Format::Json, ..screen }.one(&entry, String::new)?;
    // One line that ends with the token, because scripts take its last word.
    eprintln!("{} Save this token now, because it cannot be shown again: {token}", describe(&person, &access));
    Ok(())
}

fn describe(Person { id, role, payloads, .. }: &Person, access: &Access) -> String {
    let may = if *payloads { "may" } else { "may not" };
    escape_controls(&format!("{id} has the role {role} ({access}), and {may} read inputs and results."))
}

fn person(arguments: &Arguments, display_name: Option<&str>, payloads: bool) -> Result<(String, Person), Exit> {
    let id = actor_name(arguments)?;
    let (token, digest) = fresh_token();
    let display_name = display_name.unwrap_or(&id).to_owned();
    Ok((token, Person { token: digest, id, name: display_name, role: arguments.role, payloads }))
}
