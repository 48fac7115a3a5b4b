//! Expands `#[step]` to a marker type, its `Step` impl, and the function that sagas call.
//!
//! In this file, `made` is the step's output as an undo receives it, and `forms` describes how each input is passed
//! (see `inputs::form`).

use super::step_calls::{check_function, companion_call, spanned_call, undo_function, variables};
use super::text::option;
use super::{hooks, inputs, own_connection, step_function, text, wrapper};
use crate::check::is;
use crate::constant::Number;
use crate::model::{Borrowed, Companion, Evidence, Passed, StepModel, arguments, krate_span};
use crate::parse::{Attributes, Settings};
use crate::source;
use crate::syntax::{is_one_of, type_ident};
use proc_macro2::{Ident, Punct, Spacing, Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{FnArg, Path, Type};

/// Expands a step, or returns `None` if its signature is invalid.
pub(super) fn expand(step: &StepModel) -> Option<TokenStream> {
    if !step.callable {
        return None;
    }
    let (output, error) = step.result.as_ref()?;
    let forms = inputs::forms(&step.krate, &step.inputs);
    let implementation = implementation(step, &forms, output, error);
    Some([text::marker(&step.item), implementation, assertions(step), caller(step, &forms)].into_iter().collect())
}

fn caller(step: &StepModel, forms: &TokenStream) -> TokenStream {
    let krate = &step.krate;
    let item = &step.item;
    let name = &item.signature.ident;
    let visibility = &item.visibility;
    let Attributes { everywhere, shown, .. } = &item.attributes;
    let (names, types) = inputs::parameters(&step.inputs);
    let allow_many_arguments = inputs::allow_many_arguments(&step.inputs);
    // Rustdoc shows this name. Hygiene separates it from an input that is also called `cx`.
    let saga = Ident::new("cx", Span::mixed_site());
    let call = inputs::numbered("call", &step.inputs, Span::call_site());
    quote! {
        #(#everywhere)* #(#shown)*
        #allow_many_arguments
        #visibility fn #name<'saga>(#saga: &'saga mut #krate::Saga, #(#names: #types),*) -> #krate::Call<'saga, #name> {
            #krate::__private::generated::#call(#saga, #forms #(#names),*)
        }
    }
}

/// The signature of `Step::act`, whose body passes the step's functions to the attempt.
const ACT: &str =
    "fn act(__attempt: ::saga_core::__private::Attempt<'_, Self>) -> ::saga_core::__private::Attempt<'_, Self>";

fn implementation(step: &StepModel, forms: &TokenStream, output: &Type, error: &Type) -> TokenStream {
    let StepModel { krate, item, environment, .. } = step;
    let name = &item.signature.ident;
    let lookup = if environment.to_string() == "()" { quote!(NoEnvironment) } else { quote!(ProvidedEnvironment) };
    let everywhere = &item.attributes.everywhere;
    let contract = contract(step);
    let extras = hooks::extras(step);
    let declared = text::code(&step.settings, &format!("{} {ACT}", outline(step)));
    let function = step_function::expand(step);
    let stands_for = wrapper::constant(step);
    let traits = wrapper::traits(step);
    let functions = match &step.transaction {
        Some(transaction) if step.uses_own_connection() => own_connection::functions(step, transaction, forms),
        _ => vec![wrapper::delegation(step), Some(run(step, forms)), undo(step, forms), check(step, forms)],
    };
    let error = stored_error(krate, error);
    let compensable = if step.settings.has("compensable") || step.settings.has("read_only") {
        quote!(#(#everywhere)* #[diagnostic::do_not_recommend] impl #krate::__private::generated::Compensable for #name {})
    } else {
        quote!()
    };
    let once = step.settings.has("once").then(|| {
        quote!(#(#everywhere)* #[diagnostic::do_not_recommend] impl #krate::__private::generated::DeclaresOnce for #name {})
    });
    quote! {
        #compensable
        #once
        #traits
        #(#everywhere)*
        impl #krate::Step for #name {
            #contract
            #extras
            #stands_for
            const DOWNCAST: #krate::__private::generated::Downcast = #krate::__private::http_failure;
            type Env = #environment;
            type Lookup = #krate::__private::#lookup;
            type Output = #output;
            type Error = #error;
            #declared {
                #function
                __attempt #(#functions)*
            }
        }
    }
}

