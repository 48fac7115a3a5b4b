//! Computes the keys that `#[derive(Serialize)]` writes for a type, from its fields and `#[serde(..)]` attributes.

use super::Source;
use proc_macro2::TokenTree;
use std::collections::{BTreeMap, BTreeSet};
use syn::ext::IdentExt;
use syn::visit::Visit;
use syn::{Attribute, Fields};

/// A type that derives `Serialize`.
pub(super) struct Derived {
    pub(super) name: String,
    pub(super) is_public: bool,
    is_private: bool,
    /// The names of fields, tags and variants. A variant's field is `variant.field`.
    keys: BTreeSet<String>,
    /// The types whose keys are written among this type's own, each with the prefix for those keys.
    flattened: Vec<(String, String)>,
    /// The types in the fields that are written.
    contained: BTreeSet<String>,
}

impl Derived {
    pub(super) fn of_struct(item: &syn::ItemStruct) -> Option<Derived> {
        let mut derived = Derived::new(&item.ident, &item.vis, &item.attrs)?;
        derived.add_fields("", &item.fields, &serde_options(&item.attrs));
        Some(derived)
    }

    pub(super) fn of_enum(item: &syn::ItemEnum) -> Option<Derived> {
        let mut derived = Derived::new(&item.ident, &item.vis, &item.attrs)?;
        let container = serde_options(&item.attrs);
        for variant in &item.variants {
            let options = serde_options(&variant.attrs);
            let Some(name) = written_name(&variant.ident, &options, &container) else { continue };
            if container.contains_key("untagged") || options.contains_key("untagged") {
                derived.add_fields("", &variant.fields, &options);
            } else {
                derived.add_fields(&format!("{name}."), &variant.fields, &options);
                derived.keys.insert(name);
            }
        }
        Some(derived)
    }

    /// Returns `None` if the type does not derive `Serialize`.
    fn new(name: &syn::Ident, visibility: &syn::Visibility, attributes: &[Attribute]) -> Option<Derived> {
        let is_serialize = |token: TokenTree| matches!(token, TokenTree::Ident(name) if name == "Serialize");
        let options = serde_options(attributes);
        arguments(attributes, "derive").any(is_serialize).then(|| Derived {
            name: name.to_string(),
            is_public: matches!(visibility, syn::Visibility::Public(_)),
            is_private: matches!(visibility, syn::Visibility::Inherited),
            keys: ["tag", "content"].iter().filter_map(|option| options.get(*option).cloned()).collect(),
            flattened: Vec::new(),
            contained: BTreeSet::new(),
        })
    }

    fn add_fields(&mut self, prefix: &str, fields: &Fields, container: &Options) {
        for field in fields {
            let options = serde_options(&field.attrs);
            if is_skipped(&options) {
                continue;
            }
            let mut types = TypeNames::default();
            types.visit_type(&field.ty);
            let is_inlined = options.contains_key("flatten") || container.contains_key("transparent");
            match field.ident.as_ref().and_then(|name| written_name(name, &options, container)) {
                Some(name) if !is_inlined => self.keys.extend([format!("{prefix}{name}")]),
                _ => self.flattened.extend(types.0.iter().map(|name| (prefix.to_owned(), name.clone()))),
            }
            self.contained.extend(types.0);
        }
    }
}

/// Returns the roots, and all types that they contain.
pub(super) fn reachable(sources: &[Source], is_root: impl Fn(&Source, &Derived) -> bool) -> Vec<(&Source, &Derived)> {
    let mut found = Vec::from_iter(all(sources).filter(|(source, derived)| is_root(source, derived)));
    let mut next = 0;
    while let Some(&(source, derived)) = found.get(next) {
        for inner in derived.contained.iter().filter_map(|name| resolve(sources, source, name)) {
            if !found.iter().any(|known| std::ptr::eq(known.1, inner.1)) {
                found.push(inner);
            }
        }
        next += 1;
    }
    found
}

/// Returns the keys of a type, including those of its flattened fields.
pub(super) fn keys(sources: &[Source], source: &Source, derived: &Derived) -> BTreeSet<String> {
    keys_within(sources, source, derived, &[])
}

