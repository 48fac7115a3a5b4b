//! Queries on syntax trees and token streams that need no knowledge of sagas.

mod macros;
mod nodes;
mod tokens;

pub(crate) use macros::{FlowEffect, MacroKind, bound_by, ends_in_try, flow_effect, parse_matches_arguments};
pub(crate) use nodes::{Nodes, modules_in};
pub(crate) use tokens::{mentions, mentions_any, place_of, prepend, uses, words};

use syn::{Block, Expr, ExprLit, FnArg, Ident, Lit, LitInt, Pat, PatType, Path, Signature, Stmt, Type};

pub(crate) fn is_one_of(name: &Ident, names: &[&str]) -> bool {
    names.contains(&name.to_string().as_str())
}

pub(crate) fn is_capitalized(name: &Ident) -> bool {
    name.to_string().starts_with(char::is_uppercase)
}

pub(crate) fn last_ident(path: &Path) -> Option<&Ident> {
    path.segments.last().map(|last| &last.ident)
}

/// Returns the `module::f` of `module::f::<T>`.
pub(crate) fn without_arguments(path: &Path) -> Path {
    let mut path = path.clone();
    if let Some(last) = path.segments.last_mut() {
        last.arguments = syn::PathArguments::None;
    }
    path
}

/// Returns whether a called path is one of `functions`, whatever its generic arguments.
pub(crate) fn is_among(callee: &Path, functions: &[Path]) -> bool {
    !functions.is_empty() && functions.contains(&without_arguments(callee))
}

pub(crate) fn last_name(path: &Path) -> String {
    last_ident(path).map(Ident::to_string).unwrap_or_default()
}

pub(crate) fn ends_in(path: &Path, names: &[&str]) -> bool {
    last_ident(path).is_some_and(|last| is_one_of(last, names))
}

/// Returns whether the expression is a path that ends in one of `names`.
pub(crate) fn is_named(expr: &Expr, names: &[&str]) -> bool {
    as_path(expr).is_some_and(|path| ends_in(path, names))
}

/// Returns whether the expression calls a function whose path ends in `name`.
pub(crate) fn is_call_of(expr: &Expr, name: &str) -> bool {
    matches!(expr, Expr::Call(call) if is_named(&call.func, &[name]))
}

pub(crate) fn as_path(expr: &Expr) -> Option<&Path> {
    if let Expr::Path(path) = expr { Some(&path.path) } else { None }
}

pub(crate) fn as_ident(expr: &Expr) -> Option<&Ident> {
    as_path(expr)?.get_ident()
}

pub(crate) fn as_int(expr: &Expr) -> Option<&LitInt> {
    if let Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) = expr { Some(number) } else { None }
}

/// Returns the body for an `async fn` that is declared without one.
pub(crate) fn placeholder_body() -> proc_macro2::TokenStream {
    quote::quote!({ ::core::future::pending().await })
}

pub(crate) fn tail_expr(block: &Block) -> Option<&Expr> {
    if let Some(Stmt::Expr(tail, None)) = block.stmts.last() { Some(tail) } else { None }
}

/// Returns the `Vec` of `std::vec::Vec<T>`.
pub(crate) fn type_ident(ty: &Type) -> Option<&Ident> {
    if let Type::Path(ty) = ty { last_ident(&ty.path) } else { None }
}

/// Returns the parameters other than `self`.
pub(crate) fn typed_inputs(signature: &Signature) -> impl Iterator<Item = &PatType> {
    signature.inputs.iter().filter_map(|input| if let FnArg::Typed(input) = input { Some(input) } else { None })
}

/// Splits the pattern of a match arm from its guard.
pub(crate) fn split_guard(pat: &Pat) -> (&Pat, Option<&Expr>) {
    if let Pat::Guard(guarded) = pat { (&guarded.pat, Some(&guarded.guard)) } else { (pat, None) }
}
