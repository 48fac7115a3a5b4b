//! Looks up constants and parameter names in the source file of a step. A name that is defined twice is ignored.

use crate::model::names;
use crate::source::File;
use crate::syntax::typed_inputs;
use syn::{Expr, Ident, Signature};

/// Returns the initializer of a constant.
pub(super) fn constant(file: &File, name: &Ident) -> Option<Expr> {
    let (definition, _) = after(file, &format!("const {name}:"))?.split_once(';')?;
    syn::parse_str(definition.split_once('=')?.1).ok()
}

/// Returns the parameter names of a function or a method, without `self`.
pub(super) fn parameters(file: &File, name: &Ident, is_method: bool) -> Option<Vec<String>> {
    let rest = after(file, &format!("fn {name}("))?;
    let mut depth = 1;
    let end = rest.find(|character| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    })?;
    let signature: Signature = syn::parse_str(&format!("fn f({})", &rest[..end])).ok()?;
    let parameters = typed_inputs(&signature).map(|input| names(&input.pat).join(" "));
    (signature.receiver().is_some() == is_method).then(|| parameters.collect())
}

fn after<'a>(file: &'a File, prefix: &str) -> Option<&'a str> {
    file.text.split_once(prefix).map(|(_, rest)| rest).filter(|rest| !rest.contains(prefix))
}
