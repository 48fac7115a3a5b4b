//! Decides what each row is: a booking, or something to pass over. A booking that cannot be read is an error, never a gap.

use super::amounts::{AmountReader, Amounts};
use super::columns::Columns;
use super::days::DayReader;
use super::ignored::Watch;
use super::key::{self, Found};
use super::meanings::{self, MeaningReader, Meanings};
use super::sections::Sections;
use super::{date, names, number, words};
use crate::booking::{Booking, Entry, Key, Since};
use crate::error::Error;
use crate::finding::{Money, PassedOverAs};
use crate::meaning::Meaning;
use crate::options::Options;
use crate::role::Role;
use crate::setting::Setting;
use crate::source::{Row, Source};
use jiff::civil::Date;

/// Of a cell without an effect key, so many characters are kept. An adopted run may have any key.
const LONGEST_REFERENCE: usize = 512;

pub(super) enum Line {
    Header,
    PassedOver { why: PassedOverAs, amount: Option<Money>, day: Option<Date> },
    Booking(Box<Read>),
}

/// A booking, and what the table has to know about it.
pub(super) struct Read {
    pub(super) booking: Booking,
    pub(super) day: Option<Date>,
    /// Whether it takes money from the account.
    pub(super) is_debit: bool,
    /// What has to be asked if the line belongs to an effect.
    pub(super) question: Option<Error>,
    pub(super) unknown_type: Option<Error>,
}

pub(super) struct Lines<'a> {
    source: &'a Source,
    columns: &'a Columns,
    options: &'a Options,
    pub(super) amounts: AmountReader<'a>,
    pub(super) days: DayReader<'a>,
    meanings: MeaningReader<'a>,
    sections: Sections<'a>,
    watch: Watch<'a>,
    /// The columns that may say what a line is for.
    texts: Vec<usize>,
    /// The line of a later header with other columns.
    other_header: Option<u64>,
    /// All amounts so far. A total without a label has this sum.
    sum: i128,
}

fn passed_over(why: PassedOverAs) -> Line {
    Line::PassedOver { why, amount: None, day: None }
}

