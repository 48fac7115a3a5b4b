//! The parameters and the result of a step or a saga: how each input is passed, journaled and read back.

use super::conditional;
use crate::errors::Errors;
use crate::messages;
use crate::source;
use crate::table::Place;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{FnArg, GenericArgument, Ident, Pat, PathArguments, ReturnType, Type};

/// One input.
pub(crate) struct Parameter {
    pub(crate) name: Ident,
    /// As the user wrote it.
    pub(crate) ty: Type,
    pub(crate) passed: Passed,
}

/// How an input is passed.
pub(crate) enum Passed {
    /// By value.
    Owned(Type),
    /// By reference.
    Borrowed(Borrowed),
    /// As evidence of a step.
    Evidence(Evidence),
}

/// What is behind a reference.
pub(crate) enum Borrowed {
    /// `&str`.
    Text,
    /// `&[T]`, of this `T`.
    Items(Type),
    /// `&T`.
    Whole(Type),
}

/// What evidence is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// `&Done<S>`.
    Needed,
    /// `Done<S>`.
    Consumed,
}

/// `saga_core` has a method for each number of inputs up to this one.
pub(super) const MOST_INPUTS: usize = 12;

/// Reads all inputs of a function: what stands behind its context or its handle.
pub(super) fn read<'a>(arguments: impl Iterator<Item = &'a FnArg>, errors: &mut Errors) -> Vec<Parameter> {
    let inputs: Vec<Parameter> = arguments.filter_map(|argument| Parameter::read(argument, errors)).collect();
    if let Some(input) = inputs.get(MOST_INPUTS) {
        errors.at(&input.name, messages::too_many_inputs(MOST_INPUTS));
    }
    inputs
}

impl Parameter {
    /// Reads a parameter; `None` if it cannot be an input, which has been reported.
    fn read(argument: &FnArg, errors: &mut Errors) -> Option<Parameter> {
        let FnArg::Typed(typed) = argument else {
            errors.at(argument, messages::RECEIVER);
            return None;
        };
        if let Some(condition) = conditional::cfg(&typed.attrs) {
            errors.at(condition, messages::CONDITIONAL_INPUT);
            return None;
        }
        let Pat::Ident(name) = &*typed.pat else {
            errors.at(&typed.pat, messages::PATTERN_PARAMETER);
            return None;
        };
        if name.subpat.is_some() || name.by_ref.is_some() {
            errors.at(&typed.pat, messages::PATTERN_PARAMETER);
            return None;
        }
        let passed = passed(&typed.ty, errors)?;
        Some(Parameter { name: name.ident.clone(), ty: (*typed.ty).clone(), passed })
    }
}

fn passed(ty: &Type, errors: &mut Errors) -> Option<Passed> {
    if arguments(without_reference(ty), "StepCx").is_some() {
        errors.at(ty, messages::SECOND_CONTEXT);
        return None;
    }
    if !is_evidence(without_reference(ty)) && has_evidence_inside(ty) {
        let inside = arguments(ty, "Option").map_or(messages::EVIDENCE_INSIDE, |_| messages::EVIDENCE_PERHAPS);
        errors.at(ty, inside);
        return None;
    }
    match ty {
        Type::Reference(reference) => {
            if reference.mutability.is_some() {
                let is_transaction = matches!(&*reference.elem, Type::Path(path) if path.path.segments.last()
                    .is_some_and(|last| last.ident.to_string().ends_with("Transaction")));
                errors.at(ty, if is_transaction { messages::NOT_TRANSACTIONAL } else { messages::MUTABLE_INPUT });
                return None;
            }
            if is_evidence(&reference.elem) {
                return Some(Passed::Evidence(Evidence::Needed));
            }
            if borrows(&reference.elem) {
                errors.at(ty, messages::BORROWING_INPUT);
                return None;
            }
            if let Some(owner) = owner_of(&reference.elem) {
                errors.at(ty, messages::borrowed_without_an_owner(ty, owner));
                return None;
            }
            Some(Passed::Borrowed(match &*reference.elem {
                Type::Slice(slice) => Borrowed::Items((*slice.elem).clone()),
                Type::Path(path) if path.path.is_ident("str") => Borrowed::Text,
                other => Borrowed::Whole(other.clone()),
            }))
        }
        _ if borrows(ty) => {
            errors.at(ty, messages::BORROWING_INPUT);
            None
        }
        _ if is_evidence(ty) => Some(Passed::Evidence(Evidence::Consumed)),
        _ => Some(Passed::Owned(ty.clone())),
    }
}

