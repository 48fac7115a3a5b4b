//! Parses the parameters and the return type of a step or saga.

use super::conditional;
use crate::errors::Errors;
use crate::messages;
use crate::source;
use crate::syntax::{Nodes, is_capitalized, is_one_of, mentions, type_ident};
use crate::table::Place;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Error, FnArg, GenericArgument, Ident, Pat, PatIdent, PathArguments, ReturnType, Type};

/// A journaled input of a step or saga.
pub(crate) struct Parameter {
    pub(crate) name: Ident,
    /// The value of `#[name = ".."]`, or else the parameter's name without any `r#`.
    pub(crate) journal_name: String,
    /// The type as written, including any `&`.
    pub(crate) ty: Type,
    pub(crate) passed: Passed,
}

pub(crate) enum Passed {
    Owned(Type),
    Borrowed(Borrowed),
    Evidence(Evidence),
}

/// The referent of a borrowed input.
pub(crate) enum Borrowed {
    /// `&str`.
    Text,
    /// `&[T]`. Holds `T`.
    Items(Type),
    /// `&T`.
    Whole(Type),
}

/// How a step uses evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// `&Done<S>`.
    Needed,
    /// `Done<S>`.
    Consumed,
}

/// The library has a method for each number of inputs up to this limit.
pub(super) const MAX_INPUTS: usize = 12;

/// Parses a function's inputs: the parameters after its context or saga handle.
pub(super) fn read<'a>(arguments: impl Iterator<Item = &'a FnArg>, errors: &mut Errors) -> Vec<Parameter> {
    let read = |argument| Parameter::read(argument).map_err(|error| errors.push(error)).ok();
    let inputs: Vec<Parameter> = arguments.filter_map(read).collect();
    for (index, input) in inputs.iter().enumerate() {
        if inputs[..index].iter().any(|other| other.journal_name == input.journal_name) {
            errors.at(&input.name, messages::inputs_of_one_name(&input.journal_name));
        }
    }
    if let Some(input) = inputs.get(MAX_INPUTS) {
        errors.at(&input.name, messages::too_many_inputs(MAX_INPUTS));
    }
    inputs
}

/// Removes each `#[name = ".."]` of an input, which the compiler does not know.
pub(super) fn remove_names(signature: &mut syn::Signature) {
    for input in signature.inputs.iter_mut().skip(1) {
        if let FnArg::Typed(input) = input {
            input.attrs.retain(|attribute| !attribute.path().is_ident("name"));
        }
    }
}

/// Returns the value of `#[name = ".."]`. It is written into JSON unescaped, so it must look like an identifier.
fn declared_name(attributes: &[syn::Attribute]) -> syn::Result<Option<String>> {
    let mut declared = None;
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("name")) {
        let value = attribute.meta.require_name_value().map(|pair| quote::ToTokens::to_token_stream(&pair.value));
        let name = value.and_then(syn::parse2::<syn::LitStr>).map(|name| name.value()).unwrap_or_default();
        let is_valid = name.starts_with(|first: char| !first.is_numeric())
            && name.chars().all(|character| character.is_alphanumeric() || character == '_');
        if !is_valid || declared.replace(name).is_some() {
            return Err(Error::new_spanned(attribute, messages::INPUT_NAME_FORM));
        }
    }
    Ok(declared)
}

impl Parameter {
    fn read(argument: &FnArg) -> syn::Result<Parameter> {
        let FnArg::Typed(typed) = argument else { return Err(Error::new_spanned(argument, messages::RECEIVER)) };
        if let Some(condition) = conditional::cfg(&typed.attrs) {
            return Err(Error::new_spanned(condition, messages::CONDITIONAL_INPUT));
        }
        let Pat::Ident(PatIdent { ident, subpat: None, by_ref: None, .. }) = &*typed.pat else {
            return Err(Error::new_spanned(&typed.pat, messages::PATTERN_PARAMETER));
        };
        let journal_name = declared_name(&typed.attrs)?.unwrap_or_else(|| syn::ext::IdentExt::unraw(ident).to_string());
        Ok(Parameter { name: ident.clone(), journal_name, ty: (*typed.ty).clone(), passed: passed(&typed.ty)? })
    }
}