/// `outer` holds the types that are being flattened, so that a recursive type ends.
fn keys_within(sources: &[Source], source: &Source, derived: &Derived, outer: &[&str]) -> BTreeSet<String> {
    let mut keys = derived.keys.clone();
    let outer = [outer, &[derived.name.as_str()]].concat();
    for (prefix, name) in derived.flattened.iter().filter(|(_, name)| !outer.contains(&name.as_str())) {
        if let Some((source, inner)) = resolve(sources, source, name) {
            keys.extend(keys_within(sources, source, inner, &outer).iter().map(|key| format!("{prefix}{key}")));
        }
    }
    keys
}

fn all(sources: &[Source]) -> impl Iterator<Item = (&Source, &Derived)> {
    sources.iter().flat_map(|source| source.types.iter().map(move |derived| (source, derived)))
}

/// Finds the nearest type of this name: in the same file, in the same crate, or a public one.
fn resolve<'a>(sources: &'a [Source], user: &Source, name: &str) -> Option<(&'a Source, &'a Derived)> {
    let is_visible = |source: &Source, derived: &Derived| {
        let is_shared_in_crate = !derived.is_private && source.krate == user.krate;
        std::ptr::eq(source, user) || is_shared_in_crate || derived.is_public
    };
    let candidates = all(sources).filter(|(source, derived)| derived.name == name && is_visible(source, derived));
    candidates.min_by_key(|(source, it)| (!std::ptr::eq(*source, user), source.krate != user.krate, !it.is_public))
}

/// The names in a type: `Option` and `Status` for `Option<Status>`.
#[derive(Default)]
struct TypeNames(Vec<String>);

impl Visit<'_> for TypeNames {
    fn visit_ident(&mut self, name: &syn::Ident) {
        self.0.push(name.to_string());
    }
}

/// The options of `#[serde(..)]` attributes. An option without a value has an empty one.
type Options = BTreeMap<String, String>;

fn arguments(attributes: &[Attribute], name: &str) -> impl Iterator<Item = TokenTree> {
    let named = attributes.iter().filter(move |attribute| attribute.path().is_ident(name));
    named.filter_map(|attribute| attribute.meta.require_list().ok()).flat_map(|list| list.tokens.clone())
}

fn serde_options(attributes: &[Attribute]) -> Options {
    let (mut options, mut name) = (Options::new(), String::new());
    for token in arguments(attributes, "serde") {
        let value = match token {
            TokenTree::Ident(option) => {
                name = option.to_string();
                String::new()
            }
            TokenTree::Literal(value) => value.to_string().trim_matches('"').to_owned(),
            // A form such as `rename(serialize = "..")` is kept as text, so that it shows as a changed key.
            TokenTree::Group(value) => value.to_string().replace(' ', ""),
            TokenTree::Punct(_) => continue,
        };
        options.insert(name.clone(), value);
    }
    options
}

fn is_skipped(options: &Options) -> bool {
    options.contains_key("skip") || options.contains_key("skip_serializing")
}

/// Returns the name under which a field or variant is written, or `None` if it is skipped.
fn written_name(name: &syn::Ident, options: &Options, container: &Options) -> Option<String> {
    if is_skipped(options) {
        return None;
    }
    let name = name.unraw().to_string();
    Some(match (options.get("rename"), container.get("rename_all").map(String::as_str)) {
        (Some(renamed), _) => renamed.clone(),
        (None, None) => name,
        (None, Some("snake_case")) => snake_case(&name),
        (None, Some("camelCase")) => camel_case(&name),
        // No output uses another rule. One that starts to shows as changed keys.
        (None, Some(rule)) => format!("{rule}({name})"),
    })
}

fn snake_case(name: &str) -> String {
    let mut text = String::new();
    for character in name.chars() {
        if character.is_uppercase() && !text.is_empty() {
            text.push('_');
        }
        text.push(character.to_ascii_lowercase());
    }
    text
}

fn camel_case(name: &str) -> String {
    let mut text = String::new();
    for word in snake_case(name).split('_') {
        let mut characters = word.chars();
        if !text.is_empty() {
            text.extend(characters.next().map(|first| first.to_ascii_uppercase()));
        }
        text.extend(characters);
    }
    text
}
