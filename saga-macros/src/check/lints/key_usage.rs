//! Determines whether the body of a step sends its idempotency key.
//!
//! The value of `cx.key()` is followed through variables. It counts as sent when it reaches a call, a field or an
//! unknown macro, but not when it is only inspected, converted, logged or returned. A body that cannot be parsed is
//! assumed to send it.

use super::varying::Varying;
use crate::messages;
use crate::model::names;
use crate::syntax::{
    MacroKind, Nodes, as_ident, as_path, ends_in, is_call_of, is_capitalized, is_named, is_one_of, last_ident,
    mentions, tail_expr,
};
use proc_macro2::{Span, TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::HashSet;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprAssign, ExprCall, ExprLet, ExprMethodCall, Ident, Local, Macro, Pat, Token};

/// Functions that wrap or drop their argument without sending it.
const WRAPPERS: &[&str] = &["Ok", "Err", "Some", "from", "identity", "drop", "forget", "type_name_of_val"];

/// Methods that convert a string to another representation.
const CONVERSIONS: &[&str] = &[
    "as_bytes",
    "as_ref",
    "as_str",
    "borrow",
    "bytes",
    "chars",
    "clone",
    "get",
    "into",
    "into_bytes",
    "into_owned",
    "into_string",
    "to_ascii_lowercase",
    "to_lowercase",
    "to_owned",
    "to_string",
    "to_uppercase",
    "to_vec",
    "trim",
];

/// Methods that add their argument to their receiver.
const INSERTIONS: &[&str] = &["append", "extend", "header", "headers", "insert", "push", "push_back", "push_str"];

/// Methods that only inspect a string.
const INSPECTIONS: &[&str] =
    &["cmp", "contains", "ends_with", "eq", "is_empty", "len", "ne", "partial_cmp", "starts_with"];

/// Macros whose value contains their arguments.
const WRAPPING_MACROS: &[&str] = &["dbg", "format", "format_args", "json", "vec"];

/// Methods of the context whose result differs between attempts.
const PER_ATTEMPT: &[&str] = &["attempt", "fence", "time_left"];

#[derive(Debug, Clone, Copy)]
pub(in crate::check) enum Key {
    /// The body may send the key.
    Sent,
    /// The body never sends the key.
    NotSent,
    /// The body discards the key on purpose, with `let _ = cx.key();` or `.len()`, as stub steps in tests do.
    Discarded(Span),
    /// The body combines the key with a value that differs between attempts.
    VariesByAttempt(Span),
    /// One path sends the key, but another sends a request without it.
    MissingOnAPath { with: Span, without: Span },
}

pub(in crate::check) fn analyse(body: &TokenStream, context: &Ident) -> Key {
    let Ok(body) = syn::parse2::<Block>(body.clone()) else { return Key::Sent };
    let is_env = |expr: &&Expr| matches!(expr, Expr::MethodCall(call) if call.method == "env");
    let has_another_effect = Nodes::in_block(&body).exprs.iter().any(is_env) || awaits_a_call(&body);
    let mut finder = Finder { prints_are_logs: has_another_effect, ..Finder::default() };
    // In a loop, a variable may be used before the statement that fills it, so repeat until a fixed point.
    loop {
        let holders_before = finder.holders.len();
        finder.context = context.to_string();
        finder.visit_block(&body);
        if finder.sent {
            return finder.problem.unwrap_or(Key::Sent);
        }
        if finder.holders.len() == holders_before {
            let returns_key = tail_expr(&body).is_some_and(|last| finder.holds_key(last));
            // A body that only returns its key is a stub, which has no request to put the key in.
            let is_stub = returns_key && !has_another_effect && !calls_something(&body);
            if is_stub {
                return Key::Sent;
            }
            return finder.discarded.map_or(Key::NotSent, Key::Discarded);
        }
    }
}

