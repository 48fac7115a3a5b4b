//! Reads libpq's service files, so that a service's security settings are not silently ignored.

use std::env::var_os;
use std::path::{Path, PathBuf};

/// Returns the settings from the first file that defines the service: the user's, then the system's.
pub(super) fn settings(service: &str) -> Vec<(String, String)> {
    let user = if cfg!(windows) {
        var_os("APPDATA").map(|folder| Path::new(&folder).join("postgresql"))
    } else {
        std::env::home_dir()
    };
    let user = var_os("PGSERVICEFILE").map(PathBuf::from).or(user.map(|folder| folder.join(".pg_service.conf")));
    // libpq has this directory compiled in. The fallback is Debian's.
    let system = var_os("PGSYSCONFDIR").unwrap_or_else(|| "/etc/postgresql-common".into());
    let files = user.into_iter().chain([Path::new(&system).join("pg_service.conf")]);
    files
        .filter_map(|path| std::fs::read(path).ok())
        .find_map(|file| find(&String::from_utf8_lossy(&file), service))
        .unwrap_or_default()
}

fn find(file: &str, service: &str) -> Option<Vec<(String, String)>> {
    let mut lines = file.lines().map(str::trim);
    let heading = format!("[{service}]");
    lines.find(|line| line.starts_with(&heading))?;
    let settings = lines.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once('='));
    Some(settings.map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned())).collect())
}
