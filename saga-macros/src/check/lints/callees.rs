//! Constant expressions for the properties of a called step or part. The macro cannot see those properties, so rustc
//! evaluates them. Lints use the expressions to treat steps and parts alike.

use crate::check::is;
use crate::model::alias;
use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;
use syn::{Expr, ExprMethodCall, Ident, Path, PathArguments};

/// Builds the expressions for one body. Each is a `bool` unless its method says otherwise.
#[derive(Clone, Copy)]
pub(super) struct Callees<'a> {
    pub(super) krate: &'a Path,
    pub(super) parts: &'a [Path],
    /// All awaited paths.
    pub(super) paths: &'a [Path],
}

impl Callees<'_> {
    pub(super) fn is_part(self, callee: &Path) -> bool {
        self.parts.contains(callee)
    }

    /// Returns `of_part` for a part and `of_step` for a step. `of_part` names a constant of `Part`, and `of_step` may
    /// use the variable `contract`.
    fn either(self, callee: &Path, of_part: TokenStream, of_step: TokenStream) -> TokenStream {
        let krate = self.krate;
        match self.is_part(callee) {
            true => quote!(<#callee as #krate::__private::Part>::#of_part),
            false => quote!((match <#callee as #krate::Step>::CONTRACT { contract => #of_step })),
        }
    }

    /// Whether the callee has a compensable or irreversible effect, so that skipping or repeating it matters.
    pub(super) fn has_an_effect(self, callee: &Path) -> TokenStream {
        let of_step = quote!(contract.is_compensable() || contract.is_irreversible());
        self.either(callee, quote!(SUMMARY.has_an_effect), of_step)
    }

    pub(super) fn is_irreversible(self, callee: &Path) -> TokenStream {
        self.either(callee, quote!(SUMMARY.has_a_pivot), quote!(contract.is_irreversible()))
    }

    pub(super) fn can_fail(self, callee: &Path) -> TokenStream {
        self.either(callee, quote!(SUMMARY.can_fail), quote!(!contract.retriable))
    }

    pub(super) fn has_an_effect_and_can_fail(self, callee: &Path) -> TokenStream {
        let (has_an_effect, can_fail) = (self.has_an_effect(callee), self.can_fail(callee));
        quote!(#has_an_effect && #can_fail)
    }

    /// The longest declared timeout of one attempt, in microseconds.
    pub(super) fn declared_timeout(self, callee: &Path) -> TokenStream {
        let krate = self.krate;
        let of_step = quote!(#krate::__private::PartSummary::timeout_of(&contract));
        self.either(callee, quote!(SUMMARY.longest_timeout), of_step)
    }

    pub(super) fn only_reads(self, callee: &Path) -> TokenStream {
        self.either(callee, quote!(SUMMARY.only_reads), quote!(contract.is_read_only()))
    }

    /// Whether the call returns the evidence of a compensable step.
    pub(super) fn gives_evidence(self, callee: &Path) -> TokenStream {
        self.either(callee, quote!(RETURNS_EVIDENCE), quote!(contract.is_compensable()))
    }

    /// Whether the effect may exist after the call has failed, so that a second call would double it.
    pub(super) fn may_be_there_twice(self, callee: &Path) -> TokenStream {
        let krate = self.krate;
        let of_step = quote!(::core::matches!(
            (contract.reversibility, contract.idempotency),
            (#krate::contract::Reversibility::Kept, #krate::contract::Idempotency::NotIdempotent)
        ));
        self.either(callee, quote!(SUMMARY.may_be_there_twice), of_step)
    }

    /// Whether a child returns a `bool` or a signal. The expression names the child by its alias, so that a missing
    /// saga causes no second error. Pass it to `Errors::warn_of_flow`, which emits it where the alias is in scope.
    pub(super) fn child_gives_an_answer(self, saga: &Path) -> Option<TokenStream> {
        let saga = alias(self.paths.iter().position(|known| known == saga)?, saga.span());
        let [is_bool, is_signal] =
            [quote!(GIVES_A_BOOL), quote!(GIVES_A_SIGNAL)].map(|property| is(self.krate, &saga, &property));
        Some(quote!((#is_bool) || (#is_signal)))
    }

    /// Whether dropping the value of this wait, such as `signal::<Vote>(cx).forever()`, loses an answer.
    pub(super) fn wait_gives_an_answer(self, wait: &ExprMethodCall) -> TokenStream {
        if wait.method == "forever" { self.may_say_no(wait) } else { quote!(true) }
    }

    /// Whether the signal of this wait may be a rejection.
    pub(super) fn may_say_no(self, wait: &ExprMethodCall) -> TokenStream {
        let function = match &*wait.receiver {
            Expr::MethodCall(earlier) => return self.may_say_no(earlier),
            Expr::Call(call) if let Expr::Path(function) = &*call.func => function.path.segments.last(),
            _ => None,
        };
        match function.map(|function| &function.arguments) {
            Some(PathArguments::AngleBracketed(signal)) => is(self.krate, &signal.args, &quote!(MAY_SAY_NO)),
            _ => quote!(false),
        }
    }

    /// Whether the call returns an answer that the body must check. `None` if it certainly does not.
    pub(super) fn gives_an_answer(self, callee: &Path) -> Option<TokenStream> {
        let krate = self.krate;
        if self.is_part(callee) {
            return Some(quote!(<#callee as #krate::__private::Part>::RETURNS_AN_ANSWER));
        }
        let output = quote!(<#callee as #krate::Step>::Output);
        is_predicate(&callee.segments.last()?.ident).then(|| is(krate, &output, &quote!(BOOL)))
    }
}

/// Returns whether a name suggests a yes/no result, such as `is_solvent`.
pub(super) fn is_predicate(name: &Ident) -> bool {
    let text = name.to_string();
    let prefixes = ["is_", "has_", "can_", "may_", "was_", "should_", "check", "verify", "in_"];
    prefixes.iter().any(|word| text.starts_with(word))
        || ["_is_", "_has_", "_can_", "valid"].iter().any(|word| text.contains(word))
}