/// Returns whether a body passes the unchanged key, or its whole context, to anything that may send it.
pub(super) fn is_sent_unchanged(body: &Block, context: &Ident) -> bool {
    let mut finder = Finder { context: context.to_string(), prints_are_logs: true, ..Finder::default() };
    finder.visit_block(body);
    finder.sent_unchanged
}

/// Returns whether a body converts the unchanged key to another type, as `cx.key().parse()` does for a header or for
/// gRPC metadata. The text of the key stays the same.
pub(super) fn is_parsed(body: &Block, context: &Ident) -> bool {
    let mut finder = Finder { context: context.to_string(), ..Finder::default() };
    finder.visit_block(body);
    Nodes::in_block(body).exprs.iter().any(|expr| match expr {
        Expr::MethodCall(call) => is_one_of(&call.method, &["parse", "try_into"]) && finder.is_the_key(&call.receiver),
        _ => false,
    })
}

/// Returns whether a body awaits anything other than `sleep`.
fn awaits_a_call(body: &Block) -> bool {
    Nodes::in_block(body).exprs.iter().any(|expr| matches!(expr, Expr::Await(wait) if !is_call_of(&wait.base, "sleep")))
}

/// Returns whether a body calls anything that could send a request. A body that only returns its key is a stub.
fn calls_something(body: &Block) -> bool {
    let is_constructor = |name: &Ident| is_one_of(name, WRAPPERS) || is_capitalized(name);
    let is_local =
        |method: &Ident| is_own_key(method) || is_one_of(method, CONVERSIONS) || is_one_of(method, INSPECTIONS);
    Nodes::in_block(body).exprs.iter().any(|expr| match expr {
        Expr::Call(call) => !as_path(&call.func).and_then(last_ident).is_some_and(is_constructor),
        Expr::MethodCall(call) => !is_local(&call.method),
        _ => false,
    })
}

/// Follows the key through a body.
#[derive(Default)]
struct Finder {
    /// The name of the step's context, such as `cx`. Empty once a `let` has shadowed it.
    context: String,
    varying: Varying,
    /// Local values that the body has built. A key that is added to such a value counts as sent only when the value is
    /// sent.
    locals: HashSet<String>,
    /// Variables that are the unchanged key.
    whole: HashSet<String>,
    /// Variables that hold the key, or the context as a whole.
    holders: HashSet<String>,
    /// Whether `println!` counts as logging. If the step does nothing else, as in a tutorial, printing is its effect.
    prints_are_logs: bool,
    /// Whether a value that contains the key may be sent.
    sent: bool,
    /// Whether the unchanged key, or the whole context, is passed to anything that may send it.
    sent_unchanged: bool,
    /// The place to report if the key turns out not to be sent, such as the `len` of `cx.key().len()`.
    discarded: Option<Span>,
    /// The first problem with the way the key is sent.
    problem: Option<Key>,
}

