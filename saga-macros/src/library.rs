//! Finds the name under which the user's crate depends on the library. Generated paths start with it, unless
//! `crate = ..` is given.
//!
//! A proc macro has no `$crate`, but it runs inside rustc, whose command line lists each dependency as
//! `--extern name=file`. The file name contains the crate's real name. This works with every build tool, without
//! reading `Cargo.toml`. Outside rustc, as in an editor, the real name is used.

use std::ffi::OsStr;
use std::path::Path;
use std::sync::OnceLock;

/// The crate through which the user imported the macro. It must be one of the user's dependencies.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Library {
    /// `saga-core`, the library without stores.
    #[default]
    Core,
    /// `typed-sagas`, the crate that users normally depend on.
    Typed,
}

impl Library {
    /// Returns the library's name in the crate that is being compiled.
    pub(crate) fn name(self) -> &'static str {
        // Caching is safe: a rustc process compiles one crate, and an editor's macro server has no `--extern` flags.
        static CORE: OnceLock<String> = OnceLock::new();
        static TYPED: OnceLock<String> = OnceLock::new();
        let (name, known) = match self {
            Library::Core => ("saga_core", &CORE),
            Library::Typed => ("typed_sagas", &TYPED),
        };
        known.get_or_init(|| extern_name(name, &arguments()).unwrap_or_else(|| name.to_owned()))
    }
}

/// Returns the compiler's arguments, expanding the `@file` arguments that cargo uses for long command lines.
fn arguments() -> Vec<String> {
    let mut all = Vec::new();
    for argument in std::env::args_os().filter_map(|argument| argument.into_string().ok()) {
        match argument.strip_prefix('@').and_then(|file| std::fs::read_to_string(file).ok()) {
            Some(contents) => all.extend(contents.lines().map(str::to_owned)),
            None => all.push(argument),
        }
    }
    all
}

/// Returns the `--extern` name of `library`. Prefers its real name if there are several.
fn extern_name(library: &str, arguments: &[String]) -> Option<String> {
    let separate = arguments.iter().zip(arguments.iter().skip(1)).filter(|(flag, _)| *flag == "--extern");
    let joined = arguments.iter().filter_map(|argument| argument.strip_prefix("--extern="));
    let names: Vec<&str> = separate
        .map(|(_, dependency)| dependency.as_str())
        .chain(joined)
        .filter_map(|dependency| dependency.split_once('='))
        .filter(|(_, file)| crate_name_of(file) == Some(library))
        // Strip options, as in `priv:name` and `noprelude:name`.
        .map(|(name, _)| name.rsplit(':').next().unwrap_or(name))
        .collect();
    names.iter().find(|name| **name == library).or(names.first()).map(|name| (*name).to_owned())
}

/// Extracts `typed_sagas` from `../deps/libtyped_sagas-0f3c.rmeta`.
fn crate_name_of(file: &str) -> Option<&str> {
    let stem = Path::new(file).file_stem().and_then(OsStr::to_str)?;
    let name = stem.strip_prefix("lib").unwrap_or(stem);
    Some(name.split_once('-').map_or(name, |(name, _)| name))
}

#[cfg(test)]
mod tests {
    use super::extern_name;

    fn name(arguments: &[&str]) -> Option<String> {
        extern_name("typed_sagas", &arguments.iter().map(|argument| (*argument).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn a_renamed_library_is_found_by_its_file() {
        let renamed =
            ["rustc", "--extern", "serde=/d/libserde-1.rmeta", "--extern", "sagas=/d/libtyped_sagas-0f.rmeta"];
        assert_eq!(name(&renamed).as_deref(), Some("sagas"));
        assert_eq!(name(&["rustc", "--extern=priv:sagas=/d/libtyped_sagas.rlib"]).as_deref(), Some("sagas"));
    }

    #[test]
    fn the_real_name_is_preferred_to_an_alias() {
        let both = ["--extern", "old=/d/libtyped_sagas-1.rmeta", "--extern", "typed_sagas=/d/libtyped_sagas-2.rmeta"];
        assert_eq!(name(&both).as_deref(), Some("typed_sagas"));
    }

    #[test]
    fn no_name_is_found_without_a_matching_extern() {
        assert_eq!(name(&["proc-macro-srv"]), None);
        assert_eq!(name(&["rustc", "--extern", "typed_sagas_of_others=/d/libtyped_sagas_of_others-1.rmeta"]), None);
    }
}
