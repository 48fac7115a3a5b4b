//! Lint for a step, an undo or a check that slices, truncates or hashes its key directly.
//!
//! It applies only to a function that reads one key, and otherwise uses its context only for `cx.env()`. Beside a whole
//! key, a hash may be a signature, and a truncated key a description.

use crate::lint::Warning;
use crate::messages;
use crate::model::StepModel;
use crate::syntax::{Nodes, as_ident, as_int, ends_in, is_one_of, mentions_any};
use proc_macro2::{Span, TokenStream, TokenTree};
use quote::ToTokens;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprLit, Ident, Lit, Macro, Pat, RangeLimits, Stmt, Token};

/// The methods of a context that return a key in the long form, and in a form of the caller's choice.
const LONG_KEYS: &[&str] = &["key", "effect_key", "undo_key"];
const CHOSEN_KEYS: &[&str] = &["key_in", "effect_key_in", "undo_key_in"];

/// The lengths below which a key may lose characters. A long key has a UUID, a 32-bit call number, two colons and
/// `:undo` beside its step's name. A chosen form may be the short one.
const LONG_KEY_LEN: usize = 36 + 10 + 2 + 5;
const SHORT_KEY_LEN: usize = 32;

/// Names in the paths of well-known hash functions.
const HASHES: &[&str] =
    &["Md5", "Sha1", "Sha256", "Sha512", "blake3", "crc32fast", "md5", "new_v3", "new_v5", "sha1", "sha256"];

/// Returns the warning for a function that shortens its only key. `needs_whole_key` tells whether a request or an
/// effect is identified by the key. If not, only a hash is reported.
pub(super) fn find(body: &Block, context: &Ident, needs_whole_key: bool) -> Option<(Span, Warning)> {
    if context_uses(body.to_token_stream(), context) != 1 {
        return None;
    }
    let mut finder = Finder { context, needs_whole_key, truncated_variable: None, found: None };
    finder.visit_block(body);
    finder.found
}

/// Like [`find`], for the body of a step.
pub(in crate::check) fn in_step(step: &StepModel) -> Option<(Span, Warning)> {
    let body = syn::parse2(step.item.body.clone()).ok()?;
    find(&body, step.context.as_ref()?, step.sends_its_key() || step.settings.has("verifiable"))
}

/// Counts the uses of the context other than `cx.env()`. It reads tokens, so that the uses inside macros count too.
fn context_uses(tokens: TokenStream, context: &Ident) -> usize {
    let trees = Vec::from_iter(tokens);
    let mut uses = 0;
    for index in 0..trees.len() {
        uses += match &trees[index..] {
            [TokenTree::Group(group), ..] => context_uses(group.stream(), context),
            [_, TokenTree::Punct(dot), TokenTree::Ident(method), ..] if dot.as_char() == '.' && method == "env" => 0,
            [TokenTree::Ident(name), ..] if name == context => 1,
            _ => 0,
        };
    }
    uses
}

struct Finder<'a> {
    context: &'a Ident,
    needs_whole_key: bool,
    /// The variable that holds the truncated key, and the place of the truncation.
    truncated_variable: Option<(Ident, Span)>,
    found: Option<(Span, Warning)>,
}

