//! The value of a label, and the term under which a store's index keeps it.
//!
//! Decides that terms of one label and one type sort as their values do, byte by byte. So a store needs nothing but a range of texts to search by them.

use crate::payload::hex;
use crate::run::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::fmt;

/// A longer text is cut, and ends in its digest.
const LONGEST_TEXT: usize = 200;

/// No number of a label is this large. A negative one is written as its distance from the negative of this.
const BEYOND: i128 = 10_i128.pow(20);

/// The value of a label.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LabelValue {
    /// A text.
    Text(String),
    /// A whole number of up to 64 bits, with or without a sign.
    Number(i128),
    /// An instant.
    Time(Timestamp),
}

impl LabelValue {
    /// The term of the label `name` with this value.
    #[doc(hidden)]
    pub fn term(&self, name: &str) -> String {
        match self {
            LabelValue::Text(text) if !text.contains(char::is_control) => format!("{name} text {text}"),
            LabelValue::Text(text) => format!("{name} digest {}", hex(&Sha256::digest(text))),
            LabelValue::Number(number @ 0..) => format!("{name} number {:020}", number.min(&(BEYOND - 1))),
            LabelValue::Number(number) => format!("{name} number -{:020}", number.max(&-BEYOND) + BEYOND),
            LabelValue::Time(time) => format!("{name} time {}", time.clamp(&Timestamp(0), &Timestamp::LATEST)),
        }
    }

    /// The same value, with a text cut to what an entry should hold. Equal texts stay equal, and different ones different.
    #[doc(hidden)]
    pub fn bounded(self) -> LabelValue {
        match self {
            LabelValue::Text(text) if text.len() > LONGEST_TEXT => {
                let digest = hex(&Sha256::digest(&text));
                LabelValue::Text(format!("{}\u{2026}{digest}", &text[..text.floor_char_boundary(LONGEST_TEXT / 2)]))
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