/// What owns one of std's borrowed types: only that can be read back.
fn owner_of(ty: &Type) -> Option<&'static str> {
    let owners = [("Path", "PathBuf"), ("OsStr", "OsString"), ("CStr", "CString")];
    owners.into_iter().find(|(borrowed, _)| arguments(ty, borrowed).is_some()).map(|(_, owner)| owner)
}

/// Whether this is `Done<S>`.
fn is_evidence(ty: &Type) -> bool {
    arguments(ty, "Done").is_some_and(|arguments| arguments.len() == 1)
}

fn without_reference(ty: &Type) -> &Type {
    match ty {
        Type::Reference(reference) => &reference.elem,
        _ => ty,
    }
}

/// Whether a type such as `Vec<Done<reserve>>` holds the evidence of a step.
fn has_evidence_inside(ty: &Type) -> bool {
    !evidence_in(ty).is_empty()
}

/// The steps whose evidence a type holds. A step has a function's name.
pub(crate) fn evidence_in(ty: &Type) -> Vec<syn::Path> {
    struct Finder(Vec<syn::Path>);
    impl Visit<'_> for Finder {
        fn visit_type(&mut self, ty: &Type) {
            if let Some(Type::Path(step)) = arguments(ty, "Done").unwrap_or_default().pop()
                && let Some(last) = step.path.segments.last()
                && last.arguments.is_none()
                && last.ident.to_string().starts_with(char::is_lowercase)
                && !is_primitive(&last.ident)
            {
                self.0.push(step.path);
            }
            visit::visit_type(self, ty);
        }
    }
    let mut finder = Finder(Vec::new());
    finder.visit_type(ty);
    finder.0
}

/// `Done<RoomHold>` is a mistake, and goes on as the data in it: nothing else is reported of it.
pub(super) fn without_evidence_of_types(ty: &mut Type, errors: &mut Errors) {
    match ty {
        Type::Reference(reference) => without_evidence_of_types(&mut reference.elem, errors),
        _ => {
            if let Some([output]) = arguments(ty, "Done").as_deref()
                && names_a_type(output)
            {
                errors.at(output, messages::evidence_of_a_type(output));
                *ty = output.clone();
            } else if let Some([Type::Path(saga)]) = arguments(ty, "Done").as_deref()
                && let Some(output) = saga.path.get_ident().and_then(output_of_a_saga)
            {
                errors.at(saga, messages::evidence_of_a_child(&output));
                *ty = output;
            }
        }
    }
}

/// What a saga gives that stands in the same file.
fn output_of_a_saga(name: &Ident) -> Option<Type> {
    let saga = source::around(name)?.function(name, "&mut Saga")?;
    let ReturnType::Type(_, result) = &saga.sig.output else { return None };
    arguments(result, "Result")?.into_iter().next()
}

/// Whether this is a type, by its name: a step has a function's.
fn names_a_type(ty: &Type) -> bool {
    match ty {
        Type::Path(path) => path
            .path
            .segments
            .last()
            .is_some_and(|last| last.ident.to_string().starts_with(char::is_uppercase) || is_primitive(&last.ident)),
        _ => true,
    }
}

fn is_primitive(name: &Ident) -> bool {
    const NAMES: [&str; 17] = [
        "bool", "char", "f32", "f64", "i128", "i16", "i32", "i64", "i8", "isize", "str", "u128", "u16", "u32", "u64",
        "u8", "usize",
    ];
    NAMES.iter().any(|primitive| name == primitive)
}

/// Whether an error has no type that could be read back: `Box<dyn Error>`, `anyhow::Error` and their like.
fn has_no_type(error: &Type) -> bool {
    let Type::Path(path) = error else { return false };
    let names: Vec<String> = path.path.segments.iter().map(|segment| segment.ident.to_string()).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let boxed = arguments(error, "Box").is_some_and(|inner| matches!(inner.as_slice(), [Type::TraitObject(_)]));
    boxed || matches!(names.as_slice(), ["anyhow", "Error"] | ["eyre" | "color_eyre", "Report" | "Result"])
}

/// Whether a type is the `Error` or `Result` of anyhow or eyre, by its path or by an import beside this function.
fn is_of_anyhow(ty: &Type, name: &str, function: &Ident) -> bool {
    const CRATES: [&str; 3] = ["anyhow", "eyre", "color_eyre"];
    let Type::Path(syn::TypePath { path, .. }) = ty else { return false };
    let is_of_one = |first: &str| CRATES.contains(&first);
    arguments(ty, name).is_some()
        && match path.segments.first() {
            Some(first) if path.segments.len() > 1 => is_of_one(&first.ident.to_string()),
            _ => source::imported_from(function, name, &CRATES),
        }
}

