//! Label values, and the terms under which stores index them.
//!
//! Terms of the same label and type sort bytewise in the order of their values, so a search is a string range scan.

use crate::payload::hex;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;

/// A longer text is truncated, and its digest is appended.
const MAX_TEXT_LEN: usize = 200;

/// An exclusive bound on the magnitude of a number. Negative numbers are offset by it, so that they sort correctly.
const NUMBER_BOUND: i128 = 10_i128.pow(20);

/// The value of a label.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LabelValue {
    /// A string.
    Text(String),
    /// A signed or unsigned integer of up to 64 bits.
    Number(i128),
    /// A point in time.
    Time(Timestamp),
}

impl LabelValue {
    /// Returns the index term for the label `name` with this value.
    #[doc(hidden)]
    pub fn term(&self, name: &str) -> String {
        match self {
            LabelValue::Text(text) if !text.contains(char::is_control) => format!("{name} text {text}"),
            LabelValue::Text(text) => format!("{name} digest {}", hex(&Sha256::digest(text))),
            LabelValue::Number(number @ 0..) => format!("{name} number {:020}", number.min(&(NUMBER_BOUND - 1))),
            LabelValue::Number(number) => format!("{name} number -{:020}", number.max(&-NUMBER_BOUND) + NUMBER_BOUND),
            LabelValue::Time(time) => format!("{name} time {}", time.clamp(&Timestamp(0), &Timestamp::LATEST)),
        }
    }

    /// Truncates a long text to fit in an entry. Equal texts stay equal, and different ones stay different.
    #[doc(hidden)]
    pub fn bounded(self) -> LabelValue {
        match self {
            LabelValue::Text(text) if text.len() > MAX_TEXT_LEN => {
                let digest = hex(&Sha256::digest(&text));
                LabelValue::Text(format!("{}\u{2026}{digest}", &text[..text.floor_char_boundary(MAX_TEXT_LEN / 2)]))
            }
            value => value,
        }
    }
}

impl fmt::Display for LabelValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LabelValue::Text(text) => f.write_str(text),
            LabelValue::Number(number) => number.fmt(f),
            LabelValue::Time(time) => time.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn terms_sort_as_their_values(one in i128::from(i64::MIN)..=i128::from(u64::MAX), near in -2_i128..=2, small in -99_i128..99) {
            for (left, right) in [(one, one + near), (one, small), (small, near)] {
                prop_assert_eq!(LabelValue::Number(left).term("n").cmp(&LabelValue::Number(right).term("n")), left.cmp(&right));
            }
        }
    }
}
