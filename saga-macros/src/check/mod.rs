//! The third pass: what may not be declared. Decides the rules that syntax alone can tell; order is decided by the compiler.

mod anew;
mod answered;
mod answers;
mod companions;
mod dropped;
pub(crate) mod extras;
pub(crate) mod forbidden;
mod key;
mod loops;
mod macros;
mod passed;
mod replies;
mod saga;
mod step;

use crate::errors::Errors;
use crate::messages;
use crate::model::Parameter;
use crate::parse::LONGEST_NAME;
use proc_macro2::TokenStream;
use quote::quote;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Ident, Path, Type, TypePath};

pub(crate) use saga::{check as check_saga, check_part};
pub(crate) use step::check as check_step;

/// Whether a step has an effect that matters where it is left out or done twice, as only the compiler knows.
fn has_an_effect(krate: &Path, step: &Path) -> TokenStream {
    quote!(<#step as #krate::Step>::CONTRACT.is_compensable() || <#step as #krate::Step>::CONTRACT.is_irreversible())
}

/// Whether a step's effect may be there twice where the body calls it again after an error: nothing tells whether the first one is.
fn may_be_there_twice(krate: &Path, step: &Path) -> TokenStream {
    quote!({
        let contract = <#step as #krate::Step>::CONTRACT;
        matches!(contract.reversibility, #krate::contract::Reversibility::Kept)
            && matches!(contract.idempotency, #krate::contract::Idempotency::NotIdempotent)
    })
}

/// Whether a step or a saga answers with a `bool`, as only the compiler knows.
fn yes_or_no(krate: &Path, output: &TokenStream) -> TokenStream {
    quote!({
        #[allow(unused_imports)]
        use #krate::generated::AnyAnswer as _;
        <#krate::generated::Answers<#output>>::YES_OR_NO
    })
}

/// Whether a name is a question: `is_solvent`.
fn is_question(name: &Ident) -> bool {
    let text = name.to_string();
    let begins = ["is_", "has_", "can_", "may_", "was_", "should_", "check", "verify", "in_"];
    begins.iter().any(|word| text.starts_with(word))
        || ["_is_", "_has_", "_can_", "valid"].iter().any(|word| text.contains(word))
}

/// A map whose keys are no text cannot be written as JSON, and that shows only when there is something in it.
fn map_keys(ty: &Type, errors: &mut Errors) {
    struct Finder<'a>(&'a mut Errors);
    impl Visit<'_> for Finder<'_> {
        fn visit_type_path(&mut self, ty: &TypePath) {
            let keys = crate::model::arguments(&Type::Path(ty.clone()), "BTreeMap");
            if let Some([key @ (Type::Tuple(_) | Type::Array(_)), ..]) = keys.as_deref() {
                self.0.warn(key.span(), messages::MAP_KEY);
            }
            visit::visit_type_path(self, ty);
        }
    }
    Finder(errors).visit_type(ty);
}

/// Names stand in the journal, and stores keep them up to a length.
fn names(function: &Ident, inputs: &[Parameter], errors: &mut Errors) {
    inputs.iter().for_each(|input| map_keys(&input.ty, errors));
    for name in std::iter::once(function).chain(inputs.iter().map(|input| &input.name)) {
        if name.to_string().len() > LONGEST_NAME {
            errors.at(name, messages::name_too_long(LONGEST_NAME));
        }
    }
}
