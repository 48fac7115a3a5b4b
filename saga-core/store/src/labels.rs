//! Conditions on labels. A store indexes each label as a *term* (name, type and value), and a condition selects ranges.

use saga_model::journal::LabelValue;
use saga_model::run::Timestamp;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::str::FromStr;

/// A condition on one label. Build it from a saga's labels, as in `order::customer().is("C-17")`, or parse it from text
/// such as `customer=C-17` or `cents>=1000`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LabelFilter {
    /// The first and last term of each matching range.
    pub(crate) ranges: Vec<(String, String)>,
}

/// The error for text that is not a valid [`LabelFilter`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected `name=value`, or a comparison with an integer or a timestamp such as `cents>=1000` or `due<2026-03-01T00:00:00Z`"
)]
#[non_exhaustive]
pub struct BadLabelFilter;

impl LabelFilter {
    #[doc(hidden)]
    pub fn is(name: &str, value: LabelValue) -> LabelFilter {
        let term = value.bounded().term(name);
        LabelFilter { ranges: vec![(term.clone(), term)] }
    }

    /// Creates a range condition. `of` converts a number to the label's type.
    #[doc(hidden)]
    pub fn within(name: &str, from: Bound<i128>, to: Bound<i128>, of: fn(i128) -> LabelValue) -> LabelFilter {
        let first = match from {
            Bound::Included(value) => value,
            Bound::Excluded(value) => value.saturating_add(1),
            Bound::Unbounded => i128::MIN,
        };
        let last = match to {
            Bound::Included(value) => value,
            Bound::Excluded(value) => value.saturating_sub(1),
            Bound::Unbounded => i128::MAX,
        };
        LabelFilter { ranges: vec![(of(first).term(name), of(last).term(name))] }
    }

    /// Like parsing `name=value`, but also matches the value with each word in lower case, in upper case or
    /// capitalized. Terms are indexed with their case, so these spellings are looked up one by one. Beyond the first
    /// four words, all words are spelled alike.
    #[doc(hidden)]
    pub fn in_common_cases(name: &str, value: &str) -> Option<LabelFilter> {
        let mut filter: LabelFilter = format!("{name}={value}").parse().ok()?;
        let mut words = value.trim().split_inclusive(|character: char| !character.is_alphabetic());
        // Each word triples the spellings: "ab cd" has nine. To bound them, the fourth word and all later ones form one
        // group. `varied` counts the words so far.
        let mut spellings = BTreeSet::from([String::new()]);
        let mut varied = 0;
        while let Some(word) = words.next() {
            let mut group = vec![word];
            if varied >= 3 {
                group.extend(words.by_ref());
            }
            varied += usize::from(word.chars().any(char::is_alphabetic));
            let cases = [str::to_lowercase, str::to_uppercase, capitalize];
            let endings = cases.map(|case| group.iter().map(|word| case(word)).collect::<String>());
            spellings =
                spellings.iter().flat_map(|start| endings.iter().map(move |end| format!("{start}{end}"))).collect();
        }
        let spelled =
            spellings.into_iter().flat_map(|text| LabelFilter::is(name.trim(), LabelValue::Text(text)).ranges);
        filter.ranges.extend(spelled);
        Some(filter)
    }

    /// Returns the first and last index term of each range. A run matches if it has a `labelled` entry whose `step`
    /// field is in one of the ranges, compared byte by byte.
    pub fn ranges(&self) -> &[(String, String)] {
        &self.ranges
    }
}

fn capitalize(word: &str) -> String {
    let mut characters = word.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters.flat_map(char::to_lowercase)).collect()
}

/// Converts microseconds since the Unix epoch to a label value.
pub fn time(micros: i128) -> LabelValue {
    LabelValue::Time(Timestamp(i64::try_from(micros.max(0)).unwrap_or(i64::MAX)))
}

impl FromStr for LabelFilter {
    type Err = BadLabelFilter;

    fn from_str(text: &str) -> Result<LabelFilter, BadLabelFilter> {
        let (name, rest) = text.split_at(text.find(['=', '<', '>']).ok_or(BadLabelFilter)?);
        let sign_length = if rest.starts_with(">=") || rest.starts_with("<=") { 2 } else { 1 };
        let (sign, value) = rest.split_at(sign_length);
        let name = name.trim();
        let value = value.trim();
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || c == '_') {
            return Err(BadLabelFilter);
        }
        let ordered = parse_ordered(value);
        if sign == "=" {
            // The label's type is unknown here, and a text label may look like a number.
            let mut filter = LabelFilter::is(name, LabelValue::Text(value.to_owned()));
            if let Some((number, of)) = ordered {
                filter.ranges.extend(LabelFilter::is(name, of(number)).ranges);
            }
            return Ok(filter);
        }
        let (value, of) = ordered.ok_or(BadLabelFilter)?;
        let bound = if sign.ends_with('=') { Bound::Included(value) } else { Bound::Excluded(value) };
        let (from, to) = if sign.starts_with('>') { (bound, Bound::Unbounded) } else { (Bound::Unbounded, bound) };
        Ok(LabelFilter::within(name, from, to, of))
    }
}

/// Converts a number to a label value of one type.
type ToLabel = fn(i128) -> LabelValue;

/// Parses a value that has an order: an integer, or else a timestamp, whose number is its microseconds.
fn parse_ordered(text: &str) -> Option<(i128, ToLabel)> {
    if let Ok(number) = text.parse::<i128>() {
        return Some((number, LabelValue::Number as ToLabel));
    }
    let micros = i128::from(instant(text)?.0);
    Some((micros, time as ToLabel))
}

/// Parses a UTC timestamp, or a date as its midnight.
fn instant(text: &str) -> Option<Timestamp> {
    let (day, time) = text.split_once('T').unwrap_or((text, "00:00:00Z"));
    let time = time.strip_suffix('Z')?;
    let (seconds, fraction) = time.split_once('.').unwrap_or((time, ""));
    format!("{day}T{seconds}.{fraction:0<6}Z").parse().ok()
}
