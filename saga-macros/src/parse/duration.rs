//! Parses duration literals at compile time, with the grammar of `saga_core::time::parse`.

use crate::messages::WrongDuration as Wrong;

/// The longest accepted duration, in microseconds: 36,500 days.
pub(super) const LONGEST: u64 = 36_500 * 86_400_000_000;

const UNITS: [(&str, u64); 6] =
    [("d", 86_400_000_000), ("h", 3_600_000_000), ("m", 60_000_000), ("s", 1_000_000), ("ms", 1_000), ("us", 1)];

/// Formats a duration in the largest unit that divides it.
pub(crate) fn text(micros: u64) -> String {
    let unit = UNITS.into_iter().find(|(_, unit)| micros >= *unit && micros.is_multiple_of(*unit));
    unit.map_or_else(|| "0s".to_owned(), |(name, unit)| format!("{}{name}", micros / unit))
}

/// Parses a duration such as `"200ms"`, `"5s"`, `"2m"`, `"12h"` or `"7d"` into microseconds.
pub(super) fn micros(text: &str) -> Result<u64, Wrong> {
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (number, unit) = text.split_at(digits);
    if number.is_empty() {
        return Err(Wrong::Malformed);
    }
    let (_, unit) = UNITS.into_iter().find(|(name, _)| *name == unit).ok_or(Wrong::Malformed)?;
    let count: u64 = number.parse().map_err(|_| Wrong::TooLong)?;
    match count.checked_mul(unit) {
        Some(0) => Err(Wrong::Zero),
        Some(micros) if micros <= LONGEST => Ok(micros),
        _ => Err(Wrong::TooLong),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_valid_durations_and_rejects_invalid_ones() {
        assert_eq!(micros("1us"), Ok(1));
        assert_eq!(micros("200ms"), Ok(200_000));
        assert_eq!(micros("2m"), Ok(120_000_000));
        assert_eq!(micros("36500d"), Ok(LONGEST));
        for text in ["", "5", "s", "5 s", "-5s", "1.5s", "5sec", "٥s"] {
            assert_eq!(micros(text), Err(Wrong::Malformed), "{text}");
        }
        for text in ["36501d", "18446744073709551615s", "99999999999999999999999s"] {
            assert_eq!(micros(text), Err(Wrong::TooLong), "{text}");
        }
        assert_eq!(micros("0s"), Err(Wrong::Zero));
    }
}
