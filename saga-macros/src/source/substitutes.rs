//! The paths that a body may not use because they break replay, each with its replacement.

use crate::messages::{ENVIRONMENT, EXIT, LIMIT, ORDER, PAUSE, RANDOM, Replayed, TIME, WORK};
use syn::{Expr, ExprCall, ExprPath, Type};

/// Names that are forbidden as the last segment of any path.
static FORBIDDEN_NAMES: &[(&str, &Replayed)] = &[
    ("getrandom", &RANDOM),
    ("thread_rng", &RANDOM),
    ("from_entropy", &RANDOM),
    ("from_os_rng", &RANDOM),
    ("OsRng", &RANDOM),
    ("HashMap", &ORDER),
    ("HashSet", &ORDER),
];

/// Forbidden path suffixes. `*` matches any function, that is, a segment that starts in lowercase.
static FORBIDDEN: &[(&[&str], &Replayed)] = &[
    (&["SystemTime", "now"], &TIME),
    (&["SystemTime", "elapsed"], &TIME),
    (&["Instant", "now"], &TIME),
    (&["Instant", "elapsed"], &TIME),
    (&["Utc", "now"], &TIME),
    (&["Utc", "today"], &TIME),
    (&["Local", "now"], &TIME),
    (&["Local", "today"], &TIME),
    (&["OffsetDateTime", "now_utc"], &TIME),
    (&["OffsetDateTime", "now_local"], &TIME),
    (&["UtcDateTime", "now"], &TIME),
    (&["Timestamp", "now"], &TIME),
    (&["Zoned", "now"], &TIME),
    (&["Uuid", "new_v4"], &RANDOM),
    (&["Uuid", "now_v7"], &RANDOM),
    (&["Uuid", "now_v6"], &RANDOM),
    (&["Uuid", "now_v1"], &RANDOM),
    (&["Ulid", "new"], &RANDOM),
    (&["rand", "*"], &RANDOM),
    (&["fastrand", "*"], &RANDOM),
    (&["fastrand", "Rng", "new"], &RANDOM),
    (&["getrandom", "*"], &RANDOM),
    (&["ThreadRng", "default"], &RANDOM),
    (&["RandomState", "new"], &RANDOM),
    (&["RandomState", "default"], &RANDOM),
    (&["HashMap", "*"], &ORDER),
    (&["HashSet", "*"], &ORDER),
    (&["env", "var"], &ENVIRONMENT),
    (&["env", "var_os"], &ENVIRONMENT),
    (&["env", "vars"], &ENVIRONMENT),
    (&["env", "vars_os"], &ENVIRONMENT),
    (&["env", "args"], &ENVIRONMENT),
    (&["env", "args_os"], &ENVIRONMENT),
    (&["env", "current_dir"], &ENVIRONMENT),
    (&["env", "current_exe"], &ENVIRONMENT),
    (&["env", "home_dir"], &ENVIRONMENT),
    (&["env", "temp_dir"], &ENVIRONMENT),
    (&["env", "set_var"], &ENVIRONMENT),
    (&["env", "remove_var"], &ENVIRONMENT),
    (&["io", "stdin"], &ENVIRONMENT),
    (&["process", "id"], &ENVIRONMENT),
    (&["process", "exit"], &EXIT),
    (&["process", "abort"], &EXIT),
    (&["thread", "current"], &ENVIRONMENT),
    (&["thread", "available_parallelism"], &ENVIRONMENT),
    (&["fs", "*"], &WORK),
    (&["File", "open"], &WORK),
    (&["File", "create"], &WORK),
    (&["OpenOptions", "new"], &WORK),
    (&["Connection", "open"], &WORK),
    (&["TcpStream", "connect"], &WORK),
    (&["UdpSocket", "bind"], &WORK),
    (&["blocking", "*"], &WORK),
    (&["thread", "sleep"], &PAUSE),
    (&["time", "sleep"], &PAUSE),
    (&["time", "sleep_until"], &PAUSE),
    (&["time", "timeout"], &LIMIT),
    (&["thread", "spawn"], &WORK),
    (&["tokio", "spawn"], &WORK),
    (&["task", "spawn"], &WORK),
    (&["task", "spawn_blocking"], &WORK),
    (&["Command", "new"], &WORK),
];

/// Returns the replacement if this call is forbidden.
pub(crate) fn called(call: &ExprCall) -> Option<&'static Replayed> {
    match &*call.func {
        Expr::Path(path) => substitute(&segments(path)),
        _ => None,
    }
}

/// Returns the segments of a path. `<Instant>::now` and `<Instant as Clock>::now` become `Instant::now`.
pub(crate) fn segments(path: &ExprPath) -> Vec<String> {
    let names = |path: &syn::Path| path.segments.iter().map(|segment| segment.ident.to_string()).collect::<Vec<_>>();
    match &path.qself {
        Some(of) => {
            let owner = if let Type::Path(ty) = &*of.ty { names(&ty.path) } else { Vec::new() };
            owner.into_iter().chain(names(&path.path).into_iter().skip(of.position)).collect()
        }
        None => names(&path.path),
    }
}

/// Returns the replacement if the path with these segments is forbidden.
pub(crate) fn substitute(segments: &[String]) -> Option<&'static Replayed> {
    let last = segments.last()?;
    if let Some((_, substitute)) = FORBIDDEN_NAMES.iter().find(|(name, _)| name == last) {
        return Some(substitute);
    }
    // Most paths are variables, which cannot match any suffix.
    if segments.len() == 1 {
        return None;
    }
    let (_, substitute) = FORBIDDEN.iter().find(|(suffix, _)| has_suffix(segments, suffix))?;
    Some(*substitute)
}

/// Returns whether a path ends in a suffix from [`FORBIDDEN`].
fn has_suffix(segments: &[String], suffix: &[&str]) -> bool {
    let Some(start) = segments.len().checked_sub(suffix.len()) else { return false };
    suffix.iter().zip(&segments[start..]).all(|(wanted, given)| match *wanted {
        "*" => given.starts_with(|first: char| first.is_lowercase() || first == '_'),
        wanted => wanted == given,
    })
}
