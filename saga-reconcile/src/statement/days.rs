//! Parses the date of a row, and converts it to the period's time zone. Detects the date order of a table.

use super::columns::Columns;
use super::date::{self, Day};
use super::zone;
use crate::error::{Error, excerpt};
use crate::options::{DateOrder, Options};
use crate::role::Role;
use crate::setting::Setting;
use crate::source::{Row, Source};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use std::ops::ControlFlow;

pub(super) struct DayReader<'a> {
    source: &'a Source,
    columns: &'a Columns,
    options: &'a Options,
    /// The zone of the period.
    zone: TimeZone,
    /// The zone in the name of the date or the time column.
    header_zone: Option<TimeZone>,
    /// The orders that fit all dates in the file. Set by the user, or detected when the first ambiguous date is read.
    pub(super) orders: Option<Vec<DateOrder>>,
}

impl<'a> DayReader<'a> {
    pub(super) fn new(source: &'a Source, columns: &'a Columns, options: &'a Options) -> DayReader<'a> {
        let names = [Role::Date, Role::Time].map(|role| columns.cell(&columns.header, role));
        DayReader {
            source,
            columns,
            options,
            zone: options.zone(),
            header_zone: names.into_iter().find_map(|name| Some(zone::in_name(name)?.0)),
            orders: options.date_order.map(|order| vec![order]),
        }
    }

    pub(super) fn read(&mut self, row: &Row) -> Result<Option<Date>, Error> {
        let Some(column) = self.columns.get(Role::Date).filter(|column| !row.cell(*column).is_empty()) else {
            return Ok(None);
        };
        let cell = row.cell(column);
        let columns = self.columns;
        let invalid = |reason: &str| columns.invalid_cell(row, column, reason);
        let parsed = date::in_date_column(cell);
        let parsed = parsed
            .ok_or_else(|| invalid("is not a date: use a format like 2026-03-31, or pass another `--date-column`"))?;
        if self.orders.is_none() && parsed.day.among(&DateOrder::ALL).is_none() {
            self.orders = Some(self.find_orders(column)?);
        }
        let orders = self.orders.as_deref().unwrap_or(&DateOrder::ALL);
        let Some(day) = parsed.day.among(orders) else {
            let choices: Vec<_> =
                orders.iter().filter_map(|order| Some((order.name(), parsed.day.by(*order)?.to_string()))).collect();
            if choices.is_empty() {
                return Err(invalid("is not a valid date in the given `--date-order`"));
            }
            let text = format!("`{cell}` in line {} is an ambiguous date", row.line);
            return Err(Error::ask(Setting::DateOrder, text, choices));
        };
        let Some((time, suffix)) = parsed.time.or_else(|| date::time(columns.cell(row, Role::Time))) else {
            return Ok(Some(day));
        };
        let Some(zone) = self.zone_of(row, suffix)? else { return Ok(Some(day)) };
        let instant = zone.to_timestamp(day.to_datetime(time)).map_err(|_| invalid("is out of range"))?;
        Ok(Some(self.zone.to_datetime(instant).date()))
    }

    /// Returns the zone of a time that is followed by `suffix`, or `None` if no zone is specified anywhere.
    fn zone_of(&self, row: &Row, suffix: &str) -> Result<Option<TimeZone>, Error> {
        let named = if suffix.is_empty() { self.columns.cell(row, Role::TimeZone) } else { suffix };
        match zone::parse(named).or_else(|| self.options.date_zone.clone()) {
            None if !named.is_empty() => {
                let text = format!("the time zone `{}` in line {} is unknown or ambiguous", excerpt(named), row.line);
                Err(Error::ask_free_text(Setting::DateZone, text))
            }
            zone => Ok(zone.or_else(|| self.header_zone.clone())),
        }
    }

    /// Returns the orders in which all dates of the file are valid, or all orders if the dates contradict each other.
    fn find_orders(&self, column: usize) -> Result<Vec<DateOrder>, Error> {
        let mut orders = DateOrder::ALL.to_vec();
        self.source.each(&mut |row| {
            if let Some(day @ Day::ByOrder(_)) = date::parse(row.cell(column)).map(|parsed| parsed.day)
                && row.line > self.columns.header.line
            {
                orders.retain(|order| day.by(*order).is_some());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(match self.columns.profile.date_order {
            Some(order) if orders.contains(&order) => vec![order],
            _ if orders.is_empty() => DateOrder::ALL.to_vec(),
            _ => orders,
        })
    }
}
