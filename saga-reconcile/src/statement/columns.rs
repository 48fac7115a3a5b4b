//! Assigns a role to each column. The user's choice takes precedence, then a built-in profile, then detection from the
//! column names and the first rows.
//!
//! Only its name makes a column a direction, a type or a status. `DEBIT` under `Kartentyp` is a kind of card, for example,
//! and not a refund. If such a column would change a line, [`unused_columns`](super::unused_columns) asks the user.

use super::footers::{Footers, has_date};
use super::header::{self, is_amount};
use super::names::{self, Name};
use super::providers::Profile;
use super::text::{is_listed, normalize};
use super::{currency, date, key, values};
use crate::error::{Error, excerpt};
use crate::options::Options;
use crate::role::Role;
use crate::setting::Setting;
use crate::source::Row;

/// Columns without a role that cannot hold the reference of an effect.
const NOT_REFERENCES: &str = "name|payee|payer|counterparty|customer|iban|bic|balance|saldo|fee|net|value date|valuta";

/// The columns of a table, counted from 0.
#[derive(Debug)]
pub(super) struct Columns {
    /// The header row. An empty row at line 0 if the table has none.
    pub(super) header: Row,
    pub(super) profile: &'static Profile,
    pub(super) footers: Footers,
    pub(super) roles: Vec<Option<Role>>,
    /// The columns that the user or the profile has ruled out.
    pub(super) ignored: Vec<usize>,
    /// The columns that are empty in the first rows.
    pub(super) empty: Vec<usize>,
    /// Whether the first rows have effect keys.
    pub(super) has_keys: bool,
    /// Whether the amount and refund columns are a credit and debit pair that was detected by name.
    pub(super) has_sides: bool,
}

struct Finder<'a> {
    columns: Columns,
    names: Vec<Option<(Name, usize)>>,
    /// The sample rows that have a key, or all of them if none has.
    rows: Vec<&'a Row>,
    /// Whether the table has only a header, and perhaps totals or a remark. No choice of columns can then matter.
    has_no_bookings: bool,
    options: &'a Options,
}

impl Columns {
    pub(super) fn of(sample: &[Row], is_bank_format: bool, options: &Options) -> Result<Columns, Error> {
        let header = header::find(sample, options)?;
        let profile = Profile::of(&header, options)?;
        let footers = Footers::of(&header, sample, &options.step);
        let is_record = |row: &&Row| {
            profile.record.is_none_or(|record| row.cell(0) == record) && !footers.contains(row, &options.step)
        };
        let below = || sample.iter().filter(|row| row.line > header.line).filter(is_record);
        // Lines with a key are certainly bookings, so they show best what a column holds.
        let mut rows: Vec<&Row> = below().filter(|row| !key::in_row(row, &options.step).is_empty()).collect();
        let has_keys = !rows.is_empty();
        if !has_keys {
            rows = below().collect();
        }
        let width = rows.iter().map(|row| row.cells.len()).fold(header.cells.len(), usize::max);
        let names = (0..width).map(|column| names::ranked(header.cell(column))).collect();
        let is_ignored = |name: &str| !name.is_empty() && is_listed(profile.ignored, &normalize(name));
        let ignored = (0..width).filter(|column| is_ignored(header.cell(*column))).collect();
        let empty = (0..width).filter(|column| rows.iter().all(|row| row.cell(*column).is_empty())).collect();
        let is_remark = |row: &&Row| {
            if has_date(row) {
                return false;
            }
            row.filled().count() == 1 || row.filled().any(names::begins_with_total)
        };
        // Known names distinguish an empty export from a file that is not a statement.
        let has_no_bookings =
            !has_keys && header.filled().filter_map(names::kind).count() > 1 && rows.iter().all(is_remark);
        let columns =
            Columns { header, profile, footers, roles: vec![None; width], ignored, empty, has_keys, has_sides: false };
        let mut finder = Finder { columns, names, rows, has_no_bookings, options };
        finder.assign_roles(is_bank_format)?;
        let mut columns = finder.columns;
        let is_credit = |column| names::kind(columns.header.cell(column)) == Some(Name::Credit);
        columns.has_sides = !options.has_column(Role::Amount) && columns.get(Role::Amount).is_some_and(is_credit);
        Ok(columns)
    }

    pub(super) fn all(&self, role: Role) -> impl Iterator<Item = usize> {
        (0..self.roles.len()).filter(move |column| self.roles[*column] == Some(role))
    }

    pub(super) fn get(&self, role: Role) -> Option<usize> {
        self.all(role).next()
    }

