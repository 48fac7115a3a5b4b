//! The model of a saga or part: its parameters, result and control-flow graph.

use super::desugar::Desugarer;
use super::graph::{Graph, Kind};
use super::hoist::hoist_awaits;
use super::krate::krate;
use super::mutations::add_probes;
use super::parameters::{self, Parameter, Passed};
use super::walk::{Context, Walk};
use crate::constant::Number;
use crate::errors::Errors;
use crate::lint::Lint;
use crate::messages;
use crate::parse::{FunctionItem, Settings};
use crate::syntax::{Nodes, mentions, mentions_any, prepend};
use crate::table::Place;
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::visit_mut::VisitMut;
use syn::{Block, FnArg, Ident, Pat, Path, ReturnType, Token, Type, parse_quote, parse_quote_spanned};

pub(crate) struct SagaModel {
    pub(crate) item: FunctionItem,
    pub(crate) settings: Settings,
    pub(crate) krate: Path,
    /// The name of `cx: &mut Saga`.
    pub(crate) handle: Option<Ident>,
    pub(crate) inputs: Vec<Parameter>,
    /// `(T, E)` of the result.
    pub(crate) result: Option<(Type, Type)>,
    pub(crate) body: Option<Block>,
    pub(crate) graph: Graph,
    /// A more precise graph for the order rules, if one could be built and it differs from `graph`.
    pub(crate) precise: Option<Graph>,
    /// Whether the signature is valid, so that code to call the function can be generated.
    pub(crate) callable: bool,
    pub(crate) is_part: bool,
    /// Set for a part, after it has been checked.
    pub(crate) facts: PartFacts,
}

/// The results of checking a part that its callers need.
#[derive(Default)]
pub(crate) struct PartFacts {
    /// The longest wait whose length is a literal, in microseconds.
    pub(crate) longest_wait: u64,
}

impl SagaModel {
    pub(crate) fn new(mut item: FunctionItem, settings: Settings, errors: &mut Errors) -> SagaModel {
        let before = errors.count();
        if let Some(FnArg::Typed(first)) = item.signature.inputs.first_mut()
            && let Type::Reference(handle) = &mut *first.ty
            && handle.mutability.is_none()
            && parameters::arguments(&handle.elem, "Saga").is_some()
        {
            // Continue as if it were `&mut`, to avoid follow-up errors.
            errors.at(&*handle, messages::SAGA_WITHOUT_HANDLE);
            handle.mutability = Some(Token![mut](Span::call_site()));
        }
        let mut arguments = item.signature.inputs.iter();
        let first = arguments.next();
        let handle = first.and_then(handle);
        if handle.is_none() {
            match first {
                Some(FnArg::Receiver(receiver)) => errors.at(receiver, messages::SAGA_RECEIVER),
                Some(first) => errors.at(first, messages::SAGA_WITHOUT_HANDLE),
                None => errors.at(&item.signature.ident, messages::SAGA_WITHOUT_HANDLE),
            }
        }
        // The `self` parameter has already been reported. Skip the other parameters, or the handle would be parsed as
        // an input.
        let is_method = matches!(first, Some(FnArg::Receiver(_)));
        let inputs = if is_method { Vec::new() } else { parameters::read(arguments, errors) };
        parameters::remove_names(&mut item.signature);
        for input in &inputs {
            match input.passed {
                Passed::Evidence(_) => errors.at(&input.ty, messages::EVIDENCE_PARAMETER),
                Passed::Borrowed(_) => errors.at(&input.ty, messages::SAGA_BORROWS),
                Passed::Owned(_) => {}
            }
        }
        let krate = krate(&settings);
        let result = parameters::result_types(&item.signature, &krate, Place::Saga, errors);
        let callable = errors.count() == before;
        let mut saga = SagaModel { handle, inputs, result, callable, ..SagaModel::unread(item, settings, krate) };
        saga.read_body(errors);
        saga.callable &=
            saga.item.signature.generics.params.is_empty() && saga.item.signature.generics.where_clause.is_none();
        saga.add_after_undo(errors);
        saga
    }

