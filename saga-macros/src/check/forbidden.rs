//! Rejects nondeterminism in a body: clocks, randomness, the process environment and unordered collections. Each error
//! names a replacement.
//!
//! The check matches paths, including those in macro arguments and those passed as values, and resolves
//! [imports](crate::source). It does not look into other functions. Method calls such as `clock.now()` are allowed,
//! because the receiver's type is unknown.

use crate::errors::Errors;
use crate::messages::{self, ORDER, Replayed, TIME};
use crate::model::{all_names, names};
use crate::source::{Imports, declares_type, segments, substitute};
use crate::syntax::{as_ident, as_path, ends_in, is_one_of, last_ident, type_ident, typed_inputs};
use proc_macro2::{TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprPath, Macro, Path, Signature, Stmt, Type};

/// Reports all nondeterminism in a body, including its closures.
pub(crate) fn check(signature: &Signature, body: &Block, errors: &mut Errors) {
    let imports = Imports::around(&signature.ident);
    let is_time = |ty: &Type| type_ident(ty).is_some_and(|name| name == "SystemTime");
    let times =
        typed_inputs(signature).filter(|input| is_time(&input.ty)).flat_map(|input| names(&input.pat)).collect();
    let inputs = typed_inputs(signature).flat_map(|input| names(&input.pat));
    let bound = inputs.chain(all_names(body)).collect();
    Finder { errors, imports, bound, times }.visit_block(body);
}

/// Reports unordered collections in the type of an input.
pub(crate) fn check_input(ty: &Type, errors: &mut Errors) {
    Finder { errors, imports: Imports::default(), bound: Vec::new(), times: Vec::new() }.visit_type(ty);
}

struct Finder<'a> {
    errors: &'a mut Errors,
    imports: Imports,
    /// The names of all variables, which may shadow imports.
    bound: Vec<String>,
    /// Inputs whose `.elapsed()` reads the clock.
    times: Vec<String>,
}

impl Finder<'_> {
    /// Returns the replacement if the path is forbidden, either as it is written or through an import.
    fn substitute_for(&self, path: &ExprPath) -> Option<&'static Replayed> {
        let names = segments(path);
        // `Timestamp::now()` is allowed if the file declares a `Timestamp` of its own.
        let is_users_type = || path.qself.is_none() && declares_type(&path.path.segments[0].ident);
        if let Some(substitute) = substitute(&names)
            && !is_users_type()
        {
            return Some(substitute);
        }
        let substitute = self.imports.substitute(&names)?;
        let is_shadowed_by_variable = self.bound.contains(&names[0]);
        if is_shadowed_by_variable { None } else { Some(substitute) }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_stmt(&mut self, statement: &Stmt) {
        match statement {
            // Incrementing a metric is harmless, because the body does not use the value.
            Stmt::Expr(Expr::MethodCall(call), Some(_)) if is_counter_update(call) => {}
            _ => visit::visit_stmt(self, statement),
        }
    }
    fn visit_expr_path(&mut self, path: &ExprPath) {
        if let Some(substitute) = self.substitute_for(path) {
            self.errors.at(path, messages::forbidden(path, substitute));
        }
        visit::visit_expr_path(self, path);
    }
    fn visit_expr_await(&mut self, wait: &syn::ExprAwait) {
        match &*wait.base {
            // The model already reports an awaited function that is not a step.
            Expr::Call(call) if as_ident(&call.func).is_some() => {
                call.args.iter().for_each(|argument| self.visit_expr(argument));
            }
            _ => visit::visit_expr_await(self, wait),
        }
    }
    fn visit_expr_method_call(&mut self, call: &syn::ExprMethodCall) {
        let receiver = &call.receiver;
        let method = &call.method;
        let is_time = |name: &syn::Ident| name == "UNIX_EPOCH" || self.times.iter().any(|time| name == time);
        if method == "elapsed" && as_path(receiver).and_then(last_ident).is_some_and(is_time) {
            self.errors.at(call, messages::forbidden(&quote::quote!(#receiver.elapsed()), &TIME));
        }
        if is_counter_update(call) {
            self.errors.warn(call.method.span(), messages::COUNTER_READ);
        }
        visit::visit_expr_method_call(self, call);
    }
    fn visit_type_path(&mut self, ty: &syn::TypePath) {
        if !ends_in(&ty.path, &["HashMap", "HashSet"]) {
            return visit::visit_type_path(self, ty);
        }
        let names = ty.path.segments.iter().map(|segment| &segment.ident);
        self.errors.at(&ty.path, messages::forbidden(&quote::quote!(#(#names)::*), &ORDER));
    }
    fn visit_macro(&mut self, mac: &Macro) {
        check_tokens(mac.tokens.clone(), self.errors);
    }
    fn visit_item(&mut self, _: &syn::Item) {}
}

/// Matches `COUNTER.fetch_add(1, ..)` and similar calls, which return a different number on every replay.
fn is_counter_update(call: &syn::ExprMethodCall) -> bool {
    // `cart.update(item)` is the user's own method. That of an atomic starts with a memory ordering.
    let has_ordering = matches!(call.args.first(), Some(Expr::Path(argument)) if is_memory_ordering(&argument.path));
    is_one_of(&call.method, &["fetch_add", "fetch_sub", "fetch_update"])
        || (has_ordering && is_one_of(&call.method, &["update", "try_update"]))
}

fn is_memory_ordering(path: &Path) -> bool {
    path.segments.last().is_some_and(|last| is_one_of(&last.ident, &["Relaxed", "AcqRel", "SeqCst"]))
}

/// Checks the paths in the arguments of a macro. Skips a name after a dot, which is a field or a method.
fn check_tokens(tokens: TokenStream, errors: &mut Errors) {
    let mut path = PathBuilder::default();
    for tree in tokens {
        match &tree {
            TokenTree::Punct(colon) if colon.as_char() == ':' && !path.names.is_empty() => path.colons.push(tree),
            TokenTree::Ident(name) if path.continues() => path.push(name.to_string(), tree),
            // Skips the `>` of `<SystemTime>::now`.
            TokenTree::Punct(angle) if angle.as_char() == '>' => {}
            _ => {
                path.report(errors);
                let after_dot = std::mem::take(&mut path).after_dot;
                match &tree {
                    TokenTree::Ident(name) => {
                        path.after_dot = after_dot;
                        path.push(name.to_string(), tree);
                    }
                    // A second dot makes this a range, not a field access.
                    TokenTree::Punct(dot) => path.after_dot = dot.as_char() == '.' && !after_dot,
                    TokenTree::Group(group) => check_tokens(group.stream(), errors),
                    TokenTree::Literal(_) => {}
                }
            }
        }
    }
    path.report(errors);
}

/// Collects the tokens of one path, such as `SystemTime::now`, from the arguments of a macro.
#[derive(Default)]
struct PathBuilder {
    after_dot: bool,
    names: Vec<String>,
    tokens: TokenStream,
    /// The colons after the last name. Two of them mean that the next name continues the path.
    colons: Vec<TokenTree>,
}

impl PathBuilder {
    fn continues(&self) -> bool {
        self.colons.len() == 2
    }

    fn push(&mut self, name: String, tree: TokenTree) {
        self.names.push(name);
        self.tokens.extend(self.colons.drain(..).chain([tree]));
    }

    fn report(&self, errors: &mut Errors) {
        if let Some(substitute) = substitute(&self.names)
            && !self.after_dot
        {
            errors.at(&self.tokens, messages::forbidden(&self.tokens, substitute));
        }
    }
}
