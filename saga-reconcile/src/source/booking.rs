//! The parts that the bank formats share: transactions, exact amounts, periods and errors.

use super::row::{CamtEntry, MAX_ROW_BYTES, Row, Visit, clean};
use crate::error::{Error, excerpt};
use jiff::civil::Date;
use std::fmt;

/// The reason that a reader stops before the end of the file.
pub(super) enum Stop {
    /// The visitor wants no more rows.
    Break,
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Failed(error)
    }
}

pub(super) fn invalid(line: u64, reason: impl Into<String>) -> Stop {
    Stop::Failed(Error::line(line, reason))
}

pub(super) fn unexpected(line: u64, expected: &str, found: &str) -> Stop {
    invalid(line, format!("expected {expected}, found `{}`", excerpt(found)))
}

pub(super) fn truncated(line: u64, missing: &str) -> Stop {
    invalid(line, format!("{missing} is missing, so the file is truncated or damaged: download it again"))
}

/// Rejects a transaction whose text exceeds the size limit.
pub(super) fn check_size(line: u64, size: usize) -> Result<(), Stop> {
    if size > MAX_ROW_BYTES {
        Err(invalid(line, "the text of the transaction exceeds the limit of 1 MiB"))
    } else {
        Ok(())
    }
}

pub(super) fn emit(row: Row, visit: Visit<'_>) -> Result<(), Stop> {
    if visit(row)?.is_break() { Err(Stop::Break) } else { Ok(()) }
}

pub(super) fn header() -> Row {
    let cells =
        ["Date", "Amount", "Currency", "Status", "Type", "Reference", "Text", "Original amount", "Original currency"]
            .map(str::to_owned)
            .into();
    Row { line: 0, cells, ..Row::default() }
}

/// The first and last whole day that a file claims to cover, across all of its statements.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Period {
    pub(crate) first: Option<Date>,
    pub(crate) last: Option<Date>,
}

impl Period {
    /// Records the start of a statement. `text` is an ISO 8601 date with an optional time; other text is ignored.
    pub(super) fn starts(&mut self, text: &str) {
        let first =
            day_and_minute(text).and_then(|(day, minute)| if minute == 0 { Some(day) } else { day.tomorrow().ok() });
        self.first = self.first.into_iter().chain(first).min();
    }

    /// Records the end of a statement. The end is exclusive, but a time of 23:59 includes that day.
    pub(super) fn ends(&mut self, text: &str) {
        let last = day_and_minute(text)
            .and_then(|(day, minute)| if minute == 2359 { Some(day) } else { day.yesterday().ok() });
        self.last = self.last.max(last);
    }

    /// Records the date of a closing balance.
    pub(super) fn closes(&mut self, day: Option<Date>) {
        self.last = self.last.max(day);
    }
}

/// Returns the local date, and the time as the number `HHMM`.
fn day_and_minute(text: &str) -> Option<(Date, u16)> {
    let digits: String = text.trim().replace(['-', ':', 'T'], "").chars().take_while(char::is_ascii_digit).collect();
    let day = digits.get(..8)?.parse().ok()?;
    let minute = match digits.get(8..12) {
        Some(time) => time.parse().ok()?,
        None => 0,
    };
    Some((day, minute))
}

/// An amount in billionths. `parse` allows at most 18 integer digits, so the sum of a file's amounts cannot overflow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Amount(pub(super) i128);

impl Amount {
    /// Parses an unsigned decimal with a point or a comma, and without grouping.
    pub(super) fn parse(text: &str) -> Option<Amount> {
        let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
        let is_decimal =
            whole.len() + fraction.len() > 0 && whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit());
        let whole = whole.trim_start_matches('0');
        let fraction = fraction.trim_end_matches('0');
        if !is_decimal || whole.len() > 18 || fraction.len() > 9 {
            return None;
        }
        format!("{whole}{fraction:0<9}").parse().ok().map(Amount)
    }

    pub(super) fn negated_if(self, is_debit: bool) -> Amount {
        if is_debit { Amount(-self.0) } else { self }
    }

    pub(super) fn add(&mut self, other: Amount) {
        self.0 += other.0;
    }
}

impl fmt::Display for Amount {
    /// Omits trailing zeros, so that the text is also a valid amount in a currency with fewer decimal places.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        let size = self.0.unsigned_abs();
        let text = format!("{sign}{}.{:09}", size / 1_000_000_000, size % 1_000_000_000);
        out.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// Rejects a statement unless its opening balance plus its bookings equals its closing balance.
pub(super) fn check_balance(line: u64, opening: Amount, bookings: Amount, closing: Amount) -> Result<(), Stop> {
    if opening.0 + bookings.0 == closing.0 {
        return Ok(());
    }
    let reason = format!(
        "the opening balance {opening} and bookings of {bookings} do not add up to the closing balance {closing}, \
         so a booking is missing or changed: download the statement again"
    );
    Err(invalid(line, reason))
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Status {
    #[default]
    Booked,
    Pending,
    Information,
}

#[derive(Debug, Default)]
pub(super) struct Booking {
    pub(super) line: u64,
    pub(super) date: String,
    /// Positive for a credit.
    pub(super) amount: Amount,
    pub(super) currency: String,
    pub(super) status: Status,
    pub(super) is_fee: bool,
    pub(super) is_reversal: bool,
    /// The amount and the currency before a conversion.
    pub(super) original: Option<(Amount, String)>,
    pub(super) reference: String,
    /// The fields with remittance text and other references.
    pub(super) texts: Vec<String>,
    pub(super) entry: Option<CamtEntry>,
}

impl Booking {
    pub(super) fn emit(self, visit: Visit<'_>) -> Result<(), Stop> {
        let status = match self.status {
            Status::Booked => "booked",
            Status::Pending => "pending",
            Status::Information => "information",
        };
        let texts: Vec<&str> = self.texts.iter().map(|text| text.trim()).filter(|text| is_given(text)).collect();
        let reference = if is_given(&self.reference) { self.reference.trim() } else { "" };
        let kind = match (self.is_fee, self.is_reversal) {
            (true, _) => "fee",
            (false, true) => "reversal",
            (false, false) => "",
        };
        let mut cells = vec![
            self.date,
            self.amount.to_string(),
            self.currency.trim().to_uppercase(),
            status.to_owned(),
            kind.to_owned(),
            clean(reference),
            clean(&texts.join(" ").replace('\n', "")),
        ];
        cells.extend(self.original.into_iter().flat_map(|(amount, currency)| [amount.to_string(), currency]));
        // Columns 1 and 7 are `Amount` and `Original amount`: see `header`.
        emit(Row { line: self.line, cells, numbers: vec![1, 7], entry: self.entry }, visit)
    }
}

/// Returns whether a field has a value other than a placeholder.
pub(super) fn is_given(text: &str) -> bool {
    !["", "NOTPROVIDED", "NONREF"].iter().any(|placeholder| text.trim().eq_ignore_ascii_case(placeholder))
}