impl Finder {
    /// Compares alternative paths. If one sends the key, every other path that awaits something should send it too.
    fn compare_paths<'a>(&mut self, paths: impl Iterator<Item = &'a Expr>) {
        let paths: Vec<TokenStream> = paths.map(ToTokens::to_token_stream).collect();
        let (with, without): (Vec<&TokenStream>, Vec<&TokenStream>) = paths
            .iter()
            .filter(|path| mentions((*path).clone(), "await"))
            .partition(|path| self.mentions_key((*path).clone()));
        if let (Some(with), Some(without)) = (with.first(), without.first()) {
            self.problem.get_or_insert(Key::MissingOnAPath { with: with.span(), without: without.span() });
        }
    }

    /// Returns whether the value of an expression contains the key.
    fn holds_key(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.is_holder(name)),
            Expr::MethodCall(call) if self.is_context(&call.receiver) => is_key(&call.method),
            Expr::MethodCall(call) => {
                !is_one_of(&call.method, INSPECTIONS)
                    && (self.holds_key(&call.receiver) || call.args.iter().any(|argument| self.holds_key(argument)))
            }
            Expr::Call(call) => call.args.iter().any(|argument| self.holds_key(argument)),
            Expr::Binary(binary) if matches!(binary.op, BinOp::Add(_)) => {
                self.holds_key(&binary.left) || self.holds_key(&binary.right)
            }
            Expr::Binary(_) => false,
            Expr::Macro(call) => ends_in(&call.mac.path, WRAPPING_MACROS) && self.mentions_key(call.mac.tokens.clone()),
            Expr::Array(array) => array.elems.iter().any(|part| self.holds_key(part)),
            Expr::Tuple(tuple) => tuple.elems.iter().any(|part| self.holds_key(part)),
            Expr::Struct(literal) => {
                literal.fields.iter().any(|field| self.holds_key(&field.expr))
                    || literal.rest.as_ref().is_some_and(|rest| self.holds_key(rest))
            }
            Expr::Await(inner) => self.holds_key(&inner.base),
            Expr::Cast(inner) => self.holds_key(&inner.expr),
            Expr::Field(inner) => !self.is_context(&inner.base) && self.holds_key(&inner.base),
            Expr::Group(inner) => self.holds_key(&inner.expr),
            Expr::Index(inner) => self.holds_key(&inner.expr),
            Expr::Paren(inner) => self.holds_key(&inner.expr),
            Expr::Reference(inner) => self.holds_key(&inner.expr),
            Expr::Try(inner) => self.holds_key(&inner.expr),
            Expr::Unary(inner) => self.holds_key(&inner.expr),
            // A block, a branch or a closure may evaluate to any key that it mentions.
            Expr::Async(_) | Expr::Block(_) | Expr::Closure(_) | Expr::If(_) | Expr::Match(_) | Expr::Unsafe(_) => {
                self.mentions_key(ToTokens::to_token_stream(expr))
            }
            _ => false,
        }
    }

    /// Returns whether an expression is the unchanged key, or its bytes.
    fn is_the_key(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.whole.contains(&name.to_string())),
            Expr::MethodCall(call) if self.is_context(&call.receiver) => is_key(&call.method),
            Expr::MethodCall(call) => is_one_of(&call.method, CONVERSIONS) && self.is_the_key(&call.receiver),
            Expr::Call(call) => is_named(&call.func, &["from"]) && call.args.iter().any(|text| self.is_the_key(text)),
            Expr::Group(inner) => self.is_the_key(&inner.expr),
            Expr::Paren(inner) => self.is_the_key(&inner.expr),
            Expr::Reference(inner) => self.is_the_key(&inner.expr),
            Expr::Unary(inner) => self.is_the_key(&inner.expr),
            _ => false,
        }
    }

    /// Returns the variables that `let pattern = value` binds to the unchanged key.
    fn bound_to_the_key(&self, pattern: &Pat, value: &Expr) -> Vec<String> {
        let (patterns, values) = match (pattern, value) {
            (Pat::Type(typed), _) => return self.bound_to_the_key(&typed.pat, value),
            (Pat::Tuple(patterns), Expr::Tuple(values)) => (&patterns.elems, &values.elems),
            (Pat::Slice(patterns), Expr::Array(values)) => (&patterns.elems, &values.elems),
            _ if self.is_the_key(value) => return names(pattern).into_iter().collect(),
            _ => return Vec::new(),
        };
        patterns.iter().zip(values).flat_map(|(pattern, value)| self.bound_to_the_key(pattern, value)).collect()
    }

    fn varies(&self, tokens: &TokenStream) -> bool {
        let text = messages::written(tokens);
        self.varying.occurs_in(tokens)
            || PER_ATTEMPT.iter().any(|method| text.contains(&format!("{}.{method}(", self.context)))
    }

    fn is_context(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Path(path) if path.path.is_ident(&self.context))
    }

    fn is_holder(&self, name: &Ident) -> bool {
        *name == self.context || self.holders.contains(&name.to_string())
    }

    /// Returns whether tokens mention the key: as `cx.key()`, as a variable that holds it, or in a format string.
    fn mentions_key(&self, tokens: TokenStream) -> bool {
        let trees: Vec<TokenTree> = tokens.into_iter().collect();
        trees.iter().enumerate().any(|(index, tree)| match tree {
            TokenTree::Group(group) => self.mentions_key(group.stream()),
            TokenTree::Ident(name) if *name == self.context => match (trees.get(index + 1), trees.get(index + 2)) {
                (Some(TokenTree::Punct(dot)), Some(TokenTree::Ident(method))) if dot.as_char() == '.' => is_key(method),
                _ => true,
            },
            TokenTree::Ident(name) => self.is_holder(name),
            TokenTree::Literal(text) => {
                let text = text.to_string();
                let named = |holder: &String| [":", "}"].iter().any(|end| text.contains(&format!("{{{holder}{end}")));
                self.holders.iter().any(named)
            }
            TokenTree::Punct(_) => false,
        })
    }

    /// Handles `place = value` and `place += value`.
    fn store(&mut self, place: &Expr, value: &Expr) {
        if !self.holds_key(value) {
            return;
        }
        match place {
            Expr::Path(path) => self.holders.extend(path.path.get_ident().map(ToString::to_string)),
            Expr::Infer(_) => {}
            // Any other place may be a field of a request.
            _ => self.sent = true,
        }
    }

    /// Returns whether one of the arguments is the unchanged key or the whole context.
    fn passes_unchanged(&self, arguments: &Punctuated<Expr, Token![,]>) -> bool {
        arguments.iter().any(|argument| self.is_the_key(argument) || self.is_context(argument))
    }

    fn bind(&mut self, pat: &Pat) {
        self.holders.extend(names(pat));
    }
}

