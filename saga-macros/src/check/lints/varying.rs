//! Values that change between the attempts of a step: timestamps, random values and the attempt number.

use crate::model::names;
use crate::syntax::{as_ident, ends_in, mentions, mentions_any, tail_expr, uses};
use proc_macro2::{Span, TokenStream};
use quote::ToTokens;
use std::collections::HashSet;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprCall, ExprMethodCall, Ident, Local, Macro, Pat, Stmt};

/// Functions and types that produce a timestamp, a random value or the next value of a counter.
const VARYING_SOURCES: &[&str] =
    &["fetch_add", "new_v4", "now", "now_v7", "random", "rng", "thread_rng", "RandomState"];

/// Calls whose result depends on the process, and so differs on another worker or after a restart.
const PROCESS_DEPENDENT: &[&str] = &[".next_", "env::var(", "process::id(", "thread::current("];

const UUID_CONSTRUCTORS: &[&str] = &["new_v4", "now_v7"];

#[derive(Debug, Default)]
pub(super) struct Varying(HashSet<String>);

impl Varying {
    /// Returns whether the tokens contain a varying value, or one of the additional `words`.
    pub(super) fn occurs_in(&self, tokens: &TokenStream, words: &[&str]) -> bool {
        let text = tokens.to_string().replace(' ', "");
        mentions_any(tokens.clone(), &[VARYING_SOURCES, words].concat())
            || PROCESS_DEPENDENT.iter().any(|call| text.contains(call))
            || self.has_variable_in(tokens)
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

/// Finds `let old = api.plan(id).await?; api.set_plan(id, new).await?; Ok(old)`, where a second attempt would read the
/// value that the first one wrote.
pub(in crate::check) fn old_value(body: &TokenStream) -> Option<Span> {
    let body = syn::parse2::<Block>(body.clone()).ok()?;
    let Expr::Call(ok) = tail_expr(&body)? else { return None };
    let returned = as_ident(ok.args.first()?)?.to_string();
    let reads = |statement: &Stmt| match statement {
        Stmt::Local(local) => {
            matches!(&local.pat, Pat::Ident(name) if name.ident == returned)
                && local.init.as_ref().is_some_and(|init| mentions(&init.expr, "await"))
        }
        _ => false,
    };
    let index = body.stmts.iter().position(reads)?;
    let is_old = ["before", "current", "existing", "former", "old", "original", "prev"]
        .iter()
        .any(|word| returned.starts_with(word));
    let writes = |statement: &Stmt| {
        let tokens = statement.to_token_stream();
        mentions(tokens.clone(), "await") && !mentions(tokens, &returned)
    };
    (is_old && body.stmts[index + 1..].iter().any(writes)).then(|| body.stmts[index].span())
}

#[derive(Default)]
struct Finder {
    attempt: String,
    varying: Varying,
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
            if self.varying.occurs_in(&tokens, &[]) {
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
        let counts = mac.tokens.to_string().replace(' ', "").contains(&self.attempt);
        if ends_in(&mac.path, &["format"]) && (counts || self.varying.occurs_in(&mac.tokens, &[])) {
            self.at.get_or_insert(mac.path.span());
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
