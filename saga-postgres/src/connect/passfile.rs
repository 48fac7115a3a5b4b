//! Password lookup in libpq's password file. sqlx's own reader takes no path, and logs malformed lines with their
//! passwords.

use sqlx::postgres::PgConnectOptions;
use std::path::{Path, PathBuf};

pub(super) fn default_path() -> Option<PathBuf> {
    if cfg!(windows) {
        std::env::var_os("APPDATA").map(|folder| Path::new(&folder).join("postgresql").join("pgpass.conf"))
    } else {
        std::env::home_dir().map(|home| home.join(".pgpass"))
    }
}

/// Looks up the server's password. Like libpq, it ignores a file that is missing or that other users can access.
pub(super) fn password(path: &Path, server: &PgConnectOptions) -> Option<String> {
    #[cfg(unix)]
    if std::os::unix::fs::MetadataExt::mode(&path.metadata().ok()?) & 0o77 != 0 {
        // Warn only once, because the file is read for each connection.
        static WARNED: std::sync::Once = std::sync::Once::new();
        WARNED.call_once(|| {
            tracing::warn!(path = %path.display(), "the password file is ignored: its permissions must be 0600 or less");
        });
        return None;
    }
    find(&String::from_utf8_lossy(&std::fs::read(path).ok()?), server)
}

/// Returns the password of the first line `host:port:database:user:password` that matches the server.
fn find(file: &str, server: &PgConnectOptions) -> Option<String> {
    let host = server.get_host().trim_matches(['[', ']']);
    let port = server.get_port().to_string();
    let user = server.get_username();
    let database = server.get_database().unwrap_or(user);
    let matches = |field: &str, value: &str| field == "*" || field == value;
    for line in file.lines().filter(|line| !line.starts_with('#')) {
        let line_fields = fields(line);
        let [host_field, port_field, database_field, user_field, password @ ..] = &line_fields[..] else { continue };
        // `localhost` also stands for a Unix socket, whose host is a path.
        let matches_socket = host_field == "localhost" && host.starts_with('/');
        let matches_host = matches(host_field, host) || matches_socket;
        let matches_server = matches_host && matches(port_field, &port);
        let matches_login = matches(database_field, database) && matches(user_field, user);
        if matches_server && matches_login && !password.is_empty() {
            return Some(password.join(":"));
        }
    }
    None
}

/// Splits at `:`. A backslash escapes the next character.
fn fields(line: &str) -> Vec<String> {
    let mut fields = Vec::new();
    let mut field = String::new();
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            ':' => fields.push(std::mem::take(&mut field)),
            '\\' => field.push(characters.next().unwrap_or('\\')),
            _ => field.push(character),
        }
    }
    fields.push(field);
    fields
}
