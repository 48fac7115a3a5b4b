//! Parses a connection URL with one or more hosts, as libpq does. Errors never quote a value, which may be a password.

use super::login::RequiredAuth;
use super::parameters::{Parameters, seems_to_protect};
use super::passfile;
use super::tls::Tls;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use sqlx::postgres::PgConnectOptions;
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

/// libpq's keepalive parameters and the matching server settings. sqlx sets no socket options, so the store configures
/// keepalives on the server side.
const KEEPALIVES: [(&str, &str); 4] = [
    ("keepalives_idle", "tcp_keepalives_idle"),
    ("keepalives_interval", "tcp_keepalives_interval"),
    ("keepalives_count", "tcp_keepalives_count"),
    ("tcp_user_timeout", "tcp_user_timeout"),
];

/// One of the servers in a connection URL.
#[derive(Clone)]
pub(crate) struct Address {
    /// The options that do not depend on files.
    pub(super) base: PgConnectOptions,
    pub(super) timeout: Option<Duration>,
    /// The `SET` statements for each new session.
    pub(super) keepalives: String,
    /// The password files, in lookup order. Empty if a password is given.
    passfiles: Vec<PathBuf>,
    pub(super) tls: Tls,
    pub(super) auth: Option<RequiredAuth>,
    pub(super) hostaddr: Option<IpAddr>,
}

/// A parsed connection URL.
#[derive(Clone)]
pub(crate) struct Addresses {
    pub(crate) servers: Vec<Address>,
    /// Warnings about ignored parameters. They are logged when the store opens.
    pub(crate) warnings: BTreeSet<String>,
}

impl fmt::Debug for Addresses {
    /// Writes the user, the servers and the database, but no secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Address { base, .. }) = self.servers.first() else { return Ok(()) };
        let names: Vec<String> = self.servers.iter().map(|server| name(&server.base)).collect();
        write!(f, "{}@{}/{}", base.get_username(), names.join(","), base.get_database().unwrap_or_default())
    }
}

/// Parses `postgres://user@a:5432,b:5432/database` or `..?host=a,b&port=5432,5433`. Keeps the order of the servers.
pub(crate) fn parse(url: &str) -> Result<Addresses, String> {
    let url = url.replace(['\t', '\r', '\n'], "");
    let (mut parameters, options) = split(&url)?;
    parameters.complete()?;
    let base = base(&parameters, &options)?;
    // Each list has either one value for all servers, or one for each. `index % list.len()` below covers both.
    let lists = ["host", "hostaddr", "port"].map(|name| parameters.get(name).unwrap_or_default().to_owned());
    let lists = lists.each_ref().map(|list| list.split(',').collect::<Vec<&str>>());
    let count = lists.iter().map(Vec::len).max().unwrap_or(1);
    if lists.iter().any(|list| list.len() != 1 && list.len() != count) {
        return Err("expected one port for all hosts, or one for each".to_owned());
    }
    let hosts = &lists[0];
    if hosts.len() > 1 && hosts.iter().any(|host| host.is_empty() || host.contains(' ')) {
        return Err("separate the servers with one comma and no space, as in `@a:5432,b:5432/database`".to_owned());
    }
    let mut servers: Vec<Address> = Vec::new();
    for index in 0..count {
        let subject = format!("server {} of {count}", index + 1);
        let server = Address::new(base.clone(), &mut parameters, lists.each_ref().map(|list| list[index % list.len()]));
        let server = server.map_err(|error| if count == 1 { error } else { format!("{subject}: {error}") })?;
        // With `hostaddr`, one host name may refer to several machines.
        if servers.iter().any(|other| name(&other.base) == name(&server.base) && other.hostaddr == server.hostaddr) {
            return Err(format!("{subject} is a duplicate: list each server of the cluster once"));
        }
        servers.push(server);
    }
    Ok(Addresses { servers, warnings: parameters.warnings })
}

fn decode(text: &str) -> Result<String, String> {
    percent_decode_str(text).decode_utf8().map(String::from).map_err(|_| "its percent-encoding is not UTF-8".to_owned())
}

