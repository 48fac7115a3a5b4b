//! Expands `#[saga]`. The result has a marker type, the function that users call, the graph as a constant, and the
//! user's body. It also has an assertion at each call or exit that may break a rule about the order of steps.
//!
//! Generated code names the awaited path at index `n` by its *alias* `__sn`, such as `__s0`. A saga is *sound* if the
//! macro has found no error in it.

use super::state::StateType;
use super::{continues, hooks, inputs, notes, outline, text};
use crate::errors::Errors;
use crate::model::{Graph, GraphNode, Kind, Returned, SagaModel, Site, alias, krate_span as spanned};

use crate::source;
use crate::syntax::{place_of, words};
use proc_macro2::{Delimiter, Group, Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Path, Type};

/// The number of aliases in `saga_core::__private::fallback`. Further ones are in `fallback::more`.
const FALLBACKS: usize = 8;

/// Expands a saga, or returns `None` if its signature is invalid.
///
/// The order rules are checked only if the macro found no error, so that one mistake is reported once.
pub(super) fn expand(saga: &SagaModel, errors: &Errors) -> Option<TokenStream> {
    if !saga.callable {
        return None;
    }
    let (output, error) = saga.result.as_ref()?;
    let forms = inputs::forms(&saga.krate, &saga.inputs);
    let state = StateType::of(saga);
    let implementation = implementation(saga, state.as_ref(), &forms, (output, error), errors);
    let state_items = state.map(|state| state.items(output, error)).unwrap_or_default();
    Some(
        [text::marker(&saga.item), caller(saga, &forms, &saga.item.attributes.shown), state_items, implementation]
            .into_iter()
            .collect(),
    )
}

/// Generates the function that users call to get a `Start`.
fn caller(saga: &SagaModel, forms: &TokenStream, shown: &[syn::Attribute]) -> TokenStream {
    let SagaModel { krate, item, .. } = saga;
    let name = &item.signature.ident;
    let visibility = &item.visibility;
    let everywhere = &item.attributes.everywhere;
    let (names, types) = inputs::parameters(&saga.inputs);
    let allow_many_arguments = inputs::allow_many_arguments(&saga.inputs);
    let start = inputs::numbered("start", &saga.inputs, Span::call_site());
    quote! {
        #(#everywhere)* #(#shown)*
        #allow_many_arguments
        #visibility fn #name(#(#names: #types),*) -> #krate::Start<#name> {
            #krate::__private::generated::#start(#forms #(#names),*)
        }
    }
}

/// Generates the trait impls of the marker type and the assertions, in a block that has the aliases in scope.
fn implementation(
    saga: &SagaModel,
    state: Option<&StateType<'_>>,
    forms: &TokenStream,
    (output, error): (&Type, &Type),
    errors: &Errors,
) -> TokenStream {
    let sound = errors.is_empty() && saga.body.is_some();
    let SagaModel { krate, item, graph, .. } = saga;
    let name = &item.signature.ident;
    let everywhere = &item.attributes.everywhere;
    let fallback = fallback(saga);

    // The items of `impl SagaType`.
    let waits = waits(krate, graph, "RECORDED");
    let shapes = signals_constant(krate, graph);
    let parts = part_items(krate, graph);
    let hooks = hooks::constants(saga);
    let versions = continues::items(saga, output);
    let since = notes::since(saga);
    let states = state.map(StateType::constant);
    let steps = steps(&outline::steps(graph));
    let outline = outline::encode(saga, graph);
    let declared = text::code(&saga.settings, &declared(saga, &steps));
    let function = item.named(&nested_name(saga));
    let function = if sound { super::conversions::explicit(saga, function) } else { function };
    let next_turn = undeprecated_caller(saga, forms);
    let begin = begin(saga, forms);

    // The items that follow it.
    let OrderChecks { order, reading, assertions, warnings } =
        if sound { order_checks(saga, &steps, errors) } else { OrderChecks::default() };
    let remainder =
        text::code(&saga.settings, &[registration(saga, graph), site(name), placeholder_macros(graph), order].concat());
    // An invalid saga accepts every signal, to avoid follow-up errors. So does a saga with parts, whose signals are
    // checked at run time, when they are sent.
    let awaits = match sound && parts.is_none() {
        true => awaits(krate, name, graph),
        false => quote!(impl<M> #krate::Awaits<M> for #name {} impl<M> #krate::Answers<M> for #name {}),
    };
    let shows =
        graph.state.as_ref().map(|state| &state.args).map(|state| quote!(impl #krate::Shows<#state> for #name {}));
    let labels = hooks::label_functions(saga);
    let children = text::code(&saga.settings, &super::children::implementation(name, graph));
    let imports = imports(saga);
    let continues = continues::assertion(saga, output, sound);
    let state = state.map(|state| state.implementations(&text::code(&saga.settings, &written_machine(graph)), sound));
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
                #states
                type Output = #output;
                type Error = #error;
                const OUTLINE: &'static str = #outline;
                #declared {
                    #next_turn
                    #function
                    #begin
                }
            }
            impl<P> #krate::RunsOn<P> for #name #remainder
            #awaits
            #shows
            #labels
            #children
            #imports
            #reading
            #(#assertions)*
            #warnings
            #continues
            #state
        } };
    }
}

