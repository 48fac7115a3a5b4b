//! Finds the camt lines that several files report, such as a camt.053 and its camt.054. Only the most detailed copy
//! is compared.
//!
//! Banks reuse references, and only the journals show whether a text names an effect. Lines are therefore collected
//! while the files are read, and compared after their effects have been looked up.

mod day;
mod line;

use crate::error::Error;
use crate::finding::{PassedOver, PassedOverAs};
use crate::source::Row;
use crate::spill::{self, Spill};
use line::{Line, digest};
use rusqlite::{Connection, params};
use saga_core::RunId;

/// The `id` of a line is its position in the statement.
const SCHEMA: &str = "
    CREATE TABLE lines (
        id INTEGER PRIMARY KEY, account, currency, day, value_day, reference, json, passed_over, effects);";

/// Replaces an account number with the only IBAN that ends with it, and fills in missing booking days.
const NORMALIZE: &str = "
    CREATE TABLE ibans AS SELECT DISTINCT account AS iban FROM lines WHERE account GLOB '[A-Z][A-Z][0-9][0-9]*';
    UPDATE lines SET account = coalesce(
        (SELECT min(iban) FROM ibans WHERE substr(iban, -length(account)) = account HAVING count(*) = 1), account)
        WHERE length(account) >= 5 AND account NOT IN ibans;
    CREATE TABLE booking_days (account, reference, value_day, day, PRIMARY KEY (account, reference, value_day));
    INSERT INTO booking_days SELECT account, reference, value_day, min(day) FROM lines
        GROUP BY account, reference, value_day HAVING count(DISTINCT day) = 1;
    UPDATE lines SET day = coalesce(
        (SELECT b.day FROM booking_days b
            WHERE (b.account, b.reference, b.value_day) = (lines.account, lines.reference, lines.value_day)),
        value_day, '') WHERE day IS NULL;
    CREATE INDEX by_day ON lines (account, currency, day);";

#[derive(Debug)]
pub(crate) struct Copies(Connection);

impl Copies {
    pub(crate) fn new() -> Result<Copies, Error> {
        spill::temporary_database(SCHEMA).map(Copies)
    }

    /// Adds a row, if it belongs to a booked camt entry.
    pub(crate) fn add(&self, id: i64, file: &str, format: &str, row: &Row) -> Result<(), Error> {
        let Some(entry) = &row.entry else { return Ok(()) };
        let line = serde_json::to_string(&Line::new(id, file, format, row, entry))?;
        let source = Some(file.to_owned());
        let why = PassedOverAs::InOtherFile;
        let copy =
            serde_json::to_string(&PassedOver { line: row.line, source, amount: None, why, text: row.excerpt() })?;
        let values =
            params![id, entry.account, entry.currency, entry.day, entry.value_day, entry.reference, line, copy];
        self.0.prepare_cached("INSERT INTO lines VALUES (?, ?, ?, ?, ?, ?, ?, ?, '[]')")?.execute(values)?;
        Ok(())
    }

    /// Records the keys of the effects that a line may belong to.
    pub(crate) fn set_effects<'a>(&self, id: i64, keys: impl Iterator<Item = &'a str>) -> Result<(), Error> {
        // Leave out the step's name, which one of the files may truncate. An adopted effect may have any key.
        let call = |key: &str| match key.split_once(':') {
            Some((run, rest)) if run.parse::<RunId>().is_ok() => digest((run, rest.split(':').next())),
            _ => digest(key),
        };
        let mut effects = Vec::from_iter(keys.map(call));
        effects.sort_unstable();
        let mut update = self.0.prepare_cached("UPDATE lines SET effects = ? WHERE id = ?")?;
        update.execute(params![serde_json::to_string(&effects)?, id])?;
        Ok(())
    }

    /// Excludes the copies from the comparison, and returns the number of bookings among them.
    pub(crate) fn exclude_from(self, spill: &mut Spill) -> Result<u64, Error> {
        self.0.execute_batch(NORMALIZE)?;
        let mut days = self.0.prepare("SELECT DISTINCT account, currency, day FROM lines")?;
        let mut of_day =
            self.0.prepare("SELECT json, effects FROM lines WHERE (account, currency, day) = (?, ?, ?) ORDER BY id")?;
        let mut passed_over = self.0.prepare("SELECT passed_over FROM lines WHERE id = ?")?;
        let mut bookings = 0;
        for day in days.query_map([], |row| <(String, String, String)>::try_from(row))? {
            let lines = of_day.query_and_then(day?, |row| {
                let (line, effects): (String, String) = row.try_into()?;
                Ok(Line { effects: serde_json::from_str(&effects)?, ..serde_json::from_str(&line)? })
            })?;
            for id in day::copies(lines.collect::<Result<_, Error>>()?) {
                let line: String = passed_over.query_row([id], |row| row.get(0))?;
                bookings += u64::from(spill.remove_line(id)?);
                spill.add_passed_over(id, &serde_json::from_str(&line)?)?;
            }
        }
        Ok(bookings)
    }
}
