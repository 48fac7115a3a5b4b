//! What a body means and does not say, written out for the compiler.
//!
//! A branch that ends in a bare `step(cx, ..).await` gives its evidence, or the saga's error. A result that is dropped is dropped on purpose for the
//! compiler: the macro has its own words for it.

use super::branches::Branches;
use super::calls::answers_with_a_result;
use super::tokens::mentions;
use quote::quote;
use syn::parse::ParseStream;
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Ident, Macro, Pat, Stmt, Token, parse_quote_spanned};

/// Writes it out; whether there was anything.
pub(super) fn spell_out(body: &mut Block, handle: &Ident) -> bool {
    let mut writer = Writer { handle, wrote: false };
    writer.visit_block_mut(body);
    writer.wrote
}

struct Writer<'a> {
    handle: &'a Ident,
    wrote: bool,
}

impl Writer<'_> {
    fn branch(&mut self, block: &mut Block) {
        self.visit_block_mut(block);
        if let Some(Stmt::Expr(last, None)) = block.stmts.last_mut()
            && matches!(&*last, Expr::Await(wait) if answers_with_a_result(wait, self.handle).is_some())
        {
            *last = parse_quote_spanned!(last.span()=> ::core::result::Result::Ok(#last?));
            self.wrote = true;
        }
    }
}

/// `matches!(value, pattern)` with what it stands for, where the value awaits something: the flow in a macro cannot be read.
pub(super) fn write_out_matches(body: &mut Block) -> bool {
    struct Matches(bool);
    impl VisitMut for Matches {
        fn visit_expr_mut(&mut self, expr: &mut Expr) {
            if let Expr::Macro(call) = &*expr
                && call.mac.path.is_ident("matches")
                && mentions(call.mac.tokens.clone(), "await")
                && let Ok((value, pat, guard)) = call.mac.parse_body_with(parts_of_matches)
            {
                let guard = guard.map(|guard| quote!(if #guard));
                *expr = parse_quote_spanned!(call.mac.path.span()=> match #value { #pat #guard => true, _ => false });
                self.0 = true;
            }
            visit_mut::visit_expr_mut(self, expr);
        }
        fn visit_item_mut(&mut self, _: &mut syn::Item) {}
    }
    let mut matches = Matches(false);
    matches.visit_block_mut(body);
    matches.0
}

fn parts_of_matches(input: ParseStream<'_>) -> syn::Result<(Expr, Pat, Option<Expr>)> {
    let value = input.parse()?;
    input.parse::<Token![,]>()?;
    let pat = Pat::parse_multi_with_leading_vert(input)?;
    let guard = if input.parse::<Option<Token![if]>>()?.is_some() { Some(input.parse()?) } else { None };
    input.parse::<Option<Token![,]>>()?;
    Ok((value, pat, guard))
}

impl VisitMut for Writer<'_> {
    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        visit_mut::visit_stmt_mut(self, statement);
        if let Stmt::Expr(dropped, Some(_)) = &*statement
            && matches!(dropped, Expr::Await(wait) if answers_with_a_result(wait, self.handle).is_some())
        {
            *statement = parse_quote_spanned!(dropped.span()=> let _ = #dropped;);
            self.wrote = true;
        }
    }

    fn visit_macro_mut(&mut self, mac: &mut Macro) {
        let Some(Ok(read)) = Branches::of(mac, &self.handle.to_string()) else { return };
        let before = std::mem::take(&mut self.wrote);
        let handle = mac.tokens.clone().into_iter().next();
        let tokens = match read {
            Branches::Join(mut blocks) => {
                blocks.iter_mut().for_each(|block| self.branch(block));
                quote!(#handle, #(#blocks),*)
            }
            Branches::All { item, items, most, fails_fast, mut branch } => {
                self.branch(&mut branch);
                let most = most.map(|most| quote!(, at most #most));
                let fails_fast = fails_fast.then(|| quote!(, fail fast));
                quote!(#handle, #item in #items #most #fails_fast => #branch)
            }
        };
        if self.wrote {
            mac.tokens = tokens;
        }
        self.wrote |= before;
    }
}
