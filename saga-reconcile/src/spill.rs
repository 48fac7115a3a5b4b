//! Stores lines, effects and findings in a temporary SQLite file, so that they can be sorted and joined on disk.
//!
//! SQLite removes the file even if the process is killed.

use crate::batches::Deferred;
use crate::booking::Booking;
use crate::error::Error;
use crate::finding::{Finding, Matched, PassedOver, PassedOverAs};
use crate::tally::{MatchedLine, Movement};
use rusqlite::{Connection, OptionalExtension, Params, params};
use saga_core::operator::Effect;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

const PAGE_SIZE: i64 = 1_000;

/// The maximum number of effects that one reference may match.
pub(crate) const MAX_CANDIDATES: usize = 100;

/// `aliases` maps references and compact keys to their effects. The `id` of a line in `bookings` and `matches` is its
/// position in the statement.
const SCHEMA: &str = "
    CREATE TABLE bookings (id INTEGER PRIMARY KEY, json TEXT NOT NULL);
    CREATE TABLE effects (id INTEGER PRIMARY KEY, key TEXT NOT NULL, json TEXT NOT NULL, confirmed INTEGER NOT NULL);
    CREATE TABLE aliases (alias TEXT NOT NULL, effect INTEGER NOT NULL, undo INTEGER NOT NULL);
    CREATE TABLE matches (id INTEGER PRIMARY KEY, effect INTEGER NOT NULL, movement INTEGER NOT NULL, json TEXT NOT NULL);
    CREATE INDEX matches_by_effect ON matches (effect, movement);
    CREATE TABLE agreeing (effect INTEGER PRIMARY KEY);
    CREATE TABLE deferred_findings (id INTEGER PRIMARY KEY, json TEXT NOT NULL);
    CREATE TABLE findings (id INTEGER PRIMARY KEY, json TEXT NOT NULL);
    CREATE TABLE passed_over (id INTEGER PRIMARY KEY, json TEXT NOT NULL);";

/// An effect in the temporary file.
#[derive(Debug, Clone)]
pub(crate) struct StoredEffect {
    pub(crate) id: i64,
    pub(crate) effect: Effect,
    pub(crate) was_confirmed: bool,
    /// Whether it was found by the key of its undo.
    pub(crate) by_undo_key: bool,
}

#[derive(Debug)]
pub(crate) struct Spill {
    connection: Connection,
    findings_without_line: i64,
    pub(crate) passed_over: u64,
    pub(crate) passed_over_totals: BTreeMap<PassedOverAs, BTreeMap<String, i128>>,
}

fn json(value: &impl Serialize) -> Result<String, Error> {
    Ok(serde_json::to_string(value)?)
}

pub(crate) fn temporary_database(schema: &str) -> Result<Connection, Error> {
    // An empty file name opens a private, temporary database on disk.
    let connection = Connection::open("")?;
    let settings = "PRAGMA temp_store = FILE; PRAGMA journal_mode = OFF; PRAGMA cache_size = -16000;";
    connection.execute_batch(&format!("{settings} {schema} BEGIN;"))?;
    connection.set_prepared_statement_cache_capacity(32);
    Ok(connection)
}

impl Spill {
    pub(crate) fn new() -> Result<Spill, Error> {
        let connection = temporary_database(SCHEMA)?;
        Ok(Spill { connection, findings_without_line: 0, passed_over: 0, passed_over_totals: BTreeMap::new() })
    }

    fn insert(&self, statement: &str, values: impl Params) -> Result<i64, Error> {
        Ok(self.connection.prepare_cached(statement)?.insert(values)?)
    }

    pub(crate) fn add_booking(&self, id: i64, booking: &Booking) -> Result<(), Error> {
        self.insert("INSERT INTO bookings VALUES (?, ?)", params![id, json(booking)?]).map(drop)
    }

    pub(crate) fn add_effect(&self, effect: &Effect, was_confirmed: bool) -> Result<i64, Error> {
        self.insert("INSERT INTO effects VALUES (NULL, ?, ?, ?)", params![effect.key, json(effect)?, was_confirmed])
    }

    pub(crate) fn add_alias(&self, alias: &str, effect: i64, is_undo_key: bool) -> Result<(), Error> {
        self.insert("INSERT INTO aliases VALUES (?, ?, ?)", params![alias.to_lowercase(), effect, is_undo_key])
            .map(drop)
    }

