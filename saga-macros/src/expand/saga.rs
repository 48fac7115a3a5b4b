//! The expansion of `#[saga]`: a marker type, the caller, the machine as a constant, the user's body, and one assertion at
//! every place where the order rules may find a fault.

use super::{continues, hooks, inputs, notes, outline, text};
use crate::errors::Errors;
use crate::model::{Graph, Kind, Returned, SagaModel, Site, alias, krate_span as spanned, place_of};
use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{AngleBracketedGenericArguments, Path, Type};

/// How many names `saga_core::__private::fallback` has; `saga_core::__private::fallback::more` has those behind them.
const FALLBACKS: usize = 8;

/// The code of a saga, unless its signature is none. Its order is checked only if the macro itself found no mistake, so that one mistake is
/// reported once.
pub(super) fn expand(saga: &SagaModel, errors: &Errors) -> Option<TokenStream> {
    let (output, error) = saga.result.as_ref().filter(|_| saga.callable)?;
    let forms = inputs::forms(&saga.krate, &saga.inputs);
    let implementation = implementation(saga, &forms, output, error, errors);
    Some([text::marker(&saga.item), caller(saga, &forms), implementation].into_iter().collect())
}

fn caller(saga: &SagaModel, forms: &TokenStream) -> TokenStream {
    let krate = &saga.krate;
    let item = &saga.item;
    let name = &item.signature.ident;
    let visibility = &item.visibility;
    let everywhere = &item.attributes.everywhere;
    let shown = &item.attributes.shown;
    let (names, types) = inputs::parameters(&saga.inputs);
    let many = inputs::many(&saga.inputs);
    let start = inputs::numbered("start", &saga.inputs, Span::call_site());
    quote! {
        #(#everywhere)* #(#shown)*
        #many
        #visibility fn #name(#(#names: #types),*) -> #krate::Start<#name> {
            #krate::__private::generated::#start(#forms #(#names),*)
        }
    }
}