impl<'a> Lines<'a> {
    pub(super) fn new(source: &'a Source, columns: &'a Columns, sample: &[Row], options: &'a Options) -> Lines<'a> {
        Lines {
            source,
            columns,
            options,
            amounts: AmountReader::new(source, columns, options),
            days: DayReader::new(source, columns, options),
            meanings: MeaningReader::new(columns, options),
            sections: Sections::new(source.sheet().as_deref(), options),
            watch: Watch::new(columns, sample, options),
            texts: (0..columns.roles.len()).filter(|it| !names::is_about_the_party(columns.header.cell(*it))).collect(),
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
            _ if columns.profile.record.is_some_and(|record| row.cell(0) != record) => {
                return Ok(passed_over(PassedOverAs::Total));
            }
            _ => {}
        }
        let (key, meanings) = (self.key(row, &found)?, self.meanings.read(row, self.sections.meaning()));
        let cells =
            columns.all(Role::Key).map(|column| row.cell(column)).filter(|cell| key.is_none() && !cell.is_empty());
        let references: Vec<String> = cells.map(|cell| cell.chars().take(LONGEST_REFERENCE).collect()).collect();
        let has_a_reference = key.is_some() || !columns.has_keys && !references.is_empty();
        let mut booking = Booking { line: row.line, key, references, ..Booking::default() };
        let has_no_amount = self.amounts.cells(row).next().is_none();
        let is_anonymous = booking.key.is_none() && (booking.references.is_empty() || has_no_amount);
        let is_a_payout = meanings.has(Meaning::Payout)
            && self.options.negative != Some(true)
            && !booking.references.iter().any(|text| words::mentions_a_refund(text));
        let own = match () {
            () if meanings.has(Meaning::Fee) => Some(PassedOverAs::Fee),
            () if meanings.has(Meaning::Internal) => Some(PassedOverAs::Internal),
            () if is_a_payout && is_anonymous => Some(PassedOverAs::Payout),
            () => columns.profile.own_line(row),
        };
        if let Some(why) = own {
            return Ok(self.own_line(row, why, &meanings, Some(booking).filter(|_| has_a_reference)));
        }
        if found.is_empty()
            && let Some(why) = self.no_booking(row, &booking.references)
        {
            return Ok(passed_over(why));
        }
        if let Some(line) = self.other_header.filter(|line| has_a_reference && *line < row.line) {
            let why = "another table with other columns begins here: save each table as a file, and give all of them";
            return Err(Error::line(line, why));
        }
        self.sections.note_booking();
        let is_unbooked = meanings.is_unbooked() || has_no_amount && meanings.has(Meaning::Failure);
        let (day, mut amounts) = (self.days.read(row)?, self.amounts.read(row)?);
        if amounts.is_none() && (meanings.has(Meaning::Refund) || meanings.has(Meaning::RefundReturned)) {
            amounts = self.amounts.of_chargeback(row)?;
        }
        let units = amounts.as_ref().map(|read| directed(&read.amount, &meanings).units);
        if is_anonymous && day.is_none() && units == Some(self.sum) && self.sum != 0 {
            return Ok(passed_over(PassedOverAs::Total));
        }
        self.sum += units.unwrap_or(0);
        if let Some(column) = columns.get(Role::Amount).filter(|_| amounts.is_none() && !is_unbooked) {
            self.watch.check_zero(row)?;
            if !has_a_reference {
                return Ok(passed_over(PassedOverAs::Note));
            }
            let why = format!("column `{}` has no amount: fill it in, or remove the line", columns.name(column));
            return Err(Error::line(row.line, why));
        }
        if units == Some(0) && !is_unbooked && !meanings.has(Meaning::Refund) && !meanings.has(Meaning::Void) {
            if has_a_reference {
                self.watch.check_zero(row)?;
            }
            return Ok(Line::PassedOver { why: PassedOverAs::Zero, amount: None, day });
        }
        if booking.key.is_none() {
            let texts = self.texts.iter().map(|column| row.cell(*column));
            let texts = texts.filter(|cell| units.is_some() && !cell.is_empty() && cell.len() <= LONGEST_REFERENCE);
            let why = match words::in_texts(texts, units < Some(0)) {
                _ if is_a_payout => Some(PassedOverAs::Payout),
                Some(Meaning::Fee) => Some(PassedOverAs::Fee),
                Some(_) if self.options.negative != Some(true) => Some(PassedOverAs::Payout),
                _ => None,
            };
            booking.if_unmatched = why.map(|why| (why, row.excerpt()));
        }
        Ok(Line::Booking(Box::new(self.interpret(row, booking, day, amounts, meanings))))
    }

    /// Notes a title or a header among the lines, because it changes what the lines below it mean.
    fn follow_sections(&mut self, row: &Row) {
        let (columns, filled) = (self.columns, row.filled().count());
        let is_above = row.line < columns.header.line;
        if filled == 1 || filled == 2 && !is_above && self.amounts.cells(row).next().is_none() {
            row.filled().take(1).for_each(|title| self.sections.take(title));
        } else if row.filled().eq(columns.header.filled()) {
            self.other_header = None;
        } else if !is_above && columns.profile.record.is_none() && columns.is_renamed_by(row) {
            self.other_header = Some(row.line);
        }
    }

    /// A fee, a payout or an internal transfer. `booking` is there if the line may refer to an effect.
    fn own_line(&mut self, row: &Row, why: PassedOverAs, meanings: &Meanings, booking: Option<Booking>) -> Line {
        let amounts = self.amounts.read(row).ok().flatten().filter(|read| read.amount.units != 0);
        let amount = amounts.map(|read| directed(&read.amount, meanings)).or_else(|| self.amounts.net(row));
        self.sum += amount.as_ref().map_or(0, |amount| amount.units);
        let (amount, day) = (amount.filter(|_| !meanings.is_unbooked()), self.days.read(row).ok().flatten());
        // The effects may be fees themselves, such as those of a membership.
        let (Some(column), Some(booking), Some(money)) = (meanings.guessed_fee, booking, &amount) else {
            return Line::PassedOver { why, amount, day };
        };
        let is_debit = money.units < 0;
        let booking = Booking {
            amount: Some(money.times(if self.options.negative == Some(true) { -1 } else { 1 })),
            if_unmatched: Some((why, row.excerpt())),
            is_probably_a_fee: !is_debit || !words::ends_with_a_refund(row.cell(column)),
            ..booking
        };
        let question = Some(meanings::fee_question(row, column));
        Line::Booking(Box::new(Read { booking, day, is_debit, question, unknown_type: None }))
    }

    /// Applies the direction, the type and the status to a booking.
    fn interpret(
        &mut self,
        row: &Row,
        mut booking: Booking,
        day: Option<Date>,
        amounts: Option<Amounts>,
        meanings: Meanings,
    ) -> Read {
        let (columns, options, has) = (self.columns, self.options, |meaning| meanings.has(meaning));
        let (mut is_debit, mut conflict) = (has(Meaning::Debit), None);
        // A user who names the amount and the refund column has said which of them has the effects.
        let is_inverted = options.negative == Some(true)
            && (columns.get(Role::Refund).is_none() || columns.has_sides || columns.has_refunded_amounts());
        if let Some(Amounts { mut amount, refunded, is_signed }) = amounts {
            if columns.profile.is_unsigned || has(Meaning::Credit) && options.names(Role::Direction) {
                amount.units = amount.units.abs();
            }
            if let Some(column) = columns.get(Role::Direction).filter(|_| has(Meaning::Credit) && amount.units < 0) {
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
            (booking.amount, booking.refunded) = (Some(amount), refunded);
        }
        let is_negative = if booking.amount.is_some() {
            booking.is_negative()
        } else {
            is_debit != is_inverted && (is_debit || has(Meaning::Credit))
        };
        booking.entry = match () {
            () if has(Meaning::Failed) => Entry::Failed,
            () if has(Meaning::Pending) => Entry::Pending,
            () if has(Meaning::Void) => Entry::Void,
            // A refund that fails shows either as an attempt, or as a line that books it back.
            () if has(Meaning::Failure) && !is_negative || has(Meaning::RefundReturned) && is_negative => Entry::Failed,
            () if has(Meaning::RefundReturned) => Entry::RefundReturned,
            () if is_negative => Entry::Refund,
            // The effects themselves may be refunds.
            () if has(Meaning::Refund) && !(is_inverted && is_debit) => Entry::Refund,
            () if has(Meaning::Reversal) => Entry::Reversal,
            () if has(Meaning::Settled) => Entry::Settled,
            () if has(Meaning::Captured) => Entry::Captured,
            () => Entry::Plain,
        };
        let marks = [
            (Meaning::Reversed, Since::Reversed),
            (Meaning::PartlyRefunded, Since::PartlyRefunded),
            (Meaning::Refunded, Since::Refunded),
        ];
        booking.since = marks.into_iter().find(|(meaning, _)| has(*meaning)).map(|(_, since)| since);
        booking.has_refund_type = has(Meaning::Refund) || has(Meaning::Reversal) || booking.entry == Entry::Void;
        if booking.entry == Entry::Void && !is_negative {
            booking.if_unmatched = Some((PassedOverAs::Failed, row.excerpt()));
        }
        let question = match booking.is_booked() {
            true => meanings.unknown.or(conflict).or_else(|| self.watch.check(row, &booking, is_debit).err()),
            false => None,
        };
        Read { booking, day, is_debit, question, unknown_type: meanings.unknown_type }
    }

    /// The key of the row, among those that were found in it.
    fn key(&self, row: &Row, found: &[Found]) -> Result<Option<Key>, Error> {
        let columns = self.columns;
        let is_chosen = |found: &&Found| match self.options.names(Role::Key) {
            true => columns.get(Role::Key).is_some_and(|column| found.columns.contains(&column)),
            false => !columns.ignored.contains(found.columns.start()),
        };
        let mut chosen: Vec<&Found> = found.iter().filter(is_chosen).collect();
        // One in a million IDs of the other side looks like a UUID key, so a long key comes first.
        chosen.sort_by_key(|found| matches!(found.key, Key::Compact(_)));
        self.check_shape(row, found, chosen.first().copied())?;
        let Some(first) = chosen.first() else { return Ok(None) };
        // An undo may be listed with the key of its effect in another column.
        match chosen.iter().find(|other| !key::may_be_of_one_call(&first.key, &other.key)) {
            None => Ok(chosen.iter().find(|it| it.key.is_undo()).or(Some(first)).map(|found| found.key.clone())),
            Some(other) if other.columns.start() == first.columns.start() => {
                let why = "it has several effect keys and one amount: give each effect a line, or close the quote that opens here";
                Err(Error::line(row.line, why))
            }
            Some(other) => {
                let choices =
                    [first, other].map(|it| (columns.name(*it.columns.start()), format!("has `{}`", it.key.text())));
                Err(Error::ask(
                    Setting::KeyColumn,
                    format!("line {} has effect keys in several columns", row.line),
                    choices,
                ))
            }
        }
    }

    /// Refuses a row whose cells have slipped, or that has swallowed others.
    fn check_shape(&self, row: &Row, found: &[Found], own: Option<&Found>) -> Result<(), Error> {
        if !self.source.is_delimited() {
            return Ok(());
        }
        let named = self.columns.header.cells.len();
        let width = if named == 0 { self.columns.roles.len() } else { named };
        let has_a_reference =
            !found.is_empty() || !self.columns.has_keys && !self.columns.cell(row, Role::Key).is_empty();
        if has_a_reference && row.cells.iter().skip(width).any(|cell| !cell.is_empty()) {
            let why = format!(
                "it has {} cells, and the header {width}: put quotes around a cell that has the separator in it, or give `--header-line`",
                row.cells.len()
            );
            return Err(Error::line(row.line, why));
        }
        let mut broken = found.iter().filter(|found| row.cell(*found.columns.start()).contains('\n'));
        if broken.any(|other| own.is_none_or(|own| own.key.text() != other.key.text())) {
            return Err(Error::line(row.line, "a quote opens here, and takes in the next lines with their keys"));
        }
        Ok(())
    }

    /// Why a row without an effect key is no booking, if it is none.
    fn no_booking(&self, row: &Row, references: &[String]) -> Option<PassedOverAs> {
        let columns = self.columns;
        if row.filled().eq(columns.header.filled()) {
            return Some(PassedOverAs::Header);
        }
        let date = columns.cell(row, Role::Date);
        let has_a_date = date::fits_a_date_column(date);
        let has_an_amount = self.amounts.cells(row).any(|(_, cell)| number::written(cell).is_some());
        let has_a_text = !references.is_empty();
        let is_total = match (has_a_date, columns.get(Role::Date)) {
            // A booking may well be for the customer `Total`, so the label counts only in place of the key.
            (true, _) => {
                references.iter().any(|it| names::is_total(it)) || !has_a_text && row.filled().any(names::is_total)
            }
            (false, Some(_)) => {
                let lacks_its_currency = columns.get(Role::Currency).is_some() && row.filled().count() == 1;
                row.filled().any(names::begins_with_total) || has_an_amount && lacks_its_currency
            }
            (false, None) => row.filled().any(names::is_total),
        };
        let is_booking = match columns.get(Role::Amount) {
            Some(_) if has_a_date => row.filled().count() > 1,
            Some(_) => {
                has_an_amount && (date.is_empty() || has_a_text || date.starts_with(|it: char| it.is_ascii_digit()))
            }
            None => has_a_text,
        };
        if is_total { Some(PassedOverAs::Total) } else { (!is_booking).then_some(PassedOverAs::Note) }
    }
}

/// The amount with the sign of its direction column.
fn directed(amount: &Money, meanings: &Meanings) -> Money {
    amount.times(if meanings.has(Meaning::Debit) { -amount.units.signum() } else { 1 })
}
