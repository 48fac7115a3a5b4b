//! The model of a step: its function, environment, inputs and declared properties.

use super::companion::Companion;
use super::krate::krate;
use super::parameters::{self, Parameter};
use crate::errors::Errors;
use crate::messages;
use crate::parse::{FunctionItem, Settings};
use crate::syntax::{Nodes, placeholder_body};
use crate::table::{OF_A_WRAPPER, Place};
use proc_macro2::TokenStream;
use quote::quote;
use syn::visit_mut::{self, VisitMut};
use syn::{FnArg, Ident, Pat, Path, Type, parse_quote};

pub(crate) struct StepModel {
    pub(crate) item: FunctionItem,
    pub(crate) settings: Settings,
    pub(crate) krate: Path,
    /// The name of the context parameter, if it has one.
    pub(crate) context: Option<Ident>,
    pub(crate) environment: TokenStream,
    /// The `T` of the parameter `&mut T`, if the step is `transactional`.
    pub(crate) transaction: Option<Type>,
    pub(crate) inputs: Vec<Parameter>,
    pub(crate) undo: Option<Companion>,
    pub(crate) check: Option<Companion>,
    /// `(T, E)` of the result.
    pub(crate) result: Option<(Type, Type)>,
    /// Whether the signature is valid, so that code to call the function can be generated.
    pub(crate) callable: bool,
}

impl StepModel {
    pub(crate) fn new(mut item: FunctionItem, mut settings: Settings, errors: &mut Errors) -> StepModel {
        if settings.has("wraps") || settings.mentioned("wraps") {
            prepare_wrapper(&mut item, &mut settings, errors);
        }
        let before = errors.count();
        let krate = krate(&settings);
        if let Some(FnArg::Typed(first)) = item.signature.inputs.first_mut() {
            box_trait_objects(&mut first.ty, errors);
            if let Some(generic) = Nodes::in_type(&first.ty).types.iter().find(|ty| matches!(ty, Type::ImplTrait(_))) {
                errors.at(generic, messages::STEP_GENERIC);
            }
        }
        for input in item.signature.inputs.iter_mut().skip(1) {
            if let FnArg::Typed(input) = input {
                parameters::reject_evidence_of_non_steps(&mut input.ty, errors);
            }
        }
        let mut arguments = item.signature.inputs.iter();
        let first = arguments.next();
        let found = first.and_then(context);
        let is_missing = found.is_none();
        match first {
            _ if !is_missing => {}
            Some(FnArg::Receiver(receiver)) => errors.at(receiver, messages::RECEIVER),
            Some(first) => errors.at(first, messages::STEP_WITHOUT_CONTEXT),
            None => errors.at(&item.signature.ident, messages::STEP_WITHOUT_CONTEXT),
        }
        let (context, environment) = found.unwrap_or_else(|| (None, quote!(())));
        if matches!(first, Some(FnArg::Receiver(_))) {
            // A method's context is its second parameter.
            arguments.next();
        }
        let transaction = settings.get("transactional").and_then(|at| {
            let second = arguments.next();
            let given = second.and_then(transaction);
            match second {
                _ if given.is_some() => {}
                Some(second) => errors.at(second, messages::STEP_WITHOUT_TRANSACTION),
                None => errors.at(at, messages::STEP_WITHOUT_TRANSACTION),
            }
            given
        });
        // A misplaced context has already been reported.
        let second_transaction = |input: &&FnArg| settings.has("transactional") && self::transaction(input).is_some();
        let misplaced = |input: &&FnArg| is_missing && is_context(input) || second_transaction(input);
        let inputs = parameters::read(arguments.filter(|input| !misplaced(input)), errors);
        parameters::remove_names(&mut item.signature);
        let result = parameters::result_types(&item.signature, &krate, Place::Step, errors);
        let callable =
            errors.count() == before && item.signature.asyncness.is_some() && item.signature.generics.params.is_empty();
        // An invalid signature may have lost inputs, whose names would then be reported as unknown.
        let [undo, check] = [("compensable", "undo"), ("verifiable", "check")].map(|(group, property)| {
            if callable { Companion::read(settings.inside(group)?, property, &inputs, errors) } else { None }
        });
        StepModel { item, settings, krate, context, environment, transaction, inputs, undo, check, result, callable }
    }

    /// Returns the step in `wraps = ..`, unless that is the step itself, which the checks reject.
    pub(crate) fn wrapped(&self) -> Option<&Path> {
        self.settings.path("wraps").filter(|path| !path.is_ident(&self.item.signature.ident))
    }