    pub(crate) fn add_match(&self, id: i64, effect: i64, line: &MatchedLine) -> Result<(), Error> {
        self.insert("INSERT INTO matches VALUES (?, ?, ?, ?)", params![id, effect, line.movement as u8, json(line)?])
            .map(drop)
    }

    pub(crate) fn add_agreeing(&self, effect: i64) -> Result<(), Error> {
        self.insert("INSERT INTO agreeing VALUES (?)", [effect]).map(drop)
    }

    /// Stores a finding, with an ID that sorts by kind and then by the position of its first line.
    pub(crate) fn add_finding(&mut self, first_line: Option<i64>, finding: &Finding) -> Result<(), Error> {
        // The bits from 48 up hold the kind. Within a kind, the findings without a line come last.
        let position = match first_line {
            Some(line) => line,
            None => {
                self.findings_without_line += 1;
                (1 << 47) + self.findings_without_line
            }
        };
        let id = ((finding.kind as i64) << 48) + position;
        self.insert("INSERT INTO findings VALUES (?, ?)", params![id, json(finding)?]).map(drop)
    }

    pub(crate) fn add_deferred(&self, deferred: &Deferred) -> Result<(), Error> {
        self.insert("INSERT INTO deferred_findings VALUES (NULL, ?)", [json(deferred)?]).map(drop)
    }

    pub(crate) fn add_passed_over(&mut self, id: i64, line: &PassedOver) -> Result<(), Error> {
        self.passed_over += 1;
        if let Some(amount) = &line.amount {
            let totals = self.passed_over_totals.entry(line.why).or_default();
            *totals.entry(amount.currency.clone()).or_default() += amount.units;
        }
        self.insert("INSERT INTO passed_over VALUES (?, ?)", params![id, json(line)?]).map(drop)
    }

    /// Removes a line that has not been matched yet, and returns whether it was a booking.
    pub(crate) fn remove_line(&mut self, id: i64) -> Result<bool, Error> {
        self.remove_passed_over(id)?;
        Ok(self.connection.prepare_cached("DELETE FROM bookings WHERE id = ?")?.execute([id])? > 0)
    }

    /// Removes a line from those that are passed over, if it is one of them.
    pub(crate) fn remove_passed_over(&mut self, id: i64) -> Result<(), Error> {
        let mut delete = self.connection.prepare_cached("DELETE FROM passed_over WHERE id = ? RETURNING json")?;
        if let Some(line) = delete.query_row([id], |row| row.get::<_, String>(0)).optional()? {
            self.passed_over -= 1;
            if let PassedOver { amount: Some(amount), why, .. } = serde_json::from_str(&line)? {
                let totals = self.passed_over_totals.entry(why).or_default();
                *totals.entry(amount.currency).or_default() -= amount.units;
                totals.retain(|_, units| *units != 0);
                self.passed_over_totals.retain(|_, totals| !totals.is_empty());
            }
        }
        Ok(())
    }

    /// Builds the lookup indexes. Call this once, after the effects of the period are added.
    pub(crate) fn index_effects(&self) -> Result<(), Error> {
        let indexes = "CREATE INDEX effects_by_key ON effects (key); CREATE INDEX by_alias ON aliases (alias);";
        Ok(self.connection.execute_batch(indexes)?)
    }

    pub(crate) fn effects_with_key(&self, key: &str) -> Result<Vec<StoredEffect>, Error> {
        self.effects("SELECT id, json, confirmed, 0 FROM effects WHERE key = ? LIMIT ?", key)
    }

    pub(crate) fn effects_with_key_prefix(&self, prefix: &str) -> Result<Vec<StoredEffect>, Error> {
        let query = "SELECT id, json, confirmed, 0 FROM effects WHERE key >= ?1 AND key < ?1 || char(1114111) LIMIT ?2";
        self.effects(query, prefix)
    }

    pub(crate) fn effects_with_alias(&self, alias: &str) -> Result<Vec<StoredEffect>, Error> {
        let query = "SELECT id, json, confirmed, undo FROM aliases JOIN effects ON id = effect WHERE alias = ? LIMIT ?";
        self.effects(query, alias.to_lowercase())
    }

    /// Returns the next page of effects.
    pub(crate) fn effects_after(&self, id: i64) -> Result<Vec<StoredEffect>, Error> {
        self.effects("SELECT id, json, confirmed, 0 FROM effects WHERE id > ? ORDER BY id LIMIT ?", id)
    }

