//! Which public items of an earlier release are gone, or are not what they were. Decides what a new name may stand in for; knows neither cargo nor files.

use super::Lists;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// An item that is not found as it was.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Gone {
    of: String,
    was: String,
    /// What has the same name today.
    is: Vec<String>,
}

impl fmt::Display for Gone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  {}: {}", self.of, self.was)?;
        self.is.iter().try_for_each(|line| write!(f, "\n      is now: {line}"))
    }
}

/// Implementations that apply to more types than in a release: the released line, and today's. The lists cannot show that one
/// bound follows from another.
const WIDENED: &[(&str, &str)] = &[
    (
        // A step without an environment runs in any. For all other steps, the new bound is the old one.
        "impl<S: Step, P: Provides<<S as Step>::Env>> SiteOn<P> for S",
        "impl<S: Step<Lookupsaga_core::__private::FindsEnvironment<<S as Step>::Env, P>>, P: Send + Sync + 'static> SiteOn<P> for S",
    ),
    (
        // The engine cannot name `Operator`, which implements `Adopter`, as does every pointer to one.
        "pub async fn Adoption<'_, P, S>::by(self, &Operator, &str) -> Result<Result<RunId, Answer>, ClientError>",
        "pub async fn Adoption<'_, P, S>::by<O: Adopter>(self, &O, &str) -> Result<Result<RunId, <O as Adopter>::Refusal>, ClientError>",
    ),
];

/// What is missing in today's lists. More than there was is no fault.
pub(super) fn gone(kept: &Lists, today: &Lists) -> Vec<Gone> {
    let aliases: BTreeMap<&str, &str> = today
        .values()
        .flat_map(|list| list.lines())
        .filter_map(|line| line.strip_prefix("alias ")?.split_once(" = "))
        .collect();
    let mut gone = Vec::new();
    for (name, list) in kept {
        let now: BTreeSet<&str> = today.get(name).into_iter().flat_map(|list| list.lines()).collect();
        // Both sides say the new name: also where only one of two places has it.
        let renamed: BTreeSet<String> = now.iter().map(|line| with(line, &aliases)).collect();
        for was in list.lines().filter(|line| !line.starts_with("alias ")) {
            let is_widened = WIDENED.iter().any(|(old, new)| *old == was && now.contains(new));
            if now.contains(was)
                || is_widened
                || renamed.contains(&with(was, &aliases))
                || is_alias(was, &now, &aliases)
            {
                continue;
            }
            let same = |line: &&&str| head(line) == head(was);
            let is = now.iter().filter(same).map(|line| (*line).to_owned()).collect();
            gone.push(Gone { of: name.clone(), was: was.to_owned(), is });
        }
    }
    gone
}

/// The line with new names for old ones. A path of an item is left as it is: it was written out, and has to lead somewhere.
fn with(line: &str, aliases: &BTreeMap<&str, &str>) -> String {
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

/// A type whose name is a type alias now, for one of ours.
fn is_alias(was: &str, now: &BTreeSet<&str>, aliases: &BTreeMap<&str, &str>) -> bool {
    let kinds = ["pub struct ", "pub enum ", "pub union "];
    let was = was.trim_start_matches("#[non_exhaustive] ");
    let Some(path) = kinds.iter().find_map(|kind| was.strip_prefix(kind)) else { return false };
    let path = path.split(|c| !is_word(c) && c != ':').next().unwrap_or(path);
    let name = path.rsplit("::").next().unwrap_or(path);
    let alias = format!("pub type {path}");
    let stands = |line: &&str| line.strip_prefix(&alias).is_some_and(|rest| rest.starts_with([' ', '<']));
    aliases.contains_key(name) && now.iter().any(stands)
}

/// The line up to what an item takes and gives, without parameters in angle brackets.
fn head(line: &str) -> String {
    let (mut head, mut depth) = (String::new(), 0);
    let mut characters = line.chars().peekable();
    while let Some(c) = characters.next() {
        match c {
            '<' => depth += 1,
            '>' => depth -= 1,
            _ if depth > 0 => {}
            '(' => break,
            ':' if !head.ends_with(':') && characters.peek() != Some(&':') => break,
            _ => head.push(c),
        }
    }
    head
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEPT: &str = "\
pub struct a::x::Old
pub fn Old::make(&self, u32) -> Old
pub fn a::find(&Old) -> bool
impl Clone for Old
to give or match Old: size";

    fn missing(today: &str) -> Vec<String> {
        let lists = |text: &str| Lists::from([("a".to_owned(), text.to_owned())]);
        gone(&lists(KEPT), &lists(today)).into_iter().map(|gone| gone.to_string()).collect()
    }

    #[test]
    fn more_is_no_fault_and_less_is_one() {
        assert_eq!(missing(&format!("{KEPT}\npub fn a::more()")), [""; 0]);
        let less = KEPT.replace("impl Clone for Old\n", "");
        assert_eq!(missing(&less), ["  a: impl Clone for Old"]);
    }

    #[test]
    fn a_changed_signature_is_shown_as_it_was_and_as_it_is() {
        let changed = KEPT.replace("u32", "u64");
        let shown = "  a: pub fn Old::make(&self, u32) -> Old\n      is now: pub fn Old::make(&self, u64) -> Old";
        assert_eq!(missing(&changed), [shown]);
        let field = KEPT.replace("Old: size", "Old: more size");
        assert_eq!(missing(&field).len(), 1, "whoever gives all fields has one too few");
    }

    #[test]
    fn a_widened_implementation_stands_for_the_released_one_while_it_exists() {
        let (old, new) = WIDENED[0];
        let lists = |text: &str| Lists::from([("a".to_owned(), text.to_owned())]);
        assert_eq!(gone(&lists(old), &lists(new)), []);
        assert_eq!(gone(&lists(old), &lists("")).len(), 1);
    }

    #[test]
    fn only_what_has_the_same_name_is_shown_beside_it() {
        assert_eq!(head("pub async fn Handle<S>::steps<T: Into<u8>>(&self) -> T"), "pub async fn Handle::steps");
        assert_eq!(head("pub Run::key: Option<String>"), "pub Run::key");
    }

    #[test]
    fn an_old_name_may_stand_for_a_new_one() {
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
