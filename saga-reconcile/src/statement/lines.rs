//! Classifies each row as a booking, or as a line to exclude from the comparison ("pass over"). A booking that cannot
//! be parsed is an error, and is never skipped.

use super::amounts::{AmountReader, Amounts};
use super::columns::Columns;
use super::days::DayReader;
use super::key::{self, Found};
use super::meanings::{self, MeaningReader, Meanings};
use super::order_reference::OrderReferences;
use super::sections::Sections;
use super::unused_columns::UnusedColumns;
use super::{date, names, number, values};
use crate::booking::{Booking, Entry, Fallback, Key, LaterStatus};
use crate::error::Error;
use crate::finding::{Money, PassedOverAs};
use crate::meaning::Meaning;
use crate::options::Options;
use crate::role::Role;
use crate::setting::Setting;
use crate::source::{Row, Source};
use jiff::civil::Date;

/// The number of characters kept of a reference that is not an effect key. An adopted run may have any key.
const MAX_REFERENCE_LENGTH: usize = 512;

pub(super) enum Line {
    Header,
    PassedOver { reason: PassedOverAs, amount: Option<Money>, day: Option<Date> },
    Booking(Box<ParsedBooking>),
}

/// A booking, with the details that the table reader needs.
pub(super) struct ParsedBooking {
    pub(super) booking: Booking,
    pub(super) day: Option<Date>,
    /// Whether it takes money from the account.
    pub(super) is_debit: bool,
    /// The error to return if the line belongs to an effect.
    pub(super) ambiguity: Option<Error>,
    pub(super) unknown_type: Option<Error>,
}

pub(super) struct Lines<'a> {
    source: &'a Source,
    columns: &'a Columns,
    options: &'a Options,
    pub(super) amounts: AmountReader<'a>,
    pub(super) days: DayReader<'a>,
    meanings: MeaningReader<'a>,
    order_references: OrderReferences<'a>,
    sections: Sections<'a>,
    unused_columns: UnusedColumns<'a>,
    /// The columns that may describe the purpose of a line.
    texts: Vec<usize>,
    /// The line of a later header with other columns.
    other_header: Option<u64>,
    /// The running total of all amounts, used to recognize a total that has no label.
    sum: i128,
}

fn passed_over(reason: PassedOverAs) -> Line {
    Line::PassedOver { reason, amount: None, day: None }
}

