//! Errors that are emitted in place of the faulty expression.
//!
//! The expression then has rustc's internal `{type error}`, which suppresses follow-up errors about its value. The
//! original is usually kept next to the error, so that editors can still analyze it.

use crate::errors::Errors;
use quote::ToTokens;
use std::ptr;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, Stmt, parse_quote};

/// The errors of a body, each tied to the expression that it replaces.
#[derive(Default)]
pub(super) struct InlineErrors(Vec<InlineError>);

struct InlineError {
    /// The address of the syntax node, which identifies it.
    address: usize,
    error: syn::Error,
    /// Whether the original expression is kept next to the error.
    keep: bool,
}

impl InlineErrors {
    /// Records an error that points at `tokens` and wraps `expression`, which must be a node of the body.
    pub(super) fn at<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.record(expression, tokens, message, true);
    }

    /// Like [`Self::at`], but drops the expression, because compiling it would only cause follow-up errors.
    pub(super) fn instead_of<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.record(expression, tokens, message, false);
    }

    fn record<T>(&mut self, expression: &T, tokens: impl ToTokens, message: impl std::fmt::Display, keep: bool) {
        let address = ptr::from_ref(expression).addr();
        let error = syn::Error::new_spanned(tokens, message);
        self.0.push(InlineError { address, error, keep });
    }

    /// Inserts the errors into the body, and returns whether there were any.
    pub(super) fn insert_into(mut self, body: &mut Block, errors: &mut Errors) -> bool {
        let any = !self.0.is_empty();
        let all: Vec<(usize, syn::Error)> = self.0.iter().map(|entry| (entry.address, entry.error.clone())).collect();
        self.visit_block_mut(body);
        // Errors that are still left belong to macro branches. Those are parsed separately, so the visitor did not
        // reach them.
        for (address, error) in all {
            match self.0.iter().any(|remaining| remaining.address == address) {
                true => errors.push(error),
                false => errors.placed(&error),
            }
        }
        any
    }

    /// Removes and returns the error of an expression, which may be recorded for the call or macro inside the `Expr`.
    fn take(&mut self, expression: &Expr) -> Option<InlineError> {
        let mut addresses = vec![ptr::from_ref(expression).addr()];
        match expression {
            Expr::Call(call) => addresses.push(ptr::from_ref(call).addr()),
            Expr::MethodCall(call) => addresses.push(ptr::from_ref(call).addr()),
            Expr::Macro(invocation) => addresses.push(ptr::from_ref(&invocation.mac).addr()),
            _ => {}
        }
        self.take_at(&addresses)
    }

    fn take_at(&mut self, addresses: &[usize]) -> Option<InlineError> {
        let index = self.0.iter().position(|entry| addresses.contains(&entry.address))?;
        Some(self.0.swap_remove(index))
    }
}

impl VisitMut for InlineErrors {
    fn visit_stmt_mut(&mut self, statement: &mut Stmt) {
        if let Stmt::Macro(invocation) = statement
            && let Some(entry) = self.take_at(&[ptr::from_ref(&invocation.mac).addr()])
        {
            let report = entry.error.to_compile_error();
            // Like the macro statement, an unparenthesized `match` needs no semicolon.
            *statement = Stmt::Expr(parse_quote!(match () { _ => #report }), invocation.semi_token);
            return;
        }
        visit_mut::visit_stmt_mut(self, statement);
    }

    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        let entry = self.take(expression);
        visit_mut::visit_expr_mut(self, expression);
        if let Some(InlineError { error, keep, .. }) = entry {
            let report = error.to_compile_error();
            if !keep {
                *expression = parse_quote!(());
            }
            *expression = parse_quote!((match #expression { _ => #report }));
        }
    }
}
