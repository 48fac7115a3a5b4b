//! The names that a new package can have.

use crate::exit::Exit;

/// The limit of crates.io.
const MAX_LENGTH: usize = 64;

/// Groups of names, each with the reason why it is not available. Cargo treats `-` and `_` alike in a crate's name.
const RESERVED: &[(&str, &str)] = &[
    (
        "a Rust keyword",
        "abstract as async await become box break const continue crate do dyn else enum extern false final fn for gen if \
         impl in let loop macro match mod move mut override priv pub ref return self static struct super trait true try \
         type typeof unsafe unsized use virtual where while yield",
    ),
    ("a crate of Rust itself", "alloc core proc_macro std test"),
    ("a folder that Cargo builds in", "build deps examples incremental"),
    (
        "a reserved file name on Windows",
        "aux con nul prn com1 com2 com3 com4 com5 com6 com7 com8 com9 lpt1 lpt2 lpt3 lpt4 lpt5 lpt6 lpt7 lpt8 lpt9",
    ),
    ("a dependency of the service", "anyhow axum serde tokio tracing tracing_subscriber typed_sagas"),
];

pub(super) fn validate(name: &str) -> Result<(), Exit> {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit());
    let starts_with_letter = name.starts_with(|first: char| first.is_ascii_lowercase());
    if !starts_with_letter || !name.split(['-', '_']).all(is_word) || name.len() > MAX_LENGTH {
        return Err(Exit::Usage(format!(
            "expected a package name such as `my-shop`: words of lowercase ASCII letters and digits, joined by `-` or \
             `_`, starting with a letter, and at most {MAX_LENGTH} characters long"
        )));
    }
    let crate_name = name.replace('-', "_");
    for (reason, names) in RESERVED {
        if names.split(' ').any(|reserved| reserved == crate_name) {
            return Err(Exit::Usage(format!("`{name}` is {reason}: choose another name, such as `{name}-service`")));
        }
    }
    Ok(())
}
