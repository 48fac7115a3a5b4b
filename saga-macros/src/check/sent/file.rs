//! Looks up constants and parameter names in the source file of a step. Only what is defined once counts.

use crate::model::names;
use crate::source::File;
use syn::{Expr, FnArg, Ident, Signature};

/// The value of a constant.
pub(super) fn constant(file: &File, name: &Ident) -> Option<Expr> {
    let (definition, _) = after(file, &format!("const {name}:"))?.split_once(';')?;
    syn::parse_str(definition.split_once('=')?.1).ok()
}

/// The names of the parameters of a function or a method, without `self`.
pub(super) fn parameters(file: &File, name: &Ident, is_method: bool) -> Option<Vec<String>> {
    let rest = after(file, &format!("fn {name}("))?;
    let mut depth = 1;
    let end = rest.find(|letter| {
        depth += i32::from(letter == '(') - i32::from(letter == ')');
        depth == 0
    })?;
    let signature: Signature = syn::parse_str(&format!("fn f({})", &rest[..end])).ok()?;
    let parameters = signature.inputs.iter().filter_map(|input| match input {
        FnArg::Typed(input) => Some(names(&input.pat).join(" ")),
        FnArg::Receiver(_) => None,
    });
    (signature.receiver().is_some() == is_method).then(|| parameters.collect())
}

fn after<'a>(file: &'a File, head: &str) -> Option<&'a str> {
    file.text.split_once(head).map(|(_, rest)| rest).filter(|rest| !rest.contains(head))
}
