//! Reads one file or sheet into the temporary file, and collects the properties of the table as a whole.

use super::columns::Columns;
use super::layout::{Column, Layout};
use super::lines::{Line, Lines, ParsedBooking};
use crate::booking::{Entry, Fallback, Key, Signs};
use crate::copies::Copies;
use crate::error::{Error, Question};
use crate::finding::{Money, PassedOver, PassedOverAs};
use crate::options::Options;
use crate::progress::{Progress, Stage};
use crate::role::Role;
use crate::setting::Setting;
use crate::source::{Row, Source};
use crate::spill::Spill;
use jiff::civil::Date;
use saga_core::Timestamp;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The number of rows from which the header and the columns are detected.
pub(super) const SAMPLE: usize = 500;

/// The maximum number of distinct ambiguities to defer until their lines are matched. The next one is an error at once.
const MAX_AMBIGUITIES: usize = 1_000;

/// A file or sheet that was read.
#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) layout: Layout,
    pub(crate) signs: Signs,
    pub(super) lists_refunds: bool,
    pub(super) infers_sign: bool,
}

/// A summary of the bookings in all tables.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The number of lines to match.
    pub(crate) bookings: u64,
    /// The ambiguities that matter only if their lines match an effect.
    pub(crate) ambiguities: Vec<Question>,
    pub(super) currencies: BTreeSet<String>,
    pub(crate) has_compact_keys: bool,
    pub(crate) has_references: bool,
    /// Whether the user must confirm the sign of effects if most lines that match an effect are negative.
    pub(crate) is_sign_in_doubt: bool,
}

/// The state that accumulates across all tables of a statement.
pub(super) struct StatementBuilder<'a> {
    pub(super) options: &'a Options,
    pub(super) has_several_tables: bool,
    pub(super) copies: Option<Copies>,
    pub(super) spill: Spill,
    pub(super) tables: Vec<Table>,
    pub(super) contents: Contents,
    /// The number of rows read so far, across all tables. It serves as the ID of the current row.
    pub(super) position: i64,
    pub(super) days: Option<(Date, Date)>,
    /// The numbers of positive and of negative lines that appear to be effects.
    pub(super) signs: [u64; 2],
    /// The same numbers for the lines that have an effect key.
    pub(super) keyed_signs: [u64; 2],
}

/// The state that accumulates within one table.
#[derive(Default)]
struct TableState {
    has_debits: bool,
    /// Whether a line that refers to an effect states its sign.
    has_signed_effects: bool,
    /// The type of the first line that refers to an effect.
    first_type: Option<String>,
    has_several_types: bool,
    unknown_type: Option<Error>,
}

pub(super) fn start_of(day: Date, options: &Options) -> Result<Timestamp, Error> {
    let start = options.zone().to_timestamp(day.at(0, 0, 0, 0));
    let start = start.map_err(|error| Error::Setting(format!("{day} is out of range: {error}")))?;
    Ok(Timestamp(start.as_microsecond()))
}

