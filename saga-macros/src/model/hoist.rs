//! Hoists awaited expressions out of `matches!`, `vec!` and `format!`, so that they become nodes of the graph. These
//! macros evaluate each argument once and in order, so the meaning is preserved.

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
            (*expr, self.changed) = (hoisted, true);
        }
        visit_mut::visit_expr_mut(self, expr);
    }

    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        if let Stmt::Macro(call) = &*statement
            && let Some(hoisted) = hoisted(&call.mac)
        {
            (*statement, self.changed) = (Stmt::Expr(hoisted, call.semi_token), true);
        }
        visit_mut::visit_stmt_mut(self, statement);
    }

    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        if mentions_any(mac.tokens.clone(), HOISTED)
            && let Some(Ok(mut branches)) = Branches::of(mac, self.handle)
        {
            let before = std::mem::take(&mut self.changed);
            branches.blocks_mut().iter_mut().for_each(|block| self.visit_block_mut(block));
            if self.changed {
                branches.write_into(mac);
            }
            self.changed |= before;
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}

fn hoisted(mac: &Macro) -> Option<Expr> {
    if !ends_in(&mac.path, HOISTED) || !mentions(mac.tokens.clone(), "await") {
        return None;
    }
    let (path, tokens, at) = (&mac.path, &mac.tokens, mac.path.span());
    if ends_in(&mac.path, &["matches"]) {
        let (value, pat, guard) = mac.parse_body_with(parse_matches_arguments).ok()?;
        let guard = guard.map(|guard| quote!(if #guard));
        return Some(parse_quote_spanned!(at=> match #value { #pat #guard => true, _ => false }));
    }
    let local = |number: usize| Ident::new(&format!("__awaited{number}"), Span::mixed_site());
    if ends_in(&mac.path, &["vec"]) {
        let (item, length) = (local(0), local(1));
        return Some(match syn::parse2(quote!([#tokens])).ok()? {
            Expr::Repeat(syn::ExprRepeat { expr, len, .. }) => {
                parse_quote!(match (#expr, #len) { (#item, #length) => #path![#item; #length] })
            }
            items => parse_quote!(::std::vec::Vec::from(#items)),
        });
    }
    let mut arguments = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated).ok()?;
    let (mut values, mut names) = (Vec::new(), Vec::new());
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
