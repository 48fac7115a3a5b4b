//! Lint for a pattern that matches a specific error of a `retriable` step. Such a step never returns `Err`.

use super::callees::Callees;
use crate::errors::Errors;
use crate::messages;
use crate::model::step_called;
use crate::syntax::ends_in;
use quote::quote;
use syn::spanned::Spanned;
use syn::{Expr, Ident, Pat};

pub(super) fn check(callees: Callees<'_>, handle: &Ident, expr: &Expr, errors: &mut Errors) {
    let (value, patterns) = match expr {
        Expr::Let(binding) => (&binding.expr, vec![&*binding.pat]),
        Expr::Match(choice) => (&choice.expr, choice.arms.iter().map(|arm| &arm.pat).collect()),
        _ => return,
    };
    if let Expr::Await(wait) = &**value
        && let Some((step, _)) = step_called(wait, handle).filter(|(step, _)| !callees.is_part(step))
        && let Some(pat) = patterns.into_iter().find(|pat| is_one_error_of_several(pat))
    {
        let can_fail = callees.can_fail(step);
        errors.warn_if(pat.span(), &quote!(!#can_fail), messages::NEVER_FAILS);
    }
}

/// Matches a pattern for only some errors, such as `Err(StepError::Failed(reason))`.
fn is_one_error_of_several(pat: &Pat) -> bool {
    match pat {
        Pat::TupleStruct(err) if ends_in(&err.path, &["Err"]) => {
            !matches!(err.elems.first(), None | Some(Pat::Ident(_) | Pat::Wild(_) | Pat::Rest(_)))
        }
        _ => false,
    }
}
