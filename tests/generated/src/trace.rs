//! The golden trace: a digest of every journal entry, with its virtual time, over the schedules of each family.
//!
//! A refactoring must leave `trace.txt` as it is. After a deliberate change of behaviour, `cargo xtask bless` records
//! it again.

use saga_core::simulate::Summary;
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, HashMap};
use std::fs;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/trace.txt");

const HEADER: &str = "# family, walks, lines of the trace, and their digest. `cargo xtask bless` writes this file.\n";

/// A UUID, or a digest of something that may contain one, has at least this many characters.
const MIN_ID_LENGTH: usize = 32;

/// Returns the trace of a search. IDs are random, so each is replaced by its number within its schedule, such as `#2`.
pub fn trace_text(summary: &Summary) -> String {
    let is_part_of_id = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-');
    let mut text = Vec::new();
    let mut numbers = HashMap::new();
    for line in &summary.trace {
        if line.starts_with("schedule ") {
            numbers.clear();
        }
        for word in line.as_bytes().chunk_by(|left, right| is_part_of_id(left) && is_part_of_id(right)) {
            if word.len() < MIN_ID_LENGTH {
                text.extend_from_slice(word);
                continue;
            }
            let next = numbers.len();
            text.extend(format!("#{}", numbers.entry(word).or_insert(next)).bytes());
        }
        text.push(b'\n');
    }
    String::from_utf8_lossy(&text).into_owned()
}

/// The digests of several searches, by the number of the family and the number of walks.
#[derive(Debug, Default)]
pub struct Traces(BTreeMap<(u64, u64), String>);

impl Traces {
    /// Adds the result of searching a family.
    pub fn add(&mut self, family: u64, walks: u64, summary: &Summary) {
        let digest = Sha256::digest(trace_text(summary));
        let hex: String = digest.iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        self.0.insert((family, walks), format!("{} {hex}", summary.trace.len()));
    }

    /// Compares the digests with the golden, or records them if `UPDATE_GOLDENS` is set. Returns how many of the
    /// searches the golden has.
    ///
    /// # Errors
    /// Names the families whose traces differ.
    pub fn check(&self) -> Result<usize, String> {
        let mut golden = Traces::read_golden()?;
        if std::env::var_os("UPDATE_GOLDENS").is_some() {
            golden.0.extend(self.0.clone());
            golden.write_golden()?;
        }
        let mut compared = 0;
        let mut changed = Vec::new();
        for (&(family, walks), digest) in &self.0 {
            let Some(expected) = golden.0.get(&(family, walks)) else { continue };
            compared += 1;
            if digest != expected {
                changed.push(family);
            }
        }
        if changed.is_empty() {
            return Ok(compared);
        }
        Err(format!(
            "the engine decides differently in the families {changed:?}. See how in docs/searching-for-bugs.md; \
             if the change is deliberate, run `cargo xtask bless`"
        ))
    }

    fn read_golden() -> Result<Traces, String> {
        let text = fs::read_to_string(GOLDEN).map_err(|error| format!("cannot read {GOLDEN}: {error}"))?;
        let mut golden = Traces::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let Some((search, digest)) = parse_line(line) else {
                return Err(format!("{GOLDEN}: expected a family, a number of walks and a digest, found `{line}`"));
            };
            golden.0.insert(search, digest.to_owned());
        }
        Ok(golden)
    }

    fn write_golden(&self) -> Result<(), String> {
        let mut text = HEADER.to_owned();
        for ((family, walks), digest) in &self.0 {
            text += &format!("{family} {walks} {digest}\n");
        }
        fs::write(GOLDEN, text).map_err(|error| format!("cannot write {GOLDEN}: {error}"))
    }
}

fn parse_line(line: &str) -> Option<((u64, u64), &str)> {
    let (family, rest) = line.split_once(' ')?;
    let (walks, digest) = rest.split_once(' ')?;
    Some(((family.parse().ok()?, walks.parse().ok()?), digest))
}