/// Generates `Step::Error`: `PlainFailure` for `anyhow::Error` or a boxed error, and otherwise the type itself. Only
/// the compiler can tell which it is, because the name may be an alias.
fn stored_error(krate: &Path, error: &Type) -> TokenStream {
    // Each constant costs compile time, and most steps return one of the library's types.
    if type_ident(error).is_some_and(|name| is_one_of(name, &["PlainFailure", "HttpFailure"])) {
        return error.to_token_stream();
    }
    let is_dynamic = is(krate, error, &quote!(DYNAMIC_ERROR));
    let krate = krate_span(krate, error.span());
    let mut end = Punct::new('>', Spacing::Alone);
    // An error that is not a `Failure` is reported from the first token to the last.
    end.set_span(error.to_token_stream().into_iter().last().map_or_else(|| error.span(), |last| last.span()));
    quote_spanned!(error.span()=> #krate::__private::generated::StoredError<#error, #is_dynamic #end)
}

/// Generates the call that passes the step's own function to the attempt.
fn run(step: &StepModel, forms: &TokenStream) -> TokenStream {
    let name = &step.item.signature.ident;
    let span = name.span();
    match &step.transaction {
        Some(transaction) => {
            let method = inputs::numbered("work", &step.inputs, span);
            let ([cx, tx], inputs) = (["cx", "tx"].map(inputs::local), variables(step, None));
            let call = spanned_call(&quote!(#name), &quote!(#cx, &mut #tx #inputs), span);
            let work = transactional_closure(step, transaction, &inputs, None, &call);
            quote!(.#method(#work, #forms))
        }
        None => {
            let method = inputs::numbered("run", &step.inputs, span);
            quote!(.#method(#name, #forms))
        }
    }
}

/// Generates the call that passes the undo. It has the span of the user's path, so a wrong signature is reported there.
fn undo(step: &StepModel, forms: &TokenStream) -> Option<TokenStream> {
    let undo = step.undo.as_ref()?;
    let (method, function) = match &step.transaction {
        Some(transaction) => ("undo_work", transactional_undo(step, undo, transaction)),
        None => {
            let gets_reference = step.needs_output() && (undo.arguments.is_some() || !takes_made(&undo.path));
            (if gets_reference { "undo_made" } else { "undo" }, plain_undo(step, undo, gets_reference))
        }
    };
    let method = inputs::numbered(method, &step.inputs, undo.path.span());
    Some(quote!(.#method(#function, #forms)))
}

/// Generates the undo of a step without a transaction. `gets_reference` tells whether the output is passed as `&T`.
fn plain_undo(step: &StepModel, undo: &Companion, gets_reference: bool) -> TokenStream {
    let function = undo_function(step, undo, gets_reference);
    let may_coerce_output = gets_reference && step.result.as_ref().is_some_and(|(output, _)| has_deref_target(output));
    if !needs_closure(step, undo) && !may_coerce_output {
        return function;
    }
    let ([cx, made], inputs) = (["cx", "made"].map(inputs::local), variables(step, None));
    let call = companion_call(step, undo, &function, &quote!(#cx), Some(quote!(#made)));
    // The undo selects the type of the output, unless it does not take it.
    let annotation = (undo.omits_output() && !gets_reference).then(|| quote!(: ::core::option::Option<_>));
    quote!(|#cx #inputs, #made #annotation| #call)
}

fn transactional_undo(step: &StepModel, undo: &Companion, transaction: &Type) -> TokenStream {
    let krate = &step.krate;
    let [cx, tx, made] = ["cx", "tx", "made"].map(inputs::local);
    let function = undo_function(step, undo, step.needs_output());
    let head = quote!(#krate::__private::UndoContext::of(#cx), &mut #tx);
    let call = companion_call(step, undo, &function, &head, Some(quote!(#made)));
    let conversion = if undo.omits_output() { None } else { Some(committed_output(step, &undo.path)) };
    transactional_closure(step, transaction, &variables(step, Some(made)), conversion, &call)
}

/// Returns whether an undo in the same file takes `StepOutput<'_, T>` or an `Option`. Such an undo is passed that type
/// even if the step declares `needs = output`.
fn takes_made(undo: &Path) -> bool {
    let function = undo.get_ident().and_then(|name| source::around(name)?.function(name, "Cx"));
    let is_optional = |ty: &Type| {
        ["Made", "Option"].iter().any(|name| arguments(ty, name).is_some())
            || arguments(ty, "StepOutput").is_some_and(|output| output.len() == 1)
    };
    let last = function.and_then(|function| function.sig.inputs.last().cloned());
    matches!(&last, Some(FnArg::Typed(made)) if is_optional(&made.ty))
}

/// Generates the call that passes the check, spanned like the undo.
fn check(step: &StepModel, forms: &TokenStream) -> Option<TokenStream> {
    let check = step.check.as_ref()?;
    let method = inputs::numbered("check", &step.inputs, check.path.span());
    let mut function = check_function(step, check);
    if needs_closure(step, check) {
        let (cx, inputs) = (inputs::local("cx"), variables(step, None));
        let call = companion_call(step, check, &function, &quote!(#cx), None);
        function = quote!(|#cx #inputs| #call);
    }
    Some(quote!(.#method(#function, #forms)))
}

/// Returns whether the inputs of an undo or a check must pass through a closure, which costs compile time. It selects
/// the named inputs, and allows deref coercion, as for a function that takes `&str` where the step takes `&String`.
fn needs_closure(step: &StepModel, companion: &Companion) -> bool {
    let may_coerce = |passed: &Passed| matches!(passed, Passed::Borrowed(Borrowed::Whole(ty)) if has_deref_target(ty));
    companion.arguments.is_some() || step.inputs.iter().any(|input| may_coerce(&input.passed))
}

fn has_deref_target(ty: &Type) -> bool {
    const OWNERS: [&str; 7] = ["String", "Vec", "Box", "PathBuf", "OsString", "Cow", "Arc"];
    type_ident(ty).is_some_and(|name| is_one_of(name, &OWNERS))
}

/// Generates the statement that converts the output to the type that the transactional undo at `path` takes.
fn committed_output(step: &StepModel, path: &Path) -> TokenStream {
    let krate = krate_span(&step.krate, path.span());
    let made = inputs::local("made");
    let output = if step.needs_output() {
        // A plain reference keeps all of the compiler's coercions.
        quote!(#made)
    } else {
        spanned_call(
            &quote_spanned!(path.span()=> #krate::__private::generated::CommittedOutput::of),
            &quote!(#made),
            path.span(),
        )
    };
    quote! {
        let ::core::option::Option::Some(#made) = #output else {
            return ::core::result::Result::Err(#krate::__private::generated::NoTransaction::NoOutput);
        };
    }
}

/// Generates a closure that runs `preparation`, awaits `call` in a transaction, and returns the transaction with the
/// result. `parameters` are the closure's `variables`.
fn transactional_closure(
    step: &StepModel,
    transaction: &Type,
    parameters: &TokenStream,
    preparation: Option<TokenStream>,
    call: &TokenStream,
) -> TokenStream {
    let span = transaction.span();
    let krate = krate_span(&step.krate, span);
    let [cx, tx] = ["cx", "tx"].map(inputs::local);
    let given = Ident::new(&cx.to_string(), cx.span().located_at(span));
    let begun = quote_spanned!(span=> #krate::__private::begin::<_, #transaction>(#given).await);
    quote! {
        |#cx #parameters| async move {
            #preparation
            let mut #tx = match #begun {
                ::core::result::Result::Ok(begun) => begun,
                ::core::result::Result::Err(none) => return ::core::result::Result::Err(none),
            };
            let answered = #call.await;
            ::core::result::Result::Ok((#tx, answered))
        }
    }
}

/// Generates `Step::CONTRACT` if the step declares more than `OUTLINE` encodes.
pub(super) fn contract(step: &StepModel) -> Option<TokenStream> {
    let krate = &step.krate;
    let contract = &quote!(#krate::contract);
    let fields = contract_fields(step, contract);
    let setters = contract_setters(step);
    if fields.is_empty() && setters.is_empty() {
        return None;
    }
    // Apply both to the contract that `OUTLINE` encodes.
    let defaults = quote!(#contract::StepContract::read(<Self as #krate::Step>::OUTLINE) #(#setters)*);
    let value = if fields.is_empty() { defaults } else { quote!(#contract::StepContract { #(#fields)* ..#defaults }) };
    Some(quote!(const CONTRACT: #contract::StepContract = #value;))
}

/// Generates the properties that are set as fields of `StepContract`. `contract` is the path of that type's module.
fn contract_fields(step: &StepModel, contract: &TokenStream) -> Vec<TokenStream> {
    let settings = &step.settings;
    let mut fields = Vec::new();
    if let Some(verifiable) = settings.inside("verifiable") {
        fields.push(verification(verifiable, contract));
    }
    if settings.has("unknown") {
        fields.push(quote!(unknown: #contract::OnUnknown::Review,));
    }
    if settings.has("retriable") {
        fields.push(quote!(retriable: true,));
    }
    if let Some(retry) = retry(settings, || quote!(#contract::Retry::DEFAULT), contract) {
        fields.push(quote!(retry: #retry,));
    }
    if let Some(undo) = settings.inside("compensable")
        && let Some(retry) = retry(undo, || quote!(#contract::Retry::DEFAULT_UNDO), contract)
    {
        fields.push(quote!(undo_retry: #retry,));
    }
    if let Some(timeout) = settings.code("timeout") {
        fields.push(quote!(timeout: #timeout,));
    }
    if let Some(within) = settings.code("total_timeout") {
        fields.push(quote!(within: ::core::option::Option::Some(#within),));
    }
    let without_alternatives = step.requires().into_iter().filter(|steps| steps.len() == 1);
    let required: TokenStream = without_alternatives.flatten().map(|path| required_step(step, path)).collect();
    if !required.is_empty() {
        fields.push(quote!(requires: &[#required],));
    }
    let (redacted, _) = redacted(step);
    if !redacted.is_empty() {
        fields.push(quote!(redacted: &[#(#redacted),*],));
    }
    if let Some(owner) = settings.code("owner") {
        fields.push(quote!(owner: ::core::option::Option::Some(#owner),));
    }
    if settings.has("approval") {
        fields.push(quote!(two_people: true,));
    }
    fields
}

/// Generates the properties that are set through the methods of `StepContract`.
fn contract_setters(step: &StepModel) -> Vec<TokenStream> {
    let StepModel { krate, settings, .. } = step;
    let mut setters = Vec::new();
    if settings.inside("verifiable").is_some_and(|check| check.has("detects_undo")) {
        setters.push(quote!(.with_undo_detection()));
    }
    let mut functions = Vec::new();
    for path in step.requires().into_iter().flatten() {
        let node = node(&krate_span(krate, path.span()), &source::import_path(&step.item, path));
        functions.push(quote!(#krate::__private::generated::function_name(#node)));
    }
    if !functions.is_empty() {
        setters.push(quote!(.with_required_functions(const { &[#(#functions),*] })));
    }
    let windows = windows(settings);
    if windows.iter().any(Option::is_some) {
        let [remembered, until] = windows.map(option);
        setters.push(quote!(.with_windows(#remembered, #until)));
    }
    if step.uses_own_connection() {
        setters.push(quote!(.with_own_connection()));
    }
    let declares_retry = [Some(settings), settings.inside("compensable"), settings.inside("verifiable")]
        .map(|settings| settings.is_some_and(|settings| settings.has("retry")));
    if declares_retry.contains(&true) {
        setters.push(quote!(.with_declared_retries(#(#declares_retry),*)));
    }
    let (_, renamed) = redacted(step);
    if !renamed.is_empty() {
        setters.push(quote!(.with_redacted_parameters(&[#(#renamed),*])));
    }
    if let Some(path) = inputs::renamed_path(&step.item.signature.ident, settings) {
        setters.push(quote!(.with_function(#path)));
    }
    if settings.has("provisional") {
        setters.push(quote!(.with_provisional(true)));
    }
    let mut alternatives: Vec<TokenStream> = Vec::new();
    for steps in step.requires().into_iter().filter(|steps| steps.len() != 1) {
        alternatives.push(steps.iter().map(|path| required_step(step, path)).collect());
    }
    if !alternatives.is_empty() {
        setters.push(quote!(.with_alternatives(const { &[#(&[#alternatives]),*] })));
    }
    let consumed = consumed_steps(step);
    if !consumed.is_empty() {
        setters.push(quote!(.with_consumed(&[#(<#consumed as #krate::Step>::OUTLINE),*])));
    }
    if let Some(wrapped) = wrapper::wrapped(step) {
        setters.push(quote!(.inheriting(&#wrapped::CONTRACT)));
    }
    setters
}

/// Generates the array element for a step in `requires(..)`.
fn required_step(step: &StepModel, path: &Path) -> TokenStream {
    let krate = krate_span(&step.krate, path.span());
    let node = node(&krate, &source::import_path(&step.item, path));
    quote_spanned!(path.span()=> #krate::definition::required(#node),)
}

/// Returns the journal's names for `redact(..)`, and the Rust names that differ from them.
fn redacted(step: &StepModel) -> (Vec<String>, Vec<String>) {
    let mut redacted = Vec::new();
    let mut renamed = Vec::new();
    for name in step.settings.names("redact").into_iter().flatten() {
        let written = inputs::journal_name(name);
        let journaled = inputs::input_name(name, &step.inputs);
        if written != journaled {
            // `output` also names the step's output.
            if written == "output" {
                redacted.push(written);
            } else {
                renamed.push(written);
            }
        }
        redacted.push(journaled);
    }
    (redacted, renamed)
}

/// Returns the `S` of each parameter `Done<S>`.
fn consumed_steps(step: &StepModel) -> Vec<Type> {
    if !step.callable {
        return Vec::new();
    }
    let consumed = step.inputs.iter().filter(|input| matches!(input.passed, Passed::Evidence(Evidence::Consumed)));
    consumed.filter_map(|input| arguments(&input.ty, "Done")?.pop()).collect()
}

fn verification(verifiable: &Settings, contract: &TokenStream) -> TokenStream {
    let default = || quote!(#contract::DEFAULT_CHECKS);
    let retry = retry(verifiable, default, contract).unwrap_or_else(default);
    let zero = quote!(#contract::Verification::EXPLICIT_ZERO);
    let settle = match verifiable.number("settle").zip(verifiable.code("settle")) {
        None => quote!(::core::time::Duration::ZERO),
        Some((Number::Now(0), _)) => zero,
        Some((Number::Now(_), settle)) => settle,
        Some((micros, settle)) => quote!(if #micros == 0 { #zero } else { #settle }),
    };
    quote!(verification: ::core::option::Option::Some(#contract::Verification { settle: #settle, retry: #retry }),)
}

/// Returns `ttl` and `expires_after`.
fn windows(settings: &Settings) -> [Option<TokenStream>; 2] {
    [("idempotent", "ttl"), ("compensable", "expires_after")]
        .map(|(group, property)| settings.inside(group)?.code(property))
}

/// Returns the source of `Step::OUTLINE`, the compact encoding of the basic contract that `saga_core::contract` parses.
pub(super) fn outline(step: &StepModel) -> String {
    let settings = &step.settings;
    let classes = [reversibility(step), idempotency(step)];
    let [_, until] = windows(settings);
    // One flag: `!` if the step may have requirements or is provisional, `u` if its undo expires, and otherwise `-`.
    let requires = match until {
        _ if !step.requires().is_empty() || settings.has("provisional") => '!',
        // The flags of a wrapper are placeholders, so no check may rely on them.
        _ if settings.has("wraps") => '!',
        Some(_) => 'u',
        None => '-',
    };
    let name = settings.item_name(&step.item.signature.ident);
    let classes: String = classes.into_iter().chain([requires]).chain(name_hash(&name)).collect();
    let inputs: Vec<&str> = step.inputs.iter().map(|input| input.journal_name.as_str()).collect();
    let inputs = inputs.join(" ");
    let outline = format!("{classes} {:03} {:04} {name} {inputs} ", name.len(), inputs.len());
    format!("const OUTLINE: &'static str = ::core::concat!({outline:?}, ::core::module_path!());")
}

/// Generates the `NodeKind` of a path. If the path names a plain function, `__s0` resolves to the glob-imported
/// `NotAStep` type. `#[saga]` resolves awaited paths in the same way.
fn node(krate: &Path, path: &Path) -> TokenStream {
    quote_spanned! {path.span()=> {
        #[allow(unused_imports)]
        use #krate::__private::fallback::*;
        {
            #[allow(unused_imports)]
            use #path as __s0;
            <__s0 as #krate::__private::Site>::NODE
        }
    }}
}

/// Generates an assertion for each required step, named retry policy and limit.
///
/// They are separate from the contract, because a contract that fails to evaluate would also be reported at each use.
fn assertions(step: &StepModel) -> TokenStream {
    let name = &step.item.signature.ident;
    let everywhere = &step.item.attributes.everywhere;
    let assertion = |path: &Path| {
        let krate = krate_span(&step.krate, path.span());
        let node = node(&krate, &source::import_path(&step.item, path));
        let source = path.to_token_stream().to_string().replace(' ', "");
        quote_spanned!(path.span()=> #krate::definition::can_be_required(#node, #source);)
    };
    let places = [Some(&step.settings), step.settings.inside("compensable"), step.settings.inside("verifiable")];
    let policies = places.into_iter().filter_map(|settings| settings?.path("retry")).map(|policy| {
        let krate = krate_span(&step.krate, policy.span());
        quote_spanned!(policy.span()=> #krate::contract::Retry::check(#policy);)
    });
    let constants = hooks::SHARED_CONSTANTS.into_iter().filter_map(|(property, kind)| {
        let span = step.settings.path(property)?.span();
        let (krate, [field, kind]) = (krate_span(&step.krate, span), [property, kind].map(|name| Ident::new(name, span)));
        // Read the constant through the step, so that a path of the wrong type is reported only once.
        Some(quote_spanned! {span=>
            if let ::core::option::Option::Some(#krate::__private::Extras { #field: ::core::option::Option::Some(__value), .. }) =
                <#name as #krate::Step>::EXTRAS
            {
                #krate::#kind::check(__value);
            }
        })
    });
    let all: TokenStream = step
        .requires()
        .into_iter()
        .flatten()
        .map(assertion)
        .chain(policies)
        .chain(constants)
        .chain(wrapper::assertions(step))
        .collect();
    if all.is_empty() {
        return all;
    }
    // rustc prints this name in the error.
    let constant = format_ident!("__{}__declaration", name, span = Span::call_site());
    quote!(#(#everywhere)* #[allow(non_upper_case_globals)] const #constant: () = { #all };)
}

/// Returns a two-character hash of the name.
fn name_hash(name: &str) -> [char; 2] {
    let digest = name.bytes().fold(7u32, |digest, byte| digest.wrapping_mul(31).wrapping_add(byte.into()));
    [digest, digest / 26].map(|part| char::from(b'a' + (part % 26) as u8))
}

/// Encodes the reversibility class. If an invalid step has none, falls back to `read_only`, which causes no follow-up
/// errors in sagas.
fn reversibility(step: &StepModel) -> char {
    let settings = &step.settings;
    match settings.inside("compensable") {
        // A barrier row supplies the output, so the engine can call such an undo without it.
        Some(inside) if inside.has("needs") && !step.uses_own_connection() => 'o',
        Some(_) => 'c',
        None if settings.has("irreversible") => 'i',
        None if settings.has("verifiable") || settings.has("no_undo") => 'k',
        None => 'r',
    }
}

fn idempotency(step: &StepModel) -> char {
    let settings = &step.settings;
    if step.uses_own_connection() {
        'k'
    } else if settings.has("transactional") {
        't'
    } else if settings.has("not_idempotent") {
        'n'
    } else if settings.inside("idempotent").is_some() {
        'k'
    } else {
        'i'
    }
}

fn retry(settings: &Settings, default: impl Fn() -> TokenStream, contract: &TokenStream) -> Option<TokenStream> {
    if let Some(policy) = settings.path("retry") {
        return Some(policy.to_token_stream());
    }
    let retry = settings.inside("retry")?;
    let fields = [
        retry.code("max_attempts").map(|times| quote!(times: #times,)),
        retry.code("initial_interval").map(|base| quote!(base: #base,)),
        retry.code("factor").map(|factor| quote!(factor: #factor,)),
        retry.code("max_interval").map(|cap| quote!(cap: #cap,)),
        retry.code("jitter").map(|jitter| quote!(jitter: #jitter,)),
    ];
    // If all fields are given, `..default` would make clippy warn at the user's step.
    let rest = if fields.iter().any(Option::is_none) {
        let default = default();
        quote!(..#default)
    } else {
        TokenStream::new()
    };
    Some(quote!(#contract::Retry { #(#fields)* #rest }))
}
