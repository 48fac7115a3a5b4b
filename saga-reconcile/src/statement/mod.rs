//! Reads a statement into the temporary file. Decides its period. Knows no store.

mod amounts;
mod columns;
mod currency;
mod date;
mod days;
mod files;
mod header;
mod ignored;
pub(crate) mod key;
mod layout;
mod lines;
mod meanings;
mod names;
mod number;
mod providers;
mod sections;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod words;
mod zone;

pub use layout::{Column, Layout};

use crate::booking::Booking;
use crate::error::{Error, Question};
use crate::finding::{Money, PassedOverAs, Place};
use crate::judge::Scope;
use crate::options::Options;
use crate::progress::Progress;
use crate::setting::Setting;
use crate::spill::Spill;
use crate::tally::Movement;
use files::Part;
use jiff::civil::Date;
use std::collections::BTreeSet;
use std::path::Path;
use table::{Reading, Table, start_of};

/// The days within which the other side usually books an effect or an undo.
const BOOKED_WITHIN: u16 = 7;

/// A statement that was read whole.
#[derive(Debug)]
pub struct Statement {
    pub(crate) options: Options,
    /// The files and sheets. There is at least one.
    pub(crate) tables: Vec<Table>,
    pub(crate) spill: Spill,
    pub(crate) scope: Scope,
    /// How many lines are to be matched.
    pub(crate) bookings: u64,
    /// What has to be asked about a line if it matches an effect.
    pub(crate) questions: Vec<Question>,
    pub(crate) has_compact_keys: bool,
    pub(crate) has_references: bool,
    currencies: BTreeSet<String>,
}

impl Statement {
    /// Reads a CSV, xlsx, camt, MT940 or OFX file.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the file can be read in several ways; other errors when it, or one of its bookings, cannot be read at all.
    pub fn read(path: &Path, options: &Options, progress: impl FnMut(Progress)) -> Result<Statement, Error> {
        Statement::read_all(&[path], options, progress)
    }

    /// Reads several files as one statement. No booking may be in two of them. Errors name the file if there are several.
    ///
    /// # Errors
    /// As for [`Statement::read`], and when there is no file, or one is given twice.
    pub fn read_all(
        paths: &[impl AsRef<Path>],
        options: &Options,
        mut progress: impl FnMut(Progress),
    ) -> Result<Statement, Error> {
        let (mut parts, mut seen) = (Vec::new(), BTreeSet::new());
        for path in paths.iter().map(AsRef::as_ref) {
            let name = path.display().to_string();
            if !seen.insert(path.canonicalize().unwrap_or_else(|_| path.to_owned())) {
                return Err(Error::Setting(format!("{name} is given twice")));
            }
            let within = |error: Error| if paths.len() > 1 { error.within(&name) } else { error };
            parts.extend(files::open(path, &name, options).map_err(within)?);
        }
        Statement::of(&parts, options, &mut progress)
    }

    fn of(parts: &[Part], options: &Options, progress: &mut dyn FnMut(Progress)) -> Result<Statement, Error> {
        let mut reading = Reading {
            options,
            has_several_tables: parts.len() > 1,
            spill: Spill::new()?,
            tables: Vec::new(),
            questions: Vec::new(),
            position: 0,
            bookings: 0,
            days: None,
            currencies: BTreeSet::new(),
            signs: [0; 2],
            has_compact_keys: false,
            has_references: false,
        };
        for Part { name, source, is_read } in parts {
            if *is_read {
                let within = |error: Error| if parts.len() > 1 { error.within(name) } else { error };
                reading.read(name, source, progress).map_err(within)?;
            } else if let Some(row) = source.first(1)?.first() {
                reading.position += 1;
                reading.pass_over(name, row, PassedOverAs::OtherSheet, None)?;
            }
        }
        if reading.tables.is_empty() {
            return Err(Error::file("the statement is empty: export it again"));
        }
        if options.negative.is_none() && reading.signs[1] > reading.signs[0] {
            if reading.tables.iter().all(|table| table.infers_sign) {
                return Statement::of(parts, &Options { negative: Some(true), ..options.clone() }, progress);
            }
            let choices = [("negative", "they are the effects, such as payouts"), ("positive", "they are refunds")];
            return Err(Error::ask(Setting::Sign, "most lines with a key are negative", choices));
        }
        let (from, to) = period(options, &reading)?;
        let (first, last) = reading.days.map_or((from, to), |(first, last)| (first.min(from), last.max(to)));
        let instants = |from: Date, to: Date| {
            let next = to.tomorrow().map_err(|error| Error::Setting(format!("{to} is out of range: {error}")))?;
            Ok::<_, Error>(start_of(from, options)?..start_of(next, options)?)
        };
        let Reading { mut tables, spill, questions, bookings, currencies, has_compact_keys, has_references, .. } =
            reading;
        for table in &mut tables {
            (table.layout.from, table.layout.to) = (from.to_string(), to.to_string());
        }
        let scope = Scope {
            period: instants(from, to)?,
            covered: instants(first, last)?,
            delay: i64::from(options.booked_within.unwrap_or(BOOKED_WITHIN)) * 86_400_000_000,
            lists_refunds: tables.iter().any(|table| table.lists_refunds),
        };
        let options = options.clone();
        Ok(Statement {
            options,
            tables,
            spill,
            scope,
            bookings,
            questions,
            has_compact_keys,
            has_references,
            currencies,
        })
    }

    /// How the first file or sheet was read.
    pub fn layout(&self) -> &Layout {
        &self.tables[0].layout
    }

    pub(crate) fn place(&self, booking: &Booking) -> Place {
        let source = (self.tables.len() > 1).then(|| self.tables[booking.table].layout.source.clone());
        Place { source, line: booking.line, date: booking.day.as_ref().map(|(day, _)| day.clone()) }
    }

    /// Which way a line moves money; `None` if a user has to say whether refunds have signs.
    pub(crate) fn movement(&self, booking: &Booking, has_undo_key: bool) -> Option<Movement> {
        Movement::of(booking, has_undo_key, self.tables[booking.table].signs, self.options.signed_refunds)
    }

    /// The amount of a line with the sign that it has for the account.
    pub(crate) fn account_amount(&self, booking: &Booking) -> Option<Money> {
        booking.amount.as_ref().map(|amount| amount.times(if self.options.negative == Some(true) { -1 } else { 1 }))
    }

    /// Whether effects in this currency need a line.
    pub(crate) fn has_currency(&self, currency: &str) -> bool {
        self.options.currency.as_deref().is_none_or(|own| own == currency || self.currencies.contains(currency))
    }
}

/// The first and the last day: those that a user has given, or else those of the lines and those that the files declare.
fn period(options: &Options, reading: &Reading<'_>) -> Result<(Date, Date), Error> {
    let lacks = if reading.bookings == 0 { "bookings" } else { "dates" };
    let unknown = |setting, which: &str| {
        Error::ask_freely(setting, format!("the statement has no {lacks}, so the {which} day of its period is unknown"))
    };
    let from = options.from.or(reading.days.map(|days| days.0)).ok_or_else(|| unknown(Setting::From, "first"))?;
    let to = options.to.or(reading.days.map(|days| days.1)).ok_or_else(|| unknown(Setting::To, "last"))?;
    if from > to {
        return Err(Error::Setting(format!("the period begins on {from} and ends on {to}: check `--from` and `--to`")));
    }
    Ok((from, to))
}