/// The type arguments of a path that ends in `name`.
pub(crate) fn arguments(ty: &Type, name: &str) -> Option<Vec<Type>> {
    let Type::Path(path) = ty else { return None };
    let last = path.path.segments.last().filter(|last| last.ident == name)?;
    match &last.arguments {
        PathArguments::None => Some(Vec::new()),
        PathArguments::AngleBracketed(list) => Some(
            list.args
                .iter()
                .filter_map(|argument| match argument {
                    GenericArgument::Type(ty) => Some(ty.clone()),
                    _ => None,
                })
                .collect(),
        ),
        PathArguments::Parenthesized(_) => None,
    }
}

/// Whether a type holds a reference, a lifetime or an `impl Trait`: none of these can be read back from a journal.
fn borrows(ty: &Type) -> bool {
    struct Finder(bool);
    impl Visit<'_> for Finder {
        fn visit_type_reference(&mut self, _: &syn::TypeReference) {
            self.0 = true;
        }
        fn visit_lifetime(&mut self, lifetime: &syn::Lifetime) {
            self.0 |= lifetime.ident != "static";
        }
        fn visit_type_impl_trait(&mut self, _: &syn::TypeImplTrait) {
            self.0 = true;
        }
        fn visit_type_fn_ptr(&mut self, _: &syn::TypeFnPtr) {}
        fn visit_type(&mut self, ty: &Type) {
            visit::visit_type(self, ty);
        }
    }
    let mut finder = Finder(false);
    finder.visit_type(ty);
    finder.0
}

/// `(T, E)` of the result of a step or a saga. Reports what cannot be one.
pub(super) fn ending(
    signature: &syn::Signature,
    krate: &syn::Path,
    place: Place,
    errors: &mut Errors,
) -> Option<(Type, Type)> {
    let (missing, no_type) = match place {
        Place::Saga => (messages::SAGA_RESULT, messages::SAGA_ERROR_WITHOUT_A_TYPE),
        _ => (messages::STEP_RESULT, messages::STEP_ERROR_WITHOUT_A_TYPE),
    };
    let Some((output, error)) = result(&signature.output, krate) else {
        match &signature.output {
            ReturnType::Default => errors.at(&signature.ident, missing),
            ReturnType::Type(_, ty) => errors.at(ty, missing),
        }
        return None;
    };
    if has_no_type(&error) || is_of_anyhow(&error, "Error", &signature.ident) {
        errors.at(&error, no_type);
    } else if let ReturnType::Type(_, ty) = &signature.output
        && arguments(ty, "Result").is_some_and(|sides| sides.len() == 1)
        && is_of_anyhow(ty, "Result", &signature.ident)
    {
        errors.at(ty, no_type);
    }
    if let Some([inner]) = arguments(&error, "StepError").as_deref()
        && place == Place::Step
    {
        errors.at(&error, messages::step_error_of_a_step(inner));
    }
    if has_evidence_inside(&output) {
        errors.at(&output, messages::EVIDENCE_IN_AN_OUTPUT);
    } else if let Type::Reference(borrowed) = &output {
        errors.at(&output, messages::borrowed_output(&borrowed.elem));
    }
    Some((output, error))
}

/// `(T, E)` of `-> Result<T, E>`. Of an alias, such as `-> Result<T>` or `-> AppResult<T>`, only the compiler knows them.
fn result(output: &ReturnType, krate: &syn::Path) -> Option<(Type, Type)> {
    let ReturnType::Type(_, ty) = output else { return None };
    if let Some([output, error]) = arguments(ty, "Result").as_deref() {
        return Some((output.clone(), error.clone()));
    }
    let part = |name: &str| {
        let name = Ident::new(name, ty.span());
        let krate = super::krate::krate_span(krate, ty.span());
        syn::parse_quote_spanned!(ty.span()=> <#ty as #krate::__private::generated::Ended>::#name)
    };
    may_be_a_result(ty).then(|| (part("Output"), part("Error")))
}

/// Whether a type's name may stand for a `Result`: it says so, or it is no generic type of std.
fn may_be_a_result(ty: &Type) -> bool {
    const OTHERS: [&str; 12] =
        ["Arc", "BTreeMap", "BTreeSet", "Box", "Cow", "Done", "HashMap", "HashSet", "Option", "Rc", "Vec", "VecDeque"];
    let Type::Path(path) = ty else { return false };
    path.path.segments.last().is_some_and(|last| {
        last.ident.to_string().ends_with("Result")
            || matches!(last.arguments, PathArguments::AngleBracketed(_))
                && !OTHERS.iter().any(|other| last.ident == other)
    })
}
