//! Follows the value of an awaited call through `?` and through the methods that keep its `Ok` value.

use super::calls::{before_or_duplicate, called, plain};
use crate::syntax::is_one_of;
use syn::{Expr, Path};

/// The value of an awaited call.
pub(super) struct CallValue<'a> {
    pub(super) callee: &'a Path,
    /// The number of `Result`s around the evidence: one after `.await`, two with `.or_duplicate()`, and one less for
    /// each `?`.
    pub(super) results: usize,
}

impl<'a> CallValue<'a> {
    pub(super) fn of(expr: &'a Expr) -> Option<CallValue<'a>> {
        match plain(expr) {
            Expr::Await(wait) => {
                let (callee, _) = called(wait)?;
                let results = if before_or_duplicate(wait).is_some() { 2 } else { 1 };
                Some(CallValue { callee, results })
            }
            Expr::Try(attempt) => {
                let value = CallValue::of_result(&attempt.expr)?;
                Some(CallValue { results: value.results - 1, ..value })
            }
            Expr::MethodCall(call) if is_one_of(&call.method, &["map_err", "inspect_err"]) => {
                CallValue::of_result(&call.receiver)
            }
            _ => None,
        }
    }

    /// Like [`CallValue::of`], but not for bare evidence, whose methods are those of the output.
    pub(super) fn of_result(expr: &'a Expr) -> Option<CallValue<'a>> {
        CallValue::of(expr).filter(|value| value.results > 0)
    }

    /// Returns whether this is the outer `Result` of `.or_duplicate()`, which is also `Ok` for a duplicate.
    pub(super) fn is_ok_for_duplicate(&self) -> bool {
        self.results == 2
    }
}
