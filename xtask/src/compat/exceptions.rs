//! Reads the list of exceptions, and reports the entries that match nothing. The list's header describes its format.

use super::FOLDER;
use crate::Result;
use crate::files::read;
use std::cell::Cell;
use std::path::Path;

/// The name of the list in [`FOLDER`].
pub(super) const FILE: &str = "exceptions.txt";

/// What an entry exempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A test that never runs.
    Test,
    /// A test that does not run in the short check.
    SlowTest,
    /// A warning in one file.
    Warning,
    /// A released file that is not here.
    File,
    /// A key that an output no longer has.
    Key,
    /// A public item that has another signature.
    Item,
    /// A JSON output that has another name in the source.
    Output,
}

/// The kinds of entries that each section may have. A warning or a lost key always needs a wrong result.
const SECTIONS: &[(&str, &[(&str, Kind)])] = &[
    ("[corrects a wrong result]", &[("test", Kind::Test), ("warning", Kind::Warning), ("key", Kind::Key)]),
    ("[cannot run here]", &[("test", Kind::Test), ("file", Kind::File)]),
    ("[too slow for CI]", &[("test", Kind::SlowTest)]),
    ("[changes nothing for users]", &[("item", Kind::Item), ("output", Kind::Output)]),
];

#[derive(Debug)]
struct Entry {
    line: usize,
    release: String,
    kind: Kind,
    subject: String,
    /// The text after ` => `.
    replacement: Option<String>,
    is_used: Cell<bool>,
}

/// The entries of the list. It records which of them have been looked up.
#[derive(Debug)]
pub(super) struct Exceptions(Vec<Entry>);

impl Exceptions {
    pub(super) fn read(root: &Path) -> Result<Exceptions> {
        Exceptions::parse(&read(&root.join(FOLDER).join(FILE))?)
    }

    pub(super) fn parse(text: &str) -> Result<Exceptions> {
        let error = |line: usize, message: &str| format!("{FOLDER}/{FILE}:{line}: {message}");
        let mut entries = Vec::new();
        let mut kinds: &[(&str, Kind)] = &[];
        let mut without_reason = None;
        // The added empty line ends the last group.
        for (line, text) in (1..).zip(text.lines().chain([""])) {
            let section = SECTIONS.iter().find(|(heading, _)| *heading == text);
            let ends_group = text.trim().is_empty() || section.is_some();
            if ends_group && let Some(line) = without_reason {
                return Err(error(line, "expected an indented reason below this entry"));
            }
            if let Some((_, allowed)) = section {
                kinds = allowed;
            } else if text.starts_with(' ') {
                without_reason = None;
            } else if !ends_group && !text.starts_with('#') {
                entries.extend(Entry::parse(line, text, kinds).map_err(|message| error(line, &message))?);
                without_reason = Some(line);
            }
        }
        Ok(Exceptions(entries))
    }

    /// Returns whether the subject is listed for the release.
    pub(super) fn has(&self, release: &str, kind: Kind, subject: &str) -> bool {
        self.find(release, kind, subject).is_some()
    }

    /// Returns what has taken the place of the subject.
    pub(super) fn replacement(&self, release: &str, kind: Kind, subject: &str) -> Option<&str> {
        self.find(release, kind, subject)?.replacement.as_deref()
    }

    fn find(&self, release: &str, kind: Kind, subject: &str) -> Option<&Entry> {
        let found = self.0.iter().find(|it| it.release == release && it.kind == kind && it.subject == subject)?;
        found.is_used.set(true);
        Some(found)
    }

    /// Returns a message for each entry of these kinds that no lookup has found.
    pub(super) fn unused(&self, kinds: &[Kind]) -> Vec<String> {
        let unused = self.0.iter().filter(|entry| kinds.contains(&entry.kind) && !entry.is_used.get());
        let message = |Entry { line, release, subject, .. }: &Entry| {
            format!("{FOLDER}/{FILE}:{line}: `{subject}` matches nothing in release {release}: remove the entry")
        };
        unused.map(message).collect()
    }
}

impl Entry {
    /// Parses a line into one entry for each of its releases.
    fn parse(line: usize, text: &str, kinds: &[(&str, Kind)]) -> Result<Vec<Entry>> {
        let [releases, kind, rest] = text.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            return Err("expected releases, a kind and a subject".to_owned());
        };
        let Some(&(_, kind)) = kinds.iter().find(|(name, _)| *name == kind) else {
            return Err(format!("this section cannot have an entry of the kind `{kind}`"));
        };
        let (subject, replacement) = match rest.split_once(" => ") {
            Some((subject, replacement)) => (subject, Some(replacement)),
            None => (rest, None),
        };
        let entry = |release: &str| Entry {
            line,
            release: release.to_owned(),
            kind,
            subject: subject.to_owned(),
            replacement: replacement.map(str::to_owned),
            is_used: Cell::new(false),
        };
        Ok(releases.split(',').map(entry).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_is_never_found_is_reported() {
        let exceptions = Exceptions::parse("[cannot run here]\na,b test one\na file two\n  A reason.\n").unwrap();
        assert!(exceptions.has("a", Kind::Test, "one"));
        assert!(!exceptions.has("c", Kind::Test, "one") && !exceptions.has("a", Kind::Test, "two"));
        let expected = "tests/compat/exceptions.txt:2: `one` matches nothing in release b: remove the entry";
        assert_eq!(exceptions.unused(&[Kind::Test]), [expected]);
    }

    #[test]
    fn an_entry_needs_a_reason() {
        for rest in ["", "\n\n  Too late.", "\n[too slow for CI]\n  Too late."] {
            let error = Exceptions::parse(&format!("[cannot run here]\na test one{rest}")).unwrap_err();
            assert!(error.ends_with(":2: expected an indented reason below this entry"), "{error}");
        }
    }

    #[test]
    fn only_a_wrong_result_excuses_a_warning() {
        let entry = "a warning a.rs dropped_answer\n  A reason.";
        assert!(Exceptions::parse(&format!("[corrects a wrong result]\n{entry}")).is_ok());
        assert!(Exceptions::parse(&format!("[cannot run here]\n{entry}")).is_err());
        assert!(Exceptions::parse(entry).is_err());
    }
}
