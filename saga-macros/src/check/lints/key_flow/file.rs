//! Looks up constants in the source file of a step. A name that is defined twice is ignored.

use crate::source::File;
use syn::{Expr, Ident};

/// Returns the initializer of a constant.
pub(super) fn constant(file: &File, name: &Ident) -> Option<Expr> {
    let (definition, _) = after(file, &format!("const {name}:"))?.split_once(';')?;
    syn::parse_str(definition.split_once('=')?.1).ok()
}

/// Returns the text after `prefix`, if the file contains it exactly once.
fn after<'a>(file: &'a File, prefix: &str) -> Option<&'a str> {
    file.text.split_once(prefix).map(|(_, rest)| rest).filter(|rest| !rest.contains(prefix))
}
