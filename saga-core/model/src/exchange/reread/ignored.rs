//! Tells a field that a type ignores from one that it reads under another name.
//!
//! The values cannot show that: a removed `false` beside a new field that defaults to `false` looks like a rename. So
//! the field gets another value, and is ignored if the result stays the same. Unlike a deserializer that reports unknown
//! fields, this also works through `flatten` and tagged enums.

use crate::value_tree::ValueTree;
use std::collections::BTreeMap;

/// Each probe deserializes the whole value, and a large map has a path for each of its entries.
const MAX_PROBES: usize = 64;

/// JSON that a type either rejects, or reads as another value.
const REPLACEMENT: &str = r#"[[{"":0}]]"#;

/// Returns the candidates whose value does not matter to `reads_same`. The outermost ones are tried first.
pub(super) fn fields(
    recorded: &ValueTree,
    mut candidates: Vec<Vec<&str>>,
    reads_same: impl Fn(&[u8]) -> bool,
) -> Vec<Vec<String>> {
    candidates.sort_by_key(Vec::len);
    let (mut probes, mut by_name) = (0..MAX_PROBES, BTreeMap::new());
    candidates.retain(|path| {
        let name = (path.len(), path.last().copied());
        if probes.next().is_none() {
            // The entries of a map have the same fields. Without such evidence, assume the loss.
            return by_name.get(&name).copied().unwrap_or(true);
        }
        let is_ignored = reads_same(recorded.json(Some((path, REPLACEMENT))).as_bytes());
        *by_name.entry(name).or_insert(false) |= is_ignored;
        is_ignored
    });
    candidates.into_iter().map(|path| path.into_iter().map(str::to_owned).collect()).collect()
}
