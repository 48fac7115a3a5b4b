//! Renames the identifiers that a program and its prelude declare.
//!
//! Names are not resolved: each spelling gets one new name, and the neighbouring tokens tell a declared name from an
//! equal name of a library. If that goes wrong, rustc rejects the program, and it is skipped.

use crate::syntax::{Compound, Edit, apply};
use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use syn::visit::{self, Visit};
use syn::{Ident, ImplItem, Item};

/// Names that have a meaning for rustc or `thiserror`, or with which a case imitates a well-known crate.
const KEPT: &[&str] = &["main", "source", "Uuid", "new_v4"];

/// The keywords in lists of parameters, as in `reveal(result)` and `undo = refund(output)`. A parameter with the same
/// name is an error.
const KEYWORDS: &[&str] = &["result", "answers", "published_state", "output"];

/// The first segments of paths that lead to declared names.
const OWN_ROOTS: &[&str] = &["crate", "self", "super", "Self", "prelude"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Style {
    /// Names without a meaning.
    Neutral,
    /// English names that suggest a failure, a verdict, a read, an amount or a changing value.
    Misleading,
}

impl Style {
    pub(crate) const ALL: [Style; 2] = [Style::Neutral, Style::Misleading];

    fn words(self, name: &str, kind: Kind) -> &'static [&'static str] {
        match (self, name.starts_with(char::is_uppercase), kind) {
            (Style::Neutral, true, _) => &["Qx"],
            (Style::Neutral, false, _) => &["qx"],
            (Style::Misleading, true, _) => &["Rejected", "Approved", "NoDamage", "Cancelled", "TimedOut", "Paid"],
            (Style::Misleading, false, Kind::Item | Kind::Method) => {
                &["is_valid", "refund", "get_status", "check_stock", "truncated", "audit_log", "next_page", "add"]
            }
            (Style::Misleading, false, _) => {
                &["approved", "total", "old", "now", "attempt", "random", "note", "reference", "status", "blocked"]
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// A function, a type, a variant or a constant.
    Item,
    Method,
    Field,
    Variable,
    /// Keeps its name.
    Module,
}

/// The declared names, and their replacements.
#[derive(Default, Clone)]
pub(crate) struct Renaming {
    declared: BTreeSet<(String, Kind)>,
    new: BTreeMap<String, String>,
}

impl Renaming {
    /// Returns the renaming of a prelude's items and fields. All its names are numbered, which leaves the plain words
    /// to the programs.
    pub(crate) fn of_prelude(source: &str, style: Style, seed: &str) -> Renaming {
        let mut renaming = Renaming::default();
        syn::parse_file(source).iter().for_each(|file| renaming.visit_file(file));
        renaming.declared.retain(|(_, kind)| *kind != Kind::Variable);
        renaming.choose_names(source, style, seed, 1)
    }

    /// Adds the names that a program declares.
    pub(crate) fn with_program(&self, source: &str, style: Style, seed: &str) -> Renaming {
        let mut renaming = self.clone();
        syn::parse_file(source).iter().for_each(|file| renaming.visit_file(file));
        renaming.declared.retain(|(name, _)| !is_keyword(source, name));
        renaming.choose_names(source, style, seed, 0)
    }

    fn choose_names(mut self, source: &str, style: Style, seed: &str, first_number: usize) -> Renaming {
        for (name, kind) in self.declared.iter().filter(|(_, kind)| *kind != Kind::Module) {
            let mut hasher = DefaultHasher::new();
            (seed, source, name).hash(&mut hasher);
            let words = style.words(name, *kind);
            let word = words[hasher.finish() as usize % words.len()];
            // A leading underscore says that a variable is unused, in any language.
            let stem = if name.starts_with('_') { format!("_{word}") } else { word.to_owned() };
            let mut candidates = (first_number..).map(|n| if n == 0 { stem.clone() } else { format!("{stem}_{n}") });
            if let Some(free) = candidates.find(|new| !source.contains(new) && !self.new.values().any(|it| it == new)) {
                self.new.entry(name.clone()).or_insert(free);
            }
        }
        self
    }

    pub(crate) fn apply(&self, source: &str) -> String {
        let mut edits = Vec::new();
        self.edit(source.parse().unwrap_or_default(), None, &mut edits);
        apply(source, edits)
    }

    /// `in_attribute` is the number of parentheses between the tokens and the enclosing attribute, if there is one.
    fn edit(&self, tokens: TokenStream, in_attribute: Option<usize>, edits: &mut Vec<Edit>) {
        let trees: Vec<TokenTree> = tokens.into_iter().collect();
        for (index, tree) in trees.iter().enumerate() {
            let (before, after) = (&trees[..index], &trees[index + 1..]);
            match tree {
                TokenTree::Group(group) => {
                    let starts_an_attribute = ends_with(before, "#") || ends_with(before, "#!");
                    let depth = if starts_an_attribute { Some(0) } else { in_attribute.map(|depth| depth + 1) };
                    self.edit(group.stream(), depth, edits);
                }
                TokenTree::Ident(ident) => {
                    let name = ident.to_string();
                    let is_property = in_attribute.is_some_and(|depth| is_property(before, after, depth));
                    if let Some(new) = self.new.get(&name).filter(|_| !is_property && self.is_own(&name, before, after))
                    {
                        edits.push((ident.span().byte_range(), new.clone()));
                    }
                }
                // The literal of a doc comment is not in the source.
                TokenTree::Literal(text) if in_attribute != Some(0) => {
                    edits.push((text.span().byte_range(), self.in_format_string(&text.to_string())));
                }
                _ => {}
            }
        }
    }

    /// Returns whether a name between these tokens refers to a declared name.
    fn is_own(&self, name: &str, before: &[TokenTree], after: &[TokenTree]) -> bool {
        let is = |name: &str, kind| self.declared.contains(&(name.to_owned(), kind));
        match (before, after) {
            _ if ends_with(before, "'") => false,
            (_, [TokenTree::Punct(bang), TokenTree::Group(_), ..]) if bang.as_char() == '!' => false,
            _ if ends_with(before, ".") && !ends_with(before, "..") => {
                is(name, if is_call(after) { Kind::Method } else { Kind::Field })
            }
            ([.., parent, _, _], _) if ends_with(before, "::") => {
                let parent = parent.to_string();
                OWN_ROOTS.contains(&parent.as_str()) || is(&parent, Kind::Item) || is(&parent, Kind::Module)
            }
            _ => is(name, Kind::Item) || is(name, Kind::Method) || !is_call(after),
        }
    }

    fn in_format_string(&self, text: &str) -> String {
        let pieces = text.split('{').enumerate().map(|(index, piece)| {
            let (name, rest) = piece.split_at(piece.find([':', '}']).filter(|_| index > 0).unwrap_or(0));
            format!("{}{rest}", self.new.get(name).map_or(name, String::as_str))
        });
        pieces.collect::<Vec<_>>().join("{")
    }

    fn declare(&mut self, name: &Ident, kind: Kind) {
        if !KEPT.iter().any(|kept| name == kept) {
            self.declared.insert((name.to_string(), kind));
        }
    }
}

/// Returns whether an attribute of the program has this name as a keyword.
fn is_keyword(source: &str, name: &str) -> bool {
    let attributes = source.split("#[").skip(1).filter_map(|rest| rest.split(']').next());
    let mut arguments = attributes.flat_map(|attribute| attribute.split(['(', ',', ')']));
    KEYWORDS.contains(&name) && arguments.any(|argument| argument.trim() == name)
}

fn ends_with(trees: &[TokenTree], punctuation: &str) -> bool {
    let mut trees = trees.iter().rev();
    punctuation.chars().rev().all(|mark| matches!(trees.next(), Some(TokenTree::Punct(it)) if it.as_char() == mark))
}

/// Returns whether the tokens start with arguments or with `::`.
fn is_call(after: &[TokenTree]) -> bool {
    match after.first() {
        Some(TokenTree::Group(arguments)) => arguments.delimiter() == Delimiter::Parenthesis,
        Some(TokenTree::Punct(colon)) => colon.as_char() == ':' && colon.spacing() == Spacing::Joint,
        _ => false,
    }
}

/// Returns whether a name inside an attribute is a property, rather than a part of a value.
fn is_property(before: &[TokenTree], after: &[TokenTree], depth: usize) -> bool {
    let has_a_value =
        matches!(after.first(), Some(TokenTree::Group(_))) || ends_with(&after[..after.len().min(1)], "=");
    (before.is_empty() || ends_with(before, ",")) && (depth < 2 || has_a_value)
}

impl Visit<'_> for Renaming {
    fn visit_item(&mut self, item: &Item) {
        match item {
            Item::Fn(function) => self.declare(&function.sig.ident, Kind::Item),
            Item::Struct(item) => self.declare(&item.ident, Kind::Item),
            Item::Enum(item) => self.declare(&item.ident, Kind::Item),
            Item::Type(item) => self.declare(&item.ident, Kind::Item),
            Item::Const(item) => self.declare(&item.ident, Kind::Item),
            Item::Static(item) => self.declare(&item.ident, Kind::Item),
            Item::Mod(module) => self.declare(&module.ident, Kind::Module),
            Item::Impl(block) if block.trait_.is_none() => {
                for item in &block.items {
                    if let ImplItem::Fn(method) = item {
                        self.declare(&method.sig.ident, Kind::Method);
                    }
                }
            }
            _ => {}
        }
        visit::visit_item(self, item);
    }

    fn visit_variant(&mut self, variant: &syn::Variant) {
        self.declare(&variant.ident, Kind::Item);
        visit::visit_variant(self, variant);
    }

    fn visit_field(&mut self, field: &syn::Field) {
        field.ident.iter().for_each(|name| self.declare(name, Kind::Field));
    }

    fn visit_pat_ident(&mut self, pattern: &syn::PatIdent) {
        // `key` is also the flag in `idempotent(key)`.
        if !pattern.ident.to_string().starts_with(char::is_uppercase) && pattern.ident != "key" {
            self.declare(&pattern.ident, Kind::Variable);
        }
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_macro(&mut self, mac: &syn::Macro) {
        let Some(compound) = Compound::parse(mac) else { return };
        compound.each.iter().for_each(|(item, _)| self.visit_pat(item));
        compound.blocks.iter().for_each(|block| self.visit_block(block));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn neutral(prelude: &str, source: &str) -> String {
        Renaming::of_prelude(prelude, Style::Neutral, "1").with_program(source, Style::Neutral, "1").apply(source)
    }

    #[test]
    fn declarations_and_their_uses_are_renamed() {
        assert_eq!(
            neutral("", "enum A { B { c: u8 } } impl A { fn d(e: A, _f: u8) { e.d(A::B, e.c, \"{e:?}\"); } }"),
            "enum Qx { Qx_1 { qx: u8 } } impl Qx { fn qx_1(qx_2: Qx, _qx: u8) { qx_2.qx_1(Qx::Qx_1, qx_2.qx, \"{qx_2:?}\"); } }"
        );
        assert_eq!(neutral("fn pay() {}", "#[saga(keeps(pay))] fn a() {}"), "#[saga(keeps(qx_1))] fn qx() {}");
    }

    #[test]
    fn keywords_of_reveal_are_kept_only_where_the_program_uses_them() {
        assert_eq!(
            neutral("", "#[saga(reveal(a, answers))] fn main(a: u8, answers: u8, result: u8) {}"),
            "#[saga(reveal(qx, answers))] fn main(qx: u8, answers: u8, qx_1: u8) {}"
        );
    }

    #[test]
    fn equal_names_of_libraries_are_kept() {
        assert_eq!(
            neutral("", "#[a(now, b(now = now))] fn main() { let now = now(x.now(), Clock::now, now!()); }"),
            "#[a(now, b(now = qx))] fn main() { let qx = now(x.now(), Clock::now, now!()); }"
        );
    }
}
