//! Parses the branching macros: `join!`, `all!`, `first!` and `undo_on_error!`.
//!
//! Each branch behaves like a function body: `?` and `return` leave the branch, but `break` and `continue` cannot.
//! Macros with the same names that do not take the saga handle are ignored.

use crate::syntax::{as_int, ends_in};
use proc_macro2::{Delimiter, TokenTree};
use quote::quote;
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Block, Expr, Ident, Macro, Pat, Token};

pub(crate) enum Branches {
    /// `join!(cx, { .. }, { .. })`, `first!(cx, { .. }, { .. })`, or the single block of `undo_on_error!`.
    Join(Vec<Block>),
    /// `all!(cx, item in items, at most 4 => { .. })`, or `first!(cx, item in items => { .. })`.
    All { item: Box<Pat>, items: Box<Expr>, most: Option<Box<Expr>>, fails_fast: bool, branch: Block },
}

pub(crate) fn is_first(mac: &Macro) -> bool {
    ends_in(&mac.path, &["first"])
}

/// Returns whether the macro is `undo_on_error!`.
pub(crate) fn is_block(mac: &Macro) -> bool {
    ends_in(&mac.path, &["undo_on_error"])
}

/// Returns the blocks of a branching macro. Empty for a malformed one, and for any other macro.
pub(crate) fn branch_blocks(mac: &Macro, handle: &Ident) -> Vec<Block> {
    match Branches::of(mac, &handle.to_string()) {
        Some(Ok(Branches::Join(blocks))) => blocks,
        Some(Ok(Branches::All { branch, .. })) => vec![branch],
        _ => Vec::new(),
    }
}

/// Returns whether one of the macro's blocks has a syntax error. Reporting it is left to the compiler.
pub(super) fn has_syntax_error(mac: &Macro) -> bool {
    let is_broken = |tree: TokenTree| {
        matches!(&tree, TokenTree::Group(block) if block.delimiter() == Delimiter::Brace)
            && syn::parse2::<Block>(tree.into()).is_err()
    };
    // A block comes after `,` or `=>`. Other braces, such as those of a pattern, do not.
    let trees: Vec<TokenTree> = mac.tokens.clone().into_iter().collect();
    trees.windows(2).any(|pair| matches!(&pair[0], TokenTree::Punct(_)) && is_broken(pair[1].clone()))
}

impl Branches {
    /// Parses the invocation. Returns `None` if it is not a branching macro, and an error if it is a malformed one.
    pub(crate) fn of(mac: &Macro, handle: &str) -> Option<syn::Result<Branches>> {
        let name = mac.path.segments.last()?.ident.to_string();
        let parse: fn(ParseStream<'_>) -> syn::Result<Branches> = match name.as_str() {
            "join" => join,
            "all" => all,
            "first" => first,
            "undo_on_error" => block,
            _ => return None,
        };
        let mut tokens = mac.tokens.clone().into_iter();
        let is_ours = match (tokens.next()?, tokens.next()) {
            (TokenTree::Ident(name), _) if name == handle => true,
            // Treat it as ours with the handle missing, so that the user gets a helpful error.
            (TokenTree::Group(block), _) if block.delimiter() == Delimiter::Brace => true,
            (_, Some(TokenTree::Ident(word))) => word == "in",
            _ => false,
        };
        if !is_ours {
            return None;
        }
        let parser = |input: ParseStream<'_>| {
            input.parse::<Ident>()?;
            input.parse::<Token![,]>()?;
            parse(input)
        };
        Some(parser.parse2(mac.tokens.clone()))
    }

    /// Returns whether the branches race: one of them can decide the outcome, and the others then lose.
    pub(crate) fn race(&self, mac: &Macro) -> bool {
        is_first(mac) || matches!(self, Branches::All { fails_fast: true, .. })
    }

    pub(crate) fn blocks(&self) -> &[Block] {
        match self {
            Branches::Join(blocks) => blocks,
            Branches::All { branch, .. } => std::slice::from_ref(branch),
        }
    }

    pub(crate) fn blocks_mut(&mut self) -> &mut [Block] {
        match self {
            Branches::Join(blocks) => blocks,
            Branches::All { branch, .. } => std::slice::from_mut(branch),
        }
    }

    /// Writes the branches back into the invocation that they were parsed from.
    pub(crate) fn write_into(&self, mac: &mut Macro) {
        let handle = mac.tokens.clone().into_iter().next();
        mac.tokens = match self {
            Branches::Join(blocks) => quote!(#handle, #(#blocks),*),
            Branches::All { item, items, most, fails_fast, branch } => {
                let most = most.as_ref().map(|most| quote!(, at most #most));
                let fails_fast = if *fails_fast { quote!(, fail fast) } else { quote!() };
                quote!(#handle, #item in #items #most #fails_fast => #branch)
            }
        };
    }
}

fn join(input: ParseStream<'_>) -> syn::Result<Branches> {
    let blocks = Punctuated::<Block, Token![,]>::parse_terminated(input)?;
    if (2..=8).contains(&blocks.len()) {
        Ok(Branches::Join(blocks.into_iter().collect()))
    } else {
        Err(input.error("expected two to eight branches"))
    }
}

fn block(input: ParseStream<'_>) -> syn::Result<Branches> {
    let block = input.parse()?;
    input.parse::<Option<Token![,]>>()?;
    Ok(Branches::Join(vec![block]))
}

fn first(input: ParseStream<'_>) -> syn::Result<Branches> {
    if input.peek(syn::token::Brace) {
        return join(input);
    }
    match all(input)? {
        each @ Branches::All { most: None, fails_fast: false, .. } => Ok(each),
        _ => Err(input.error("expected `=>`")),
    }
}

/// Consumes a comma and the two keywords if they come next, and returns whether they did.
fn parse_option(input: ParseStream<'_>, keywords: [&str; 2]) -> syn::Result<bool> {
    let parse = |input: ParseStream<'_>| -> syn::Result<bool> {
        input.parse::<Token![,]>()?;
        Ok(input.parse::<Ident>()? == keywords[0] && input.parse::<Ident>()? == keywords[1])
    };
    if parse(&input.fork()).unwrap_or(false) { parse(input) } else { Ok(false) }
}

fn all(input: ParseStream<'_>) -> syn::Result<Branches> {
    let item = Box::new(Pat::parse_single(input)?);
    input.parse::<Token![in]>()?;
    let items = input.parse()?;
    let most: Option<Box<Expr>> = if parse_option(input, ["at", "most"])? { Some(input.parse()?) } else { None };
    if most.as_deref().and_then(as_int).is_some_and(|number| number.base10_digits() == "0") {
        return Err(input.error("expected a limit of at least 1"));
    }
    let fails_fast = parse_option(input, ["fail", "fast"])?;
    input.parse::<Token![=>]>()?;
    Ok(Branches::All { item, items, most, fails_fast, branch: input.parse()? })
}