impl StatementBuilder<'_> {
    pub(super) fn read(
        &mut self,
        name: &str,
        source: &Source,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<(), Error> {
        let sample = source.first(SAMPLE)?;
        let options = self.options;
        if sample.is_empty() {
            return Err(Error::file("the file is empty: export the statement again"));
        }
        let columns = self.columns(&sample, source)?;
        let mut lines = Lines::new(source, &columns, &sample, options);
        let mut state = TableState::default();
        let declared = source.each(&mut |row| {
            self.position += 1;
            if let Some(copies) = &self.copies {
                copies.add(self.position, name, source.format(), &row)?;
            }
            match lines.read(&row)? {
                Line::Header => {}
                Line::PassedOver { reason, amount, day } => {
                    state.has_debits |= amount.as_ref().is_some_and(|amount| amount.units < 0);
                    self.add_day(day);
                    self.pass_over(name, &row, reason, amount)?;
                }
                Line::Booking(read) => self.add(name, &row, *read, &columns, &mut state)?,
            }
            if self.position % 1_000 == 0 {
                progress(Progress { stage: Stage::Statement, done: self.position.unsigned_abs(), of: None });
            }
            Ok(ControlFlow::Continue(()))
        })?;
        // If a statement covers less than a whole day, its first day is after its last. Ignore both.
        self.add_day(declared.first.filter(|first| Some(*first) <= declared.last));
        self.add_day(declared.last.filter(|last| declared.first.is_none_or(|first| first <= *last)));
        let signs = match (state.has_signed_effects, state.has_debits && !columns.profile.is_unsigned) {
            (true, _) => Signs::Present,
            (false, true) => Signs::Unclear,
            (false, false) => Signs::Absent,
        };
        // Without signs, only the type distinguishes a refund from a payment.
        let depends_on_types = signs == Signs::Absent && state.has_several_types;
        if depends_on_types && let Some(error) = state.unknown_type {
            return Err(error);
        }
        let layout = layout(name, source, &columns, &lines, options);
        let infers_sign = columns.profile.infers_sign;
        self.tables.push(Table { layout, signs, lists_refunds: !columns.has_refunded_amounts(), infers_sign });
        Ok(())
    }

    /// Detects the columns. If no key column is found, as in a file with only fees, tries the previous table's.
    fn columns(&self, sample: &[Row], source: &Source) -> Result<Columns, Error> {
        let find = |options: &Options| Columns::of(sample, source.is_bank_format(), options);
        match (find(self.options), self.tables.iter().rfind(|table| !table.layout.key_column.is_empty())) {
            (Err(error @ Error::Ambiguous(Question { setting: Setting::KeyColumn, .. })), Some(earlier)) => {
                let mut options = self.options.clone();
                options.set(Setting::KeyColumn, &earlier.layout.key_column)?;
                find(&options).map_err(|_| error)
            }
            (found, _) => found,
        }
    }

    pub(super) fn pass_over(
        &mut self,
        name: &str,
        row: &Row,
        reason: PassedOverAs,
        amount: Option<Money>,
    ) -> Result<(), Error> {
        let source = if self.has_several_tables { Some(name.to_owned()) } else { None };
        let line = PassedOver { line: row.line, source, amount, why: reason, text: row.excerpt() };
        self.spill.add_passed_over(self.position, &line)
    }

    fn add_day(&mut self, day: Option<Date>) {
        if let Some(day) = day {
            self.days = Some(self.days.map_or((day, day), |(first, last)| (first.min(day), last.max(day))));
        }
    }

    fn add(
        &mut self,
        name: &str,
        row: &Row,
        read: ParsedBooking,
        columns: &Columns,
        state: &mut TableState,
    ) -> Result<(), Error> {
        let ParsedBooking { mut booking, day, is_debit, ambiguity, unknown_type } = read;
        self.add_day(day);
        booking.is_batch_total = row.entry.as_ref().is_some_and(|entry| entry.is_batch_total);
        booking.batch_size = row.entry.as_ref().and_then(|entry| entry.batch_size);
        booking.table = self.tables.len();
        booking.day = day.map(|day| start_of(day, self.options).map(|at| (day.to_string(), at))).transpose()?;
        let has_effect_reference = match &booking.key {
            Some(Key::Long { effect, .. }) => effect.split(':').nth(2) == Some(&self.options.step),
            Some(Key::Compact(_)) => true,
            None => !columns.has_keys && !booking.references.is_empty(),
        };
        let refers_to_effect = has_effect_reference && booking.fallback == Fallback::Report;
        // An ambiguity in a line that may be unrelated is deferred: it matters only if the line matches an effect.
        let deferred = &mut self.contents.ambiguities;
        match ambiguity {
            Some(Error::Ambiguous(ambiguity)) if !refers_to_effect && deferred.len() < MAX_AMBIGUITIES => {
                let known = deferred.iter().position(|known| known.choices == ambiguity.choices);
                booking.ambiguity = Some(known.unwrap_or(deferred.len()));
                if known.is_none() {
                    deferred.push(ambiguity);
                }
            }
            Some(error) => return Err(error),
            None => {}
        }
        state.has_debits |= is_debit;
        if !booking.is_booked() {
            let reason = match booking.entry {
                Entry::Failed => PassedOverAs::Failed,
                Entry::Release => PassedOverAs::Internal,
                _ => PassedOverAs::Pending,
            };
            let amount = booking.amount.as_ref().map(|amount| amount.abs().times(if is_debit { -1 } else { 1 }));
            self.pass_over(name, row, reason, amount)?;
        } else if refers_to_effect {
            state.has_signed_effects |= is_debit || booking.is_signed;
            state.unknown_type = state.unknown_type.take().or(unknown_type);
            let kind = columns.cell(row, Role::Type);
            state.has_several_types |= state.first_type.get_or_insert_with(|| kind.to_owned()) != kind;
            let has_chosen_sides = columns.get(Role::Refund).is_some() && self.options.has_column(Role::Amount);
            if !booking.names_refund() && !has_chosen_sides {
                self.signs[usize::from(booking.is_negative())] += 1;
                self.keyed_signs[usize::from(booking.is_negative())] += u64::from(booking.key.is_some());
            }
        } else if !columns.has_keys
            && !is_debit
            && matches!(booking.fallback, Fallback::PassOver(PassedOverAs::Payout, _))
        {
            // Count this payout as an effect when inferring the sign: some banks label every incoming payment a top-up.
            self.signs[usize::from(booking.is_negative())] += 1;
        }
        self.contents.currencies.extend(booking.amount.as_ref().map(|amount| amount.currency.clone()));
        self.contents.has_compact_keys |= matches!(booking.key, Some(Key::Compact(_)));
        self.contents.has_references |= !booking.references.is_empty();
        self.contents.bookings += 1;
        self.spill.add_booking(self.position, &booking)
    }
}

/// Builds the layout of a table. Its period is filled in after all tables are read.
fn layout(name: &str, source: &Source, columns: &Columns, lines: &Lines<'_>, options: &Options) -> Layout {
    let named = |role| columns.get(role).map(|column| columns.name(column));
    let all = columns.roles.iter().enumerate().filter(|(column, role)| {
        role.is_some() || !columns.header.cell(*column).is_empty() || !columns.empty.contains(column)
    });
    Layout {
        source: name.to_owned(),
        format: source.format().to_owned(),
        profile: if columns.profile.name.is_empty() { None } else { Some(columns.profile.name.to_owned()) },
        columns: all.map(|(column, role)| Column { name: columns.name(column), role: *role }).collect(),
        negative: options.negative == Some(true),
        encoding: source.encoding(),
        separator: source.separator(),
        sheet: source.sheet(),
        header_line: if columns.header.line > 0 { Some(columns.header.line) } else { None },
        key_column: named(Role::Key).unwrap_or_default(),
        amount_column: named(Role::Amount),
        refund_column: named(Role::Refund),
        date_column: named(Role::Date),
        currency_column: named(Role::Currency),
        decimal: lines.amounts.decimal,
        date_order: lines.days.orders.as_ref().filter(|orders| orders.len() == 1).map(|orders| orders[0]),
        minor_units: lines.amounts.minor_units,
        from: String::new(),
        to: String::new(),
        time_zone: options.zone().iana_name().unwrap_or("UTC").to_owned(),
    }
}
