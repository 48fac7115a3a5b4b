//! Refines the control flow of a macro for the order rules, from its definition if that is in the same file.
//!
//! The recorded graph cannot use this, because its fingerprint must not change.

use crate::syntax::{FlowEffect, MacroKind, ends_in_try, flow_effect, is_one_of, last_ident, mentions};
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::{Ident, Macro};

/// Macros of common crates that only build a value.
const VALUES: &[&str] = &[
    "anyhow",
    "btreemap",
    "btreeset",
    "counter",
    "date",
    "datetime",
    "dec",
    "eyre",
    "format_description",
    "formatdoc",
    "gauge",
    "hex",
    "histogram",
    "include_bytes",
    "indexmap",
    "indoc",
    "offset",
    "smallvec",
    "time",
    "uuid",
];

/// The number of nested definitions that are read. It also ends the search in a recursive macro.
const MAX_DEPTH: usize = 4;

/// Returns the effect of a macro in the body of `function`.
pub(crate) fn checked_flow_effect(function: &Ident, mac: &Macro) -> FlowEffect {
    let assumed = flow_effect(mac);
    let file = super::around(function);
    let Some(name) = last_ident(&mac.path) else { return assumed };
    let is_local = mac.path.segments.len() == 1 || mac.path.segments[0].ident == "crate";
    let definitions = match &file {
        Some(file) if is_local => Definitions(&file.macros),
        _ => Definitions(&[]),
    };
    match assumed {
        FlowEffect::Jump if definitions.is_value(name, 0) && !definitions.may_jump(mac.tokens.clone(), 0) => {
            FlowEffect::Nothing
        }
        FlowEffect::Nothing | FlowEffect::Panic
            if definitions.of(name).flatten().any(|rules| mentions(rules, "return")) =>
        {
            FlowEffect::Return
        }
        _ => assumed,
    }
}

/// Finds each `macro_rules!` by text search. Returns its name, and its rules.
pub(super) fn definitions(text: &str) -> Vec<(String, String)> {
    let definition = |(start, keyword): (usize, &str)| {
        let is_comment = text[..start].rsplit('\n').next()?.contains("//");
        if is_comment {
            return None;
        }
        let rest = &text[start + keyword.len()..];
        let (name, rules) = rest.split_at(rest.find(['{', '(', '['])?);
        let delimiters = [('{', '}'), ('(', ')'), ('[', ']')].into_iter().find(|(open, _)| rules.starts_with(*open))?;
        let rules = super::through_group(rules, delimiters).unwrap_or(rules);
        Some((name.trim().to_owned(), rules.to_owned()))
    };
    text.match_indices("macro_rules!").filter_map(definition).collect()
}

/// Removes the blocks of closures, which no jump can leave.
fn without_closures(tokens: TokenStream) -> TokenStream {
    let mut kept: Vec<TokenTree> = Vec::new();
    for tree in tokens {
        match (&kept[..], tree) {
            // In `ok || { return .. }`, the bars are an operator.
            ([.., before, TokenTree::Punct(bar)], TokenTree::Group(block))
                if bar.as_char() == '|' && before.to_string() != "|" && block.delimiter() == Delimiter::Brace => {}
            (_, TokenTree::Group(group)) => {
                kept.push(proc_macro2::Group::new(group.delimiter(), without_closures(group.stream())).into());
            }
            (_, tree) => kept.push(tree),
        }
    }
    kept.into_iter().collect()
}

/// The name and the rules of each `macro_rules!` in a file.
struct Definitions<'a>(&'a [(String, String)]);

impl Definitions<'_> {
    /// Returns the tokens of each definition with this name, or `None` for one that cannot be read.
    fn of(&self, name: &Ident) -> impl Iterator<Item = Option<TokenStream>> {
        self.0.iter().filter(move |(known, _)| name == known).map(|(_, text)| text.parse().ok().map(without_closures))
    }

    /// Returns whether the macro is known to neither await nor jump.
    fn is_value(&self, name: &Ident, depth: usize) -> bool {
        let mut definitions = self.of(name).peekable();
        if definitions.peek().is_none() {
            return is_one_of(name, VALUES) || MacroKind::named(&name.to_string()) != MacroKind::Unknown;
        }
        depth < MAX_DEPTH && definitions.all(|rules| rules.is_some_and(|rules| !self.may_jump(rules, depth + 1)))
    }

    fn may_jump(&self, tokens: TokenStream, depth: usize) -> bool {
        use TokenTree::{Group, Ident, Punct};
        let trees: Vec<_> = tokens.into_iter().collect();
        // Match on each prefix, so that a pattern sees a token together with those before it.
        (1..=trees.len()).any(|end| match &trees[..end] {
            [.., Ident(name), Punct(bang), Group(_)]
                if bang.as_char() == '!'
                    && !is_one_of(name, &["if", "match", "while"])
                    && !self.is_value(name, depth) =>
            {
                true
            }
            [.., Group(group)] => self.may_jump(group.stream(), depth),
            // The `?` of `$(,)?` is not the operator.
            [.., Punct(dollar), Group(_), Punct(_)] if dollar.as_char() == '$' => false,

            [.., Ident(word)] => is_one_of(word, &["await", "break", "continue", "return"]),
            before => ends_in_try(before),
        })
    }
}
