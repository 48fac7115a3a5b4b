//! Mistakes that are reported where an expression stands, in its place: it then has the type of an error, and whatever is done with
//! its value is not reported on top. The expression is kept beside it, so that an editor still understands it.
//!
//! Decides how; which expression is a mistake is decided by the walk.

use crate::errors::Errors;
use quote::ToTokens;
use std::ptr;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Stmt, parse_quote};

/// The mistakes of a body, each with the expression that it takes the place of.
#[derive(Default)]
pub(super) struct Placed(Vec<Mistake>);

struct Mistake {
    /// Where the expression is.
    address: usize,
    error: syn::Error,
    /// Whether the expression stays beside it.
    keep: bool,
}

impl Placed {
    /// A mistake at `tokens` that spoils `expression`, which is part of the body.
    pub(super) fn at<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.put(expression, tokens, message, true);
    }

    /// The same where the expression is dropped: what the compiler would say of it follows from the mistake.
    pub(super) fn instead_of<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.put(expression, tokens, message, false);
    }

    fn put<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display, keep: bool) {
        let (address, error) = (ptr::from_ref(expression).addr(), syn::Error::new_spanned(tokens, message));
        self.0.push(Mistake { address, error, keep });
    }

    /// Puts all of them into the body. Returns whether there were any.
    pub(super) fn put_into(mut self, body: &mut Block, errors: &mut Errors) -> bool {
        let any = !self.0.is_empty();
        let all: Vec<(usize, syn::Error)> =
            self.0.iter().map(|mistake| (mistake.address, mistake.error.clone())).collect();
        self.visit_block_mut(body);
        // Left are those in the branches of a macro, whose expressions are no part of the body.
        for (address, error) in all {
            match self.0.iter().any(|left| left.address == address) {
                true => errors.push(error),
                false => errors.placed(&error),
            }
        }
        any
    }

    fn take(&mut self, expression: &Expr) -> Option<Mistake> {
        let mut addresses = vec![ptr::from_ref(expression).addr()];
        match expression {
            Expr::Call(call) => addresses.push(ptr::from_ref(call).addr()),
            Expr::MethodCall(call) => addresses.push(ptr::from_ref(call).addr()),
            Expr::Macro(invocation) => addresses.push(ptr::from_ref(&invocation.mac).addr()),
            _ => {}
        }
        self.at_one_of(&addresses)
    }

    fn at_one_of(&mut self, addresses: &[usize]) -> Option<Mistake> {
        let index = self.0.iter().position(|mistake| addresses.contains(&mistake.address))?;
        Some(self.0.swap_remove(index))
    }
}

impl VisitMut for Placed {
    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        if let Stmt::Macro(invocation) = statement
            && let Some(mistake) = self.at_one_of(&[ptr::from_ref(&invocation.mac).addr()])
        {
            let report = mistake.error.to_compile_error();
            // Without parentheses it needs no semicolon, as the macro did not.
            *statement = Stmt::Expr(parse_quote!(match () { _ => #report }), invocation.semi_token);
            return;
        }
        visit_mut::visit_stmt_mut(self, statement);
    }

    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        let mistake = self.take(expression);
        visit_mut::visit_expr_mut(self, expression);
        if let Some(Mistake { error, keep, .. }) = mistake {
            let report = error.to_compile_error();
            if !keep {
                *expression = parse_quote!(());
            }
            *expression = parse_quote!((match #expression { _ => #report }));
        }
    }
}
