//! Values that change between the attempts of a step: timestamps, random values and the attempt number.

use crate::model::names;
use crate::syntax::{ends_in, mentions, mentions_any, uses};
use proc_macro2::{Span, TokenStream};
use quote::ToTokens;
use std::collections::HashSet;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprCall, ExprMethodCall, Ident, Local, Macro, Pat};

/// The calls of std and of well-known crates whose result differs between attempts, or between workers.
const VARYING_CALLS: &[&str] = &[
    ".fetch_add(",
    "::new_v4(",
    "::now(",
    "::now_v7(",
    "RandomState::",
    "env::var(",
    "process::id(",
    "rand::random",
    "rand::rng(",
    "thread::current(",
    "thread_rng(",
];

const UUID_CONSTRUCTORS: &[&str] = &["new_v4", "now_v7"];

/// The names of the variables that hold a varying value.
#[derive(Debug, Default)]
pub(super) struct Varying(HashSet<String>);

impl Varying {
    /// Returns whether the tokens contain a varying value.
    pub(super) fn occurs_in(&self, tokens: &TokenStream) -> bool {
        let text = tokens.to_string().replace(' ', "");
        VARYING_CALLS.iter().any(|call| text.contains(call)) || self.has_variable_in(tokens)
    }

    fn has_variable_in(&self, tokens: &TokenStream) -> bool {
        self.0.iter().any(|name| uses(tokens, name))
    }

    pub(super) fn insert(&mut self, pat: &Pat) {
        self.0.extend(names(pat));
    }
}

/// Finds a fresh UUID that is passed to a call, or a varying value that is formatted into a string. Either may name the
/// resource that the step creates.
pub(in crate::check) fn varying_name(body: &TokenStream, context: &Ident) -> Option<Span> {
    let mut finder = Finder { attempt: format!("{context}.attempt()"), ..Finder::default() };
    finder.visit_block(&syn::parse2::<Block>(body.clone()).ok()?);
    finder.at
}

#[derive(Default)]
struct Finder {
    /// The source of the call that returns the attempt number, such as `cx.attempt()`.
    attempt: String,
    varying: Varying,
    /// The variables that hold a fresh UUID.
    ids: Varying,
    at: Option<Span>,
}

impl Finder {
    /// Records the first argument that contains a fresh UUID.
    fn check_arguments<'a>(&mut self, arguments: impl Iterator<Item = &'a Expr>) {
        for argument in arguments {
            let tokens = argument.to_token_stream();
            if mentions_any(tokens.clone(), UUID_CONSTRUCTORS) || self.ids.has_variable_in(&tokens) {
                self.at.get_or_insert(argument.span());
            }
        }
    }
}

impl Visit<'_> for Finder {
    fn visit_local(&mut self, local: &Local) {
        visit::visit_local(self, local);
        let Some(init) = &local.init else { return };
        let tokens = init.expr.to_token_stream();
        // An awaited value is a response of the remote service, not a name that the step has made up.
        if !mentions(tokens.clone(), "await") {
            if self.varying.occurs_in(&tokens) {
                self.varying.insert(&local.pat);
            }
            if mentions_any(tokens.clone(), UUID_CONSTRUCTORS) {
                self.ids.insert(&local.pat);
            }
        }
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        self.check_arguments(call.args.iter());
        visit::visit_expr_call(self, call);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        self.check_arguments(call.args.iter());
        visit::visit_expr_method_call(self, call);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        let has_attempt_number = mac.tokens.to_string().replace(' ', "").contains(&self.attempt);
        let varies = || has_attempt_number || self.varying.occurs_in(&mac.tokens);
        if ends_in(&mac.path, &["format"]) && varies() {
            self.at.get_or_insert(mac.path.span());
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
