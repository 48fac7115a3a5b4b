//! Keeps lines, effects and findings in a temporary SQLite file, which sorts them on disk. SQLite removes the file, also when the process is killed.

use crate::error::Error;
use crate::finding::{Finding, Money, PassedOver};
use rusqlite::{Connection, OptionalExtension, params};
use saga_core::operator::Effect;
use serde::de::DeserializeOwned;

/// So many rows are in memory at once.
const PAGE: i64 = 1_000;

const SCHEMA: &str = "
    PRAGMA temp_store = FILE;
    PRAGMA journal_mode = OFF;
    CREATE TABLE bookings (line INTEGER PRIMARY KEY, key TEXT NOT NULL, undo INTEGER NOT NULL, units INTEGER, currency TEXT);
    CREATE TABLE effects (key TEXT NOT NULL, json TEXT NOT NULL);
    CREATE TABLE findings (place INTEGER PRIMARY KEY, json TEXT NOT NULL);
    CREATE TABLE passed_over (place INTEGER PRIMARY KEY, json TEXT NOT NULL);
    BEGIN;";

/// A line of the statement that takes part in the comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Booking {
    pub(crate) line: u64,
    /// The key of the effect, also if the line has that of its undo.
    pub(crate) key: String,
    /// Whether the line has the key of the undo.
    pub(crate) undo: bool,
    /// Negative for a refund.
    pub(crate) amount: Option<Money>,
}

impl Booking {
    pub(crate) fn is_refund(&self) -> bool {
        self.undo || self.amount.as_ref().is_some_and(|amount| amount.units < 0)
    }
}

#[derive(Debug)]
pub(crate) struct Spill {
    connection: Connection,
    /// How many findings have no line.
    lineless: u64,
}

fn signed(number: impl TryInto<i64>) -> Result<i64, Error> {
    number.try_into().map_err(|_| Error::Spill("a number is too large".to_owned()))
}

impl Spill {
    pub(crate) fn new() -> Result<Spill, Error> {
        // The empty name is a private database on disk.
        let connection = Connection::open("")?;
        connection.execute_batch(SCHEMA)?;
        Ok(Spill { connection, lineless: 0 })
    }

    pub(crate) fn add_booking(&self, booking: &Booking) -> Result<(), Error> {
        let units = booking.amount.as_ref().map(|amount| signed(amount.units)).transpose()?;
        let currency = booking.amount.as_ref().map(|amount| &amount.currency);
        let mut insert = self.connection.prepare_cached("INSERT INTO bookings VALUES (?, ?, ?, ?, ?)")?;
        insert.execute(params![signed(booking.line)?, booking.key, booking.undo, units, currency])?;
        Ok(())
    }

    pub(crate) fn add_effect(&self, effect: &Effect) -> Result<(), Error> {
        let mut insert = self.connection.prepare_cached("INSERT INTO effects VALUES (?, ?)")?;
        insert.execute(params![effect.key, serde_json::to_string(effect)?])?;
        Ok(())
    }

    /// Findings come back by kind, and then by line.
    pub(crate) fn add_finding(&mut self, finding: &Finding) -> Result<(), Error> {
        self.lineless += u64::from(finding.lines.is_empty());
        let within = finding.lines.first().copied().unwrap_or((1 << 47) + self.lineless);
        let mut insert = self.connection.prepare_cached("INSERT INTO findings VALUES (?, ?)")?;
        insert.execute(params![signed(((finding.kind as u64) << 48) + within)?, serde_json::to_string(finding)?])?;
        Ok(())
    }

    pub(crate) fn add_passed_over(&self, line: &PassedOver) -> Result<(), Error> {
        let mut insert = self.connection.prepare_cached("INSERT INTO passed_over VALUES (?, ?)")?;
        insert.execute(params![signed(line.line)?, serde_json::to_string(line)?])?;
        Ok(())
    }