    /// Returns the row's cell for this role, or an empty string if no column has the role.
    pub(super) fn cell<'r>(&self, row: &'r Row, role: Role) -> &'r str {
        self.get(role).map_or("", |column| row.cell(column))
    }

    /// Whether the user must explain an empty cell in this status column. Known providers often leave cells empty.
    pub(super) fn needs_status(&self, column: usize) -> bool {
        self.profile.name.is_empty()
            && !self.empty.contains(&column)
            && names::kind(self.header.cell(column)) == Some(Name::Status)
    }

    /// Whether the row is a second header, in which a column that has a role has a different name.
    pub(super) fn is_renamed_by(&self, row: &Row) -> bool {
        let used = || (0..self.roles.len()).filter(|column| self.roles[*column].is_some());
        used().filter(|column| names::kind(row.cell(*column)).is_some()).count() > 1
            && used().any(|column| row.cell(column) != self.header.cell(column))
    }

    /// Returns the name of a column, or its number if the name is empty or not unique.
    pub(super) fn name(&self, column: usize) -> String {
        let name = self.header.cell(column);
        let is_unique = self.header.filled().filter(|other| *other == name).count() == 1;
        if is_unique { name.to_owned() } else { (column + 1).to_string() }
    }

    pub(super) fn invalid_cell(&self, row: &Row, column: usize, reason: &str) -> Error {
        Error::line(row.line, format!("`{}` in column `{}` {reason}", excerpt(row.cell(column)), self.name(column)))
    }

    /// Whether the refund column holds the refunded part of each payment, rather than the amounts of refund lines.
    pub(super) fn has_refunded_amounts(&self) -> bool {
        names::kind(self.cell(&self.header, Role::Refund)) == Some(Name::Refunded)
    }
}