    /// Builds the model of a part. Its inputs and result are not journaled, so they may have any type.
    pub(crate) fn of_part(item: FunctionItem, settings: Settings, errors: &mut Errors) -> SagaModel {
        let krate = krate(&settings);
        let signature = &item.signature;
        let handle = signature.inputs.first().and_then(handle);

        let result = match &signature.output {
            ReturnType::Type(_, ty) if handle.is_some() && signature.asyncness.is_some() => {
                let ended = |side: TokenStream| parse_quote_spanned!(ty.span()=> <#ty as #krate::__private::generated::Ended>::#side);
                let error = parameters::arguments(ty, "Result").and_then(|sides| sides.get(1).cloned());
                Some((ended(quote!(Output)), error.unwrap_or_else(|| ended(quote!(Error)))))
            }
            _ => None,
        };
        let callable = result.is_some();
        let mut part =
            SagaModel { handle, result, callable, is_part: true, ..SagaModel::unread(item, settings, krate) };
        if callable {
            part.read_body(errors);
            part.scope_since();
            part.reject_generic_calls(errors);
        } else {
            errors.at(&part.item.signature.ident, messages::PART_FORM);
        }
        part
    }

    /// Returns whether the tokens name a type or const parameter, which no constant or nested item can use.
    pub(crate) fn is_generic(&self, tokens: &impl ToTokens) -> bool {
        let generics = &self.item.signature.generics;
        let types = generics.type_params().map(|parameter| &parameter.ident);
        types
            .chain(generics.const_params().map(|parameter| &parameter.ident))
            .any(|name| mentions(tokens, &name.to_string()))
    }

    /// Reports the first signal or evidence that would make the graph of a part depend on a type parameter.
    fn reject_generic_calls(&self, errors: &mut Errors) {
        let mut nodes = Nodes::default();
        syn::visit::Visit::visit_signature(&mut nodes, &self.item.signature);
        let steps =
            nodes.types.iter().filter_map(|ty| parameters::arguments(ty, "Done")?.pop()).map(Type::into_token_stream);
        let signals =
            self.graph.sites().flat_map(|(_, site)| &site.generics).map(|generics| generics.args.to_token_stream());
        if let Some(generic) = steps.chain(signals).find(|ty| self.is_generic(ty)) {
            errors.at(generic, messages::GENERIC_CALL);
        }
    }

    /// Returns a model that knows nothing about the signature or the body yet.
    fn unread(item: FunctionItem, settings: Settings, krate: Path) -> SagaModel {
        SagaModel {
            item,
            settings,
            krate,
            handle: None,
            inputs: Vec::new(),
            result: None,
            body: None,
            graph: Graph::default(),
            precise: None,
            callable: false,
            is_part: false,
            facts: PartFacts::default(),
        }
    }

    pub(crate) fn parts(&self) -> &[Path] {
        self.settings.paths("parts").map_or(&[], Vec::as_slice)
    }

    /// Returns the name of the enum that `state = ..` asks for.
    pub(crate) fn state_type(&self) -> Option<&Ident> {
        self.settings.path("state")?.get_ident()
    }

    /// Returns the name and version of a part that declares its own `version`.
    pub(crate) fn part_version(&self) -> Option<(String, u32)> {
        if !self.is_part {
            return None;
        }
        let Number::Now(version) = self.settings.number("version")? else { return None };
        Some((self.settings.item_name(&self.item.signature.ident), version.try_into().ok()?))
    }

    /// Gives the body of a part with a `version` a context whose `since` refers to that version.
    fn scope_since(&mut self) {
        let (Some((name, _)), Some(handle)) = (self.part_version(), &self.handle) else { return };
        let context = quote!(#[allow(unused_variables)] let #handle = &mut #handle.in_versioned_part(&#name););
        self.item.body = prepend(&context, self.item.body.clone());
    }

    /// Returns the graph on which the order rules are checked.
    pub(crate) fn checked(&self) -> &Graph {
        self.precise.as_ref().unwrap_or(&self.graph)
    }

    fn read_body(&mut self, errors: &mut Errors) {
        let instrumented = mentions(self.item.body.clone(), "__tracing_attr_span");
        if instrumented {
            errors.at(&self.item.signature.ident, messages::INSTRUMENTED);
        }
        // Syntax errors in the body are left to the compiler.
        self.body = if instrumented { None } else { syn::parse2(self.item.body.clone()).ok() };
        if let (Some(body), Some(handle)) = (self.body.take(), self.handle.clone()) {
            self.walk(body, &handle, errors);
        }
        let may_have_branches = || mentions_any(self.item.body.clone(), &["join", "all", "first", "undo_on_error"]);
        let has_branches = self.graph.nodes.iter().any(|node| matches!(node.kind, Kind::Fork | Kind::Block));
        let graph_may_be_incomplete = self.body.is_none() || !errors.is_empty();
        let may_have_unseen_branches = || graph_may_be_incomplete && may_have_branches();
        if let Some((_, error)) = &self.result
            && (has_branches || may_have_unseen_branches())
        {
            let mut error = error.to_token_stream();
            if self.is_part && self.is_generic(&error) {
                let generic = syn::Error::new_spanned(&error, messages::GENERIC_BRANCH_ERROR);
                errors.placed(&generic);
                // This makes the alias a `{type error}`, for which rustc reports no follow-up errors.
                let generic = generic.to_compile_error();
                error = quote!(<[(); #generic] as ::core::iter::Iterator>::Item);
            }
            self.item.body = with_error_alias(self.item.body.clone(), &error);
        }
        self.reject_duplicates_as_successes(errors);
        self.callable &= !instrumented && self.item.signature.asyncness.is_some();
    }

    fn walk(&mut self, mut body: Block, handle: &Ident, errors: &mut Errors) {
        let parts = self.parts().to_vec();
        let name = handle.to_string();
        super::calls::disambiguate_turns(&mut body, &self.item.signature.ident);
        let was_hoisted = hoist_awaits(&mut body, &name);
        let context = Context {
            krate: &self.krate,
            signature: &self.item.signature,
            handle: &name,
            parts: &parts,
            is_part: self.is_part,
        };
        let walked = Walk::body(context, &body, errors);
        // Report the walk's findings.
        warn_of_shadowed_steps(&self.item, walked.precise.as_ref().unwrap_or(&walked.graph), errors);
        if walked.inline_errors.insert_into(&mut body, errors) || was_hoisted {
            self.item.body = body.to_token_stream();
        }
        // Rewrite a copy of the body for the compiler. The checks get the body without these rewrites.
        let unnamed_undos = walked.precise.as_ref().unwrap_or(&walked.graph).unnamed_undos(&parts);
        if walked.needs_desugaring || !unnamed_undos.is_empty() {
            let records_failures = !errors.is_allowed(Lint::HalfDone);
            let mut desugarer = Desugarer {
                krate: &self.krate,
                handle,
                parts: &parts,
                records_failures,
                unnamed_undos: &unnamed_undos,
                changed: false,
            };
            let mut desugared = body.clone();
            if walked.graph.has_races() && errors.is_empty() && !errors.is_allowed(Lint::OutlivesBranch) {
                desugarer.changed = add_probes(&mut desugared, context, handle);
            }
            desugarer.visit_block_mut(&mut desugared);
            if !unnamed_undos.is_empty() {
                let krate = &self.krate;
                let import = parse_quote!(#[allow(unused_imports)] use #krate::__private::generated::NotEvidence as _;);
                desugared.stmts.insert(0, import);
            }
            if desugarer.changed {
                self.item.body = desugared.to_token_stream();
            }
        }
        if !walked.has_syntax_error {
            self.body = Some(body);
            self.graph = walked.graph;
            self.precise = walked.precise;
        }
    }

    fn add_after_undo(&mut self, errors: &mut Errors) {
        let Some(next) = self.settings.start("after_undo") else { return };
        if self.graph.nodes.is_empty() {
            return;
        }
        if next.saga.is_ident(&self.item.signature.ident) {
            return errors.at(&next.saga, messages::AFTER_UNDO_ITSELF);
        }
        let krate = &self.krate;
        let start_detached: Path = parse_quote!(#krate::start_detached);
        for graph in std::iter::once(&mut self.graph).chain(&mut self.precise) {
            graph.add_after_undo(&start_detached, &next.saga);
        }
    }
}

/// Prepends an alias of the saga's error type to the body. The branching macros use it as the error type of a branch.
fn with_error_alias(body: TokenStream, error: &TokenStream) -> TokenStream {
    prepend(&quote!(#[allow(dead_code)] type __SagaError = #error;), body)
}

/// Returns the parameter's name if it has the form `cx: &mut Saga`.
fn handle(argument: &FnArg) -> Option<Ident> {
    let FnArg::Typed(typed) = argument else { return None };
    let Type::Reference(reference) = &*typed.ty else { return None };
    parameters::arguments(&reference.elem, "Saga").filter(|arguments| arguments.is_empty())?;
    reference.mutability?;
    if let Pat::Ident(name) = &*typed.pat { Some(name.ident.clone()) } else { None }
}

/// Warns of each awaited plain function that has the name of a step. Any other is rejected, because it is not a step.
fn warn_of_shadowed_steps(item: &FunctionItem, graph: &Graph, errors: &mut Errors) {
    let name_of = |site: &super::Site| graph.paths[site.path].get_ident();
    let calls = || graph.sites().filter(|(_, site)| !site.is_part);
    for name in crate::source::plain_functions(item, graph.paths.iter().filter_map(Path::get_ident)) {
        if let Some((node, _)) = calls().find(|(_, site)| name_of(site) == Some(name)) {
            errors.warn_of_flow(name.span(), &quote!(__ORDER.is_journaled(#node)), &messages::plain_function(name));
        }
    }
}