    /// Call it when all bookings and effects are in.
    pub(crate) fn sort(&self) -> Result<(), Error> {
        Ok(self.connection.execute_batch(
            "CREATE INDEX bookings_by_key ON bookings (key, line, undo, units, currency); CREATE INDEX effects_by_key ON effects (key);",
        )?)
    }

    /// The next bookings, by key and line.
    pub(crate) fn bookings_after(&self, last: Option<&Booking>) -> Result<Vec<Booking>, Error> {
        let (key, line) = last.map_or(("", 0), |last| (&last.key, last.line));
        // Two queries: with one, SQLite goes through all earlier lines of a key again for each page.
        let page = self.bookings("key = ?1 AND line > ?2", key, line)?;
        if page.is_empty() { self.bookings("key > ?1", key, line) } else { Ok(page) }
    }

    fn bookings(&self, condition: &str, key: &str, line: u64) -> Result<Vec<Booking>, Error> {
        let text = format!(
            "SELECT line, key, undo, units, currency FROM bookings WHERE {condition} ORDER BY key, line LIMIT ?3"
        );
        let mut select = self.connection.prepare_cached(&text)?;
        let rows = select.query_map(params![key, signed(line)?, PAGE], |row| {
            let amount = row.get::<_, Option<i64>>(3)?.zip(row.get(4)?);
            let amount = amount.map(|(units, currency)| Money { units: units.into(), currency });
            Ok(Booking { line: row.get::<_, i64>(0)?.unsigned_abs(), key: row.get(1)?, undo: row.get(2)?, amount })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(crate) fn effect(&self, key: &str) -> Result<Option<Effect>, Error> {
        let mut select = self.connection.prepare_cached("SELECT json FROM effects WHERE key = ?")?;
        let json: Option<String> = select.query_row([key], |row| row.get(0)).optional()?;
        Ok(json.as_deref().map(serde_json::from_str).transpose()?)
    }

    /// The next effects that no line has, each with its place.
    pub(crate) fn unbooked_after(&self, place: i64) -> Result<Vec<(i64, Effect)>, Error> {
        self.page(
            "SELECT rowid, json FROM effects WHERE rowid > ? AND NOT EXISTS (SELECT 1 FROM bookings WHERE bookings.key = effects.key)
             ORDER BY rowid LIMIT ?",
            place,
        )
    }

    pub(crate) fn findings_after(&self, place: i64) -> Result<Vec<(i64, Finding)>, Error> {
        self.page("SELECT place, json FROM findings WHERE place > ? ORDER BY place LIMIT ?", place)
    }

    pub(crate) fn passed_over_after(&self, place: i64) -> Result<Vec<(i64, PassedOver)>, Error> {
        self.page("SELECT place, json FROM passed_over WHERE place > ? ORDER BY place LIMIT ?", place)
    }

    fn page<T: DeserializeOwned>(&self, query: &str, place: i64) -> Result<Vec<(i64, T)>, Error> {
        let mut select = self.connection.prepare_cached(query)?;
        let rows = select.query_map([place, PAGE], |row| Ok((row.get(0)?, row.get::<_, String>(1)?)))?;
        rows.map(|row| {
            let (place, json) = row?;
            Ok((place, serde_json::from_str(&json)?))
        })
        .collect()
    }
}

/// Everything that `page_after` has, one page at a time. Ends after an error.
pub(crate) fn all<T>(
    page_after: impl Fn(i64) -> Result<Vec<(i64, T)>, Error>,
) -> impl Iterator<Item = Result<T, Error>> {
    let mut after = Some(0);
    let pages = std::iter::from_fn(move || match page_after(after.take()?) {
        Ok(page) => {
            after = page.last().map(|(place, _)| *place);
            Some(page.into_iter().map(|(_, item)| Ok(item)).collect())
        }
        Err(error) => Some(vec![Err(error)]),
    });
    pages.flatten()
}