/// Returns whether the value is new, rather than a guard of or a reference to something shared.
fn is_built_here(value: &Expr) -> bool {
    match value {
        Expr::Macro(call) => ends_in(&call.mac.path, WRAPPING_MACROS),
        Expr::Call(call) => is_named(&call.func, &["default", "from", "new", "with_capacity"]),
        Expr::MethodCall(call) => is_one_of(&call.method, &["collect", "to_owned", "to_string", "to_vec"]),
        _ => false,
    }
}

/// Inside a step, `effect_key` is the same as `key`.
fn is_key(method: &Ident) -> bool {
    is_own_key(method) || method == "effect_key" || method == "effect_key_in"
}

fn is_own_key(method: &Ident) -> bool {
    method == "key" || method == "key_in"
}

impl Visit<'_> for Finder {
    fn visit_local(&mut self, local: &Local) {
        visit::visit_local(self, local);
        let Some(init) = &local.init else { return };
        // After `let cx = cx.env();`, the name no longer refers to the context.
        if names(&local.pat).contains(&self.context) && !self.is_context(&init.expr) {
            self.context.clear();
        }
        if self.holds_key(&init.expr) {
            self.bind(&local.pat);
        } else {
            // The new binding shadows any variable that held the key.
            for name in names(&local.pat) {
                self.holders.remove(&name);
                self.whole.remove(&name);
            }
        }
        if !mentions(&init.expr, &self.context) && is_built_here(&init.expr) {
            self.locals.extend(names(&local.pat));
        }
        if self.varies(&init.expr.to_token_stream()) && !self.holds_key(&init.expr) {
            self.varying.insert(&local.pat);
        }
        self.whole.extend(self.bound_to_the_key(&local.pat, &init.expr));
        if let (Pat::Wild(_), Expr::MethodCall(call)) = (&local.pat, &*init.expr)
            && self.is_context(&call.receiver)
            && is_own_key(&call.method)
        {
            self.discarded = Some(call.method.span());
        }
    }

    fn visit_expr_let(&mut self, condition: &ExprLet) {
        visit::visit_expr_let(self, condition);
        if self.holds_key(&condition.expr) {
            self.bind(&condition.pat);
        }
    }

    fn visit_expr_match(&mut self, choice: &syn::ExprMatch) {
        if self.holds_key(&choice.expr) {
            choice.arms.iter().for_each(|arm| self.bind(&arm.pat));
        }
        visit::visit_expr_match(self, choice);
        if !self.holds_key(&choice.expr) {
            self.compare_paths(choice.arms.iter().map(|arm| &*arm.body));
        }
    }

    fn visit_expr_for_loop(&mut self, loop_expr: &syn::ExprForLoop) {
        if self.holds_key(&loop_expr.expr) {
            self.bind(&loop_expr.pat);
        }
        visit::visit_expr_for_loop(self, loop_expr);
    }

    fn visit_expr_assign(&mut self, assign: &ExprAssign) {
        visit::visit_expr_assign(self, assign);
        self.store(&assign.left, &assign.right);
    }

    fn visit_expr_binary(&mut self, binary: &syn::ExprBinary) {
        visit::visit_expr_binary(self, binary);
        if matches!(binary.op, BinOp::AddAssign(_)) {
            self.store(&binary.left, &binary.right);
        }
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        self.sent |= !is_named(&call.func, WRAPPERS) && call.args.iter().any(|argument| self.holds_key(argument));
        self.sent_unchanged |= self.passes_unchanged(&call.args);
        visit::visit_expr_call(self, call);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        let is_any_of = |names: &[&str]| is_one_of(&call.method, names);
        let receiver_holds_key = !self.is_context(&call.receiver) && self.holds_key(&call.receiver);
        if receiver_holds_key && call.method == "len" {
            self.discarded = Some(call.method.span());
        }
        let passes_key = call.args.iter().any(|argument| self.holds_key(argument));
        if let Expr::Array(parts) = &*call.receiver
            && is_any_of(&["join", "concat"])
            && receiver_holds_key
            && self.varies(&parts.to_token_stream())
        {
            self.problem.get_or_insert(Key::VariesByAttempt(parts.span()));
        }
        // `RandomState::new().hash_one(key)` has a random seed, so the hash differs between attempts.
        if passes_key && mentions(&call.receiver, "RandomState") {
            self.problem.get_or_insert(Key::VariesByAttempt(call.method.span()));
        }
        if passes_key
            && is_any_of(INSERTIONS)
            && let Some(name) = as_ident(&call.receiver).filter(|name| self.locals.contains(&name.to_string()))
        {
            // After `headers.insert("id", key)` on a local map, the key is sent only if the map is.
            self.holders.insert(name.to_string());
            self.discarded.get_or_insert(call.method.span());
        } else {
            // `request.header("id", key)` passes the key on. So may `request.send()`, but `key.to_string()` does not.
            let may_send_receiver = receiver_holds_key && !is_any_of(CONVERSIONS);
            let may_send = passes_key || may_send_receiver;
            self.sent |= may_send && !is_any_of(INSPECTIONS);
        }
        self.sent_unchanged |= self.passes_unchanged(&call.args);
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_struct(&mut self, literal: &syn::ExprStruct) {
        self.sent_unchanged |= literal.fields.iter().any(|field| self.is_the_key(&field.expr));
        visit::visit_expr_struct(self, literal);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        let is_format = ends_in(&mac.path, &["format"]);
        self.sent_unchanged |= !is_format && self.mentions_key(mac.tokens.clone());
        if is_format && self.mentions_key(mac.tokens.clone()) && self.varies(&mac.tokens) {
            self.problem.get_or_insert(Key::VariesByAttempt(mac.path.span()));
        }
        // A macro argument may itself send the key: `format!("{}", send(cx.key()))`.
        let parts = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
        parts.iter().flatten().for_each(|part| self.visit_expr(part));
        let kind = MacroKind::of(mac);
        let prints_as_effect = kind == MacroKind::Print && !self.prints_are_logs;
        let only_logs = kind.discards_arguments() && !prints_as_effect;
        let may_send = !only_logs && !ends_in(&mac.path, WRAPPING_MACROS);
        self.sent |= may_send && self.mentions_key(mac.tokens.clone());
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