impl Finder<'_> {
    fn cells(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows.iter().map(move |row| row.cell(column)).filter(|cell| !cell.is_empty())
    }

    fn header(&self, column: usize) -> &str {
        self.columns.header.cell(column)
    }

    /// Returns the unassigned columns that satisfy a condition.
    fn unassigned(&self, fits: impl Fn(usize) -> bool) -> Vec<usize> {
        let is_free = |column: usize| self.columns.roles[column].is_none() && !self.columns.ignored.contains(&column);
        (0..self.names.len()).filter(|column| is_free(*column) && fits(*column)).collect()
    }

    /// Returns the unassigned columns with this kind of name, best match first.
    fn named(&self, kind: Name) -> Vec<usize> {
        let mut columns = self.unassigned(|column| self.names[column].is_some_and(|(found, _)| found == kind));
        columns.sort_by_key(|column| self.names[*column].map(|(_, rank)| rank));
        columns
    }

    fn best(&self, kind: Name) -> Vec<usize> {
        self.named(kind).into_iter().take(1).collect()
    }

    /// Whether most non-empty cells of the column satisfy a condition.
    fn mostly(&self, column: usize, fits: impl Fn(&str) -> bool) -> bool {
        2 * self.cells(column).filter(|cell| fits(cell)).count() > self.cells(column).count()
    }

    /// Whether the column has values, and all of them satisfy a condition.
    fn only(&self, column: usize, fits: impl Fn(&str) -> bool) -> bool {
        self.cells(column).next().is_some() && self.cells(column).all(fits)
    }

    /// Assigns all roles. The order matters, because a column that has a role is no candidate for a later one.
    fn assign_roles(&mut self, is_bank_format: bool) -> Result<(), Error> {
        self.assign_given()?;
        self.find(Role::Key, |finder| finder.keys(is_bank_format))?;
        self.find(Role::Date, Finder::date)?;
        self.find(Role::Time, |finder| Ok(finder.best(Name::Time)))?;
        self.find(Role::TimeZone, |finder| Ok(finder.best(Name::TimeZone)))?;
        self.find(Role::Amount, Finder::amount)?;
        if self.columns.get(Role::Amount).is_some() {
            self.find(Role::Refund, |finder| Ok(finder.refund()))?;
            self.find(Role::OriginalCurrency, |finder| Ok(finder.original(Name::OriginalCurrency)))?;
            self.find(Role::OriginalAmount, |finder| Ok(finder.original(Name::OriginalAmount)))?;
            self.find(Role::Fee, |_| Ok(Vec::new()))?;
            self.find(Role::Currency, Finder::currency)?;
        } else if self.columns.get(Role::Refund).is_some() {
            return Err(Error::Setting("`--refund-column` needs another column for `--amount-column`".to_owned()));
        }
        self.find(Role::Direction, |finder| Ok(finder.best(Name::Direction)))?;
        self.find(Role::Type, |finder| Ok(finder.best(Name::Type)))?;
        self.find(Role::Status, |finder| Ok(finder.statuses()))?;
        Ok(())
    }

    /// Assigns the columns that the user has chosen, by name or by number.
    fn assign_given(&mut self) -> Result<(), Error> {
        for (role, given) in &self.options.columns {
            let columns = 0..self.names.len();
            let named: Vec<usize> =
                columns.clone().filter(|column| self.header(*column).to_lowercase() == given.to_lowercase()).collect();
            let column = match (named.as_slice(), given.parse::<usize>()) {
                ([column], _) => *column,
                ([], Ok(number)) if (1..=columns.end).contains(&number) => number - 1,
                ([], _) if given == "none" && *role != Some(Role::Key) => continue,
                _ => {
                    let names: Vec<String> = columns.map(|column| excerpt(&self.columns.name(column))).collect();
                    let role = role.map_or("ignored", Role::name);
                    let names = names.join(", ");
                    let text = format!(
                        "`{given}`, given as the {role} column, does not identify exactly one of the columns: {names}"
                    );
                    return Err(Error::Setting(text));
                }
            };
            if let (Some(role), Some(other)) = (role, self.columns.roles[column])
                && *role != other
            {
                let role = role.name();
                let other = other.name();
                return Err(Error::Setting(format!("`{given}` cannot be both the {other} and the {role} column")));
            }
            self.columns.roles[column] = *role;
            if role.is_none() {
                self.columns.ignored.push(column);
            }
        }
        Ok(())
    }

    /// Assigns a role to the columns that the profile names, or else to those that `detect` returns. Does nothing if
    /// the user has chosen a column.
    fn find(&mut self, role: Role, detect: impl Fn(&Self) -> Result<Vec<usize>, Error>) -> Result<(), Error> {
        // A table can have several status columns, unless `--status-column` names the only one.
        let is_exclusive =
            role != Role::Status || self.options.given.iter().any(|(setting, _)| *setting == Setting::StatusColumn);
        if self.options.has_column(role) && is_exclusive {
            return Ok(());
        }
        let from_profile = self.columns.profile.columns(&self.columns.header, role);
        let mut columns = self.unassigned(|column| from_profile.contains(&column));
        // If the first rows have effect keys, they show the key column better than the profile does.
        let overrides_profile = role == Role::Key && self.columns.has_keys;
        if columns.is_empty() || overrides_profile {
            columns = match detect(self) {
                Err(Error::Ambiguous(_)) if self.has_no_bookings => Vec::new(),
                detected => detected?,
            };
        }
        for column in columns {
            self.columns.roles[column] = Some(role);
        }
        Ok(())
    }

    fn ask(&self, setting: Setting, text: &str, columns: &[usize], none: Option<&str>) -> Error {
        let example = |column| self.cells(column).next().map(|cell| format!("such as `{}`", excerpt(cell)));
        let choices = columns.iter().map(|column| (self.columns.name(*column), example(*column).unwrap_or_default()));
        Error::ask(setting, text, choices.chain(none.map(|meaning| ("none".to_owned(), meaning.to_owned()))))
    }

    fn keys(&self, is_bank_format: bool) -> Result<Vec<usize>, Error> {
        if is_bank_format {
            return Ok(self.named(Name::Purpose));
        }
        let found: Vec<_> = self.rows.iter().flat_map(|row| key::in_row(row, &self.options.step)).collect();
        let candidates = self.unassigned(|column| found.iter().any(|found| found.columns.contains(&column)));
        let truncated = || self.unassigned(|column| self.cells(column).any(key::is_truncated));
        let may_have_references = self.unassigned(|column| match self.names[column] {
            Some((kind, _)) => matches!(kind, Name::Key | Name::Purpose),
            None => {
                !self.columns.empty.contains(&column) && !is_listed(NOT_REFERENCES, &normalize(self.header(column)))
            }
        });
        let purposes = self.named(Name::Purpose);
        if !candidates.is_empty() {
            return Ok(candidates);
        }
        let named = self.named(Name::Key);
        if named.len() == 1 {
            return Ok(named);
        }
        if let [column] = truncated()[..] {
            return Ok(vec![column]);
        }
        let has_only_purposes = !purposes.is_empty() && purposes.len() == may_have_references.len();
        if has_only_purposes {
            return Ok(purposes);
        }
        let text = "cannot detect the key column: the first rows contain no effect key";
        Err(self.ask(Setting::KeyColumn, text, &self.unassigned(|_| true), None))
    }

    fn date(&self) -> Result<Vec<usize>, Error> {
        let named = self.named(Name::Date);
        let mut candidates = self.unassigned(|column| self.mostly(column, date::is_date));
        if candidates.is_empty() && named.is_empty() {
            candidates =
                self.unassigned(|column| self.mostly(column, |cell| cell.len() == 8 && date::fits_date_column(cell)));
        }
        candidates.dedup_by(|one, other| self.rows.iter().all(|row| row.cell(*one) == row.cell(*other)));
        let is_date = |column: &&usize| self.cells(**column).any(date::fits_date_column);
        match (named.iter().find(is_date), named.first(), candidates.as_slice()) {
            (Some(column), ..) | (None, Some(column), []) | (None, None, [column]) => Ok(vec![*column]),
            (None, None, []) => Ok(Vec::new()),
            _ => {
                let text = "several columns could hold the booking date";
                Err(self.ask(Setting::DateColumn, text, &[named, candidates].concat(), None))
            }
        }
    }

    fn amount(&self) -> Result<Vec<usize>, Error> {
        let ask =
            |text, columns: &[usize]| Err(self.ask(Setting::AmountColumn, text, columns, Some("compare keys only")));
        let credits = self.named(Name::Credit);
        let debits = self.named(Name::Debit);
        match self.named(Name::Amount).as_slice() {
            [column] => return Ok(vec![*column]),
            [] if credits.len() == 1 && debits.len() == 1 => return Ok(credits),
            [] if credits.is_empty() && debits.is_empty() => {}
            [] => return ask("several columns could hold the credits and the debits", &[credits, debits].concat()),
            several => return ask("several columns could hold the amount", several),
        }
        let others = self.unassigned(|column| !self.columns.empty.contains(&column));
        let numbers = self.unassigned(|column| self.mostly(column, is_amount));
        if others.is_empty() {
            return Ok(others);
        }
        ask("cannot detect the amount column by its name", if numbers.is_empty() { &others } else { &numbers })
    }

    /// Finds the refund column. If the effects are the credits, the refunds are the debits, and vice versa.
    fn refund(&self) -> Vec<usize> {
        match names::kind(self.columns.cell(&self.columns.header, Role::Amount)) {
            Some(Name::Credit) => self.best(Name::Debit),
            Some(Name::Debit) => self.best(Name::Credit),
            _ => {
                let has_amounts = |column: &usize| self.cells(*column).all(is_amount);
                Vec::from_iter(self.named(Name::Refunded).into_iter().find(has_amounts))
            }
        }
    }

    /// Finds the original amount or currency column. Each is useless without the other.
    fn original(&self, kind: Name) -> Vec<usize> {
        let has = |role, kind| self.columns.get(role).is_some() || !self.named(kind).is_empty();
        let has_both =
            has(Role::OriginalAmount, Name::OriginalAmount) && has(Role::OriginalCurrency, Name::OriginalCurrency);
        if has_both { self.best(kind) } else { Vec::new() }
    }

    fn currency(&self) -> Result<Vec<usize>, Error> {
        let mut columns = self.named(Name::Currency);
        if columns.is_empty() {
            columns = self.unassigned(|column| {
                let is_named = names::mentions_currency(self.header(column));
                let fits = |cell: &str| {
                    if currency::is_iso_code(cell) {
                        return true;
                    }
                    is_named && currency::is_code_or_symbol(cell)
                };
                !names::is_unrelated(self.header(column)) && self.only(column, fits)
            });
        }
        // The currency column may be named after the amount column, as with `Net` and `Net Currency`.
        let amount = normalize(self.columns.cell(&self.columns.header, Role::Amount));
        let derived_name = format!("{} currency", amount.split(' ').next().unwrap_or_default());
        if let [column] = self.unassigned(|column| normalize(self.header(column)) == derived_name)[..]
            && !["amount currency", " currency"].contains(&derived_name.as_str())
        {
            return Ok(vec![column]);
        }
        let same = |one: usize, other: usize| self.rows.iter().all(|row| row.cell(one) == row.cell(other));
        match columns.as_slice() {
            [] => Ok(columns),
            [first, others @ ..] if others.iter().all(|other| same(*first, *other)) => Ok(vec![*first]),
            _ => Err(self.ask(Setting::CurrencyColumn, "several columns have currencies", &columns, None)),
        }
    }

    /// Finds the status columns, and flag columns such as `Captured`. A name that only mentions a status, like `TxSts`,
    /// needs status values too.
    fn statuses(&self) -> Vec<usize> {
        let named = self.named(Name::Status);
        self.unassigned(|column| {
            let name = self.header(column);
            let is_status = |cell: &str| values::status(cell).is_some();
            // A `State` column may hold part of a postal address.
            let is_region = normalize(name) == "state" && !self.cells(column).any(is_status);
            let is_other = names::is_unrelated(name) || names::is_adverse(name) || normalize(name).contains("payout");
            let has_status_name = named.contains(&column) && !is_region;
            if has_status_name || self.only(column, |cell| values::flag(name, cell).is_some()) {
                return true;
            }
            named.is_empty() && names::mentions_status(name) && !is_other && self.only(column, is_status)
        })
    }
}
