//! Reads a statement into the temporary file, and determines its period. Does not access the store.

mod amounts;
mod columns;
mod currency;
mod date;
mod days;
mod files;
mod footers;
mod header;
pub(crate) mod key;
mod layout;
mod lines;
mod meanings;
mod names;
mod number;
mod order_reference;
mod providers;
mod sections;
mod table;
#[cfg(test)]
mod tests;
mod text;
mod unused_columns;
mod values;
mod zone;

pub use layout::{Column, Layout};

use crate::booking::Booking;
use crate::copies::Copies;
use crate::error::Error;
use crate::finding::{PassedOverAs, Place};
use crate::options::Options;
use crate::progress::Progress;
use crate::setting::Setting;
use crate::spill::Spill;
use crate::tally::Movement;
use crate::verdict::Scope;
use files::Part;
use jiff::civil::Date;
use std::collections::BTreeSet;
use std::path::Path;
use table::{Contents, StatementBuilder, Table, start_of};

/// The default number of days that a bank or provider may take to book an effect or an undo.
const BOOKED_WITHIN: u16 = 7;

/// A fully parsed statement.
#[derive(Debug)]
pub struct Statement {
    pub(crate) options: Options,
    /// The files and sheets. There is at least one.
    pub(crate) tables: Vec<Table>,
    pub(crate) spill: Spill,
    pub(crate) scope: Scope,
    pub(crate) contents: Contents,
    /// The lines of the camt files, if there are several.
    pub(crate) copies: Option<Copies>,
}

impl Statement {
    /// Reads a CSV, xlsx, camt, MT940 or OFX file.
    ///
    /// # Errors
    /// Returns [`Error::Ambiguous`] if the file can be read in several ways, and other errors if the file or one of its
    /// bookings cannot be read at all.
    pub fn read(path: &Path, options: &Options, progress: impl FnMut(Progress)) -> Result<Statement, Error> {
        Statement::read_all(&[path], options, progress)
    }

    /// Reads several files as one statement. A camt entry that several files report counts once; other files must not
    /// overlap. Errors name the file if there are several.
    ///
    /// # Errors
    /// Fails like [`Statement::read`], and if `paths` is empty or has a duplicate.
    pub fn read_all(
        paths: &[impl AsRef<Path>],
        options: &Options,
        mut progress: impl FnMut(Progress),
    ) -> Result<Statement, Error> {
        let mut parts = Vec::new();
        let mut seen = BTreeSet::new();
        for path in paths.iter().map(AsRef::as_ref) {
            let name = path.display().to_string();
            if !seen.insert(path.canonicalize().unwrap_or_else(|_| path.to_owned())) {
                return Err(Error::Setting(format!("{name} is given twice")));
            }
            let within = |error: Error| if paths.len() > 1 { error.within(&name) } else { error };
            parts.extend(files::open(path, &name, options).map_err(within)?);
        }
        Statement::from_parts(&parts, options, &mut progress)
    }