/// Generates `SagaType::SIGNALS`, if the body waits for a signal.
fn signals_constant(krate: &Path, graph: &Graph) -> Option<TokenStream> {
    let shapes = shapes(graph);
    if shapes.is_empty() {
        return None;
    }
    Some(quote!(const SIGNALS: &'static [#krate::__private::SignalShape] = &[#(#shapes),*];))
}

/// Generates the items of `SagaType` that only a saga with parts has.
fn part_items(krate: &Path, graph: &Graph) -> Option<TokenStream> {
    if graph.parts().is_empty() {
        return None;
    }
    let signals = signals_of_parts(krate, graph);
    Some(quote! {
        const HAS_PARTS: bool = true;
        fn signals_of_parts() -> ::std::vec::Vec<#krate::__private::SignalShape> { [#(#signals),*].concat() }
    })
}

/// Returns the name of the user's function inside `SagaType::body`.
///
/// An endless saga calls its own name in `continue_as_new(..)` to get a `Start`, so the nested function must not
/// shadow it.
fn nested_name(saga: &SagaModel) -> Ident {
    let name = &saga.item.signature.ident;
    if saga.graph.is_endless() { Ident::new("__turn", name.span()) } else { name.clone() }
}

/// Generates a copy of [`caller`] without `#[deprecated]`, for an endless saga that is deprecated. The saga's call of
/// its own name in `continue_as_new(..)` resolves to this copy, and so does not warn.
fn undeprecated_caller(saga: &SagaModel, forms: &TokenStream) -> Option<TokenStream> {
    let is_deprecated = saga.item.attributes.shown.iter().any(|attribute| attribute.path().is_ident("deprecated"));
    if !saga.graph.is_endless() || !is_deprecated {
        return None;
    }
    Some(caller(saga, forms, &[syn::parse_quote!(#[allow(unreachable_pub)])]))
}

/// Generates the last expression of `SagaType::body`, which passes the user's function to the library.
fn begin(saga: &SagaModel, forms: &TokenStream) -> TokenStream {
    // Use the span of the saga's name, so that a body that is not `Send` is reported there.
    let span = Span::call_site().located_at(saga.item.signature.ident.span());
    let krate = spanned(&saga.krate, span);
    let begin = inputs::numbered("begin", &saga.inputs, span);
    let function = nested_name(saga);
    quote_spanned!(span=> #krate::__private::generated::#begin(__saga, __inputs, #function, #forms))
}

/// The assertions and warnings that rustc evaluates, and the items that they read.
#[derive(Default)]
struct OrderChecks<'a> {
    /// The source of the constant `__ORDER`. Empty if there is nothing to check.
    order: String,
    /// The type `__Reading`, if `__ORDER` is built from it.
    reading: Option<TokenStream>,
    assertions: Vec<TokenStream>,
    warnings: Option<&'a TokenStream>,
}

/// Generates the checks of a sound saga. `steps` is the source of its tuple of steps.
fn order_checks<'a>(saga: &SagaModel, steps: &str, errors: &'a Errors) -> OrderChecks<'a> {
    let krate = &saga.krate;
    let name = &saga.item.signature.ident;
    let checked = saga.checked();
    let warnings = errors.flow_warnings();
    let assertions = assertions(saga, checked, "at");
    if assertions.is_empty() && warnings.is_empty() {
        return OrderChecks::default();
    }
    let mut checks = OrderChecks { assertions, warnings: Some(warnings), ..OrderChecks::default() };
    if is_always_walked(saga) || crate::syntax::mentions(warnings, "__ORDER") {
        checks.order = order(saga, "read::<__Reading>");
        let steps = quote!(<#name as #krate::SagaType>::STEPS);
        checks.reading = Some(reading(saga, checked, "__Reading", "PRECISE", &steps));
    } else {
        checks.order = order(saga, &format!("of::<{name}, {steps}>"));
    }
    checks
}

/// Returns whether the body uses a feature that the fast paths of `Order::of` do not support.
fn is_always_walked(saga: &SagaModel) -> bool {
    saga.precise.is_some()
        || saga.graph.is_endless()
        || saga.graph.has_races()
        || saga.graph.has_undos()
        || !saga.parts().is_empty()
        || saga.settings.has("keeps")
        || saga.settings.has("labels")
}

pub(super) fn fallback(saga: &SagaModel) -> TokenStream {
    let more = if saga.graph.paths.len() > FALLBACKS { ", more::*" } else { "" };
    text::code(&saga.settings, &format!("#[allow(unused_imports)] use ::saga_core::__private::fallback::{{*{more}}};"))
}

/// Generates, for each part, an expression that lists its signals.
pub(super) fn signals_of_parts(krate: &Path, graph: &Graph) -> Vec<TokenStream> {
    let parts = graph.parts().into_iter().map(|path| graph.alias(path));
    parts.map(|part| quote!(<#part as #krate::__private::Part>::signals())).collect()
}

/// Returns the source of `STEPS`, `Machine` and the signature of `SagaType::body`.
fn declared(saga: &SagaModel, steps: &str) -> String {
    let machine = machine(&saga.graph);
    format!(
        "const STEPS: ::saga_core::__private::outline::Chain<::saga_core::definition::NodeKind> = ::saga_core::__private::nodes::<{steps}>();
        type Machine = {machine};
        fn body<'a>(__saga: &'a mut ::saga_core::Saga, __inputs: &::saga_core::__private::InputReader<'_>) -> ::saga_core::__private::Begun<'a, Self>"
    )
}

/// Returns the source that follows `impl RunsOn for Name`. The header is generated separately, so that errors point at
/// the saga's name.
pub(super) fn registration(saga: &SagaModel, graph: &Graph) -> String {
    const PART_ON: &str = "::saga_core::__private::generated::PartOn<P>";
    let steps = steps(&outline::steps(graph));
    let of_part = |part| (format!(", __s{part}: {PART_ON}"), format!("<__s{part} as {PART_ON}>::register(__table);"));
    let (bounds, parts): (String, String) = graph.parts().into_iter().map(of_part).unzip();
    let started = graph.sites().filter_map(|(_, site)| Some((site.path, site.child?)));
    let children: String =
        started.map(|(start, saga)| format!("<__s{start}<__s{saga}>>::register(__table);")).collect();
    let part = if saga.is_part { "__table.add_part::<Self>();" } else { "" };
    let ignored = ignored_outputs(saga, graph);
    format!(
        "where {steps}: ::saga_core::__private::StepsOn<P> {bounds} {{
            fn register(__table: &mut ::saga_core::__private::StepTable<P>) {{
                <{steps} as ::saga_core::__private::StepsOn<P>>::register(__table); {ignored} {parts} {children}{part}
            }}
        }}"
    )
}

/// Returns the source that registers the steps whose output the body never uses, by their positions in `STEPS`.
fn ignored_outputs(saga: &SagaModel, graph: &Graph) -> String {
    let steps = outline::steps(graph);
    let position = |path: &usize| steps.iter().position(|step| step == path);
    let positions = Vec::from_iter(saga.steps_with_ignored_output().iter().filter_map(position));
    if positions.is_empty() {
        return String::new();
    }
    let owner =
        if saga.is_part { "__Recorded as ::saga_core::__private::Reading" } else { "Self as ::saga_core::SagaType" };
    format!("__table.ignore_outputs(<{owner}>::STEPS, &{positions:?});")
}

/// Returns the impls that produce our own error message when another body awaits this saga like a step.
pub(super) fn site(name: &Ident) -> String {
    format!(
        "impl ::saga_core::__private::Site for {name} {{}} impl<P> ::saga_core::__private::SiteOn<P> for {name} {{}} "
    )
}

/// Returns the source of the constant `__ORDER`, which the assertions evaluate.
///
/// The `match` tests whether every awaited name resolves, by using each alias as a pattern. The alias of a function
/// binds a new variable, and so matches. The alias of an unresolved name is a `fallback` constant, and does not match.
pub(super) fn order(saga: &SagaModel, of: &str) -> String {
    let names = saga.graph.paths.iter().enumerate().filter(|(_, path)| path.get_ident().is_some());
    let (numbers, names): (String, String) = names.map(|(index, _)| ("1u8, ", format!("__s{index}, "))).unzip();
    let lines = lines(saga.checked());
    format!(
        "#[allow(unreachable_patterns, unused_variables)]
        const __ORDER: ::saga_core::__private::Order =
            ::saga_core::__private::Order::{of}(match ({numbers}) {{ ({names}) => true, _ => false }}).with_lines(&{lines:?});"
    )
}

/// Returns the source line of each node, or 0. The extra nodes of an `undo` get the line of its first node.
fn lines(graph: &Graph) -> Vec<usize> {
    let line = |previous: &mut usize, node: &GraphNode| {
        *previous = match node.at.clone().into_iter().next() {
            Some(first) if proc_macro::is_available() => first.span().unwrap().line(),
            None if matches!(node.kind, Kind::Site(_)) => *previous,
            _ => 0,
        };
        Some(*previous)
    };
    graph.nodes.iter().scan(0, line).collect()
}

/// Returns the name for the constant of an assertion, which rustc shows in the error. Each needs a block of its own.
/// The span is the macro's, so that lints ignore the constant.
fn assertion_name(saga: &SagaModel) -> Ident {
    let mut name = saga.item.signature.ident.clone();
    name.set_span(Span::call_site());
    name
}

/// Generates a type called `name` that holds `graph`. A body has a recorded and a precise graph (see `model/walk`).
/// `of_parts` is `RECORDED` or `PRECISE`, and selects which graph of each part is inlined.
pub(super) fn reading(saga: &SagaModel, graph: &Graph, name: &str, of_parts: &str, steps: &TokenStream) -> TokenStream {
    let krate = &saga.krate;
    let name = format_ident!("{name}");
    let outline = outline::encode(saga, graph);
    let machine = text::code(&saga.settings, &machine(graph));
    let waits = waits(krate, graph, of_parts);
    let notes = if of_parts == "PRECISE" { notes::constants(saga, graph) } else { TokenStream::new() };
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

/// Returns the source of the `Machine` type for this number of nodes and edges.
fn machine(graph: &Graph) -> String {
    let machine = written_machine(graph);
    if graph.parts().is_empty() { machine } else { format!("::saga_core::__private::WithParts<{machine}>") }
}

/// Like [`machine`], without inlining the parts.
fn written_machine(graph: &Graph) -> String {
    let transitions: usize = graph.nodes.iter().map(|node| node.next.len()).sum();
    format!("::saga_core::__private::Machine<{}, {transitions}>", graph.nodes.len())
}

/// Imports every awaited path under its alias.
///
/// A plain function has no marker type, so its alias resolves to the glob-imported `NotAStep` type instead. The library
/// can then report "not a step" with its own message.
pub(super) fn imports(saga: &SagaModel) -> Option<TokenStream> {
    let graph = &saga.graph;
    let import_paths = source::import_paths(&saga.item, &graph.paths);
    if graph.paths.is_empty() {
        return None;
    }
    let mut types = Vec::new();
    let mut imported = Vec::new();
    for (index, (path, import)) in graph.paths.iter().zip(import_paths).enumerate() {
        let alias = alias(index, path.span());
        // Use a type alias for `uuid`. An import could also resolve to the `uuid` crate, and so would be ambiguous.
        if path.is_ident("uuid") {
            types.push(quote!(#[allow(non_camel_case_types)] type #alias = #path;));
        } else {
            imported.push(quote!(#import as #alias,));
        }
    }
    Some(quote!(#(#types)* #[allow(unused_imports)] use {#(#imported)*};))
}

/// Defines an empty macro for each awaited name, so that importing an unresolved name is not an error.
///
/// rustc already reports the name at the call. The macros come after the user's body, which therefore cannot see them.
pub(super) fn placeholder_macros(graph: &Graph) -> String {
    let names = graph.paths.iter().filter_map(Path::get_ident).filter(|name| *name != "uuid");
    names.map(|name| format!("#[allow(unused_macros)] macro_rules! {name} {{ () => {{}} }} ")).collect()
}

/// Returns the awaited steps as one tuple type. Steps beyond the largest supported tuple are chained with `More`.
pub(super) fn steps(steps: &[usize]) -> String {
    const TUPLE: usize = 12;
    let names: String = steps.iter().take(TUPLE).map(|path| format!("__s{path}, ")).collect();
    match steps.get(TUPLE..) {
        None | Some([]) => format!("({names})"),
        Some(more) => format!("::saga_core::__private::More<({names}), {}>", self::steps(more)),
    }
}

/// Generates `WAITS`: the awaited calls other than steps, in source order. Each call has its own entry, because their
/// time limits may differ.
fn waits(krate: &Path, graph: &Graph, of_parts: &str) -> Option<TokenStream> {
    let places = graph.sites().filter(|(_, site)| !site.is_step()).map(|(_, site)| {
        let alias = graph.alias(site.path);
        let generics = &site.generics;
        if site.is_part {
            let reading = format_ident!("{of_parts}");
            quote!(<#alias as #krate::__private::Part>::#reading)
        } else if let Some(saga) = site.child.map(|child| graph.alias(child)) {
            quote!(<#alias<#saga>>::NODE)
        } else if site.bounded {
            quote!(<#alias #generics>::NODE)
        } else {
            quote!(<#alias #generics>::NODE.endless())
        }
    });
    let places: Vec<TokenStream> = places.collect();
    if places.is_empty() {
        return None;
    }
    Some(quote!(const WAITS: &'static [#krate::definition::NodeKind] = &[#(#places),*];))
}

/// Returns the node and the call of the first wait for each signal type.
fn signals(graph: &Graph) -> Vec<(usize, &Site)> {
    let mut signals: Vec<(usize, &Site)> = Vec::new();
    for (node, site) in graph.sites() {
        if site.generics.is_some() && !signals.iter().any(|(_, known)| known.generics == site.generics) {
            signals.push((node, site));
        }
    }
    signals
}

/// Generates the shape of each signal, for programs that send signals.
pub(super) fn shapes(graph: &Graph) -> Vec<TokenStream> {
    let shape = |(_, site): (usize, &Site)| {
        let alias = graph.alias(site.path);
        let generics = &site.generics;
        quote!(<#alias #generics>::SHAPE)
    };
    signals(graph).into_iter().map(shape).collect()
}

fn awaits(krate: &Path, name: &Ident, graph: &Graph) -> TokenStream {
    let arguments = signals(graph).into_iter().flat_map(|(_, site)| &site.generics).map(|generics| &generics.args);
    let requests = graph.requests().into_iter().map(|generics| &generics.args);
    quote!(#(impl #krate::Awaits<#arguments> for #name {})* #(impl #krate::Answers<#requests> for #name {})*)
}

/// Generates an assertion for each node that can violate a rule. Each has the span of the user's tokens, so that rustc
/// reports it separately.
pub(super) fn assertions(saga: &SagaModel, graph: &Graph, method: &str) -> Vec<TokenStream> {
    let name = assertion_name(saga);
    let checks = node_checks(saga, graph, method)
        .into_iter()
        .chain(distinct_signal_names(graph))
        .chain(label_checks(saga))
        .chain(kept_names(saga))
        .chain(untyped_states(saga, graph));
    checks.map(|check| quote!({ const #name: () = #check; })).collect()
}

/// Generates the calls of `method` on `__ORDER` that check the nodes, as one expression for each constant.
fn node_checks(saga: &SagaModel, graph: &Graph, method: &str) -> Vec<TokenStream> {
    let places = graph.nodes.iter().enumerate();
    let checked_nodes = places.filter(|(_, node)| {
        !node.at.is_empty() && !matches!(node.kind, Kind::Return(Returned::Ok) | Kind::Block | Kind::Branch(_))
    });
    // One call may have several nodes. They share a constant, whose evaluation stops at the first error.
    let mut constants: Vec<(String, Vec<TokenStream>)> = Vec::new();
    for (index, node) in checked_nodes {
        let source = node.at.to_string().replace(' ', "");
        let check = match node.kind {
            Kind::Again { .. } => check(&node.at, "turn_ends", quote!(#index)),
            _ => check(&node.at, method, quote!(#index, #source)),
        };
        let place = if saga.precise.is_some() { place_of(&node.at) } else { String::new() };
        match constants.iter_mut().find(|(known, _)| !place.is_empty() && *known == place) {
            Some((_, checks)) => checks.push(check),
            None => constants.push((place, vec![check])),
        }
    }
    let expressions = constants.into_iter().map(|(_, checks)| match &checks[..] {
        [check] => check.clone(),
        _ => quote!({ #(#checks;)* }),
    });
    expressions.collect()
}

/// Generates a check for each label, which receives the names that the label's value mentions.
fn label_checks(saga: &SagaModel) -> impl Iterator<Item = TokenStream> {
    saga.settings.labels("labels").into_iter().flatten().map(|label| {
        let value = label.value.to_token_stream();
        let names = words(value.clone());
        let inputs = saga
            .inputs
            .iter()
            .filter(|input| input.name != input.journal_name && names.contains(&input.name.to_string()));
        let names = names.iter().map(|name| name.strip_prefix("r#").unwrap_or(name));
        let names = names.chain(inputs.map(|input| input.journal_name.as_str()));
        check(&value, "label_of", quote!(&[#(#names),*]))
    })
}

/// Asserts that each `publish_state` without a type argument is the user's own step or part.
fn untyped_states(saga: &SagaModel, graph: &Graph) -> impl Iterator<Item = TokenStream> {
    let calls = graph.sites().filter(|(_, site)| graph.is_call_of(site, "publish_state"));
    calls.filter(|(node, _)| !graph.nodes[*node].at.to_string().contains('<')).map(|(node, site)| {
        let krate = &saga.krate;
        let alias = graph.alias(site.path);
        let message = crate::messages::STATE_WITHOUT_TYPE;
        let is_built_in =
            quote!(::core::matches!(<#alias as #krate::__private::Site>::NODE, #krate::definition::NodeKind::Value(_)));
        quote_spanned!(graph.nodes[node].at.span()=> ::core::assert!(!#is_built_in, "{}", #message))
    })
}

/// Asserts that each name in `keeps(..)` has an effect. An endless saga may name anything without a condition.
fn kept_names(saga: &SagaModel) -> impl Iterator<Item = TokenStream> {
    let keeps = saga.settings.keeps("keeps").into_iter().flatten();
    let paths = keeps.filter(|keep| !keep.conditions.is_empty() || !saga.graph.is_endless()).flat_map(|keep| {
        let conditions = keep.conditions.iter().map(|condition| (condition, false));
        [(&keep.step, !keep.conditions.is_empty())].into_iter().chain(conditions)
    });
    paths.map(|(path, needs_undo)| {
        let source = crate::messages::written(path);
        let name = hooks::kept_name(saga, path);
        check(&path.to_token_stream(), "kept", quote!(#name, #source, #needs_undo))
    })
}

/// Asserts that no two signal types have the same name. Different spellings can be assumed to be different types,
/// because their `Awaits` impls would otherwise conflict.
fn distinct_signal_names(graph: &Graph) -> Vec<TokenStream> {
    let (nodes, sites): (Vec<usize>, Vec<&Site>) = signals(graph).into_iter().unzip();
    let types =
        Vec::from_iter(sites.iter().flat_map(|site| &site.generics).map(|ty| crate::messages::written(&ty.args)));
    let is_distinct = |position: usize| {
        let node = nodes[position];
        let earlier = &nodes[..position];
        let (own_type, earlier_types) = (&types[position], &types[..position]);
        let arguments = quote!(#node, &[#(#earlier),*], &[#own_type, #(#earlier_types),*]);
        check(&graph.nodes[node].at, "signal_apart_from", arguments)
    };
    (1..nodes.len()).map(is_distinct).collect()
}

/// Generates a call on `__ORDER` that spans the user's first to last token, so that the error underlines them all.
fn check(at: &TokenStream, method: &str, arguments: TokenStream) -> TokenStream {
    let mut trees = at.clone().into_iter();
    let first = trees.next().map_or_else(Span::call_site, |tree| tree.span());
    let last = trees.last().map_or(first, |tree| tree.span());
    let method = Ident::new(method, first);
    let mut arguments = Group::new(Delimiter::Parenthesis, arguments);
    arguments.set_span(last);
    quote_spanned!(first=> __ORDER.#method #arguments)
}
