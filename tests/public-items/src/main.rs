//! Lists the public items of a crate, one per line, from rustdoc's JSON.
//!
//! `saga-items all|documented <list> <json>...`. The first JSON file describes the crate. The others describe internal
//! crates whose items it re-exports. `documented` leaves out the items with `#[doc(hidden)]`.
//!
//! An item of a module has its full path. Members of a type, and the types in signatures, have only the type's name,
//! so a definition can move as long as its released paths lead to it.

mod inline;

use public_api::{Builder, PublicItem};
use rustdoc_types::{Attribute, Crate, Id, Item, ItemEnum, StructKind, Type, VariantKind};
use std::collections::BTreeSet;
use std::error::Error;

/// The traits of the compiler's own that a user can miss.
const AUTO_TRAITS: &[&str] = &["Send", "Sync"];

const USAGE: &str = "usage: saga-items all|documented <list> <json>...";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [which, list, files @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    let read = |file| Ok(serde_json::from_str(&std::fs::read_to_string(file)?)?);
    let crates = files.iter().map(read).collect::<Result<_, Box<dyn Error>>>()?;
    let mut described: Crate = serde_json::from_value(inline::merge(crates).ok_or(USAGE)?)?;
    match which.as_str() {
        "all" => {}
        "documented" => described.index.retain(|_, item| !is_hidden(item)),
        _ => return Err(USAGE.into()),
    }
    // `public-api` reads only files. The list replaces this one.
    std::fs::write(list, serde_json::to_vec(&described)?)?;
    let items = Builder::from_rustdoc_json(list).omit_blanket_impls(true).build()?;
    let lines: BTreeSet<String> = items.items().flat_map(|item| lines(&described, item)).collect();
    std::fs::write(list, lines.into_iter().collect::<Vec<_>>().join("\n") + "\n")?;
    Ok(())
}

fn lines(described: &Crate, public: &PublicItem) -> Vec<String> {
    let Some(item) = described.index.get(&public.id()) else { return Vec::new() };
    let parent = public.parent_id().and_then(|id| described.index.get(&id)).map(|parent| &parent.inner);
    let text = public.to_string();
    match (&item.inner, parent) {
        (ItemEnum::Impl(block), _) => {
            let Some(name) = block.trait_.as_ref().map(|path| last(&path.path)) else { return Vec::new() };
            let is_said = if block.is_synthetic { AUTO_TRAITS.contains(&name) } else { name != "StructuralPartialEq" };
            if is_said && !block.is_negative { vec![short(&text, false)] } else { Vec::new() }
        }
        // That the trait is implemented says it.
        (ItemEnum::Function(_), Some(ItemEnum::Impl(block))) if block.trait_.is_some() => Vec::new(),
        (_, None | Some(ItemEnum::Module(_))) => {
            let mut lines = vec![short(&text, true)];
            lines.extend(other_name(described, item, &text));
            lines.extend(closed(described, item, &text));
            lines
        }
        _ => std::iter::once(short(&text, false)).chain(closed(described, item, &text)).collect(),
    }
}

fn is_hidden(item: &Item) -> bool {
    item.attrs.iter().any(|attribute| matches!(attribute, Attribute::Other(text) if text == "#[doc(hidden)]"))
}

fn last(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// That a name stands for another one: what was written with the one is then found under the other.
fn other_name(described: &Crate, item: &Item, text: &str) -> Option<String> {
    let target = match &item.inner {
        ItemEnum::TypeAlias(alias) => match &alias.type_ {
            // What stands for a type of others says nothing about ours.
            Type::ResolvedPath(path) if described.paths.get(&path.id)?.path.first()?.starts_with("saga_") => {
                last(&path.path)
            }
            _ => return None,
        },
        // With `pub use New as Old` the item is shown with its path, and has its own name.
        ItemEnum::Struct(_) | ItemEnum::Enum(_) | ItemEnum::Trait(_) | ItemEnum::Union(_) => item.name.as_deref()?,
        _ => return None,
    };
    let own = text.split([' ', '<', '(']).find(|word| word.contains("::"))?;
    let name = last(own.trim_end_matches(':'));
    (name != target).then(|| format!("alias {name} = {target}"))
}

/// What makes an addition a break: all that has to be implemented, matched or given.
fn closed(described: &Crate, item: &Item, text: &str) -> Option<String> {
    let name = item.name.as_deref()?;
    let is_open = item.attrs.contains(&Attribute::NonExhaustive);
    let names = |ids: &[Id]| {
        let names: Option<BTreeSet<&str>> = ids.iter().map(|id| described.index.get(id)?.name.as_deref()).collect();
        names.map(|names| names.into_iter().collect::<Vec<_>>().join(" "))
    };
    match &item.inner {
        ItemEnum::Trait(asked) => {
            // Only the macros implement hidden items, and they belong to the same release.
            let documented = |id: &Id| described.index.get(id).filter(|item| !is_hidden(item));
            let has_to_be_given = |id: &Id| {
                documented(id).is_some_and(|item| match &item.inner {
                    ItemEnum::Function(function) => !function.has_body,
                    ItemEnum::AssocType { type_, .. } => type_.is_none(),
                    ItemEnum::AssocConst { value, .. } => value.is_none(),
                    _ => false,
                })
            };
            let ids: Vec<Id> = asked.items.iter().copied().filter(has_to_be_given).collect();
            Some(format!("to implement {name}: {}", names(&ids)?))
        }
        ItemEnum::Enum(of) if !is_open && !of.has_stripped_variants => {
            Some(format!("to match {name}: {}", names(&of.variants)?))
        }
        ItemEnum::Struct(of) if !is_open => match &of.kind {
            StructKind::Plain { fields, has_stripped_fields: false } => {
                Some(format!("to give or match {name}: {}", names(fields)?))
            }
            _ => None,
        },
        ItemEnum::Variant(of) if !is_open => match &of.kind {
            VariantKind::Struct { fields, has_stripped_fields: false } => {
                let whole = short(text, false);
                Some(format!("to give or match {}: {}", whole.trim_start_matches("pub "), names(fields)?))
            }
            _ => None,
        },
        _ => None,
    }
}

/// Paths become names; with `whole`, the first one stays, which is the item's own.
fn short(text: &str, mut whole: bool) -> String {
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
        let is_own = path.len() > 1 && std::mem::take(&mut whole);
        let is_module = |word: &&&str| word.starts_with(|c: char| c.is_lowercase() || c == '_');
        let modules = if is_own { 0 } else { path[..path.len() - 1].iter().take_while(is_module).count() };
        short.push_str(&path[modules..].join("::"));
        rest = &rest[end..];
    }
    short
}

#[cfg(test)]
mod tests {
    use super::short;

    #[test]
    fn paths_become_names_and_an_items_own_path_stays() {
        let text = "pub fn a::b::make(x: core::option::Option<&a::c::T>) -> <T as a::Step>::Output";
        assert_eq!(short(text, true), "pub fn a::b::make(x: Option<&T>) -> <T as Step>::Output");
        assert_eq!(short("pub fn a::b::T::make(&self)", false), "pub fn T::make(&self)");
        assert_eq!(short("impl a::Site for a::site::now", false), "impl Site for now");
    }
}
