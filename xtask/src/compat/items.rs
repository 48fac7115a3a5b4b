//! Compares the public items of a release with the current ones, allowing for type aliases.

use super::Lists;
use super::exceptions::{Exceptions, Kind};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A released item that was removed or changed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct BrokenItem {
    krate: String,
    released_line: String,
    /// The current items with the same name.
    current: Vec<String>,
}

impl fmt::Display for BrokenItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  {}: {}", self.krate, self.released_line)?;
        self.current.iter().try_for_each(|line| write!(f, "\n      is now: {line}"))
    }
}

/// Maps the former names of types to the current ones.
pub(super) fn aliases(current_lists: &Lists) -> BTreeMap<&str, &str> {
    let lines = current_lists.values().flat_map(|list| list.lines());
    lines.filter_map(|line| line.strip_prefix("alias ")?.split_once(" = ")).collect()
}

/// Returns the released items that are missing from the current lists. Additions are allowed.
pub(super) fn broken_items(
    release: &str,
    released: &Lists,
    current_lists: &Lists,
    exceptions: &Exceptions,
) -> Vec<BrokenItem> {
    let aliases = aliases(current_lists);
    let mut broken = Vec::new();
    for (name, list) in released {
        let lines: BTreeSet<&str> = current_lists.get(name).into_iter().flat_map(|list| list.lines()).collect();
        // Normalize both sides to the new names, because a current line may still use an alias.
        let renamed: BTreeSet<String> = lines.iter().map(|line| resolve_aliases(line, &aliases)).collect();
        for released_line in list.lines().filter(|line| !line.starts_with("alias ")) {
            if lines.contains(released_line)
                || renamed.contains(&resolve_aliases(released_line, &aliases))
                || is_alias(released_line, &lines, &aliases)
            {
                continue;
            }
            // A comparison of texts cannot tell that one bound implies another, so relaxed bounds are listed.
            if exceptions.replacement(release, Kind::Item, released_line).is_some_and(|line| lines.contains(line)) {
                continue;
            }
            let same = |line: &&&str| item_name(line) == item_name(released_line);
            let current = lines.iter().filter(same).map(|line| (*line).to_owned()).collect();
            broken.push(BrokenItem { krate: name.clone(), released_line: released_line.to_owned(), current });
        }
    }
    broken
}

/// Replaces old type names with new ones. Keeps names that follow `::`, because users import that exact path.
fn resolve_aliases(line: &str, aliases: &BTreeMap<&str, &str>) -> String {
    let mut text = String::new();
    let mut rest = line;
    while let Some(first) = rest.chars().next() {
        let length = rest.find(|c: char| !is_word(c)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(length.max(first.len_utf8()));
        let is_last_of_path = text.ends_with("::");
        text.push_str(if is_last_of_path { word } else { aliases.get(word).unwrap_or(&word) });
        rest = after;
    }
    text
}

/// Returns whether the path of a released type has become a type alias for another of our types.
fn is_alias(released_line: &str, lines: &BTreeSet<&str>, aliases: &BTreeMap<&str, &str>) -> bool {
    let kinds = ["pub struct ", "pub enum ", "pub union "];
    let released_line = released_line.trim_start_matches("#[non_exhaustive] ");
    let Some(path) = kinds.iter().find_map(|kind| released_line.strip_prefix(kind)) else { return false };
    let path = path.split(|c| !is_word(c) && c != ':').next().unwrap_or(path);
    let name = path.rsplit("::").next().unwrap_or(path);
    let alias = format!("pub type {path}");
    let declares_alias = |line: &&str| line.strip_prefix(&alias).is_some_and(|rest| rest.starts_with([' ', '<']));
    aliases.contains_key(name) && lines.iter().any(declares_alias)
}

/// Returns the kind and name of an item: its line without generics, parameters and types.
fn item_name(line: &str) -> String {
    let mut name = String::new();
    let mut depth = 0;
    let mut characters = line.chars().peekable();
    while let Some(c) = characters.next() {
        match c {
            '<' => depth += 1,
            '>' => depth -= 1,
            _ if depth > 0 => {}
            '(' => break,
            ':' if !name.ends_with(':') && characters.peek() != Some(&':') => break,
            _ => name.push(c),
        }
    }
    name
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    const RELEASED: &str = "\
pub struct a::x::Old
pub fn Old::make(&self, u32) -> Old
pub fn a::find(&Old) -> bool
impl Clone for Old
to give or match Old: size";

    fn missing(current_lists: &str) -> Vec<String> {
        let lists = |text: &str| Lists::from([("a".to_owned(), text.to_owned())]);
        let exceptions = Exceptions::parse("").unwrap();
        broken_items("r", &lists(RELEASED), &lists(current_lists), &exceptions)
            .into_iter()
            .map(|item| item.to_string())
            .collect()
    }

    #[test]
    fn allows_additions_and_reports_removals() {
        assert_eq!(missing(&format!("{RELEASED}\npub fn a::more()")), [""; 0]);
        let less = RELEASED.replace("impl Clone for Old\n", "");
        assert_eq!(missing(&less), ["  a: impl Clone for Old"]);
    }

    #[test]
    fn reports_both_forms_of_a_changed_signature() {
        let changed = RELEASED.replace("u32", "u64");
        let expected = "  a: pub fn Old::make(&self, u32) -> Old\n      is now: pub fn Old::make(&self, u64) -> Old";
        assert_eq!(missing(&changed), [expected]);
        let field = RELEASED.replace("Old: size", "Old: more size");
        assert_eq!(missing(&field).len(), 1, "a new field breaks struct literals");
    }

    #[test]
    fn a_widened_item_replaces_the_released_one() {
        let old = "pub fn a::f(&str)";
        let new = "pub fn a::f(impl AsRef<str>)";
        let exceptions =
            Exceptions::parse(&format!("[changes nothing for users]\nr item {old} => {new}\n  Why.")).unwrap();
        let lists = |text: &str| Lists::from([("a".to_owned(), text.to_owned())]);
        assert_eq!(broken_items("r", &lists(old), &lists(new), &exceptions), []);
        assert_eq!(broken_items("r", &lists(old), &lists(""), &exceptions).len(), 1);
    }

    #[test]
    fn the_item_name_omits_generics_and_types() {
        assert_eq!(item_name("pub async fn Handle<S>::steps<T: Into<u8>>(&self) -> T"), "pub async fn Handle::steps");
        assert_eq!(item_name("pub Run::key: Option<String>"), "pub Run::key");
    }

    #[test]
    fn a_type_may_be_renamed_if_an_alias_remains() {
        let renamed = "\
pub struct a::y::New
pub fn New::make(&self, u32) -> New
pub fn a::find(&New) -> bool
impl Clone for New
to give or match New: size";
        assert_eq!(missing(renamed).len(), 5);
        let alias = format!("{renamed}\npub type a::x::Old = New\nalias Old = New");
        assert_eq!(missing(&alias), [""; 0]);
        let exported = format!("{renamed}\npub struct a::x::Old\npub fn Old::make(&self, u32) -> New\nalias Old = New");
        assert_eq!(missing(&exported), [""; 0]);
    }
}
