//! The third pass: checks that need only the syntax and the model. The *order rules*, such as "nothing may fail after
//! the pivot", need the steps' contracts. rustc checks those rules later, by evaluating generated constants.
//!
//! The modules here enforce the rules of the library. Heuristic analyses are in [`lints`].

mod amounts;
pub(crate) mod forbidden;
mod intent;
mod lints;
mod places;
mod replies;
mod saga;
mod since;
mod states;
mod step;

use crate::errors::Errors;
use crate::messages;
use crate::model::Parameter;
use crate::parse::LONGEST_NAME;
use crate::parse::Settings;
use crate::syntax::Nodes;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::{Ident, Type};

pub(crate) use saga::{check as check_saga, check_part};
pub(crate) use step::check as check_step;

/// Returns a constant expression that reads `property` of `__private::generated::Is<ty>`.
pub(crate) fn is(krate: &impl ToTokens, ty: &impl ToTokens, property: &TokenStream) -> TokenStream {
    quote!({
        #[allow(unused_imports)]
        use #krate::__private::generated::IsNot as _;
        <#krate::__private::generated::Is<#ty>>::#property
    })
}

/// Warns about map keys that JSON cannot represent. At run time, serialization would fail only for a non-empty map.
fn map_keys(ty: &Type, errors: &mut Errors) {
    for ty in Nodes::in_type(ty).types {
        if let Some([key @ (Type::Tuple(_) | Type::Array(_)), ..]) = crate::model::arguments(ty, "BTreeMap").as_deref()
        {
            errors.warn(key.span(), messages::MAP_KEY);
        }
    }
}

/// Checks that the names of a function and its inputs fit the stores' length limit. Also checks the inputs' map keys.
fn names(function: &Ident, settings: &Settings, inputs: &[Parameter], errors: &mut Errors) {
    // Names appear in URLs, metrics and commands.
    let is_valid = |name: &str| {
        name.starts_with(|first: char| first.is_alphabetic() || first == '_')
            && name.chars().all(|character| character.is_alphanumeric() || "_.-".contains(character))
    };
    if let Some(name) = settings.text("name").filter(|name| !is_valid(&name.value())) {
        errors.at(name, messages::INVALID_NAME);
    }
    inputs.iter().for_each(|input| map_keys(&input.ty, errors));
    let inputs = inputs.iter().map(|input| (&input.name, input.journal_name.len()));
    for (name, length) in std::iter::once((function, function.to_string().len())).chain(inputs) {
        if length > LONGEST_NAME {
            errors.at(name, messages::name_too_long(LONGEST_NAME));
        }
    }
}
