//! The properties by which the copy of a camt line is recognized. Most are digests, to save memory.

use crate::booking::MIN_WORD_LENGTH;
use crate::source::{CamtEntry, Row};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

pub(super) fn digest(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}

#[derive(Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) id: i64,
    /// Identifies the line's entry among those of all files.
    pub(super) entry: u64,
    /// The files that report the line, and their formats. They grow as copies are found.
    pub(super) files: Vec<u64>,
    pub(super) formats: Vec<u64>,
    pub(super) amount: i128,
    pub(super) entry_reference: Option<u64>,
    pub(super) transaction_reference: Option<u64>,
    pub(super) is_batch_total: bool,
    pub(super) batch_size: Option<u64>,
    /// The effects that the line may belong to.
    pub(super) effects: Vec<u64>,
    /// In lower case.
    pub(super) payer_text: String,
    /// Covers all words of the row, except for its date and the bank's references.
    pub(super) words: u64,
}

impl Line {
    pub(super) fn new(id: i64, file: &str, format: &str, row: &Row, entry: &CamtEntry) -> Line {
        let mut words = BTreeMap::<&str, i64>::new();
        // Count the words of the row without its date, which is the first cell, and subtract the bank's references.
        for (texts, count) in [(row.cells.get(1..).unwrap_or_default(), 1), (&entry.bank_ids, -1)] {
            for word in texts.iter().flat_map(|text| text.split_whitespace()) {
                *words.entry(word).or_default() += count;
            }
        }
        words.retain(|_, count| *count > 0);
        Line {
            id,
            entry: digest((file, entry.number)),
            files: vec![digest(file)],
            formats: vec![digest(format)],
            amount: entry.row_amount,
            entry_reference: entry.reference.as_ref().map(digest),
            transaction_reference: entry.transaction_reference.as_ref().map(digest),
            is_batch_total: entry.is_batch_total,
            batch_size: entry.batch_size,
            effects: Vec::new(),
            payer_text: entry.payer_text.to_lowercase(),
            words: digest(words),
        }
    }

    /// A digest of the amount and the effects, or of the text if there are none.
    pub(super) fn content(&self) -> u64 {
        let words = if self.effects.is_empty() { Some(self.words) } else { None };
        digest((self.amount, &self.effects, words))
    }

    /// The bank's most specific reference.
    pub(super) fn reference(&self) -> Option<u64> {
        self.transaction_reference.or(self.entry_reference)
    }

    /// The payer's words that could identify a payment, such as `order-17`.
    pub(super) fn identifiers(&self) -> impl Iterator<Item = &str> {
        let words = self.payer_text.split_whitespace();
        words
            .map(|word| word.trim_matches(|character: char| !character.is_alphanumeric()))
            .filter(|word| word.len() >= MIN_WORD_LENGTH && !word.chars().all(char::is_alphabetic))
    }

    /// Whether this line could be a less detailed report of the other.
    pub(super) fn summarizes(&self, other: &Line) -> bool {
        if self.is_batch_total && self.batch_size.is_some() && !other.effects.is_empty() {
            false
        } else if self.effects.is_empty() {
            self.identifiers().all(|word| other.payer_text.contains(word))
        } else {
            !other.effects.is_empty() && other.effects.iter().all(|effect| self.effects.contains(effect))
        }
    }

    /// The copy with the greatest detail is compared.
    pub(super) fn detail(&self) -> impl Ord {
        let effects = (!self.effects.is_empty(), std::cmp::Reverse(self.effects.len()));
        (effects, self.payer_text.len(), self.is_batch_total, self.transaction_reference, self.entry_reference)
    }
}
