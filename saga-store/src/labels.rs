//! Conditions on labels, as ranges of terms in a store's index.

use saga_model::journal::LabelValue;
use saga_model::run::Timestamp;
use std::ops::Bound;
use std::str::FromStr;

/// A condition on one label. A saga's labels make them, as in `order::customer().is("C-17")`. People write them as `customer=C-17` or `cents>=1000`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LabelFilter {
    /// The first and the last term of each range that fits.
    pub(crate) ranges: Vec<(String, String)>,
}

/// A text that is no condition on a label.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "write `name=value`; or compare with a whole number or an instant, as in `cents>=1000` or `due<2026-03-01T00:00:00Z`"
)]
#[non_exhaustive]
pub struct BadLabelFilter;

impl LabelFilter {
    #[doc(hidden)]
    pub fn is(name: &str, value: LabelValue) -> LabelFilter {
        let term = value.bounded().term(name);
        LabelFilter { ranges: vec![(term.clone(), term)] }
    }

    /// `of` makes a value of the label's type from a number.
    #[doc(hidden)]
    pub fn within(name: &str, from: Bound<i128>, to: Bound<i128>, of: fn(i128) -> LabelValue) -> LabelFilter {
        let end = |bound: Bound<i128>, inwards: i128, open: i128| match bound {
            Bound::Included(value) => value,
            Bound::Excluded(value) => value.saturating_add(inwards),
            Bound::Unbounded => open,
        };
        LabelFilter { ranges: vec![(of(end(from, 1, i128::MIN)).term(name), of(end(to, -1, i128::MAX)).term(name))] }
    }

    /// The first and the last term of each range. A run fits if it has a `labelled` entry whose `step` lies in one of them, compared byte by byte.
    pub fn ranges(&self) -> &[(String, String)] {
        &self.ranges
    }
}

/// Converts microseconds since the Unix epoch to a label value.
pub fn time(micros: i128) -> LabelValue {
    LabelValue::Time(Timestamp(i64::try_from(micros.max(0)).unwrap_or(i64::MAX)))
}

impl FromStr for LabelFilter {
    type Err = BadLabelFilter;

    fn from_str(text: &str) -> Result<LabelFilter, BadLabelFilter> {
        let (name, rest) = text.split_at(text.find(['=', '<', '>']).ok_or(BadLabelFilter)?);
        let (sign, value) = rest.split_at(if rest.starts_with(">=") || rest.starts_with("<=") { 2 } else { 1 });
        let (name, value) = (name.trim(), value.trim());
        if name.is_empty() || !name.chars().all(|letter| letter.is_alphanumeric() || letter == '_') {
            return Err(BadLabelFilter);
        }
        let number = value.parse().ok().map(|number| (number, LabelValue::Number as fn(i128) -> LabelValue));
        let ordered = number.or_else(|| Some((instant(value)?.0.into(), time)));
        if sign == "=" {
            // Nobody here knows whether the label is a text that looks like a number.
            let mut filter = LabelFilter::is(name, LabelValue::Text(value.to_owned()));
            filter.ranges.extend(ordered.into_iter().flat_map(|(value, of)| LabelFilter::is(name, of(value)).ranges));
            return Ok(filter);
        }
        let (value, of) = ordered.ok_or(BadLabelFilter)?;
        let bound = if sign.ends_with('=') { Bound::Included(value) } else { Bound::Excluded(value) };
        let (from, to) = if sign.starts_with('>') { (bound, Bound::Unbounded) } else { (Bound::Unbounded, bound) };
        Ok(LabelFilter::within(name, from, to, of))
    }
}

/// An instant or the beginning of a day, in UTC.
fn instant(text: &str) -> Option<Timestamp> {
    let (day, time) = text.split_once('T').unwrap_or((text, "00:00:00Z"));
    let time = time.strip_suffix('Z')?;
    let (seconds, fraction) = time.split_once('.').unwrap_or((time, ""));
    format!("{day}T{seconds}.{fraction:0<6}Z").parse().ok()
}