fn passed(ty: &Type) -> syn::Result<Passed> {
    let reject = |message: &str| Err(Error::new_spanned(ty, message));
    if arguments(without_reference(ty), "StepCx").is_some() {
        return reject(messages::SECOND_CONTEXT);
    }
    if !is_evidence(without_reference(ty)) && has_evidence_inside(ty) {
        return reject(arguments(ty, "Option").map_or(messages::EVIDENCE_INSIDE, |_| messages::EVIDENCE_PERHAPS));
    }
    match ty {
        Type::Reference(reference) if reference.mutability.is_some() => {
            let is_transaction =
                type_ident(&reference.elem).is_some_and(|name| name.to_string().ends_with("Transaction"));
            reject(if is_transaction { messages::NOT_TRANSACTIONAL } else { messages::MUTABLE_INPUT })
        }
        Type::Reference(reference) => match &*reference.elem {
            referent if is_evidence(referent) => Ok(Passed::Evidence(Evidence::Needed)),
            referent if borrows(referent) => reject(messages::BORROWING_INPUT),
            referent if let Some(owner) = owned_type_of(referent) => {
                reject(&messages::borrowed_without_an_owner(ty, owner))
            }
            Type::Slice(slice) => Ok(Passed::Borrowed(Borrowed::Items((*slice.elem).clone()))),
            Type::Path(path) if path.path.is_ident("str") => Ok(Passed::Borrowed(Borrowed::Text)),
            referent => Ok(Passed::Borrowed(Borrowed::Whole(referent.clone()))),
        },
        _ if borrows(ty) => reject(messages::BORROWING_INPUT),
        _ if is_evidence(ty) => Ok(Passed::Evidence(Evidence::Consumed)),
        _ => Ok(Passed::Owned(ty.clone())),
    }
}

/// Returns the owned counterpart of an unsized std type. Only the owned type can be deserialized.
fn owned_type_of(ty: &Type) -> Option<&'static str> {
    let owners = [("Path", "PathBuf"), ("OsStr", "OsString"), ("CStr", "CString")];
    owners.into_iter().find(|(borrowed, _)| arguments(ty, borrowed).is_some()).map(|(_, owner)| owner)
}

/// Returns whether the type is `Done<S>`.
fn is_evidence(ty: &Type) -> bool {
    arguments(ty, "Done").is_some_and(|arguments| arguments.len() == 1)
}

fn without_reference(ty: &Type) -> &Type {
    match ty {
        Type::Reference(reference) => &reference.elem,
        _ => ty,
    }
}

/// Returns whether the type contains evidence, as `Vec<Done<reserve>>` does.
fn has_evidence_inside(ty: &Type) -> bool {
    !evidence_in(ty).is_empty()
}

/// Returns the steps whose evidence the type contains. Steps are recognized by their lower-case names.
pub(crate) fn evidence_in(ty: &Type) -> Vec<syn::Path> {
    let step = |ty| {
        let Type::Path(step) = arguments(ty, "Done")?.pop()? else { return None };
        let last = step.path.segments.last()?;
        let is_a_function = last.ident.to_string().starts_with(char::is_lowercase) && !is_primitive(&last.ident);
        if last.arguments.is_none() && is_a_function { Some(step.path) } else { None }
    };
    Nodes::in_type(ty).types.into_iter().filter_map(step).collect()
}

