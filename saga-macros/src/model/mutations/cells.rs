//! Lets rustc find the changes that need no `&mut`: those through a cell, a lock or an atomic of the standard library.

use super::root;
use crate::model::krate_span;
use crate::syntax::is_one_of;
use syn::spanned::Spanned;
use syn::{Expr, ExprMethodCall, Ident, Path, Stmt, parse_quote_spanned};

/// The methods with which these types change their content, apart from the atomics' `fetch_*` methods.
const WRITERS: &[&str] = &["borrow_mut", "lock", "replace", "set", "store", "swap", "take", "update", "write"];

/// Returns the variable that the call changes, provided that its receiver has one of these types.
pub(super) fn written_by(call: &ExprMethodCall) -> Option<&Ident> {
    let variable = root(&call.receiver)?;
    let writes = is_one_of(&call.method, WRITERS) || call.method.to_string().starts_with("fetch_");
    if writes { Some(variable) } else { None }
}

/// Returns a statement that never runs, and warns if `place` has one of these types.
pub(super) fn probe(krate: &Path, place: &Expr) -> Stmt {
    let at = place.span();
    let krate = krate_span(krate, place.span());
    parse_quote_spanned! {at=>
        #[allow(unused_imports, clippy::all)]
        if false {
            use #krate::__private::generated::{IsACell as _, IsNotACell as _};
            #krate::__private::generated::probe(&#place).written().outlives_branch
        }
    }
}
