//! Hoists awaited expressions out of `matches!`, `vec!` and `format!`, so that they become nodes of the graph. These
//! macros evaluate each argument once and in order, so the meaning is preserved.
//!
//! For example, `matches!(now(cx).await, p)` becomes `match now(cx).await { p => true, _ => false }`.

use super::branches::Branches;
use crate::syntax::{ends_in, mentions, mentions_any, parse_matches_arguments};
use proc_macro2::Span;
use quote::quote;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, ExprMacro, Ident, Macro, Stmt, Token, parse_quote, parse_quote_spanned};

const HOISTED: &[&str] = &["matches", "vec", "format"];

/// Rewrites these macros in the body, and returns whether anything changed.
pub(super) fn hoist_awaits(body: &mut Block, handle: &str) -> bool {
    let mut hoister = Hoister { handle, changed: false };
    hoister.visit_block_mut(body);
    hoister.changed
}

struct Hoister<'a> {
    handle: &'a str,
    changed: bool,
}

impl VisitMut for Hoister<'_> {
    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        if let Expr::Macro(ExprMacro { mac, .. }) = &*expr
            && let Some(hoisted) = hoisted(mac)
        {
            *expr = hoisted;
            self.changed = true;
        }
        visit_mut::visit_expr_mut(self, expr);
    }

    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        if let Stmt::Macro(call) = &*statement
            && let Some(hoisted) = hoisted(&call.mac)
        {
            *statement = Stmt::Expr(hoisted, call.semi_token);
            self.changed = true;
        }
        visit_mut::visit_stmt_mut(self, statement);
    }

    /// Hoists inside the branches of a macro such as `join!`. Its tokens are replaced only if a branch has changed.
    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        if mentions_any(mac.tokens.clone(), HOISTED)
            && let Some(Ok(mut branches)) = Branches::of(mac, self.handle)
        {
            let changed_earlier = std::mem::take(&mut self.changed);
            for block in branches.blocks_mut().iter_mut() {
                self.visit_block_mut(block);
            }
            if self.changed {
                branches.write_into(mac);
            }
            self.changed |= changed_earlier;
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}

/// Returns the replacement for the macro call, or `None` if there is nothing to hoist or its arguments do not parse.
fn hoisted(mac: &Macro) -> Option<Expr> {
    if !ends_in(&mac.path, HOISTED) || !mentions(mac.tokens.clone(), "await") {
        return None;
    }
    if ends_in(&mac.path, &["matches"]) {
        hoist_from_matches(mac)
    } else if ends_in(&mac.path, &["vec"]) {
        hoist_from_vec(mac)
    } else {
        hoist_from_format(mac)
    }
}

/// Returns the name of the variable for a hoisted value. Hygiene hides it from the user's code.
fn local(number: usize) -> Ident {
    Ident::new(&format!("__awaited{number}"), Span::mixed_site())
}

/// Rewrites `matches!` as a `match`.
fn hoist_from_matches(mac: &Macro) -> Option<Expr> {
    let (value, pat, guard) = mac.parse_body_with(parse_matches_arguments).ok()?;
    let guard = guard.map(|guard| quote!(if #guard));
    let at = mac.path.span();
    Some(parse_quote_spanned!(at=> match #value { #pat #guard => true, _ => false }))
}

/// Rewrites `vec![a, b]` as `Vec::from([a, b])`. For `vec![item; length]`, evaluates both before the macro.
fn hoist_from_vec(mac: &Macro) -> Option<Expr> {
    let Macro { path, tokens, .. } = mac;
    Some(match syn::parse2(quote!([#tokens])).ok()? {
        Expr::Repeat(syn::ExprRepeat { expr, len, .. }) => {
            let item = local(0);
            let length = local(1);
            parse_quote!(match (#expr, #len) { (#item, #length) => #path![#item; #length] })
        }
        items => parse_quote!(::std::vec::Vec::from(#items)),
    })
}

/// Evaluates the arguments of `format!` that contain `.await` before the macro, and passes references to their values.
fn hoist_from_format(mac: &Macro) -> Option<Expr> {
    let path = &mac.path;
    let mut arguments = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated).ok()?;
    let mut values = Vec::new();
    let mut names = Vec::new();
    for argument in arguments.iter_mut().filter(|argument| mentions(argument, "await")) {
        let value = match argument {
            Expr::Assign(named) => &mut *named.right,
            value => value,
        };
        let name = local(names.len());
        values.push(std::mem::replace(value, parse_quote!(#name)));
        names.push(name);
    }
    Some(parse_quote!(match (#(&(#values),)*) { (#(#names,)*) => #path!(#arguments) }))
}
