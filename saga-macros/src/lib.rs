//! The procedural macros of `typed-sagas`. Use them through that crate, which documents them.
//!
//! The attribute macros run four passes: `parse`, `model`, `check` and `expand`. Errors accumulate across the passes.
//! An item with errors is still emitted as far as possible, so that its callers and editors can resolve it.
//!
//! `saga-core` re-exports the macros too. Most therefore exist twice, because generated code must refer to the crate
//! through which the user imported them.

mod check;
mod constant;
#[cfg(feature = "schedules")]
mod cron;
mod derive;
mod errors;
mod expand;
mod library;
mod lint;
mod messages;
mod model;
mod parse;
mod source;
mod syntax;
mod table;
#[cfg(test)]
#[allow(clippy::unwrap_used, clippy::panic)]
mod tests;

use errors::Errors;
use library::Library;
use proc_macro2::TokenStream;
use table::Place;

/// Declares a step and its contract: how its effect is undone or verified, and whether it is safe to retry.
#[proc_macro_attribute]
pub fn step(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_step(Library::Core, properties.into(), item.into()).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_attribute]
pub fn typed_step(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_step(Library::Typed, properties.into(), item.into()).into()
}

fn expand_step(library: Library, properties: TokenStream, tokens: TokenStream) -> TokenStream {
    attribute(library, ("step", Place::Step), properties, tokens, |item, settings, errors| {
        let mut step = model::StepModel::new(item, settings, errors);
        check::check_step(&step, errors);
        expand::document_step(&mut step);
        expand::expand_step(&step, errors)
    })
}

/// Parses an attribute and its function, then calls `code` for the remaining passes.
fn attribute(
    library: Library,
    (name, place): (&'static str, Place),
    properties: TokenStream,
    tokens: TokenStream,
    code: fn(parse::FunctionItem, parse::Settings, &mut Errors) -> TokenStream,
) -> TokenStream {
    let mut errors = Errors::default();
    let Ok(mut item) = parse::FunctionItem::read(tokens.clone()) else {
        errors.at(tokens.clone().into_iter().next(), messages::NOT_A_FUNCTION);
        return errors.put_behind(tokens);
    };
    if item.signature.receiver().is_none() && source::is_in_an_impl(&item.signature.ident) {
        errors.at(&item.signature.ident, messages::IN_AN_IMPL);
        return errors.put_behind(tokens);
    }
    errors.under(&item.signature.ident, &item.attributes.levels);
    let extra = parse::take_repeated_attributes(&mut item, name, &mut errors);
    let properties = if extra.is_empty() { properties } else { quote::quote!(#extra #properties) };
    let settings = parse::read(place, properties, &mut errors).with_library(library.name());
    errors.allow(name, settings.names("allow").into_iter().flatten());
    let code = code(item, settings, &mut errors);
    errors.put_behind(code)
}

/// Declares a saga with its version, owner and deadline. The control flow of its body is checked at compile time.
#[proc_macro_attribute]
pub fn saga(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_saga(Library::Core, properties.into(), item.into()).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_attribute]
pub fn typed_saga(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_saga(Library::Typed, properties.into(), item.into()).into()
}

fn expand_saga(library: Library, properties: TokenStream, tokens: TokenStream) -> TokenStream {
    attribute(library, ("saga", Place::Saga), properties, tokens, |item, settings, errors| {
        let mut saga = model::SagaModel::new(item, settings, errors);
        check::check_saga(&saga, errors);
        expand::document_saga(&mut saga);
        expand::expand_saga(&saga, errors)
    })
}

/// Declares a part: an `async fn` of steps and waits that several sagas share. Each saga is checked as if the part were
/// inlined in it.
#[proc_macro_attribute]
pub fn part(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_part(Library::Core, properties.into(), item.into()).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_attribute]
pub fn typed_part(properties: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand_part(Library::Typed, properties.into(), item.into()).into()
}

fn expand_part(library: Library, properties: TokenStream, tokens: TokenStream) -> TokenStream {
    attribute(library, ("part", Place::Part), properties, tokens, |item, settings, errors| {
        let mut part = model::SagaModel::of_part(item, settings, errors);
        part.facts = check::check_part(&part, errors);
        expand::document_saga(&mut part);
        expand::expand_part(&part, errors)
    })
}

/// Classifies each variant of a step's error as `#[failure(transient)]`, `#[failure(refused)]` or
/// `#[failure(unknown)]`, with an optional `code = ".."` and `reference = field` for operators.
#[proc_macro_derive(Failure, attributes(failure))]
pub fn failure(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Core, derive::failure::expand).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_derive(TypedFailure, attributes(failure))]
pub fn typed_failure(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Typed, derive::failure::expand).into()
}

/// Makes a type a message that a saga can wait for. Its name is the type's name, unless `#[signal(name = "..")]` is
/// given.
#[proc_macro_derive(Signal, attributes(signal))]
pub fn signal(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Core, derive::signal::expand).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_derive(TypedSignal, attributes(signal))]
pub fn typed_signal(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Typed, derive::signal::expand).into()
}

/// Provides each field of a struct as an environment that steps can request by type.
#[proc_macro_derive(Environment, attributes(environment))]
pub fn environment(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Core, derive::environment::expand).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_derive(TypedEnvironment, attributes(environment))]
pub fn typed_environment(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    derive::run(item.into(), Library::Typed, derive::environment::expand).into()
}

#[allow(missing_docs, reason = "`typed-sagas` documents it")]
#[proc_macro_attribute]
pub fn typed_main(arguments: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand::expand_main(Library::Typed, arguments.into(), item.into()).into()
}

/// Validates the arguments of `cron!`, which passes its `$crate` as the first token.
#[cfg(feature = "schedules")]
#[proc_macro]
pub fn checked_cron(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    cron::expand(input.into()).into()
}
