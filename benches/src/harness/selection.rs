//! The selection of measurements with `--only`.
//!
//! A measurement's name has one word of each kind, such as a shape and a store. Words match whole, so `1` does not
//! select `16`.

use crate::Result;

/// The words of `--only`. Without any, every measurement is selected.
#[derive(Debug, Clone, Default)]
pub(crate) struct Selection {
    words: Vec<String>,
}

impl Selection {
    /// Adds words that are separated by commas or hyphens.
    pub(crate) fn add(&mut self, words: &str) {
        self.words.extend(words.split([',', '-']).map(|word| word.trim().to_owned()));
    }

    /// Returns the measurements that have one of the given words of each kind. The position of a word in `name` is its
    /// kind, and an empty word means that the kind does not apply.
    ///
    /// Fails if any word selects nothing.
    pub(crate) fn select<T, const KINDS: usize>(
        &self,
        all: impl IntoIterator<Item = T>,
        name: impl Fn(&T) -> [String; KINDS],
    ) -> Result<Vec<T>> {
        let mut all: Vec<([String; KINDS], T)> = all.into_iter().map(|item| (name(&item), item)).collect();
        let mut known: Vec<&str> = Vec::new();
        for word in (0..KINDS).flat_map(|kind| all.iter().map(move |(name, _)| name[kind].as_str())) {
            if !word.is_empty() && !known.contains(&word) {
                known.push(word);
            }
        }
        if let Some(word) = self.words.iter().find(|word| !known.contains(&word.as_str())) {
            return Err(format!("--only: unknown word `{word}`; expected any of {}", known.join(", ")).into());
        }
        let is_restricted = |kind: &usize| all.iter().any(|(name, _)| self.words.contains(&name[*kind]));
        let restricted: Vec<usize> = (0..KINDS).filter(is_restricted).collect();
        all.retain(|(name, _)| restricted.iter().all(|kind| self.words.contains(&name[*kind])));
        if let Some(word) = self.words.iter().find(|word| !all.iter().any(|(name, _)| name.contains(word))) {
            return Err(format!("--only: no measurement of `{word}` matches `{}`", self.words.join(",")).into());
        }
        Ok(all.into_iter().map(|(_, item)| item).collect())
    }

    /// Returns whether `word` was given.
    pub(crate) fn has(&self, word: &str) -> bool {
        self.words.iter().any(|given| given == word)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn select(words: &str) -> Result<Vec<[&'static str; 2]>, String> {
        let all = [["plain", "1"], ["plain", "16"], ["signal", "1"], ["child", "1"], ["loop", ""]];
        let mut selection = Selection::default();
        selection.add(words);
        selection.select(all, |name| name.map(str::to_owned)).map_err(|error| error.to_string())
    }

    #[test]
    fn words_match_whole_and_those_of_one_kind_are_alternatives() {
        assert_eq!(select("plain-1").unwrap(), [["plain", "1"]]);
        assert_eq!(select("1,child,plain").unwrap(), [["plain", "1"], ["child", "1"]]);
    }

    #[test]
    fn a_word_that_selects_nothing_is_an_error() {
        let unknown = "--only: unknown word `sig`; expected any of plain, signal, child, loop, 1, 16";
        assert_eq!(select("sig").unwrap_err(), unknown);
        assert!(select("").unwrap_err().contains("unknown word"));
        assert!(select("signal,16").unwrap_err().contains("no measurement of `signal`"));
        assert!(select("plain,loop,1").unwrap_err().contains("no measurement of `loop`"));
    }
}
