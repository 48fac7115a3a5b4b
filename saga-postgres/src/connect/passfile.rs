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

fn find(file: &str, server: &PgConnectOptions) -> Option<String> {
    let (host, user) = (server.get_host().trim_matches(['[', ']']), server.get_username());
    let (port, database) = (server.get_port().to_string(), server.get_database().unwrap_or(user));
    let matches = |field: &str, value: &str| field == "*" || field == value;
    let is_host = |field: &str| matches(field, host) || field == "localhost" && host.starts_with('/');
    file.lines().filter(|line| !line.starts_with('#')).find_map(|line| match &fields(line)[..] {
        [h, p, d, u, password @ ..] if is_host(h) && matches(p, &port) && matches(d, database) && matches(u, user) => {
            (!password.is_empty()).then(|| password.join(":"))
        }
        _ => None,
    })
}

/// Splits at `:`. A backslash escapes the next character.
fn fields(line: &str) -> Vec<String> {
    let (mut fields, mut field, mut characters) = (Vec::new(), String::new(), line.chars());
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