fn implementation(saga: &SagaModel, forms: &TokenStream, output: &Type, error: &Type, errors: &Errors) -> TokenStream {
    let sound = errors.is_empty() && saga.body.is_some();
    let (krate, item, graph) = (&saga.krate, &saga.item, &saga.graph);
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    let fallback = fallback(saga);
    let (hooks, labels) = (hooks::of(saga), hooks::label_functions(saga));
    let parts = (!graph.parts().is_empty()).then(|| {
        let signals = signals_of_parts(krate, graph);
        quote! {
            const HAS_PARTS: bool = true;
            fn signals_of_parts() -> ::std::vec::Vec<#krate::__private::SignalShape> { [#(#signals),*].concat() }
        }
    });
    let steps = steps(&outline::steps(graph));
    let declared = text::code(&saga.settings, &declared(saga, &steps));
    let (waits, shapes) = (waits(krate, graph, "RECORDED"), shapes(graph));
    let shapes = (!shapes.is_empty())
        .then(|| quote!(const SIGNALS: &'static [#krate::__private::SignalShape] = &[#(#shapes),*];));
    // At the saga's name: a body that cannot move to another thread is reported there.
    let span = Span::call_site().located_at(name.span());
    let (begun, begin) = (spanned(krate, span), inputs::numbered("begin", &saga.inputs, span));
    // In an endless saga, the body's own name has to mean the function that makes a start.
    let inner = if graph.is_endless() { Ident::new("__turn", name.span()) } else { name.clone() };
    let function = item.named(&inner);
    let begin = quote_spanned!(span=> #begun::__private::generated::#begin(__saga, __inputs, #inner, #forms));
    let (checked, since) = (saga.checked(), notes::since(saga));
    let warnings = sound.then(|| errors.flow_warnings()).filter(|warnings| !warnings.is_empty());
    let is_always_walked = is_always_walked(saga) || warnings.is_some();
    let assertions = if sound { assertions(saga, checked, "at") } else { Vec::new() };
    let of = if is_always_walked { "read::<__Reading>".to_owned() } else { format!("of::<{name}, {steps}>") };
    let order = if assertions.is_empty() && warnings.is_none() { String::new() } else { order(saga, &of) };
    let reading = (is_always_walked && !order.is_empty())
        .then(|| reading(saga, checked, "__Reading", "PRECISE", &quote!(<#name as #krate::SagaType>::STEPS)));
    let besides = text::code(&saga.settings, &[registers(graph), site(name), anything(graph), order].concat());
    // What a mistake keeps from being read is not missed on top. The signals of parts are checked where they are sent.
    let awaits = match sound && parts.is_none() {
        true => awaits(krate, name, graph),
        false => quote!(impl<M> #krate::Awaits<M> for #name {} impl<M> #krate::Answers<M> for #name {}),
    };
    let shows =
        graph.state.as_ref().map(|state| &state.args).map(|state| quote!(impl #krate::Shows<#state> for #name {}));
    let imports = imports(graph);
    let (versions, continues) = (continues::items(saga, output), continues::assertion(saga, output, sound));
    quote! {
        #(#everywhere)*
        const _: () = { #fallback {
            impl #krate::SagaType for #name {
                #waits
                #shapes
                #parts
                #hooks
                #versions
                #since
                type Output = #output;
                type Error = #error;
                #declared {
                    #function
                    #begin
                }
            }
            impl<P> #krate::RunsOn<P> for #name #besides
            #awaits
            #shows
            #labels
            #imports
            #reading
            #(#assertions)*
            #warnings
            #continues
        } };
    }
}

/// Whether the body has something that the shortcuts of `Order::of` do not know.
fn is_always_walked(saga: &SagaModel) -> bool {
    saga.precise.is_some()
        || saga.graph.is_endless()
        || saga.graph.has_races()
        || !saga.parts().is_empty()
        || saga.settings.get("labels").is_some()
}

pub(super) fn fallback(saga: &SagaModel) -> TokenStream {
    let more = if saga.graph.paths.len() > FALLBACKS { ", more::*" } else { "" };
    text::code(&saga.settings, &format!("#[allow(unused_imports)] use ::saga_core::__private::fallback::{{*{more}}};"))
}

/// The signals of each part, as a list.
pub(super) fn signals_of_parts(krate: &Path, graph: &Graph) -> Vec<TokenStream> {
    let of = |path: usize| {
        let alias = alias(path, graph.paths[path].span());
        quote!(<#alias as #krate::__private::Part>::signals())
    };
    graph.parts().into_iter().map(of).collect()
}

/// The machine in short, and the head of the function that begins the body.
fn declared(saga: &SagaModel, steps: &str) -> String {
    let outline = outline::of(saga, &saga.graph);
    let machine = machine(&saga.graph);
    format!(
        "const OUTLINE: &'static str = {outline:?};
        const STEPS: ::saga_core::__private::outline::Chain<::saga_core::definition::NodeKind> = ::saga_core::__private::nodes::<{steps}>();
        type Machine = {machine};
        fn body<'a>(__saga: &'a mut ::saga_core::Saga, __inputs: &::saga_core::__private::InputReader<'_>) -> ::saga_core::__private::Begun<'a, Self>"
    )
}

/// What follows on `impl RunsOn for` the saga, whose name the compiler shows where an engine cannot run it.
pub(super) fn registers(graph: &Graph) -> String {
    let steps = steps(&[outline::steps(graph), graph.parts()].concat());
    format!(
        "where {steps}: ::saga_core::__private::StepsOn<P> {{
            fn register(__table: &mut ::saga_core::__private::StepTable<P>) {{
                <{steps} as ::saga_core::__private::StepsOn<P>>::register(__table);
            }}
        }}"
    )
}

/// What stands where another body awaits this saga like a step: a fault of that body, with words of ours.
pub(super) fn site(name: &Ident) -> String {
    format!(
        "impl ::saga_core::__private::Site for {name} {{}} impl<P> ::saga_core::__private::SiteOn<P> for {name} {{}} "
    )
}

/// What the assertions ask. A function's name is a new variable in this pattern and matches; the fallback of that name is a constant, and does
/// not.
pub(super) fn order(saga: &SagaModel, of: &str) -> String {
    let names = saga.graph.paths.iter().enumerate().filter(|(_, path)| path.get_ident().is_some());
    let (numbers, names): (String, String) = names.map(|(index, _)| ("1u8, ", format!("__s{index}, "))).unzip();
    format!(
        "#[allow(unreachable_patterns, unused_variables)]
        const __ORDER: ::saga_core::__private::Order =
            ::saga_core::__private::Order::{of}(match ({numbers}) {{ ({names}) => true, _ => false }});"
    )
}

/// A type of this `name` for one reading of the body. `of_parts` names the reading of its parts.
pub(super) fn reading(saga: &SagaModel, graph: &Graph, name: &str, of_parts: &str, steps: &TokenStream) -> TokenStream {
    let (krate, name) = (&saga.krate, format_ident!("{name}"));
    let outline = outline::of(saga, graph);
    let machine = text::code(&saga.settings, &machine(graph));
    let waits = waits(krate, graph, of_parts);
    let notes = (of_parts == "PRECISE").then(|| notes::constants(saga, graph));
    quote! {
        #[allow(unreachable_pub, missing_docs, missing_debug_implementations)]
        pub struct #name;
        impl #krate::__private::Reading for #name {
            const OUTLINE: &'static str = #outline;
            const STEPS: #krate::__private::outline::Chain<#krate::definition::NodeKind> = #steps;
            #waits
            #notes
            type Machine = #machine;
        }
    }
}

/// The type that reads a machine with so many states and transitions.
fn machine(graph: &Graph) -> String {
    let transitions: usize = graph.nodes.iter().map(|node| node.next.len()).sum();
    let machine = format!("::saga_core::__private::Machine<{}, {transitions}>", graph.nodes.len());
    if graph.parts().is_empty() { machine } else { format!("::saga_core::__private::WithParts<{machine}>") }
}

/// Every awaited path as a type, under a fixed name. Where a path is only a function, it brings no type, and the fallback of
/// the same name stands in: that turns "not a step" into a fault of the machine, with words of ours.
pub(super) fn imports(graph: &Graph) -> Option<TokenStream> {
    let named = |(index, path): (usize, &Path)| {
        let alias = alias(index, path.span());
        // Imports, unlike types, look at crate names too; a glob import of our `uuid` would be ambiguous with that crate.
        let is_type = path.is_ident("uuid");
        (
            is_type.then(|| quote!(#[allow(non_camel_case_types)] type #alias = #path;)),
            (!is_type).then(|| quote!(#path as #alias,)),
        )
    };
    let (types, imported): (Vec<_>, Vec<_>) = graph.paths.iter().enumerate().map(named).unzip();
    (!graph.paths.is_empty()).then(|| quote!(#(#types)* #[allow(unused_imports)] use {#(#imported)*};))
}

/// An empty macro of each path's own name is why an import of nothing is no error: rustc reports that name where it is called, and
/// once is enough. They stand behind the user's body, which does not see them.
pub(super) fn anything(graph: &Graph) -> String {
    let names = graph.paths.iter().filter_map(Path::get_ident).filter(|name| *name != "uuid");
    names.map(|name| format!("#[allow(unused_macros)] macro_rules! {name} {{ () => {{}} }} ")).collect()
}

/// The awaited steps as one type: as many as core has tuples for, and then more.
pub(super) fn steps(steps: &[usize]) -> String {
    const TUPLE: usize = 12;
    let names: String = steps.iter().take(TUPLE).map(|path| format!("__s{path}, ")).collect();
    match steps.get(TUPLE..) {
        None | Some([]) => format!("({names})"),
        Some(more) => format!("::saga_core::__private::More<({names}), {}>", self::steps(more)),
    }
}

/// What is awaited besides, in the order of the text: each place by itself, because one may have an end and the next none.
fn waits(krate: &Path, graph: &Graph, of_parts: &str) -> Option<TokenStream> {
    let places = graph.nodes.iter().filter_map(|node| match &node.kind {
        Kind::Site(site) if site.is_part => {
            let (alias, reading) = (alias(site.path, graph.paths[site.path].span()), format_ident!("{of_parts}"));
            Some(quote!(<#alias as #krate::__private::Part>::#reading))
        }
        Kind::Site(site) if !site.is_step() => Some(awaited(graph, site)),
        _ => None,
    });
    let places: Vec<TokenStream> = places.collect();
    (!places.is_empty()).then(|| quote!(const WAITS: &'static [#krate::definition::NodeKind] = &[#(#places),*];))
}

fn awaited(graph: &Graph, site: &Site) -> TokenStream {
    let alias = alias(site.path, graph.paths[site.path].span());
    let endless = (!site.bounded).then(|| quote!(.endless()));
    match (site.child, &site.generics) {
        (Some(child), _) => {
            let saga = self::alias(child, graph.paths[child].span());
            quote!(<#alias<#saga>>::NODE)
        }
        (None, generics) => quote!(<#alias #generics>::NODE #endless),
    }
}

/// The places that wait for a signal, one for each type.
fn signals(graph: &Graph) -> Vec<(&Site, &AngleBracketedGenericArguments)> {
    let mut signals: Vec<(&Site, &AngleBracketedGenericArguments)> = Vec::new();
    for node in &graph.nodes {
        if let Kind::Site(site) = &node.kind
            && let Some(generics) = &site.generics
            && !signals.iter().any(|(_, known)| *known == generics)
        {
            signals.push((site, generics));
        }
    }
    signals
}

/// What a signal has to look like, for programs that send one.
pub(super) fn shapes(graph: &Graph) -> Vec<TokenStream> {
    let shape = |(site, generics): (&Site, _)| {
        let alias = alias(site.path, graph.paths[site.path].span());
        quote!(<#alias #generics>::SHAPE)
    };
    signals(graph).into_iter().map(shape).collect()
}

fn awaits(krate: &Path, name: &Ident, graph: &Graph) -> TokenStream {
    let arguments = signals(graph).into_iter().map(|(_, generics)| &generics.args);
    let requests = graph.requests().into_iter().map(|generics| &generics.args);
    quote!(#(impl #krate::Awaits<#arguments> for #name {})* #(impl #krate::Answers<#requests> for #name {})*)
}

/// One assertion per place that can be at fault, each at the user's own tokens, so that each is reported by itself.
pub(super) fn assertions(saga: &SagaModel, graph: &Graph, method: &str) -> Vec<TokenStream> {
    let places = graph.nodes.iter().enumerate();
    let leaves = places
        .filter(|(_, node)| !node.at.is_empty() && !matches!(node.kind, Kind::Return(Returned::Ok) | Kind::Block));
    // One call may have several nodes. They share a constant, which ends at its first error.
    let mut constants: Vec<(String, Vec<TokenStream>)> = Vec::new();
    for (index, node) in leaves {
        let words = node.at.to_string().replace(' ', "");
        let check = match node.kind {
            Kind::Again { .. } => check(&node.at, "turn_ends", quote!(#index)),
            _ => check(&node.at, method, quote!(#index, #words)),
        };
        let place = if saga.precise.is_some() { place_of(&node.at) } else { String::new() };
        match constants.iter_mut().find(|(known, _)| !place.is_empty() && *known == place) {
            Some((_, checks)) => checks.push(check),
            None => constants.push((place, vec![check])),
        }
    }
    let leaves = constants.into_iter().map(|(_, checks)| match &checks[..] {
        [check] => quote_spanned!(check.span()=> const _: () = #check;),
        _ => quote!(const _: () = { #(#checks;)* };),
    });
    let labels = saga.settings.labels("labels").into_iter().flatten().map(|label| {
        let value = label.value.to_token_stream();
        let names = hooks::names_in(value.clone());
        assertion(&value, "label_of", quote!(&[#(#names),*]))
    });
    leaves.chain(signals_apart(graph)).chain(labels).collect()
}

/// One assertion per further type of signal: its name is none of the earlier ones. Types that are written differently are
/// different: `Awaits` is implemented for each.
fn signals_apart(graph: &Graph) -> Vec<TokenStream> {
    let mut seen: Vec<(usize, &AngleBracketedGenericArguments)> = Vec::new();
    let mut assertions = Vec::new();
    for (index, node) in graph.nodes.iter().enumerate() {
        let Kind::Site(Site { generics: Some(generics), .. }) = &node.kind else { continue };
        if seen.iter().any(|(_, known)| *known == generics) {
            continue;
        }
        if !seen.is_empty() {
            let others = seen.iter().map(|(other, _)| other);
            assertions.push(assertion(&node.at, "signal_apart_from", quote!(#index, &[#(#others),*])));
        }
        seen.push((index, generics));
    }
    assertions
}

fn assertion(at: &TokenStream, method: &str, arguments: TokenStream) -> TokenStream {
    let check = check(at, method, arguments);
    quote_spanned!(check.span()=> const _: () = #check;)
}

/// The expression reaches from the user's first token to the last, and so does the message.
fn check(at: &TokenStream, method: &str, arguments: TokenStream) -> TokenStream {
    let mut trees = at.clone().into_iter();
    let first = trees.next().map_or_else(Span::call_site, |tree| tree.span());
    let last = trees.last().map_or(first, |tree| tree.span());
    let method = Ident::new(method, first);
    let mut arguments = Group::new(Delimiter::Parenthesis, arguments);
    arguments.set_span(last);
    quote_spanned!(first=> __ORDER.#method #arguments)
}