    fn effects(&self, query: &str, value: impl rusqlite::ToSql) -> Result<Vec<StoredEffect>, Error> {
        let mut select = self.connection.prepare_cached(query)?;
        let rows = select.query_and_then(params![value, MAX_CANDIDATES as i64 + 1], |row| {
            let effect = serde_json::from_str(&row.get::<_, String>(1)?)?;
            Ok(StoredEffect { id: row.get(0)?, effect, was_confirmed: row.get(2)?, by_undo_key: row.get(3)? })
        })?;
        rows.collect()
    }

    pub(crate) fn has_match(&self, effect: i64, movement: Movement) -> Result<bool, Error> {
        let mut select = self.connection.prepare_cached("SELECT 1 FROM matches WHERE effect = ? AND movement = ?")?;
        Ok(select.exists(params![effect, movement as u8])?)
    }

    /// Visits the lines of an effect in their order, and returns the position of the first.
    pub(crate) fn each_match(&self, effect: i64, mut visit: impl FnMut(MatchedLine)) -> Result<Option<i64>, Error> {
        let mut select =
            self.connection.prepare_cached("SELECT id, json FROM matches WHERE effect = ? ORDER BY +id")?;
        let mut rows = select.query([effect])?;
        let mut first = None;
        while let Some(row) = rows.next()? {
            first.get_or_insert(row.get(0)?);
            visit(serde_json::from_str(&row.get::<_, String>(1)?)?);
        }
        Ok(first)
    }

    pub(crate) fn bookings_after(&self, id: i64) -> Result<Vec<(i64, Booking)>, Error> {
        self.page("SELECT id, json FROM bookings WHERE id > ? ORDER BY id LIMIT ?", id)
    }

    pub(crate) fn findings_after(&self, id: i64) -> Result<Vec<(i64, Finding)>, Error> {
        self.page("SELECT id, json FROM findings WHERE id > ? ORDER BY id LIMIT ?", id)
    }

    pub(crate) fn deferred_after(&self, id: i64) -> Result<Vec<(i64, Deferred)>, Error> {
        self.page("SELECT id, json FROM deferred_findings WHERE id > ? ORDER BY id LIMIT ?", id)
    }

    pub(crate) fn passed_over_after(&self, id: i64) -> Result<Vec<(i64, PassedOver)>, Error> {
        self.page("SELECT id, json FROM passed_over WHERE id > ? ORDER BY id LIMIT ?", id)
    }

    /// Returns the next page of booked lines whose effects agree.
    pub(crate) fn matched_after(&self, id: i64) -> Result<Vec<(i64, Matched)>, Error> {
        let query = format!(
            "SELECT m.id, '[' || m.json || ',' || e.json || ']'
             FROM matches m CROSS JOIN agreeing a ON a.effect = m.effect CROSS JOIN effects e ON e.id = m.effect
             WHERE m.id > ? AND m.movement NOT IN ({}, {}) ORDER BY m.id LIMIT ?",
            Movement::PaymentAttempt as u8,
            Movement::RefundAttempt as u8
        );
        let page = self.page::<(MatchedLine, Effect)>(&query, id)?.into_iter();
        let matched = |line: MatchedLine, effect| {
            let amount = line.amount.map(|amount| amount.less(line.refunded.as_ref()));
            Matched { place: line.place, amount, effect }
        };
        Ok(page.map(|(id, (line, effect))| (id, matched(line, effect))).collect())
    }

    fn page<T: DeserializeOwned>(&self, query: &str, id: i64) -> Result<Vec<(i64, T)>, Error> {
        let mut select = self.connection.prepare_cached(query)?;
        let rows = select.query_and_then([id, PAGE_SIZE], |row| {
            Ok((row.get(0)?, serde_json::from_str(&row.get::<_, String>(1)?)?))
        })?;
        rows.collect()
    }
}

/// Iterates over all pages that `page_after` returns. Stops after the first error.
pub(crate) fn all<T>(
    page_after: impl Fn(i64) -> Result<Vec<(i64, T)>, Error>,
) -> impl Iterator<Item = Result<T, Error>> {
    let mut after = Some(0);
    let pages = std::iter::from_fn(move || match page_after(after.take()?) {
        Ok(page) => {
            after = page.last().map(|(id, _)| *id);
            Some(page.into_iter().map(|(_, item)| Ok(item)).collect())
        }
        Err(error) => Some(vec![Err(error)]),
    });
    pages.flatten()
}