/// Splits a URL into its parameters and the raw `options` pairs of its query. sqlx parses those pairs.
fn split(url: &str) -> Result<(Parameters, Vec<&str>), String> {
    let Some(("postgres" | "postgresql", rest)) = url.trim_end().split_once("://") else {
        return Err("it must start with `postgres://`".to_owned());
    };
    let mut parameters = Parameters::default();
    // sqlx drops a `#` fragment, but libpq does not. Keep it if it may hold a parameter or part of a password.
    let rest = match rest.rsplit_once('#') {
        Some((rest, fragment)) if !fragment.contains(['=', '&', '@']) => {
            parameters.warnings.insert(
                "everything after `#` in the connection URL is ignored: write that character as `%23`".to_owned(),
            );
            rest
        }
        _ => rest,
    };
    // Split `user:password@hosts/database?query`.
    let (authority, rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let (credentials, hosts) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let (database, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (hosts, ports): (Vec<&str>, Vec<&str>) = hosts.split(',').map(split_port).unzip();
    let hosts = hosts.join(",");
    let ports = if ports.concat().is_empty() { String::new() } else { ports.join(",") };
    let database = database.trim_start_matches('/');
    for (name, value) in
        [("user", user), ("password", password), ("host", &hosts), ("port", &ports), ("dbname", database)]
    {
        if !value.is_empty() {
            parameters.set(name, &decode(value)?);
        }
    }
    let options = read_query(query, &mut parameters)?;
    Ok((parameters, options))
}

/// Splits `host:port`. The port is empty if there is none.
fn split_port(server: &str) -> (&str, &str) {
    // The colons in a bracketed IPv6 address, such as `[::1]`, do not start a port.
    if server.ends_with(']') {
        return (server, "");
    }
    server.rsplit_once(':').unwrap_or((server, ""))
}

/// Sets the parameters in a URL's query string. Returns the raw `options` pairs, which sqlx parses.
fn read_query<'q>(query: &'q str, parameters: &mut Parameters) -> Result<Vec<&'q str>, String> {
    let mut options = Vec::new();
    // An unescaped `?` or `&` turns the rest of a password into a parameter. Messages must not quote such a parameter.
    let mut may_be_secret = query.contains('@');
    for (number, parameter) in (1..).zip(query.split('&').filter(|parameter| !parameter.is_empty())) {
        let (name, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        // As in sqlx, and unlike in libpq, `+` is a space.
        let [name, value] =
            [name, value].map(|text| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned());
        let is_named_option = name.starts_with("options[") && name.ends_with(']');
        if name == "options" || is_named_option {
            options.push(parameter);
        } else if name == "target_session_attrs" && matches!(value.as_str(), "read-only" | "standby") {
            return Err("the store needs the primary: remove `target_session_attrs`".to_owned());
        } else if matches!(name.as_str(), "sslmode" | "ssl-mode") && value.is_empty() {
            return Err("`sslmode` needs a value".to_owned());
        } else if !parameters.set(&name, &value) {
            let subject = if may_be_secret { format!("parameter {number}") } else { format!("`{name}`") };
            if seems_to_protect(&name, &value) {
                return Err(format!(
                    "{subject} seems to be a security setting, but is not a connection parameter of PostgreSQL: check the spelling, or remove it"
                ));
            }
            parameters.warnings.insert(format!("{subject} is ignored: it is not a connection parameter of PostgreSQL"));
        }
        may_be_secret |= name.contains("password") || name.contains("secret");
    }
    Ok(options)
}

/// Returns the options that all servers share.
fn base(parameters: &Parameters, options: &[&str]) -> Result<PgConnectOptions, String> {
    // Always set a password, even an empty one, so that sqlx does not read the password file itself.
    let mut url = format!("postgres:///?{}", options.join("&").replace('#', "%23"));
    let application = parameters.get("application_name").or(parameters.get("fallback_application_name"));
    let given = ["user", "dbname"].map(|name| (name, parameters.get(name)));
    let password = Some(parameters.get("password").unwrap_or_default());
    for (name, value) in given.into_iter().chain([("password", password), ("application_name", application)]) {
        url.extend(value.map(|value| format!("&{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC))));
    }
    url.extend(
        parameters.number("statement-cache-capacity").map(|number| format!("&statement-cache-capacity={number}")),
    );
    url.parse().map_err(|error: sqlx::Error| error.to_string())
}

/// Returns the `SET` statements for the keepalive parameters. There are none with `keepalives=0`.
fn keepalive_statements(parameters: &Parameters) -> String {
    if parameters.number("keepalives") == Some(0) {
        return String::new();
    }
    let mut statements = String::new();
    for (name, setting) in KEEPALIVES {
        if let Some(value) = parameters.number(name) {
            statements.push_str(&format!("SET {setting} = {value};"));
        }
    }
    statements
}

/// Returns the password files in lookup order, or none if a password is given.
fn password_files(parameters: &Parameters) -> Vec<PathBuf> {
    if parameters.get("password").is_some() {
        return Vec::new();
    }
    // Like sqlx, and unlike libpq, try the default file even if `passfile` is set.
    let configured = parameters.get("passfile").map(PathBuf::from);
    configured.into_iter().chain(passfile::default_path()).collect()
}

impl Address {
    fn new(
        mut base: PgConnectOptions,
        parameters: &mut Parameters,
        [host, ip, port]: [&str; 3],
    ) -> Result<Address, String> {
        let hostaddr = match ip {
            "" => None,
            _ => Some(ip.parse::<IpAddr>().map_err(|_| "`hostaddr` must be an IP address")?),
        };
        if let Some(hostaddr) = hostaddr {
            base = base.hostaddr(hostaddr).host(if host.is_empty() || host.starts_with('/') { ip } else { host });
        } else if !host.is_empty() {
            base = base.host(host);
        }
        if !port.is_empty() {
            base = base.port(port.parse().map_err(|_| "the port must be a number up to 65535")?);
        }
        let tls = Tls::new(parameters, base.get_host().starts_with('/'))?;
        let timeout = parameters.number("connect_timeout").filter(|seconds| *seconds > 0);
        Ok(Address {
            tls,
            auth: RequiredAuth::new(parameters)?,
            base,
            timeout: timeout.map(|seconds| Duration::from_secs(seconds.into())),
            keepalives: keepalive_statements(parameters),
            passfiles: password_files(parameters),
            hostaddr,
        })
    }

    /// Returns the options with the current password from the file, and without cached certificates.
    pub(super) fn options(&self) -> PgConnectOptions {
        let options = self.tls.apply(self.base.clone());
        match self.passfiles.iter().find_map(|path| passfile::password(path, &options)) {
            Some(password) => options.password(&password),
            None => options,
        }
    }
}

/// Formats a server as `host:port`, for messages.
pub(super) fn name(server: &PgConnectOptions) -> String {
    let host = server.get_socket().map_or_else(|| server.get_host().to_owned(), |socket| socket.display().to_string());
    format!("{host}:{}", server.get_port())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(url: &str) -> Vec<String> {
        parse(url).unwrap().servers.iter().map(|server| name(&server.base)).collect()
    }

    #[test]
    fn parses_both_multi_host_forms_of_libpq() {
        assert_eq!(names("postgres://ann@a:1,b:2,[::1]:3/shop"), ["a:1", "b:2", "[::1]:3"]);
        assert_eq!(names("postgresql:///shop?host=a,b&port=1,2"), ["a:1", "b:2"]);
        assert_eq!(names("postgresql:///shop?host=a%2Cb&port=1%2C2"), ["a:1", "b:2"]);
        assert_eq!(names("postgres://a,b?port=7&target_session_attrs=read-write"), ["a:7", "b:7"]);
        assert_eq!(names("postgres://ann:one,two@three@a:1/shop"), ["a:1"], "a password may have commas");
        for Address { base: server, .. } in parse("postgres://ann@a:1,b:2/shop?application_name=x,y").unwrap().servers {
            let rest = (server.get_username(), server.get_database(), server.get_application_name());
            assert_eq!(rest, ("ann", Some("shop"), Some("x,y")));
        }
    }

    #[test]
    fn errors_give_advice_and_hide_the_password() {
        for (url, expected) in [
            ("mysql://ann:hunter2@a/shop", "must start with"),
            ("postgres://ann:hunter2@a:1,/shop", "one comma"),
            ("postgres://ann:hunter2@a:1, b:2/shop", "no space"),
            ("postgres://ann:hunter2@a:1,b:two/shop", "server 2 of 2"),
            ("postgres://ann:hunter2@a:1,b:1,a:1/shop", "server 3 of 3 is a duplicate"),
            ("postgres://ann:hunter2@a,b,c/shop?port=1,2", "one for each"),
            ("postgres://ann:hunter2@a,b/shop?target_session_attrs=standby", "needs the primary"),
            ("postgres://a/shop?password=x&hunter2=require", "parameter 2 seems"),
            ("postgres://ann:1?hunter2ssl=y@a/shop", "parameter 1 seems"),
        ] {
            let error = parse(url).err().unwrap();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{url}: {error}");
        }
    }
}
