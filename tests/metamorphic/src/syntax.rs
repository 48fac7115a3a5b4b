//! Helpers for reading syntax and editing source text.

use proc_macro2::{Delimiter, TokenTree};
use std::ops::Range;
use syn::parse::{ParseStream, Parser};
use syn::spanned::Spanned;
use syn::{Attribute, Block, Expr, Item, ItemFn, Macro, Pat, Path, Token};

/// A byte range of the source, and its replacement.
pub(crate) type Edit = (Range<usize>, String);

/// Applies edits that do not overlap.
pub(crate) fn apply(source: &str, mut edits: Vec<Edit>) -> String {
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let mut text = source.to_owned();
    for (range, replacement) in edits.into_iter().rev() {
        text.replace_range(range, &replacement);
    }
    text
}

/// Returns the byte range of a node in its source.
pub(crate) fn range(node: &impl Spanned) -> Range<usize> {
    node.span().byte_range()
}

/// Returns the last segment of a path.
pub(crate) fn last_name(path: &Path) -> String {
    path.segments.last().map(|last| last.ident.to_string()).unwrap_or_default()
}

/// Returns the variable's name if the expression is a single identifier.
pub(crate) fn variable(expr: &Expr) -> Option<String> {
    let Expr::Path(path) = expr else { return None };
    path.path.get_ident().map(ToString::to_string)
}

/// Returns each function with `#[saga(..)]` together with that attribute, including those in inline modules.
pub(crate) fn sagas(items: &[Item]) -> Vec<(&ItemFn, &Attribute)> {
    let mut found = Vec::new();
    for item in items {
        match item {
            Item::Fn(function) => {
                let attribute = function.attrs.iter().find(|attribute| last_name(attribute.path()) == "saga");
                found.extend(attribute.map(|attribute| (function, attribute)));
            }
            Item::Mod(module) => found.extend(module.content.iter().flat_map(|(_, items)| sagas(items))),
            _ => {}
        }
    }
    found
}

/// The arguments of `join!`, `all!`, `first!` or `undo_on_error!`.
pub(crate) struct Compound {
    /// The pattern and the expression of `item in items`, if present.
    pub(crate) each: Option<(Pat, Expr)>,
    pub(crate) blocks: Vec<Block>,
}

impl Compound {
    pub(crate) fn parse(mac: &Macro) -> Option<Compound> {
        if !["join", "all", "first", "undo_on_error"].contains(&last_name(&mac.path).as_str()) {
            return None;
        }
        let arguments = |input: ParseStream<'_>| {
            input.parse::<syn::Ident>()?;
            input.parse::<Token![,]>()?;
            let mut compound = Compound { each: None, blocks: Vec::new() };
            if !input.peek(syn::token::Brace) {
                let item = Pat::parse_single(input)?;
                input.parse::<Token![in]>()?;
                compound.each = Some((item, input.parse()?));
            }
            while !input.is_empty() {
                let tree: TokenTree = input.parse()?;
                if matches!(&tree, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace) {
                    compound.blocks.push(syn::parse2(tree.into())?);
                }
            }
            Ok(compound)
        };
        arguments.parse2(mac.tokens.clone()).ok()
    }
}
