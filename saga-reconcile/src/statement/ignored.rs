//! Watches the columns without a role. A value that contradicts how its line was read raises a question.

use super::columns::Columns;
use super::header::is_amount;
use super::names::{self, Name};
use super::text::{has_any, plain};
use super::{currency, number, words};
use crate::booking::{Booking, Entry, Key};
use crate::error::{Error, excerpt};
use crate::meaning::Meaning;
use crate::options::{Decimal, Options};
use crate::role::Role;
use crate::setting::Setting;
use crate::source::Row;

/// A status or a type is no longer.
const LONGEST_VALUE: usize = 40;

/// A column without a role, and what its name says.
struct Watched {
    column: usize,
    kind: Option<Name>,
    is_money: bool,
    is_currency: bool,
    is_status: bool,
    /// Its name says that any value in it is bad news, as `Refunded at` or `Chargeback amount` do.
    is_adverse: bool,
    /// Its name says that it has the part of the amount that was really paid.
    is_paid_part: bool,
    /// It says whether a payment has been paid out to the owner of the account.
    is_about_the_payout: bool,
    may_be_direction: bool,
    /// The last value, and its meaning as a status or a type.
    last: (String, Option<Meaning>),
}

pub(super) struct Watch<'a> {
    columns: &'a Columns,
    options: &'a Options,
    watched: Vec<Watched>,
}

/// The digits of an amount without the zeros at its ends, so that `30`, `-30.00` and `3000` are alike.
fn digits(cell: &str) -> String {
    cell.chars().filter(char::is_ascii_digit).collect::<String>().trim_matches('0').to_owned()
}

fn has_two_decimals(cell: &str) -> bool {
    number::written(cell).is_some_and(|number| {
        number.currency.is_some()
            || [Decimal::Point, Decimal::Comma].iter().any(|mark| number.decimals(*mark) == Some(2))
    })
}

/// Whether a value in an adverse column says that nothing has happened, as `-`, `No error` and `Not refunded` do.
fn denies(name: &str, cell: &str) -> bool {
    let text = plain(cell);
    words::is_unset(cell)
        || text.split_once(' ').is_some_and(|(first, rest)| ["no", "not"].contains(&first) && names::is_adverse(rest))
        || names::is_about_a_failure(name) && words::status(cell) == Some(Meaning::Booked)
}