impl Finder<'_> {
    /// If the expression is a key, returns the length below which truncation may change it.
    fn key_len(&self, expr: &Expr) -> Option<usize> {
        match unconverted(expr) {
            Expr::MethodCall(call) if as_ident(&call.receiver) != Some(self.context) => None,
            Expr::MethodCall(call) if is_one_of(&call.method, LONG_KEYS) => Some(LONG_KEY_LEN),
            Expr::MethodCall(call) if is_one_of(&call.method, CHOSEN_KEYS) => Some(SHORT_KEY_LEN),
            _ => None,
        }
    }

    /// Returns the place of the truncation in `key[..20]`, in `format!("{:.20}", key)`, or of a variable's value.
    fn truncation(&self, expr: &Expr) -> Option<Span> {
        let (key_len, kept, at) = match unconverted(expr) {
            Expr::Index(slice) => {
                let Expr::Range(range) = &*slice.index else { return None };
                let end = number(range.end.as_ref()?)?;
                let is_inclusive = matches!(range.limits, RangeLimits::Closed(_));
                (self.key_len(&slice.expr)?, end.saturating_add(is_inclusive.into()), slice.span())
            }
            Expr::Macro(call) => {
                let [Expr::Lit(ExprLit { lit: Lit::Str(template), .. }), key] = &format_arguments(&call.mac)[..] else {
                    return None;
                };
                let precision = template.value().strip_prefix("{:.")?.strip_suffix('}')?.parse().ok()?;
                (self.key_len(key)?, precision, template.span())
            }
            other => {
                let (name, at) = self.truncated_variable.as_ref()?;
                return if as_ident(other) == Some(name) { Some(*at) } else { None };
            }
        };
        if kept < key_len { Some(at) } else { None }
    }

    /// Matches `let name = &key[..20];`, and `let mut name = key.to_owned();` directly before `name.truncate(20);`.
    fn truncated_binding(&self, statement: &Stmt, next: Option<&Stmt>) -> Option<(Ident, Span)> {
        let Stmt::Local(local) = statement else { return None };
        let Pat::Ident(name) = &local.pat else { return None };
        let value = &local.init.as_ref()?.expr;
        if let Some(at) = self.truncation(value) {
            return Some((name.ident.clone(), at));
        }
        let Some(Stmt::Expr(Expr::MethodCall(call), _)) = next else { return None };
        let truncates_it = call.method == "truncate" && as_ident(&call.receiver) == Some(&name.ident);
        if truncates_it && number(call.args.first()?)? < self.key_len(value)? {
            return Some((name.ident.clone(), call.method.span()));
        }
        None
    }

    /// Finds a truncated key among the arguments of an awaited call. Elsewhere it may be meant for a log or an error.
    fn sent_truncation(&self, awaited: &Expr) -> Option<Span> {
        if let Expr::Call(call) = awaited {
            return call.args.iter().find_map(|argument| self.truncation(argument));
        }
        let mut chain = awaited;
        while let Expr::MethodCall(call) = chain {
            if let Some(at) = call.args.iter().find_map(|argument| self.truncation(argument)) {
                return Some(at);
            }
            chain = &call.receiver;
        }
        None
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_block(&mut self, block: &Block) {
        let outer_variable = self.truncated_variable.clone();
        for (index, statement) in block.stmts.iter().enumerate() {
            self.visit_stmt(statement);
            if let Some(variable) = self.truncated_binding(statement, block.stmts.get(index + 1)) {
                self.truncated_variable = Some(variable);
            }
        }
        self.truncated_variable = outer_variable;
    }

    fn visit_pat(&mut self, pattern: &Pat) {
        let bindings = Nodes::in_pat(pattern).bindings;
        self.truncated_variable.take_if(|(name, _)| bindings.iter().any(|shadowing| shadowing.ident == *name));
    }

    fn visit_expr(&mut self, expr: &Expr) {
        let is_key = |expr: &Expr| self.key_len(expr).is_some();
        match expr {
            Expr::Call(call) if mentions_any(&call.func, HASHES) && call.args.iter().any(is_key) => {
                self.found = Some((call.span(), messages::KEY_HASHED));
            }
            Expr::MethodCall(call) if call.method == "hash" && is_key(&call.receiver) => {
                self.found = Some((call.method.span(), messages::KEY_HASHED));
            }
            Expr::Await(wait)
                if self.needs_whole_key
                    && let Some(at) = self.sent_truncation(&wait.base) =>
            {
                self.found = Some((at, messages::KEY_TRUNCATED));
            }
            _ => visit::visit_expr(self, expr),
        }
    }

    fn visit_macro(&mut self, mac: &Macro) {
        for argument in format_arguments(mac) {
            self.visit_expr(&argument);
        }
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}

/// Strips the references and conversions that keep a text as it is.
fn unconverted(expr: &Expr) -> &Expr {
    match expr {
        Expr::Reference(inner) => unconverted(&inner.expr),
        Expr::MethodCall(call) if is_one_of(&call.method, &["as_bytes", "as_str", "to_owned", "to_string"]) => {
            unconverted(&call.receiver)
        }
        _ => expr,
    }
}

fn number(expr: &Expr) -> Option<usize> {
    as_int(expr)?.base10_parse().ok()
}

/// Returns the arguments of `format!`, and nothing for another macro.
fn format_arguments(mac: &Macro) -> Vec<Expr> {
    if !ends_in(&mac.path, &["format"]) {
        return Vec::new();
    }
    mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated).map(Vec::from_iter).unwrap_or_default()
}
