//! Estimates how a macro invocation affects control flow.
//!
//! Only its name and argument tokens are visible. Well-known macros only evaluate their arguments. Any other macro is
//! assumed to take any jump that is possible at its position.

use super::tokens::mentions;
use proc_macro2::{TokenStream, TokenTree};
use syn::Macro;

/// The possible effect of a macro invocation on control flow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FlowEffect {
    /// The macro is well known, and its arguments contain no jump.
    Nothing,
    /// It panics.
    Panic,
    /// Its arguments contain `return` or `?`.
    Return,
    /// It may return, break or continue.
    Jump,
}

/// Macros that only evaluate their arguments.
const PLAIN: &[&str] = &[
    "assert",
    "assert_eq",
    "assert_ne",
    "cfg",
    "column",
    "concat",
    "dbg",
    "debug",
    "debug_assert",
    "debug_assert_eq",
    "debug_assert_ne",
    "debug_span",
    "env",
    "eprint",
    "eprintln",
    "error",
    "error_span",
    "event",
    "file",
    "format",
    "format_args",
    "include_str",
    "info",
    "info_span",
    "json",
    "line",
    "log",
    "matches",
    "module_path",
    "option_env",
    "print",
    "println",
    "span",
    "stringify",
    "trace",
    "trace_span",
    "vec",
    "warn",
    "warn_span",
    "write",
    "writeln",
];

/// Macros that panic.
const PANICKING: &[&str] = &["panic", "unreachable", "todo", "unimplemented"];

pub(super) fn is_named(mac: &Macro, names: &[&str]) -> bool {
    mac.path.segments.last().is_some_and(|last| names.iter().any(|name| last.ident == name))
}

pub(super) fn flow_effect(mac: &Macro) -> FlowEffect {
    let known = is_named(mac, PLAIN) || is_named(mac, PANICKING);
    let loops = || ["break", "continue"].iter().any(|word| mentions(mac.tokens.clone(), word));
    if !known || loops() {
        FlowEffect::Jump
    } else if returns(mac.tokens.clone()) {
        FlowEffect::Return
    } else if is_named(mac, PANICKING) {
        FlowEffect::Panic
    } else {
        FlowEffect::Nothing
    }
}

/// Returns whether the tokens contain `return` or the `?` operator. A prefix `?`, as in `info!(?id)`, does not count.
fn returns(tokens: TokenStream) -> bool {
    let mut after_value = false;
    for tree in tokens {
        let found = match &tree {
            TokenTree::Group(group) => returns(group.stream()),
            TokenTree::Ident(ident) => ident == "return",
            TokenTree::Punct(punct) => punct.as_char() == '?' && after_value,
            TokenTree::Literal(_) => false,
        };
        if found {
            return true;
        }
        after_value = !matches!(&tree, TokenTree::Punct(punct) if punct.as_char() == ',' || punct.as_char() == '=');
    }
    false
}

/// Returns the identifiers in the macro's arguments, which it may rebind, unless the macro is well known.
pub(super) fn bound_by(mac: &Macro) -> Vec<String> {
    fn names(tokens: TokenStream, into: &mut Vec<String>) {
        for tree in tokens {
            match tree {
                TokenTree::Group(group) => names(group.stream(), into),
                TokenTree::Ident(ident) => into.push(ident.to_string()),
                _ => {}
            }
        }
    }
    let mut found = Vec::new();
    if !is_named(mac, PLAIN) {
        names(mac.tokens.clone(), &mut found);
    }
    found
}
