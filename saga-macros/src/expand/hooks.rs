//! Expands the properties that are computed from the inputs, outside the function: `after_undo`, `labels`, `exclusive`,
//! `once`, `limit_key` and `amount`. Also expands `keeps`, `priority` and `reveal`.

use super::text::option;
use super::{input_uses, inputs};
use crate::model::{Parameter, SagaModel, StepModel, krate_span};
use crate::parse::Key;
use crate::table::REVEALABLE;
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Expr, Path};

/// Generates the `SagaType` constants for these properties.
pub(super) fn constants(saga: &SagaModel) -> TokenStream {
    let function = inputs::renamed_path(&saga.item.signature.ident, &saga.settings);
    let function = function.map(|path| quote!(const FUNCTION: &'static str = #path;));
    [function, after_undo(saga), labels(saga), exclusive(saga), keeps(saga), priority(saga)]
        .into_iter()
        .chain([input_uses::constant(saga), reveal(saga)])
        .flatten()
        .collect()
}

fn reveal(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let names = saga.settings.names("reveal")?;
    let [result, answers, state] = REVEALABLE.map(|word| names.iter().any(|name| name == word));
    let parameters = saga.inputs.iter().filter(|input| names.contains(&input.name)).map(|input| &input.journal_name);
    Some(quote! {
        fn revealed() -> #krate::__private::Revealed {
            let parameters = ::std::vec![#(::std::string::String::from(#parameters)),*];
            #krate::__private::Revealed { result: #result, answers: #answers, published_state: #state, parameters }
        }
    })
}

fn priority(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let word = saga.settings.path("priority")?.get_ident()?.to_string();
    let variant = format_ident!("{}{}", word[..1].to_uppercase(), &word[1..]);
    let priority = quote!(::core::option::Option::Some(#krate::Priority::#variant));
    Some(quote!(const PRIORITY: ::core::option::Option<#krate::Priority> = #priority;))
}

fn keeps(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let name = |path: &Path| kept_name(saga, path);
    let items = saga.settings.keeps("keeps")?.iter().flat_map(|keep| {
        let step = name(&keep.step);
        // A step without conditions gets one entry, whose condition is `None`.
        let conditions: Vec<_> = if keep.conditions.is_empty() {
            vec![None]
        } else {
            keep.conditions.iter().map(|condition| Some(name(condition))).collect()
        };
        let conditions = conditions.into_iter().map(option);
        conditions.map(move |condition| quote!(#krate::__private::Keep { step: #step, condition: #condition }))
    });
    Some(quote!(const KEEPS: &'static [#krate::__private::Keep] = &[#(#items),*];))
}

/// Generates the journal's name for a path in `keeps(..)`.
pub(super) fn kept_name(saga: &SagaModel, path: &Path) -> TokenStream {
    let krate = &saga.krate;
    let marker = &saga.item.signature.ident;
    if let Some((_, site)) = saga.graph.sites().find(|(_, site)| site.is_step() && saga.graph.paths[site.path] == *path)
    {
        let step = saga.graph.alias(site.path);
        return quote!(#krate::definition::required(<#step as #krate::__private::Site>::NODE).name);
    }
    let mut segments = path.segments.iter().rev().map(|segment| inputs::journal_name(&segment.ident));
    let function = segments.next();
    let module = segments.next().unwrap_or_default();
    // A constant of its own has its own evaluation budget.
    quote!(const { <#marker as #krate::SagaType>::DEFINITION.kept_name(#module, #function) })
}

/// Returns the stored name of a key. Renaming the input that names it must not release its claims.
fn key_name(key: &Key, inputs: &[Parameter]) -> String {
    inputs::input_name(&key.name, if key.is_shorthand { inputs } else { &[] })
}

fn exclusive(saga: &SagaModel) -> Option<TokenStream> {
    let (krate, key @ Key { value, .. }) = (&saga.krate, saga.settings.named("exclusive")?);
    let name = key_name(key, &saga.inputs);
    let inputs = read_inputs(krate, &saga.inputs);
    let compared = krate_span(krate, value.span());
    let value = quote_spanned!(value.span()=> #compared::__private::compared(&(#value)));
    Some(quote! {
        #[allow(unused_parens)]
        const ALONE: ::core::option::Option<#krate::__private::Exclusive> = ::core::option::Option::Some((#name, |__inputs| {
            #inputs
            ::core::result::Result::Ok(#value)
        }));
    })
}

/// The properties whose value is a constant that steps share, each with its type.
pub(super) const SHARED_CONSTANTS: [(&str, &str); 2] = [("limit", "Limit"), ("breaker", "Breaker")];

/// Generates `Step::EXTRAS`, which holds the properties that are not part of the contract.
pub(super) fn extras(step: &StepModel) -> Option<TokenStream> {
    let krate = &step.krate;
    let settings = &step.settings;
    let amount =
        settings.inside("amount").and_then(|amount| amount.expression("value").zip(amount.expression("currency")));
    let amount = amount.map(|(amount, currency)| {
        let inputs = read_inputs(krate, &step.inputs);
        let at = krate_span(krate, amount.span());
        let amount = quote_spanned!(amount.span()=> #at::__private::WholeNumber::units(&(#amount)));
        let currency = quote_spanned!(currency.span()=> ::std::string::ToString::to_string(&(#currency)));
        quote!(|__inputs| { #inputs ::core::result::Result::Ok(#krate::Amount::new(#amount, #currency)) })
    });
    let above = settings.inside("approval").and_then(|approval| approval.code("above"));
    // Without the annotated constant, rustc's message for a wrong type would mention the generated `Some`.
    let [limit, breaker] = SHARED_CONSTANTS.map(|(property, kind)| {
        let path = settings.path(property)?;
        let krate = krate_span(krate, path.span());
        let kind = syn::Ident::new(kind, path.span());
        Some(quote_spanned!(path.span()=> { const __VALUE: #krate::#kind = #path; __VALUE }))
    });
    if let Some(wrapped) = super::wrapper::wrapped(step) {
        let limit = option(limit);
        let key = option(limit_key(step));
        let link = option(settings.text("link"));
        let breaker = option(breaker);
        let extras =
            quote!(#krate::__private::generated::inherited_extras(#wrapped::EXTRAS, #limit, #key, #breaker, #link));
        return Some(
            quote!(#[allow(unused_parens)] const EXTRAS: ::core::option::Option<#krate::__private::Extras> = #extras;),
        );
    }
    let fields = [
        amount,
        above,
        limit,
        limit_key(step),
        breaker,
        settings.text("link").map(ToTokens::to_token_stream),
        once(step),
        settings.code("heartbeat"),
        settings.path("checkpoint").map(|path| {
            let krate = krate_span(krate, path.span());
            quote_spanned!(path.span()=> #krate::__private::CheckpointType::of::<#path>())
        }),
    ];
    if fields.iter().all(Option::is_none) {
        return None;
    }
    let [amount, above, limit, key, breaker, link, once, heartbeat, checkpoint] = fields.map(option);
    Some(quote! {
        #[allow(unused_parens)]
        const EXTRAS: ::core::option::Option<#krate::__private::Extras> =
            ::core::option::Option::Some(#krate::__private::Extras { amount: #amount, two_people_above: #above, limit: #limit, limit_key: #key, breaker: #breaker, link: #link, once: #once, heartbeat: #heartbeat, checkpoint: #checkpoint });
    })
}

fn once(step: &StepModel) -> Option<TokenStream> {
    let krate = &step.krate;
    let key @ Key { value, settings, .. } = step.settings.named("once")?;
    let name = key_name(key, &step.inputs);
    let source = quote!(::core::stringify!(#value));
    let value = key_function(step, value);
    let remembered = option(settings.code("ttl"));
    let step_name = if key.is_shorthand { Some(quote!(<Self as #krate::Step>::CONTRACT.name)) } else { None };
    let step = option(step_name);
    Some(
        quote!(#krate::__private::Once { name: #name, value: #value, source: #source, remembered: #remembered, short_form_of: #step }),
    )
}

fn limit_key(step: &StepModel) -> Option<TokenStream> {
    step.settings.expression("limit_key").map(|value| key_function(step, value))
}

/// Generates the closure that serializes a key from a step's inputs.
fn key_function(step: &StepModel, value: &Expr) -> TokenStream {
    // The key of an earlier call must still be computable after the step's other inputs have changed.
    let source = value.to_token_stream().to_string();
    let used = step.inputs.iter().filter(|input| source.contains(&syn::ext::IdentExt::unraw(&input.name).to_string()));
    let inputs = read_inputs(&step.krate, used);
    let at = krate_span(&step.krate, value.span());
    let value = quote_spanned!(value.span()=> #at::Payload::of_key(&(#value)));
    quote!(|__inputs| { #inputs ::core::result::Result::Ok(#value) })
}

fn labels(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let labels = saga.settings.labels("labels")?;
    let inputs = read_inputs(krate, &saga.inputs);
    let values = labels.iter().map(|label| {
        let name = inputs::journal_name(&label.name);
        let ty = &label.ty;
        let value = &label.value;
        let value = quote_spanned!(value.span()=> &(#value));
        quote!((#name, <#ty as #krate::Labelled>::value(#value)))
    });
    let names = labels.iter().map(|label| inputs::journal_name(&label.name));
    Some(quote! {
        const LABEL_NAMES: &'static [&'static str] = &[#(#names),*];
        #[allow(unused_parens)]
        const LABELS: ::core::option::Option<#krate::__private::Labels> = ::core::option::Option::Some(|__inputs| {
            #inputs
            ::core::result::Result::Ok(::std::vec![#(#values),*])
        });
    })
}

/// Generates a function on the saga's marker type for each label.
pub(super) fn label_functions(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let item = &saga.item;
    let marker = &item.signature.ident;
    let visibility = &item.visibility;
    let functions = saga.settings.labels("labels")?.iter().map(|label| {
        let function = &label.name;
        let name = inputs::journal_name(&label.name);
        let ty = &label.ty;
        let doc = format!("Returns the label `{name}`, for use in searches.");
        quote!(#[doc = #doc] #visibility const fn #function() -> #krate::Label<#ty> { #krate::Label::named(#name) })
    });
    Some(quote!(#[allow(dead_code, unreachable_pub)] impl #marker { #(#functions)* }))
}

fn after_undo(saga: &SagaModel) -> Option<TokenStream> {
    let krate = &saga.krate;
    let next = saga.settings.start("after_undo").filter(|next| !next.saga.is_ident(&saga.item.signature.ident))?;
    let reason = next.parameters.first().map_or_else(|| quote!(_), ToTokens::to_token_stream);
    let error = next.parameters.get(1).map(|error| {
        let saga = quote!(<Self as #krate::SagaType>);
        quote!(let #error = #krate::__private::undo_error::<#saga::Error>(#saga::DEFINITION.name, __error);)
    });
    let inputs = read_inputs(krate, &saga.inputs);
    let path = &next.saga;
    let arguments = &next.call.args;
    let at = krate_span(krate, path.span());
    let call = quote_spanned!(path.span()=> <#path as #at::__private::generated::FollowsAnUndo<_, _>>::function(#path)(#arguments));
    Some(quote! {
        const AFTER_UNDO: ::core::option::Option<#krate::__private::AfterUndo> = ::core::option::Option::Some(|__inputs, __why, __error| {
            #inputs
            let #reason = __why;
            #error
            ::core::result::Result::Ok(#krate::Start::any(#call))
        });
    })
}

/// Generates a `let` statement that deserializes each input.
fn read_inputs<'a>(krate: &Path, parameters: impl IntoIterator<Item = &'a Parameter>) -> TokenStream {
    let read = parameters.into_iter().map(|input| {
        let name = &input.name;
        let form = inputs::form(krate, input);
        quote!(#[allow(unused_variables)] let #name = #krate::__private::Input::read(#form, __inputs)?;)
    });
    read.collect()
}