impl<'a> Watch<'a> {
    pub(super) fn new(columns: &'a Columns, sample: &[Row], options: &'a Options) -> Watch<'a> {
        let watched = |column: usize| {
            let (name, words) = (columns.header.cell(column), plain(columns.header.cell(column)));
            let below = sample.iter().filter(|row| row.line > columns.header.line);
            let cells = || below.clone().map(|row| row.cell(column)).filter(|cell| !cell.is_empty());
            let mostly = |fits: &dyn Fn(&str) -> bool| 2 * cells().filter(|cell| fits(cell)).count() > cells().count();
            let is_about_the_payout = has_any("payout", &words) && options.negative != Some(true);
            let is_an_id = has_any("id|ref|reference|number|no|nr|identifier|metadata|version", &words);
            Watched {
                column,
                kind: names::kind(name),
                is_money: !is_an_id && (names::mentions_money(name) || mostly(&has_two_decimals)),
                is_currency: names::mentions_a_currency(name) || mostly(&currency::is_iso_code),
                is_status: names::mentions_a_status(name) && !is_about_the_payout,
                is_about_the_payout,
                is_adverse: names::is_adverse(name),
                is_paid_part: has_any("captured|paid|settled", &words),
                may_be_direction: columns.empty.contains(&column) || mostly(&|cell| words::direction(cell).is_some()),
                last: (String::new(), None),
            }
        };
        let is_watched = |column: &usize| {
            columns.roles[*column].is_none()
                && !columns.ignored.contains(column)
                && !names::is_unrelated(columns.header.cell(*column))
        };
        Watch { columns, options, watched: (0..columns.roles.len()).filter(is_watched).map(watched).collect() }
    }

    /// Checks a line that counts. `is_debit` says whether it was read as taking money from the account.
    pub(super) fn check(&mut self, row: &Row, booking: &Booking, is_debit: bool) -> Result<(), Error> {
        for watched in &mut self.watched {
            let cell = row.cell(watched.column);
            if !cell.is_empty() && watched.last.0 != cell {
                let may_be_a_word =
                    cell.len() <= LONGEST_VALUE && !cell.contains(|it: char| it.is_ascii_digit() || it == '/');
                // In a free text, only a single word counts as a type.
                let kind = || words::kind(cell).filter(|_| watched.kind == Some(Name::Type) || !cell.contains(' '));
                watched.last = (cell.to_owned(), may_be_a_word.then(|| words::status(cell).or_else(kind)).flatten());
            }
        }
        let mut filled = self.watched.iter().filter(|watched| !row.cell(watched.column).is_empty());
        let found = filled.find_map(|watched| Some((watched.column, self.suspected(watched, row, booking, is_debit)?)));
        found.map_or(Ok(()), |(column, role)| Err(self.question(row, column, role)))
    }

    /// Checks a line whose amount is zero: its money may be in another column.
    pub(super) fn check_zero(&self, row: &Row) -> Result<(), Error> {
        let has_money = |cell: &str| is_amount(cell) && !digits(cell).is_empty();
        let found = self.watched.iter().find(|it| (it.is_money || it.is_adverse) && has_money(row.cell(it.column)));
        found.map_or(Ok(()), |watched| Err(self.question(row, watched.column, Role::Refund)))
    }

    fn question(&self, row: &Row, column: usize, role: Role) -> Error {
        let (name, role) = (self.columns.name(column), role.name());
        let text = format!(
            "column `{name}` is not used, but `{}` in line {} may change what the line means",
            excerpt(row.cell(column)),
            row.line
        );
        let choices = [
            (format!("{name}={role}"), format!("use it as the {role} column")),
            (format!("{name}=ignore"), "it does not matter".to_owned()),
        ];
        Error::ask(Setting::Column, text, choices)
    }

    /// The role in which the cell would contradict the line.
    fn suspected(&self, watched: &Watched, row: &Row, booking: &Booking, is_debit: bool) -> Option<Role> {
        let cell = row.cell(watched.column);
        let is_refund = booking.is_negative()
            || booking.key.as_ref().is_some_and(Key::is_undo)
            || matches!(booking.entry, Entry::Refund | Entry::Reversal | Entry::RefundReturned);
        let is_refunded = is_refund || booking.refunded.is_some() || booking.since.is_some();
        // A user who has named the column for a role has seen the others.
        let unless_named = |role| Some(role).filter(|role| !self.options.names(*role));
        if let Some(amount) = &booking.amount {
            if watched.is_currency && currency::is_iso_code(cell) {
                return unless_named(Role::Currency).filter(|_| !cell.eq_ignore_ascii_case(&amount.currency));
            }
            let is_a_side = matches!(watched.kind, Some(Name::Credit | Name::Debit));
            if (watched.is_money || watched.is_adverse || is_a_side) && is_amount(cell) {
                let (digits, own) = (digits(cell), digits(&amount.units.to_string()));
                return match watched.kind {
                    _ if digits.is_empty() => unless_named(Role::Amount).filter(|_| watched.is_paid_part && !is_refund),
                    _ if watched.is_adverse => unless_named(Role::Refund).filter(|_| !is_refunded),
                    Some(Name::Debit) if !is_debit => unless_named(Role::Refund),
                    _ => unless_named(Role::Amount).filter(|_| digits != own),
                };
            }
        }
        if watched.is_adverse && denies(self.columns.header.cell(watched.column), cell) {
            return None;
        }
        if watched.may_be_direction && words::direction(cell) == Some(Meaning::Debit) {
            return unless_named(Role::Direction).filter(|_| !is_debit);
        }
        let has_no_status = self.columns.get(Role::Status).is_none();
        match words::flag(self.columns.header.cell(watched.column), cell).or(watched.last.1) {
            Some(Meaning::Pending) if watched.is_about_the_payout => None,
            Some(Meaning::Failed | Meaning::Pending | Meaning::Failure) => unless_named(Role::Status),
            Some(Meaning::Refunded | Meaning::PartlyRefunded | Meaning::Reversed) if !is_refunded => {
                unless_named(Role::Status)
            }
            Some(Meaning::Refund | Meaning::Reversal) if !is_refunded => unless_named(Role::Type),
            Some(Meaning::RefundReturned) if booking.entry != Entry::RefundReturned => unless_named(Role::Type),
            _ if watched.is_adverse && !is_refunded => unless_named(Role::Status),
            None if watched.is_status && has_no_status && !watched.is_adverse => unless_named(Role::Status),
            _ => None,
        }
    }
}
