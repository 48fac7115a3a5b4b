//! Branches of a body that go on side by side: `join!`, `all!` and `first!`, awaited.
//!
//! Decides how they are read from the tokens, and where each leads. A branch is a body of its own: `?` and `return` leave the branch,
//! and no jump leads out of it. What is no such macro with the handle in front is left to others.

use proc_macro2::{Delimiter, TokenTree};
use quote::quote;
use syn::parse::{ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Block, Expr, ExprLit, Ident, Lit, Macro, Pat, Token};

/// What stands between the parentheses.
pub(crate) enum Branches {
    /// `join!(cx, { .. }, { .. })`, the same of `first!`, or the one block of `undo_on_error!`.
    Join(Vec<Block>),
    /// `all!(cx, item in items, at most 4 => { .. })`, or `first!(cx, item in items => { .. })`.
    All { item: Box<Pat>, items: Box<Expr>, most: Option<Box<Expr>>, fails_fast: bool, branch: Block },
}

/// Whether the invocation is of `first!`.
pub(crate) fn is_first(mac: &Macro) -> bool {
    mac.path.segments.last().is_some_and(|last| last.ident == "first")
}

/// Whether the invocation is of `undo_on_error!`.
pub(crate) fn is_block(mac: &Macro) -> bool {
    mac.path.segments.last().is_some_and(|last| last.ident == "undo_on_error")
}

/// Whether one of its blocks has a syntax error. The compiler reports that in its own words, where it is.
pub(super) fn is_half_typed(mac: &Macro) -> bool {
    let is_broken = |tree: TokenTree| {
        matches!(&tree, TokenTree::Group(block) if block.delimiter() == Delimiter::Brace)
            && syn::parse2::<Block>(tree.into()).is_err()
    };
    // Other braces, such as those of a pattern, do not come after `,` or `=>`.
    let trees: Vec<TokenTree> = mac.tokens.clone().into_iter().collect();
    trees.windows(2).any(|two| matches!(&two[0], TokenTree::Punct(_)) && is_broken(two[1].clone()))
}

impl Branches {
    /// The branches of an invocation with this handle; an error if it is one, but cannot be understood.
    pub(crate) fn of(mac: &Macro, handle: &str) -> Option<syn::Result<Branches>> {
        let name = mac.path.segments.last()?.ident.to_string();
        let read: fn(ParseStream<'_>) -> syn::Result<Branches> = match name.as_str() {
            "join" => join,
            "all" => all,
            "first" => first,
            "undo_on_error" => block,
            _ => return None,
        };
        let mut tokens = mac.tokens.clone().into_iter();
        let ours = match (tokens.next()?, tokens.next()) {
            (TokenTree::Ident(name), _) if name == handle => true,
            // The handle was forgotten.
            (TokenTree::Group(block), _) if block.delimiter() == Delimiter::Brace => true,
            (_, Some(TokenTree::Ident(word))) => word == "in",
            _ => false,
        };
        let parser = |input: ParseStream<'_>| {
            input.parse::<Ident>()?;
            input.parse::<Token![,]>()?;
            read(input)
        };
        ours.then(|| parser.parse2(mac.tokens.clone()))
    }

    /// Whether one branch of this invocation can decide for all, so that the others lose.
    pub(crate) fn race(&self, mac: &Macro) -> bool {
        is_first(mac) || matches!(self, Branches::All { fails_fast: true, .. })
    }

    /// All that is written in them.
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

    /// Replaces the arguments of the invocation that these were read from.
    pub(crate) fn write_into(&self, mac: &mut Macro) {
        let handle = mac.tokens.clone().into_iter().next();
        mac.tokens = match self {
            Branches::Join(blocks) => quote!(#handle, #(#blocks),*),
            Branches::All { item, items, most, fails_fast, branch } => {
                let most = most.as_ref().map(|most| quote!(, at most #most));
                let fails_fast = fails_fast.then(|| quote!(, fail fast));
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
        Err(input.error("two to eight branches"))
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
        _ => Err(input.error("`=>`")),
    }
}

/// Takes a comma and these two words, if they come next.
fn says(input: ParseStream<'_>, words: [&str; 2]) -> syn::Result<bool> {
    let read = |input: ParseStream<'_>| -> syn::Result<bool> {
        input.parse::<Token![,]>()?;
        Ok(input.parse::<Ident>()? == words[0] && input.parse::<Ident>()? == words[1])
    };
    if read(&input.fork()).unwrap_or(false) { read(input) } else { Ok(false) }
}

fn all(input: ParseStream<'_>) -> syn::Result<Branches> {
    let item = Box::new(Pat::parse_single(input)?);
    input.parse::<Token![in]>()?;
    let items = input.parse()?;
    let most = if says(input, ["at", "most"])? {
        let most: Box<Expr> = input.parse()?;
        if matches!(&*most, Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) if number.base10_digits() == "0") {
            return Err(input.error("at most none"));
        }
        Some(most)
    } else {
        None
    };
    let fails_fast = says(input, ["fail", "fast"])?;
    input.parse::<Token![=>]>()?;
    Ok(Branches::All { item, items, most, fails_fast, branch: input.parse()? })
}
