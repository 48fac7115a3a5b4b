//! Reads an address that may name several servers, as libpq does. sqlx reads one: it gets a URL for each.

use sqlx::postgres::PgConnectOptions;

/// The servers of `postgres://user@a:5432,b:5432/database`, or of `..?host=a,b&port=5432,5433`, in their order.
///
/// # Errors
/// What is wrong, without any text of the address: it may have a password.
pub(crate) fn parse(url: &str) -> Result<Vec<PgConnectOptions>, String> {
    let Some((scheme @ ("postgres" | "postgresql"), rest)) = url.split_once("://") else {
        return Err("it has to begin with `postgres://`".to_owned());
    };
    let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (user, hosts) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));
    let (database, query) = rest.split_once('?').unwrap_or((rest, ""));
    let hosts: Vec<&str> = hosts.split(',').collect();
    let parameters = parameters(query)?;
    let lengths = || parameters.iter().map(Vec::len).chain([hosts.len()]);
    let count = lengths().max().unwrap_or(1);
    if lengths().any(|length| length != 1 && length != count) {
        return Err("give one port for all hosts, or one for each".to_owned());
    }
    if hosts.len() > 1 && hosts.iter().any(|host| host.is_empty() || host.contains(' ')) {
        return Err("separate the servers by one comma and no space, as in `@a:5432,b:5432/database`".to_owned());
    }
    let server = |place: usize| {
        let query: Vec<&str> = parameters.iter().map(|values| values[place % values.len()].as_str()).collect();
        let url = format!("{scheme}://{user}{}{database}?{}", hosts[place % hosts.len()], query.join("&"));
        url.parse().map_err(|error: sqlx::Error| match count {
            1 => error.to_string(),
            _ => format!("server {} of {count}: {error}", place + 1),
        })
    };
    let servers: Vec<PgConnectOptions> = (0..count).map(server).collect::<Result<_, String>>()?;
    let names: Vec<String> = servers.iter().map(name).collect();
    // With `hostaddr`, one name may stand for several machines.
    match (1..count).find(|place| !query.contains("hostaddr=") && names[..*place].contains(&names[*place])) {
        Some(place) => {
            Err(format!("server {} of {count} is named twice: name each server of the cluster once", place + 1))
        }
        None => Ok(servers),
    }
}

/// Each parameter as `name=value`: once, or once for each server.
fn parameters(query: &str) -> Result<Vec<Vec<String>>, String> {
    let mut parameters = Vec::new();
    for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
        match parameter.split_once('=') {
            Some((name @ ("host" | "hostaddr" | "port"), values)) => {
                parameters.push(values.split(',').map(|value| format!("{name}={value}")).collect());
            }
            Some(("target_session_attrs", "read-only" | "standby")) => {
                return Err("the store needs the primary: leave `target_session_attrs` out".to_owned());
            }
            Some(("target_session_attrs", _)) => {}
            _ => parameters.push(vec![parameter.to_owned()]),
        }
    }
    Ok(parameters)
}

/// A server, for people.
pub(crate) fn name(server: &PgConnectOptions) -> String {
    let host = server.get_socket().map_or_else(|| server.get_host().to_owned(), |socket| socket.display().to_string());
    format!("{host}:{}", server.get_port())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(url: &str) -> Vec<String> {
        parse(url).unwrap().iter().map(name).collect()
    }

    #[test]
    fn several_servers_are_read_in_both_forms_of_libpq() {
        assert_eq!(names("postgres://ann@a:1,b:2,[::1]:3/shop"), ["a:1", "b:2", "[::1]:3"]);
        assert_eq!(names("postgresql:///shop?host=a,b&port=1,2"), ["a:1", "b:2"]);
        assert_eq!(names("postgres://a,b?port=7&target_session_attrs=read-write"), ["a:7", "b:7"]);
        assert_eq!(names("postgres://ann:one,two@three@a:1/shop"), ["a:1"], "a password may have commas");
        for server in parse("postgres://ann@a:1,b:2/shop?application_name=x,y").unwrap() {
            let rest = (server.get_username(), server.get_database(), server.get_application_name());
            assert_eq!(rest, ("ann", Some("shop"), Some("x,y")));
        }
    }

    #[test]
    fn a_wrong_address_says_what_to_write_and_keeps_its_password() {
        for (url, words) in [
            ("mysql://ann:hunter2@a/shop", "has to begin with"),
            ("postgres://ann:hunter2@a:1,/shop", "one comma"),
            ("postgres://ann:hunter2@a:1, b:2/shop", "no space"),
            ("postgres://ann:hunter2@a:1,b:two/shop", "server 2 of 2"),
            ("postgres://ann:hunter2@a:1,b:1,a:1/shop", "server 3 of 3 is named twice"),
            ("postgres://ann:hunter2@a,b,c/shop?port=1,2", "one for each"),
            ("postgres://ann:hunter2@a,b/shop?target_session_attrs=standby", "needs the primary"),
        ] {
            let error = parse(url).unwrap_err();
            assert!(error.contains(words) && !error.contains("hunter2"), "{url}: {error}");
        }
    }
}