    fn from_parts(parts: &[Part], options: &Options, progress: &mut dyn FnMut(Progress)) -> Result<Statement, Error> {
        let camt_files = parts.iter().filter(|part| part.source.is_camt()).count();
        let mut builder = StatementBuilder {
            options,
            has_several_tables: parts.len() > 1,
            copies: if camt_files > 1 { Some(Copies::new()?) } else { None },
            spill: Spill::new()?,
            tables: Vec::new(),
            contents: Contents::default(),
            position: 0,
            days: None,
            signs: [0; 2],
            keyed_signs: [0; 2],
        };
        for Part { name, source, is_read } in parts {
            if *is_read {
                let within = |error: Error| if parts.len() > 1 { error.within(name) } else { error };
                builder.read(name, source, progress).map_err(within)?;
            } else if let Some(row) = source.first(1)?.first() {
                builder.position += 1;
                builder.pass_over(name, row, PassedOverAs::OtherSheet, None)?;
            }
        }
        if builder.tables.is_empty() {
            return Err(Error::file("the statement is empty: export it again"));
        }
        let [positive_lines, negative_lines] = builder.signs;
        if builder.copies.is_some() {
            // The counts of signs still include the copies.
            builder.contents.is_sign_in_doubt = options.negative.is_none();
        } else if options.negative.is_none() && negative_lines > positive_lines {
            if builder.tables.iter().all(|table| table.infers_sign) {
                return Statement::from_parts(parts, &Options { negative: Some(true), ..options.clone() }, progress);
            }
            check_signs(builder.keyed_signs)?;
            // The negative lines have no keys. They may be unrelated, like the rent on a day without sales.
            builder.contents.is_sign_in_doubt = true;
        }
        let (from, to) = period(options, &builder)?;
        let (first, last) = builder.days.map_or((from, to), |(first, last)| (first.min(from), last.max(to)));
        let instants = |from: Date, to: Date| {
            let next = to.tomorrow().map_err(|error| Error::Setting(format!("{to} is out of range: {error}")))?;
            Ok::<_, Error>(start_of(from, options)?..start_of(next, options)?)
        };
        let StatementBuilder { mut tables, spill, contents, copies, .. } = builder;
        for table in &mut tables {
            table.layout.from = from.to_string();
            table.layout.to = to.to_string();
        }
        let scope = Scope {
            period: instants(from, to)?,
            covered: instants(first, last)?,
            delay: i64::from(options.booked_within.unwrap_or(BOOKED_WITHIN)) * 86_400_000_000,
            lists_refunds: tables.iter().any(|table| table.lists_refunds),
        };
        Ok(Statement { options: options.clone(), tables, spill, scope, contents, copies })
    }

    /// Returns the layout of the first file or sheet.
    pub fn layout(&self) -> &Layout {
        &self.tables[0].layout
    }

    pub(crate) fn place(&self, booking: &Booking) -> Place {
        let source = if self.tables.len() > 1 { Some(self.tables[booking.table].layout.source.clone()) } else { None };
        Place { source, line: booking.line, date: booking.day.as_ref().map(|(day, _)| day.clone()) }
    }

    /// Returns how a line moves money, or `None` if the user has to specify whether refunds have signs.
    pub(crate) fn movement(&self, booking: &Booking, has_undo_key: bool) -> Option<Movement> {
        Movement::of(booking, has_undo_key, self.tables[booking.table].signs, self.options.signed_refunds)
    }

    /// Whether effects in this currency must have a line.
    pub(crate) fn has_currency(&self, currency: &str) -> bool {
        self.options.currency.as_deref().is_none_or(|given| given == currency)
            || self.contents.currencies.contains(currency)
    }
}

/// Asks for the sign of effects if most of their lines are negative.
pub(crate) fn check_signs([positive, negative]: [u64; 2]) -> Result<(), Error> {
    if negative <= positive {
        return Ok(());
    }
    let choices = [("negative", "they are the effects, such as payouts"), ("positive", "they are refunds")];
    Err(Error::ask(Setting::Sign, "most lines with a key are negative", choices))
}

/// Returns the period's first and last day. By default, it spans all lines and the periods that the files declare.
fn period(options: &Options, builder: &StatementBuilder<'_>) -> Result<(Date, Date), Error> {
    let missing = if builder.contents.bookings == 0 { "bookings" } else { "dates" };
    let unknown = |setting, which: &str| {
        let text = format!("the statement has no {missing}, so the {which} day of its period is unknown");
        Error::ask_free_text(setting, text)
    };
    let from = options.from.or(builder.days.map(|days| days.0)).ok_or_else(|| unknown(Setting::From, "first"))?;
    let to = options.to.or(builder.days.map(|days| days.1)).ok_or_else(|| unknown(Setting::To, "last"))?;
    if from > to {
        return Err(Error::Setting(format!(
            "the period's first day ({from}) is after its last day ({to}): check `--from` and `--to`"
        )));
    }
    Ok((from, to))
}
