//! Parses amounts in common formats into integers. Never rounds, and never guesses when a number is ambiguous.

use super::currency::is_code_or_symbol;
use crate::options::Decimal;

/// An amount whose decimal separator is not decided yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ParsedNumber<'a> {
    negative: bool,
    /// The digits, with their decimal and group separators.
    digits: &'a str,
    exponent: i32,
    /// A code or a symbol beside the number.
    pub(super) currency: Option<&'a str>,
}

fn is_group_separator(character: char) -> bool {
    matches!(character, ' ' | '\'' | '\u{2019}')
}

/// Splits a cell into sign, number and currency. Returns `None` if it contains anything else.
pub(super) fn parse(cell: &str) -> Option<ParsedNumber<'_>> {
    let start = cell.find(|character: char| character.is_ascii_digit())?;
    let start = start - usize::from(cell[..start].ends_with(['.', ',']));
    let end = cell.rfind(|character: char| character.is_ascii_digit())? + 1;
    let (digits, exponent) = match cell[start..end].split_once(['e', 'E']) {
        Some((digits, exponent)) => (digits, exponent.parse::<i8>().ok()?.into()),
        None => (&cell[start..end], 0),
    };
    let is_separator = |character| matches!(character, '.' | ',') || is_group_separator(character);
    if !digits.chars().all(|character| character.is_ascii_digit() || is_separator(character)) {
        return None;
    }
    let before = &cell[..start];
    let after = &cell[end..];
    // `12,-` means twelve. The dash is not a minus sign.
    let after =
        after.strip_prefix(",-").or(after.strip_prefix(".-")).map_or(after, |rest| rest.trim_start_matches('-'));
    let is_sign = |character: char| matches!(character, '-' | '\u{2212}' | '\u{2013}' | '+' | '(' | ')');
    let signs: String = before.chars().chain(after.chars()).filter(|character| is_sign(*character)).collect();
    let mut negative = match signs.as_str() {
        "" | "+" => false,
        "-" | "\u{2212}" | "\u{2013}" | "()" => true,
        _ => return None,
    };
    let mut currency = None;
    let words =
        [before, after].into_iter().flat_map(|side| side.split(|character| character == ' ' || is_sign(character)));
    for word in words.filter(|word| !word.is_empty()) {
        match word {
            // `S` (Soll) and `DR` mark a debit, and `H` (Haben) and `CR` a credit.
            "S" | "DR" | "Dr" if signs.is_empty() => negative = true,
            "H" | "CR" | "Cr" if signs.is_empty() => {}
            _ if currency.is_none() && is_code_or_symbol(word) => currency = Some(word),
            _ => return None,
        }
    }
    Some(ParsedNumber { negative, digits, exponent, currency })
}

impl ParsedNumber<'_> {
    /// Returns the digits before and after the decimal separator, or `None` if the number is malformed with it.
    fn parts(&self, decimal: Decimal) -> Option<(String, &str)> {
        let (separator, other) = if decimal == Decimal::Point { ('.', ',') } else { (',', '.') };
        let (whole, fraction) = self.digits.split_once(separator).unwrap_or((self.digits, ""));
        let groups: Vec<&str> = whole.split(|character| character == other || is_group_separator(character)).collect();
        let is_grouped = match groups.as_slice() {
            // India groups digits in twos, except for the last three.
            [first, middle @ .., last] => {
                (1..=3).contains(&first.len())
                    && !first.starts_with('0')
                    && middle.iter().all(|group| (2..=3).contains(&group.len()))
                    && last.len() == 3
            }
            _ => true,
        };
        let is_valid = is_grouped && fraction.bytes().all(|byte| byte.is_ascii_digit());
        if is_valid { Some((groups.concat(), fraction)) } else { None }
    }

    /// Returns the decimal separators with which the number is well formed.
    pub(super) fn readings(&self) -> &'static [Decimal] {
        match (self.parts(Decimal::Point).is_some(), self.parts(Decimal::Comma).is_some()) {
            (true, true) => &[Decimal::Point, Decimal::Comma],
            (true, false) => &[Decimal::Point],
            (false, true) => &[Decimal::Comma],
            (false, false) => &[],
        }
    }

    /// Returns the number of decimal places, if the number is well formed with this separator.
    pub(super) fn decimals(&self, decimal: Decimal) -> Option<usize> {
        self.parts(decimal).map(|(_, fraction)| fraction.len())
    }

    /// Multiplies the number by ten to the power of `exponent`.
    pub(super) fn shifted(self, exponent: i32) -> Self {
        ParsedNumber { exponent: self.exponent + exponent, ..self }
    }

    pub(super) fn has_separator(&self) -> bool {
        self.digits.contains(['.', ','])
    }

    /// Returns the number multiplied by ten to the power of `decimals`.
    pub(super) fn units(&self, decimal: Decimal, decimals: u32) -> Result<i64, &'static str> {
        const TOO_LARGE: &str = "is too large";
        let (mut digits, fraction) = self.parts(decimal).ok_or(match decimal {
            Decimal::Point => "is not a number with a decimal point",
            Decimal::Comma => "is not a number with a decimal comma",
        })?;
        digits.push_str(fraction);
        // `digits` now has no decimal separator. Scale it by dropping trailing zeros, or by multiplying by ten.
        let mut shift =
            i64::from(self.exponent) + i64::from(decimals) - i64::try_from(fraction.len()).or(Err(TOO_LARGE))?;
        while shift < 0 {
            if digits.pop().is_some_and(|digit| digit != '0') {
                return Err("has too many decimals");
            }
            shift += 1;
        }
        let number = if digits.is_empty() { 0 } else { digits.parse::<i64>().or(Err(TOO_LARGE))? };
        let units = (0..shift).try_fold(number, |number, _| number.checked_mul(10)).ok_or(TOO_LARGE)?;
        Ok(if self.negative { -units } else { units })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cents(cell: &str) -> Option<i64> {
        let parsed = parse(cell)?;
        parsed.units(*parsed.readings().first()?, 2).ok()
    }

    #[test]
    fn common_amount_formats_are_parsed_exactly() {
        for cell in
            ["1234.5", "1234,50", "1,234.50", "1.234,50 \u{20ac}", "1 234,5", "CHF 1'234.50", "+1234.500", "1.2345E+3"]
        {
            assert_eq!(cents(cell), Some(123_450), "{cell}");
        }
        for cell in ["-12", "\u{2212}12,00", "(12.00)", "12.00-", "-$12.00", "EUR -12", "12,00 S", "-12,-"] {
            assert_eq!(cents(cell), Some(-1_200), "{cell}");
        }
        assert_eq!(cents("1,23,456.00"), Some(12_345_600));
        assert_eq!(cents("92233720368547758.07"), Some(i64::MAX));
        for cell in ["", "n/a", "#DIV/0!", "ca. 12", "12.3456", "1.2.3", "--1", "2026-03-01", "1e99", "12 34", "5%"] {
            assert_eq!(cents(cell), None, "{cell}");
        }
    }

    #[test]
    fn three_digits_after_one_separator_are_ambiguous() {
        let readings = |cell| parse(cell).unwrap().readings().len();
        assert_eq!(["1.234", "12,500", "0.500", "1234.500", "1.234.567"].map(readings), [2, 2, 1, 1, 1]);
    }
}
