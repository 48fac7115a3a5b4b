//! Decimal numbers as text, so that no digit passes through a float.

/// The most digits after the point that `rust_decimal` can hold.
const MAX_SCALE: i64 = 28;

/// The parts of a number such as `-12.50e3`.
pub(super) struct Digits<'a> {
    is_negative: bool,
    whole: &'a str,
    fraction: &'a str,
    exponent: Option<i32>,
}

impl<'a> Digits<'a> {
    /// Parses a number. Unlike JSON, it allows `+1`, `.5`, `5.` and `007`.
    pub(super) fn parse(text: &'a str) -> Option<Digits<'a>> {
        let (number, exponent) = match text.split_once(['e', 'E']) {
            Some((number, exponent)) => (number, Some(exponent.parse().ok()?)),
            None => (text, None),
        };
        let unsigned = number.strip_prefix(['+', '-']).unwrap_or(number);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let digits = Digits { is_negative: number.starts_with('-'), whole, fraction, exponent };
        let is_valid = digits.all().next().is_some() && digits.all().all(|digit| digit.is_ascii_digit());
        if is_valid { Some(digits) } else { None }
    }

    fn all(&self) -> impl Iterator<Item = u8> {
        self.whole.bytes().chain(self.fraction.bytes())
    }

    /// Returns the same digits as a JSON number.
    pub(super) fn json(&self) -> String {
        let sign = if self.is_negative { "-" } else { "" };
        let whole = match self.whole.trim_start_matches('0') {
            "" => "0",
            digits => digits,
        };
        let point = if self.fraction.is_empty() { "" } else { "." };
        let exponent = self.exponent.map(|exponent| format!("e{exponent}")).unwrap_or_default();
        format!("{sign}{whole}{point}{}{exponent}", self.fraction)
    }

    /// Returns the number without a point or an exponent, if it is an integer of at most 128 bits.
    pub(super) fn integer(&self) -> Option<String> {
        let digits = String::from_iter(self.all().map(char::from));
        let significant = digits.trim_end_matches('0');
        if significant.is_empty() {
            return Some("0".to_owned());
        }
        let zeros = i64::from(self.exponent.unwrap_or(0)) + self.whole.len() as i64 - significant.len() as i64;
        // A negative number of trailing zeros means that the number has a fraction, as `1.25e1` has.
        let zeros = u32::try_from(zeros).ok()?;
        let scale = 10_u128.checked_pow(zeros)?;
        let value = significant.parse::<u128>().ok()?.checked_mul(scale)?;
        Some(format!("{}{value}", if self.is_negative { "-" } else { "" }))
    }

    /// Returns whether `rust_decimal` holds the number without rounding: its digits must fit in 96 bits.
    pub(super) fn fits_decimal(&self) -> bool {
        let decimals = self.fraction.len() as i64;
        let exponent = i64::from(self.exponent.unwrap_or(0));
        if decimals > MAX_SCALE || decimals - exponent > MAX_SCALE || exponent > MAX_SCALE {
            return false;
        }
        // An exponent beyond the fraction appends zeros: `1.5e3` has the digits 1500.
        let zeros = (decimals..exponent).map(|_| b'0');
        let mut mantissa = 0_u128;
        for digit in self.all().chain(zeros) {
            mantissa = mantissa * 10 + u128::from(digit - b'0');
            if mantissa >> 96 != 0 {
                return false;
            }
        }
        true
    }
}
