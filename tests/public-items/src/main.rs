//! Lists the public items of a crate, one per line, from rustdoc's JSON.
//!
//! `saga-items all|documented <list> <json>...`. The first JSON file describes the crate. The others describe internal
//! crates whose items it re-exports. `documented` leaves out the items with `#[doc(hidden)]`.
//!
//! A module's items are listed with their full paths. Members of a type, and the types in signatures, are listed with
//! only the type's name. A definition can therefore move, as long as its released paths still resolve to it.
//!
//! `saga-items json-keys <list> <root> [<items>...]` lists the keys of the JSON outputs of the checkout at `root`
//! instead. Given the item lists of a release, it leaves out the `pub` types that this release did not export.

mod inline;
mod json_keys;

use public_api::{Builder, PublicItem};
use rustdoc_types::{Attribute, Crate, Id, Item, ItemEnum, StructKind, Type, VariantKind};
use std::collections::BTreeSet;
use std::error::Error;

/// The auto traits whose loss would break users.
const AUTO_TRAITS: &[&str] = &["Send", "Sync"];

const USAGE: &str = "usage: saga-items all|documented <list> <json>... | json-keys <list> <root> [<items>...]";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [task, list, root, items @ ..] = &arguments[..]
        && task == "json-keys"
    {
        let items = items.iter().map(std::fs::read_to_string).collect::<Result<String, _>>()?;
        return Ok(std::fs::write(list, json_keys::list(root.as_ref(), &items)?)?);
    }
    let [which, list, files @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let read = |file| Ok(serde_json::from_str(&std::fs::read_to_string(file)?)?);
    let crates = files.iter().map(read).collect::<Result<_, Box<dyn Error>>>()?;
    let mut docs: Crate = serde_json::from_value(inline::merge(crates).ok_or(USAGE)?)?;
    match which.as_str() {
        "all" => {}
        "documented" => docs.index.retain(|_, item| !is_hidden(item)),
        _ => return Err(USAGE.into()),
    }
    // `public-api` reads only files, so write the JSON to the output path first. The list overwrites it below.
    std::fs::write(list, serde_json::to_vec(&docs)?)?;
    let items = Builder::from_rustdoc_json(list).omit_blanket_impls(true).build()?;
    let lines: BTreeSet<String> = items.items().flat_map(|item| lines(&docs, item)).collect();
    std::fs::write(list, lines.into_iter().collect::<Vec<_>>().join("\n") + "\n")?;
    Ok(())
}

fn lines(docs: &Crate, public: &PublicItem) -> Vec<String> {
    let Some(item) = docs.index.get(&public.id()) else { return Vec::new() };
    let parent = public.parent_id().and_then(|id| docs.index.get(&id)).map(|parent| &parent.inner);
    let text = public.to_string();
    match (&item.inner, parent) {
        (ItemEnum::Impl(block), _) => {
            let Some(name) = block.trait_.as_ref().map(|path| last_segment(&path.path)) else { return Vec::new() };
            let is_listed =
                if block.is_synthetic { AUTO_TRAITS.contains(&name) } else { name != "StructuralPartialEq" };
            if is_listed && !block.is_negative { vec![shorten(&text, false)] } else { Vec::new() }
        }
        // The line of the trait implementation already covers its methods.
        (ItemEnum::Function(_), Some(ItemEnum::Impl(block))) if block.trait_.is_some() => Vec::new(),
        (_, None | Some(ItemEnum::Module(_))) => {
            let mut lines = vec![shorten(&text, true)];
            lines.extend(alias_line(docs, item, &text));
            lines.extend(exhaustive_line(docs, item, &text));
            lines
        }
        _ => std::iter::once(shorten(&text, false)).chain(exhaustive_line(docs, item, &text)).collect(),
    }
}

fn is_hidden(item: &Item) -> bool {
    item.attrs.iter().any(|attribute| matches!(attribute, Attribute::Other(text) if text == "#[doc(hidden)]"))
}

fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Returns an `alias Old = New` line if the item is another name for one of our types.
fn alias_line(docs: &Crate, item: &Item, text: &str) -> Option<String> {
    let target = match &item.inner {
        ItemEnum::TypeAlias(alias) => match &alias.type_ {
            // An alias of a foreign type is not a rename.
            Type::ResolvedPath(path) if docs.paths.get(&path.id)?.path.first()?.starts_with("saga_") => {
                last_segment(&path.path)
            }
            _ => return None,
        },
        // With `pub use New as Old`, the item is printed with the path `Old`, but its name is `New`.
        ItemEnum::Struct(_) | ItemEnum::Enum(_) | ItemEnum::Trait(_) | ItemEnum::Union(_) => item.name.as_deref()?,
        _ => return None,
    };
    let own = text.split([' ', '<', '(']).find(|word| word.contains("::"))?;
    let name = last_segment(own.trim_end_matches(':'));
    (name != target).then(|| format!("alias {name} = {target}"))
}

/// Returns one line that lists everything that users must implement, match or provide for this item. Adding such a
/// member then changes a released line, and is detected.
///
/// The released lists contain these lines, so their wording cannot change.
fn exhaustive_line(docs: &Crate, item: &Item, text: &str) -> Option<String> {
    let name = item.name.as_deref()?;
    let is_open = item.attrs.contains(&Attribute::NonExhaustive);
    let names = |ids: &[Id]| {
        let names: Option<BTreeSet<&str>> = ids.iter().map(|id| docs.index.get(id)?.name.as_deref()).collect();
        names.map(|names| names.into_iter().collect::<Vec<_>>().join(" "))
    };
    match &item.inner {
        ItemEnum::Trait(definition) => {
            // Skip hidden trait items: only our macros implement them, and the macros are released together with the
            // trait.
            let documented = |id: &Id| docs.index.get(id).filter(|item| !is_hidden(item));
            let is_required = |id: &Id| {
                documented(id).is_some_and(|item| match &item.inner {
                    ItemEnum::Function(function) => !function.has_body,
                    ItemEnum::AssocType { type_, .. } => type_.is_none(),
                    ItemEnum::AssocConst { value, .. } => value.is_none(),
                    _ => false,
                })
            };
            let ids: Vec<Id> = definition.items.iter().copied().filter(is_required).collect();
            Some(format!("to implement {name}: {}", names(&ids)?))
        }
        ItemEnum::Enum(definition) if !is_open && !definition.has_stripped_variants => {
            Some(format!("to match {name}: {}", names(&definition.variants)?))
        }
        ItemEnum::Struct(definition) if !is_open => match &definition.kind {
            StructKind::Plain { fields, has_stripped_fields: false } => {
                Some(format!("to give or match {name}: {}", names(fields)?))
            }
            _ => None,
        },
        ItemEnum::Variant(definition) if !is_open => match &definition.kind {
            VariantKind::Struct { fields, has_stripped_fields: false } => {
                let variant = shorten(text, false);
                Some(format!("to give or match {}: {}", variant.trim_start_matches("pub "), names(fields)?))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Removes the modules from all paths. With `keep_own_path`, the first path, which is the item's own, stays complete.
fn shorten(text: &str, mut keep_own_path: bool) -> String {
    let mut short = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        if !is_word(first) {
            short.push(first);
            rest = &rest[first.len_utf8()..];
            continue;
        }
        let (mut path, mut end) = (Vec::new(), 0);
        loop {
            let word = rest[end..].find(|c| !is_word(c)).map_or(rest.len(), |length| end + length);
            path.push(&rest[end..word]);
            end = word;
            if !(rest[end..].starts_with("::") && rest[end + 2..].starts_with(is_word)) {
                break;
            }
            end += 2;
        }
        let is_own = path.len() > 1 && std::mem::take(&mut keep_own_path);
        let is_module = |word: &&&str| word.starts_with(|c: char| c.is_lowercase() || c == '_');
        let modules = if is_own { 0 } else { path[..path.len() - 1].iter().take_while(is_module).count() };
        short.push_str(&path[modules..].join("::"));
        rest = &rest[end..];
    }
    short
}

#[cfg(test)]
mod tests {
    use super::shorten;

    #[test]
    fn shortens_paths_except_the_items_own() {
        let text = "pub fn a::b::make(x: core::option::Option<&a::c::T>) -> <T as a::Step>::Output";
        assert_eq!(shorten(text, true), "pub fn a::b::make(x: Option<&T>) -> <T as Step>::Output");
        assert_eq!(shorten("pub fn a::b::T::make(&self)", false), "pub fn T::make(&self)");
        assert_eq!(shorten("impl a::Site for a::site::now", false), "impl Site for now");
    }
}