/// Reports `Done<T>` if `T` is an ordinary type or a saga instead of a step. To avoid follow-up errors, replaces
/// `Done<T>` with that type or with the saga's output type.
pub(super) fn reject_evidence_of_non_steps(ty: &mut Type, errors: &mut Errors) {
    if let Type::Reference(reference) = ty {
        reject_evidence_of_non_steps(&mut reference.elem, errors);
    } else if let Some([output]) = arguments(ty, "Done").as_deref()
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

/// Returns the output type of a saga that is declared in the same file.
fn output_of_a_saga(name: &Ident) -> Option<Type> {
    let saga = source::around(name)?.function(name, "&mut Saga")?;
    let ReturnType::Type(_, result) = &saga.sig.output else { return None };
    arguments(result, "Result")?.into_iter().next()
}

/// Returns whether this looks like an ordinary type, not like the lower-case name of a step.
fn names_a_type(ty: &Type) -> bool {
    type_ident(ty).is_none_or(|name| is_capitalized(name) || is_primitive(name))
}

fn is_primitive(name: &Ident) -> bool {
    const NAMES: [&str; 17] = [
        "bool", "char", "f32", "f64", "i128", "i16", "i32", "i64", "i8", "isize", "str", "u128", "u16", "u32", "u64",
        "u8", "usize",
    ];
    is_one_of(name, &NAMES)
}

/// Returns whether the error is type-erased, like `Box<dyn Error>` or `anyhow::Error`, and so cannot be deserialized.
fn is_type_erased(error: &Type) -> bool {
    let Type::Path(path) = error else { return false };
    let names: Vec<String> = path.path.segments.iter().map(|segment| segment.ident.to_string()).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let boxed = arguments(error, "Box").is_some_and(|inner| matches!(inner.as_slice(), [Type::TraitObject(_)]));
    boxed || matches!(names.as_slice(), ["anyhow", "Error"] | ["eyre" | "color_eyre", "Report" | "Result"])
}

/// Returns whether the type is like `Box<dyn Error>`, without `+ Send + Sync`.
fn is_boxed_without_send_or_sync(error: &Type) -> bool {
    let Some(Type::TraitObject(object)) = arguments(error, "Box").and_then(|mut inner| inner.pop()) else {
        return false;
    };
    !mentions(&object, "Send") || !mentions(&object, "Sync")
}

/// Returns whether the type is the `Error` or `Result` of anyhow or eyre. It is recognized by its path, or by the
/// imports of the module that contains `function`.
fn is_from_anyhow(ty: &Type, name: &str, function: &Ident) -> bool {
    const CRATES: [&str; 3] = ["anyhow", "eyre", "color_eyre"];
    let Type::Path(syn::TypePath { path, .. }) = ty else { return false };
    arguments(ty, name).is_some()
        && match path.segments.first() {
            Some(first) if path.segments.len() > 1 => is_one_of(&first.ident, &CRATES),
            _ => source::imported_from(function, name, &CRATES),
        }
}

/// Returns the type arguments if the type is a path that ends in `name`.
pub(crate) fn arguments(ty: &Type, name: &str) -> Option<Vec<Type>> {
    let Type::Path(path) = ty else { return None };
    let last = path.path.segments.last().filter(|last| last.ident == name)?;
    let as_type = |argument: &_| if let GenericArgument::Type(ty) = argument { Some(ty.clone()) } else { None };
    match &last.arguments {
        PathArguments::None => Some(Vec::new()),
        PathArguments::AngleBracketed(list) => Some(list.args.iter().filter_map(as_type).collect()),
        PathArguments::Parenthesized(_) => None,
    }
}

/// Returns whether the type contains a reference, a lifetime or an `impl Trait`. None can be read back from a journal.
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
    }
    let mut finder = Finder(false);
    finder.visit_type(ty);
    finder.0
}

/// Returns the output and error types of a step or saga, and reports those that are not allowed.
pub(super) fn result_types(
    signature: &syn::Signature,
    krate: &syn::Path,
    place: Place,
    errors: &mut Errors,
) -> Option<(Type, Type)> {
    let missing = if place == Place::Saga { messages::SAGA_RESULT } else { messages::STEP_RESULT };
    let Some((output, error)) = result(&signature.output, krate) else {
        match &signature.output {
            ReturnType::Default => errors.at(&signature.ident, missing),
            ReturnType::Type(_, ty) => errors.at(ty, missing),
        }
        return None;
    };
    if place != Place::Saga {
        if is_boxed_without_send_or_sync(&error) {
            errors.at(&error, messages::STEP_ERROR_NOT_THREAD_SAFE);
        }
    } else if is_type_erased(&error) || is_from_anyhow(&error, "Error", &signature.ident) {
        errors.at(&error, messages::SAGA_ERROR_WITHOUT_A_TYPE);
    } else if let ReturnType::Type(_, ty) = &signature.output
        && arguments(ty, "Result").is_some_and(|types| types.len() == 1)
        && is_from_anyhow(ty, "Result", &signature.ident)
    {
        errors.at(ty, messages::SAGA_ERROR_WITHOUT_A_TYPE);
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

/// Returns `(T, E)` for `-> Result<T, E>`. For an alias such as `AppResult<T>`, returns projections that the compiler
/// resolves.
fn result(output: &ReturnType, krate: &syn::Path) -> Option<(Type, Type)> {
    let ReturnType::Type(_, ty) = output else { return None };
    if let Some([output, error]) = arguments(ty, "Result").as_deref() {
        return Some((output.clone(), error.clone()));
    }
    if !may_be_a_result(ty) {
        return None;
    }
    let part = |name: &str| {
        let name = Ident::new(name, ty.span());
        let krate = super::krate::krate_span(krate, ty.span());
        syn::parse_quote_spanned!(ty.span()=> <#ty as #krate::__private::generated::Ended>::#name)
    };
    Some((part("Output"), part("Error")))
}

/// Returns whether the type may be an alias of `Result`. rustc checks those that may, but with several errors.
fn may_be_a_result(ty: &Type) -> bool {
    const OTHERS: &[&str] = &[
        "Arc", "BTreeMap", "BTreeSet", "Box", "Cow", "Done", "HashMap", "HashSet", "Option", "Rc", "String", "Vec",
        "VecDeque",
    ];
    let is_own = matches!(ty, Type::Path(own) if own.path.get_ident().is_some_and(source::declares_type));
    !is_own && type_ident(ty).is_some_and(|name| !is_primitive(name) && !is_one_of(name, OTHERS))
}
