//! Classifies macro invocations, and estimates how they affect control flow.
//!
//! Only the name and argument tokens are visible. Well-known macros only evaluate their arguments. Any other macro is
//! assumed to take any jump that is possible at its position.

use super::tokens::{mentions_any, words};
use proc_macro2::{TokenStream, TokenTree};
use syn::parse::ParseStream;
use syn::{Expr, Macro, Pat, Token};

/// The possible effect of a macro invocation on control flow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FlowEffect {
    /// The macro is well known, and its arguments contain no jump.
    Nothing,
    /// It panics.
    Panic,
    /// Its arguments contain `return` or `?`.
    Return,
    /// It may return, break or continue.
    Jump,
}

/// The purpose of a macro, judging by its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MacroKind {
    /// An assertion, or `matches!`.
    Test,
    Log,
    /// Writes to standard output.
    Print,
    Panic,
    /// Any other well-known macro.
    Plain,
    Unknown,
}

impl MacroKind {
    pub(crate) fn of(mac: &Macro) -> MacroKind {
        MacroKind::named(&super::last_name(&mac.path))
    }

    pub(crate) fn named(name: &str) -> MacroKind {
        match name {
            "assert" | "assert_eq" | "assert_ne" | "matches" => MacroKind::Test,
            "debug_assert" | "debug_assert_eq" | "debug_assert_ne" => MacroKind::Test,
            "debug" | "error" | "event" | "info" | "log" | "trace" | "warn" | "eprint" | "eprintln" => MacroKind::Log,
            "span" | "debug_span" | "error_span" | "info_span" | "trace_span" | "warn_span" => MacroKind::Log,
            "print" | "println" => MacroKind::Print,
            "panic" | "todo" | "unimplemented" | "unreachable" => MacroKind::Panic,
            "cfg" | "column" | "concat" | "env" | "file" | "include_str" | "line" | "module_path" | "option_env"
            | "stringify" | "dbg" | "format" | "format_args" | "json" | "vec" | "write" | "writeln" => MacroKind::Plain,
            _ => MacroKind::Unknown,
        }
    }

    /// Returns whether the macro only logs, prints or panics with its arguments.
    pub(crate) fn is_output(self) -> bool {
        matches!(self, MacroKind::Log | MacroKind::Print | MacroKind::Panic)
    }

    /// Returns whether the macro neither sends its arguments nor returns them.
    pub(crate) fn discards_arguments(self) -> bool {
        self.is_output() || self == MacroKind::Test
    }
}

pub(crate) fn flow_effect(mac: &Macro) -> FlowEffect {
    match MacroKind::of(mac) {
        MacroKind::Unknown => FlowEffect::Jump,
        _ if mentions_any(mac.tokens.clone(), &["break", "continue"]) => FlowEffect::Jump,
        _ if returns(mac.tokens.clone()) => FlowEffect::Return,
        MacroKind::Panic => FlowEffect::Panic,
        _ => FlowEffect::Nothing,
    }
}

/// Returns whether the tokens contain `return` or the `?` operator.
fn returns(tokens: TokenStream) -> bool {
    let trees: Vec<_> = tokens.into_iter().collect();
    trees.iter().enumerate().any(|(index, tree)| match tree {
        TokenTree::Group(group) => returns(group.stream()),
        TokenTree::Ident(ident) => ident == "return",
        _ => ends_in_try(&trees[..=index]),
    })
}

/// Returns whether the last token is the `?` operator, and not a prefix as in `info!(?id, name = ?name)`.
pub(crate) fn ends_in_try(trees: &[TokenTree]) -> bool {
    let is_one_of =
        |tree: &TokenTree, signs: &str| matches!(tree, TokenTree::Punct(sign) if signs.contains(sign.as_char()));
    matches!(trees, [.., before, last] if is_one_of(last, "?") && !is_one_of(before, ",="))
}

/// Returns the identifiers that the macro may rebind: all those in its arguments if it is unknown or panics, else none.
pub(crate) fn bound_by(mac: &Macro) -> Vec<String> {
    match MacroKind::of(mac) {
        MacroKind::Unknown | MacroKind::Panic => words(mac.tokens.clone()),
        _ => Vec::new(),
    }
}

/// Parses the value, pattern and guard of `matches!`.
pub(crate) fn parse_matches_arguments(input: ParseStream<'_>) -> syn::Result<(Expr, Pat, Option<Expr>)> {
    let value = input.parse()?;
    input.parse::<Token![,]>()?;
    let pat = Pat::parse_multi_with_leading_vert(input)?;
    let guard = if input.parse::<Option<Token![if]>>()?.is_some() { Some(input.parse()?) } else { None };
    input.parse::<Option<Token![,]>>()?;
    Ok((value, pat, guard))
}