    /// Returns whether the step is declared `idempotent(key)`.
    pub(crate) fn sends_its_key(&self) -> bool {
        self.settings.get_inside("idempotent", "key").is_some()
    }

    /// Returns whether the step is declared `transactional(own_connection)`.
    pub(crate) fn uses_own_connection(&self) -> bool {
        self.settings.get_inside("transactional", "own_connection").is_some()
    }

    /// Returns whether the step is declared `compensable(needs = output)`.
    pub(crate) fn needs_output(&self) -> bool {
        self.settings.get_inside("compensable", "needs").is_some()
    }

    /// Returns whether the undo may take all inputs without the output.
    pub(crate) fn undo_may_omit_output(&self) -> bool {
        let returns_unit = matches!(&self.result, Some((Type::Tuple(output), _)) if output.elems.is_empty());
        returns_unit && !self.needs_output()
    }

    /// Returns the steps in `requires(..)`, except the step itself, which the checks reject.
    pub(crate) fn requires(&self) -> Vec<&[Path]> {
        let requirements = self.settings.requirements("requires").into_iter().flatten().map(Vec::as_slice);
        requirements.filter(|steps| !steps.iter().any(|path| path.is_ident(&self.item.signature.ident))).collect()
    }
}

/// Reports and removes what a step with `wraps` cannot have. Its function gets a body that is never called.
fn prepare_wrapper(item: &mut FunctionItem, settings: &mut Settings, errors: &mut Errors) {
    let inherited = settings.retain(|name| OF_A_WRAPPER.contains(&name) || ["wraps", "allow", "crate"].contains(&name));
    inherited.iter().for_each(|property| errors.at(property, messages::inherited(property)));
    if let Some(second) = item.signature.inputs.iter().nth(1).filter(|second| transaction(second).is_some()).cloned() {
        errors.at(&second, messages::WRAPPER_WITH_A_TRANSACTION);
        item.signature.inputs = item.signature.inputs.iter().filter(|input| **input != second).cloned().collect();
    }
    if item.body.to_string() != ";" {
        errors.at(&item.body, messages::WRAPPER_WITH_A_BODY);
    }
    (item.body, item.written_body) = (placeholder_body(), placeholder_body());
    item.attributes.inner.push(parse_quote!(#[allow(unused_variables, unused_mut)]));
}

/// Reports `StepCx<dyn Gateway>`, and boxes the trait object to avoid follow-up errors.
fn box_trait_objects(context: &mut Type, errors: &mut Errors) {
    struct Boxer<'a>(&'a mut Errors);
    impl VisitMut for Boxer<'_> {
        fn visit_type_mut(&mut self, ty: &mut Type) {
            match ty {
                Type::TraitObject(_) => {
                    self.0.at(&*ty, messages::ENVIRONMENT_WITHOUT_A_SIZE);
                    *ty = parse_quote!(::std::boxed::Box<#ty>);
                }

                Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident != "StepCx") => {}
                _ => visit_mut::visit_type_mut(self, ty),
            }
        }
    }
    Boxer(errors).visit_type_mut(context);
}

fn is_context(argument: &FnArg) -> bool {
    matches!(argument, FnArg::Typed(typed) if matches!(&*typed.ty, Type::Reference(reference)
        if parameters::arguments(&reference.elem, "StepCx").is_some()))
}

/// Returns the `PgTransaction` of `tx: &mut PgTransaction`.
fn transaction(argument: &FnArg) -> Option<Type> {
    let FnArg::Typed(typed) = argument else { return None };
    let (Type::Reference(reference), Pat::Ident(_) | Pat::Wild(_)) = (&*typed.ty, &*typed.pat) else { return None };
    reference.mutability?;
    Some((*reference.elem).clone())
}

/// Returns the name and the environment type of `cx: &StepCx<E>`.
fn context(argument: &FnArg) -> Option<(Option<Ident>, TokenStream)> {
    let FnArg::Typed(typed) = argument else { return None };
    let Type::Reference(reference) = &*typed.ty else { return None };
    let mut arguments = parameters::arguments(&reference.elem, "StepCx")?;
    if reference.mutability.is_some() || arguments.len() > 1 {
        return None;
    }
    let environment = arguments.pop().map_or_else(|| quote!(()), |ty| quote!(#ty));
    match &*typed.pat {
        Pat::Ident(name) => Some((Some(name.ident.clone()), environment)),
        Pat::Wild(_) => Some((None, environment)),
        _ => None,
    }
}