impl<'a> Lines<'a> {
    pub(super) fn new(source: &'a Source, columns: &'a Columns, sample: &[Row], options: &'a Options) -> Lines<'a> {
        let is_text = |column: &usize| !names::describes_counterparty(columns.header.cell(*column));
        Lines {
            source,
            columns,
            options,
            amounts: AmountReader::new(source, columns, options),
            days: DayReader::new(source, columns, options),
            meanings: MeaningReader::new(columns, options),
            order_references: OrderReferences::new(columns),
            sections: Sections::new(source.sheet().as_deref(), options),
            unused_columns: UnusedColumns::new(columns, sample, options),
            texts: (0..columns.roles.len()).filter(is_text).collect(),
            other_header: None,
            sum: 0,
        }
    }

    pub(super) fn read(&mut self, row: &Row) -> Result<Line, Error> {
        let columns = self.columns;
        let found = key::in_row(row, &self.options.step);
        if found.is_empty() {
            self.follow_sections(row);
        }
        match row.line.cmp(&columns.header.line) {
            std::cmp::Ordering::Less => return Ok(passed_over(PassedOverAs::Title)),
            std::cmp::Ordering::Equal => return Ok(Line::Header),
            std::cmp::Ordering::Greater => {}
        }
        let is_other_record = columns.profile.record.is_some_and(|record| row.cell(0) != record);
        if is_other_record || columns.footers.contains(row, &self.options.step) {
            return Ok(passed_over(PassedOverAs::Total));
        }
        let key = self.key(row, &found)?;
        let meanings = self.meanings.read(row, self.sections.meaning());
        let references = if key.is_none() { self.references(row) } else { Vec::new() };
        let booking = Booking { line: row.line, key, references, ..Booking::default() };
        let has_reference = self.has_reference(&booking);
        if let Some(reason) = self.account_activity(row, &booking, &meanings) {
            let booking = if has_reference { Some(booking) } else { None };
            return Ok(self.read_account_activity(row, reason, &meanings, booking));
        }
        if found.is_empty()
            && let Some(reason) = self.classify_keyless(row, &booking.references)
        {
            return Ok(passed_over(reason));
        }
        if has_reference
            && let Some(line) = self.other_header
            && line < row.line
        {
            let reason =
                "a table with different columns starts here: save each table as its own file, and pass them all";
            return Err(Error::line(line, reason));
        }
        self.sections.note_booking();
        self.read_booking(row, booking, meanings)
    }

    /// Returns the non-empty cells of the key columns, each truncated to [`MAX_REFERENCE_LENGTH`].
    fn references(&self, row: &Row) -> Vec<String> {
        let cells = self.columns.all(Role::Key).map(|column| row.cell(column)).filter(|cell| !cell.is_empty());
        cells.map(|cell| cell.chars().take(MAX_REFERENCE_LENGTH).collect()).collect()
    }

    /// Whether the line may refer to an effect.
    fn has_reference(&self, booking: &Booking) -> bool {
        let has_other_reference = !self.columns.has_keys && !booking.references.is_empty();
        booking.key.is_some() || has_other_reference
    }

    fn has_no_amount(&self, row: &Row) -> bool {
        self.amounts.cells(row).next().is_none()
    }

    /// Whether the line cannot identify an effect: it has no key, and it lacks a reference or an amount.
    fn is_anonymous(&self, row: &Row, booking: &Booking) -> bool {
        booking.key.is_none() && (booking.references.is_empty() || self.has_no_amount(row))
    }

    fn is_payout(&self, booking: &Booking, meanings: &Meanings) -> bool {
        meanings.has(Meaning::Payout)
            && self.options.negative != Some(true)
            && !booking.references.iter().any(|text| values::mentions_refund(text))
    }

    /// Recognizes the account's own activity: a fee, an internal transfer or a payout.
    fn account_activity(&self, row: &Row, booking: &Booking, meanings: &Meanings) -> Option<PassedOverAs> {
        if meanings.has(Meaning::Fee) {
            Some(PassedOverAs::Fee)
        } else if meanings.has(Meaning::Internal) {
            Some(PassedOverAs::Internal)
        } else if self.is_payout(booking, meanings) && self.is_anonymous(row, booking) {
            Some(PassedOverAs::Payout)
        } else {
            self.columns.profile.account_activity(row)
        }
    }

    /// Parses the date and the amounts of a row that looks like a booking. The row may still turn out to be a total, a
    /// note or a line with a zero amount.
    fn read_booking(&mut self, row: &Row, mut booking: Booking, meanings: Meanings) -> Result<Line, Error> {
        let columns = self.columns;
        let has_reference = self.has_reference(&booking);
        let is_failure_without_amount = meanings.has(Meaning::Failure) && self.has_no_amount(row);
        let is_unbooked = meanings.is_unbooked() || is_failure_without_amount;
        let day = self.days.read(row)?;
        let mut amounts = self.amounts.read(row)?;
        if amounts.is_none() && (meanings.has(Meaning::Refund) || meanings.has(Meaning::RefundReturned)) {
            amounts = self.amounts.chargeback(row)?;
        }
        let units = amounts.as_ref().map(|read| directed(&read.amount, &meanings).units);
        let equals_running_total = self.sum != 0 && units == Some(self.sum);
        if self.is_anonymous(row, &booking) && day.is_none() && equals_running_total {
            return Ok(passed_over(PassedOverAs::Total));
        }
        self.sum += units.unwrap_or(0);
        let lacks_amount = amounts.is_none() && !is_unbooked;
        if lacks_amount && let Some(column) = columns.get(Role::Amount) {
            self.unused_columns.check_zero(row)?;
            if !has_reference {
                return Ok(passed_over(PassedOverAs::Note));
            }
            let reason = format!("column `{}` has no amount: fill it in, or remove the line", columns.name(column));
            return Err(Error::line(row.line, reason));
        }
        let matters_without_amount = is_unbooked || meanings.has(Meaning::Refund) || meanings.has(Meaning::Void);
        if units == Some(0) && !matters_without_amount {
            if has_reference {
                self.unused_columns.check_zero(row)?;
            }
            return Ok(Line::PassedOver { reason: PassedOverAs::Zero, amount: None, day });
        }
        booking.order_reference = self.order_references.read(row, &booking);
        if booking.key.is_none() {
            booking.fallback = self.fallback(row, units, self.is_payout(&booking, &meanings));
        }
        Ok(Line::Booking(Box::new(self.interpret(row, booking, day, amounts, meanings))))
    }

    /// Returns the fallback for a line without a key, whose text may describe a fee or a payout.
    fn fallback(&self, row: &Row, units: Option<i128>, is_payout: bool) -> Fallback {
        let texts = self.texts.iter().map(|column| row.cell(*column));
        let texts = texts.filter(|cell| units.is_some() && !cell.is_empty() && cell.len() <= MAX_REFERENCE_LENGTH);
        let reason = match values::from_free_text(texts, units < Some(0)) {
            _ if is_payout => PassedOverAs::Payout,
            Some(Meaning::Fee) => PassedOverAs::Fee,
            Some(_) if self.options.negative != Some(true) => PassedOverAs::Payout,
            _ => return Fallback::Report,
        };
        Fallback::PassOver(reason, row.excerpt())
    }

    /// Tracks titles and headers between the lines, because they change the meaning of the lines below.
    fn follow_sections(&mut self, row: &Row) {
        let columns = self.columns;
        let filled = row.filled().count();
        let is_above = row.line < columns.header.line;
        let is_title = match filled {
            1 => true,
            2 => !is_above && self.has_no_amount(row),
            _ => false,
        };
        if is_title {
            if let Some(title) = row.filled().next() {
                self.sections.note_title(title);
            }
        } else if row.filled().eq(columns.header.filled()) {
            self.other_header = None;
        } else if !is_above && columns.profile.record.is_none() && columns.is_renamed_by(row) {
            self.other_header = Some(row.line);
        }
    }

    /// Reads a fee, a payout or an internal transfer. `booking` is `Some` if the line may refer to an effect.
    fn read_account_activity(
        &mut self,
        row: &Row,
        reason: PassedOverAs,
        meanings: &Meanings,
        booking: Option<Booking>,
    ) -> Line {
        let amounts = self.amounts.read(row).ok().flatten().filter(|read| read.amount.units != 0);
        let amount = amounts.map(|read| directed(&read.amount, meanings)).or_else(|| self.amounts.net(row));
        self.sum += amount.as_ref().map_or(0, |amount| amount.units);
        let amount = if meanings.is_unbooked() { None } else { amount };
        let day = self.days.read(row).ok().flatten();
        // A fee that was only guessed from a word stays a booking. It may be an effect, such as a membership fee.
        let (Some(column), Some(booking), Some(money)) = (meanings.guessed_fee, booking, &amount) else {
            return Line::PassedOver { reason, amount, day };
        };
        let is_debit = money.units < 0;
        let booking = Booking {
            amount: Some(money.times(self.options.sign())),
            fallback: if is_debit && values::ends_with_refund(row.cell(column)) {
                Fallback::PassOver(reason, row.excerpt())
            } else {
                Fallback::ProbableFee(row.excerpt())
            },
            ..booking
        };
        let ambiguity = Some(meanings::ambiguous_fee(row, column));
        Line::Booking(Box::new(ParsedBooking { booking, day, is_debit, ambiguity, unknown_type: None }))
    }

    /// Applies the direction, the type and the status to a booking.
    fn interpret(
        &mut self,
        row: &Row,
        mut booking: Booking,
        day: Option<Date>,
        amounts: Option<Amounts>,
        meanings: Meanings,
    ) -> ParsedBooking {
        let columns = self.columns;
        let options = self.options;
        let has = |meaning| meanings.has(meaning);
        let mut is_debit = has(Meaning::Debit);
        let mut conflict = None;
        // Do not invert if the user has named both the amount and the refund column: the former holds the effects.
        let is_inverted = options.negative == Some(true)
            && (columns.get(Role::Refund).is_none() || columns.has_sides || columns.has_refunded_amounts());
        if let Some(Amounts { mut amount, refunded, is_signed }) = amounts {
            let is_credit_by_named_column = has(Meaning::Credit) && options.has_column(Role::Direction);
            if columns.profile.is_unsigned || is_credit_by_named_column {
                amount.units = amount.units.abs();
            }
            let is_negative_credit = has(Meaning::Credit) && amount.units < 0;
            if is_negative_credit && let Some(column) = columns.get(Role::Direction) {
                let choices = [(columns.name(column), "this column decides"), ("none".to_owned(), "the sign decides")];
                let text = format!("line {} is a credit, but its amount is negative", row.line);
                conflict = Some(Error::ask(Setting::DirectionColumn, text, choices));
            }
            let amount = directed(&amount, &meanings);
            is_debit = amount.units < 0;
            let sign = if is_inverted { -1 } else { 1 };
            booking.without_fee = self.amounts.without_fee(row, &amount).map(|amount| amount.times(sign));
            let amount = amount.times(sign);
            let original = self.amounts.original(row).filter(|original| original.currency != amount.currency);
            booking.original = original.map(|original| original.times(amount.units.signum()));
            booking.is_signed =
                is_signed || has(Meaning::Credit) || has(Meaning::Debit) || self.source.is_bank_format();
            booking.amount = Some(amount);
            booking.refunded = refunded;
        }
        let is_negative = if booking.amount.is_some() {
            booking.is_negative()
        } else {
            let has_direction = is_debit || has(Meaning::Credit);
            has_direction && is_debit != is_inverted
        };
        booking.entry = entry_of(&meanings, Sign { is_negative, is_debit, is_inverted });
        booking.later_status = later_status_of(&meanings);
        booking.has_refund_type = has(Meaning::Refund) || has(Meaning::Reversal) || booking.entry == Entry::Void;
        // Some exports list only the captured amount. An authorization then has none, and cannot be compared.
        let lacks_amount =
            columns.get(Role::Amount).is_some() && booking.amount.as_ref().is_none_or(|amount| amount.units == 0);
        let is_still_pending = booking.entry == Entry::Pending && booking.later_status.is_none();
        booking.is_authorization = meanings.names_authorization && is_still_pending && !lacks_amount;
        if booking.entry == Entry::Void && !is_negative {
            booking.fallback = Fallback::PassOver(PassedOverAs::Failed, row.excerpt());
        }
        let ambiguity = if booking.is_booked() {
            meanings.unknown.or(conflict).or_else(|| self.unused_columns.check(row, &booking, is_debit))
        } else {
            None
        };
        ParsedBooking { booking, day, is_debit, ambiguity, unknown_type: meanings.unknown_type }
    }

    /// Chooses the row's key among those found in it.
    fn key(&self, row: &Row, found: &[Found]) -> Result<Option<Key>, Error> {
        let columns = self.columns;
        let is_chosen = |found: &&Found| {
            if self.options.has_column(Role::Key) {
                columns.get(Role::Key).is_some_and(|column| found.columns.contains(&column))
            } else {
                !columns.ignored.contains(found.columns.start())
            }
        };
        let mut chosen: Vec<&Found> = found.iter().filter(is_chosen).collect();
        // One in a million provider IDs looks like a key in the UUID form, so prefer a `run:call:step` key.
        chosen.sort_by_key(|found| matches!(found.key, Key::Compact(_)));
        self.check_shape(row, found, chosen.first().copied())?;
        let Some(first) = chosen.first() else { return Ok(None) };
        // An undo may be listed with the key of its effect in another column.
        match chosen.iter().find(|other| !key::may_be_same_call(&first.key, &other.key)) {
            None => Ok(chosen.iter().find(|found| found.key.is_undo()).or(Some(first)).map(|found| found.key.clone())),
            Some(other) if other.columns.start() == first.columns.start() => {
                let reason = "the line has several effect keys but one amount: give each effect its own line, or close the quote that opens here";
                Err(Error::line(row.line, reason))
            }
            Some(other) => {
                let choices = [first, other]
                    .map(|found| (columns.name(*found.columns.start()), format!("has `{}`", found.key.text())));
                let text = format!("line {} has effect keys in several columns", row.line);
                Err(Error::ask(Setting::KeyColumn, text, choices))
            }
        }
    }

    /// Rejects a row with shifted cells, or with a quote that swallowed the following rows.
    fn check_shape(&self, row: &Row, found: &[Found], chosen: Option<&Found>) -> Result<(), Error> {
        if !self.source.is_delimited() {
            return Ok(());
        }
        let named = self.columns.header.cells.len();
        let width = if named == 0 { self.columns.roles.len() } else { named };
        let has_other_reference = !self.columns.has_keys && !self.columns.cell(row, Role::Key).is_empty();
        let has_reference = !found.is_empty() || has_other_reference;
        if has_reference && row.cells.iter().skip(width).any(|cell| !cell.is_empty()) {
            let reason = format!(
                "the line has {} cells but the header has {width}: quote cells that contain the separator, or pass `--header-line`",
                row.cells.len()
            );
            return Err(Error::line(row.line, reason));
        }
        let mut broken = found.iter().filter(|found| row.cell(*found.columns.start()).contains('\n'));
        if broken.any(|other| chosen.is_none_or(|chosen| chosen.key.text() != other.key.text())) {
            return Err(Error::line(row.line, "a quote opens here and encloses the next lines with their keys"));
        }
        Ok(())
    }

    /// Classifies a row without an effect key. Returns `None` if it is a booking.
    fn classify_keyless(&self, row: &Row, references: &[String]) -> Option<PassedOverAs> {
        let columns = self.columns;
        if row.filled().eq(columns.header.filled()) {
            return Some(PassedOverAs::Header);
        }
        let date = columns.cell(row, Role::Date);
        let has_date = date::fits_date_column(date);
        let has_amount = self.amounts.cells(row).any(|(_, cell)| number::parse(cell).is_some());
        let has_text = !references.is_empty();
        let is_total = match (has_date, columns.get(Role::Date)) {
            // A customer may be called `Total`. In a dated row with text in the key column, check only that text.
            (true, _) if has_text => references.iter().any(|text| names::is_total(text)),
            (false, Some(_)) => {
                let lacks_its_currency = columns.get(Role::Currency).is_some() && row.filled().count() == 1;
                let is_bare_amount = has_amount && lacks_its_currency;
                row.filled().any(names::begins_with_total) || is_bare_amount
            }
            (true, _) | (false, None) => row.filled().any(names::is_total),
        };
        let is_booking = match columns.get(Role::Amount) {
            Some(_) if has_date => row.filled().count() > 1,
            Some(_) => {
                has_amount
                    && (date.is_empty() || has_text || date.starts_with(|character: char| character.is_ascii_digit()))
            }
            None => has_text,
        };
        if is_total {
            Some(PassedOverAs::Total)
        } else if is_booking {
            None
        } else {
            Some(PassedOverAs::Note)
        }
    }
}

/// The direction in which a line moves money.
struct Sign {
    /// Whether the line has the opposite direction of an effect.
    is_negative: bool,
    /// Whether it takes money from the account.
    is_debit: bool,
    /// Whether effects are debits, as for a step that pays money out.
    is_inverted: bool,
}

/// Returns the kind of a line. The first rule that applies decides.
fn entry_of(meanings: &Meanings, Sign { is_negative, is_debit, is_inverted }: Sign) -> Entry {
    let has = |meaning| meanings.has(meaning);
    // A failed refund appears either as an attempt, or as a line that reverses the refund.
    let is_failed_attempt = if is_negative { has(Meaning::RefundReturned) } else { has(Meaning::Failure) };
    // If the step itself pays out refunds, a debit of the type `refund` is an effect, not the refund of one.
    let is_outgoing_effect = is_inverted && is_debit;
    let is_refund_by_type = has(Meaning::Refund) && !is_outgoing_effect;
    match () {
        () if has(Meaning::Release) => Entry::Release,
        () if has(Meaning::Failed) => Entry::Failed,
        () if has(Meaning::Pending) => Entry::Pending,
        () if has(Meaning::Void) => Entry::Void,
        () if is_failed_attempt => Entry::Failed,
        () if has(Meaning::RefundReturned) => Entry::RefundReturned,
        () if is_negative || is_refund_by_type => Entry::Refund,
        () if has(Meaning::Reversal) => Entry::Reversal,
        () if has(Meaning::Settled) => Entry::Settled,
        () if has(Meaning::Captured) => Entry::Captured,
        () => Entry::Plain,
    }
}

fn later_status_of(meanings: &Meanings) -> Option<LaterStatus> {
    let statuses = [
        (Meaning::Reversed, LaterStatus::Reversed),
        (Meaning::PartlyRefunded, LaterStatus::PartlyRefunded),
        (Meaning::Refunded, LaterStatus::Refunded),
    ];
    statuses.into_iter().find(|(meaning, _)| meanings.has(*meaning)).map(|(_, status)| status)
}

/// Applies the sign from the direction column to an amount.
fn directed(amount: &Money, meanings: &Meanings) -> Money {
    if meanings.has(Meaning::Debit) { amount.abs().times(-1) } else { amount.clone() }
}
