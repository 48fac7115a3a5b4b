//! Constant expressions for the properties of a called step or part. The macro cannot see those properties, so rustc
//! evaluates them. Lints use the expressions to treat steps and parts alike.

use crate::check::is;
use crate::model::alias;
use crate::syntax::{ends_in, is_among, without_arguments};
use proc_macro2::TokenStream;
use quote::quote;
use syn::Path;
use syn::spanned::Spanned;

/// Builds the expressions for one body. Each is a `bool` unless its method says otherwise.
#[derive(Clone, Copy)]
pub(super) struct Callees<'a> {
    pub(super) krate: &'a Path,
    /// The paths in the body's `parts(..)`.
    pub(super) parts: &'a [Path],
    /// All awaited paths.
    pub(super) paths: &'a [Path],
}

impl Callees<'_> {
    pub(super) fn is_part(self, callee: &Path) -> bool {
        is_among(callee, self.parts)
    }

    /// Returns `of_part` for a part and `of_step` for a step. `of_part` names a constant of `Part`, and `of_step` may
    /// use the variable `contract`.
    fn either(self, callee: &Path, of_part: TokenStream, of_step: TokenStream) -> TokenStream {
        let krate = self.krate;
        let callee = &without_arguments(callee);
        match self.is_part(callee) {
            true => quote!(<#callee as #krate::__private::Part>::#of_part),
            // `publish_state(cx, ..)` may be a user's step, or the built-in call with its `::<T>` forgotten. The
            // built-in is no `Step`, so naming its `CONTRACT` would add a second error to the one that an assertion
            // reports. Both have a `NODE`, so read the contract from that. For the built-in, `false as _` gives `false`
            // or 0, whichever type `of_step` has.
            false if ends_in(callee, &["publish_state"]) => quote!((match <#callee as #krate::__private::Site>::NODE {
                #krate::definition::NodeKind::Step(&contract) => #of_step,
                _ => false as _,
            })),
            false => quote!((match <#callee as #krate::Step>::CONTRACT { contract => #of_step })),
        }
    }

    pub(super) fn can_fail(self, callee: &Path) -> TokenStream {
        self.either(callee, quote!(SUMMARY.can_fail), quote!(!contract.retriable))
    }

    /// `step` must not be a part, for which the expression would be incomplete.
    pub(super) fn is_retriable_step(self, step: &Path) -> TokenStream {
        self.either(step, TokenStream::new(), quote!(contract.retriable))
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

    /// Whether the callee has no effect, and returns a value that can mean "no". The expression names the callee by its
    /// alias, so that a missing step causes no second error. Pass it to `Errors::warn_of_flow`, which evaluates it
    /// where the alias is in scope.
    pub(super) fn reads_an_answer(self, callee: &Path) -> Option<TokenStream> {
        let callee = &without_arguments(callee);
        let krate = self.krate;
        let alias = alias(self.paths.iter().position(|known| known == callee)?, callee.span());
        Some(match self.is_part(callee) {
            true => quote!(<#alias as #krate::__private::Part>::RETURNS_AN_ANSWER),
            false => is(krate, &alias, &quote!(READS_AN_ANSWER)),
        })
    }
}
