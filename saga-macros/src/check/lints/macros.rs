//! Classifies well-known macros by name.

use syn::Macro;

/// Macros that neither send their arguments nor return them.
pub(super) const LOGS: &[&str] = &[
    "assert",
    "assert_eq",
    "assert_ne",
    "debug",
    "debug_assert",
    "debug_assert_eq",
    "debug_assert_ne",
    "debug_span",
    "eprint",
    "eprintln",
    "error",
    "error_span",
    "event",
    "info",
    "info_span",
    "log",
    "matches",
    "panic",
    "span",
    "todo",
    "trace",
    "trace_span",
    "unimplemented",
    "unreachable",
    "warn",
    "warn_span",
];

/// Printing counts as the effect of a step that does nothing else, as in a tutorial. Otherwise it counts as logging.
pub(super) const PRINTS: &[&str] = &["print", "println"];

/// Returns whether a macro only logs or prints.
pub(super) fn is_log(mac: &Macro) -> bool {
    let is_test = is_macro(
        mac,
        &["assert", "assert_eq", "assert_ne", "debug_assert", "debug_assert_eq", "debug_assert_ne", "matches"],
    );
    !is_test && is_macro(mac, LOGS) || is_macro(mac, PRINTS)
}

pub(super) fn is_macro(mac: &Macro, names: &[&str]) -> bool {
    mac.path.segments.last().is_some_and(|last| names.iter().any(|name| last.ident == name))
}
