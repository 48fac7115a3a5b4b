//! Checks the columns that have no role. A value that contradicts how its line was read makes the file ambiguous.

use super::columns::Columns;
use super::header::is_amount;
use super::names::{self, Name};
use super::text::{has_any, normalize};
use super::{currency, number, values};
use crate::booking::{Booking, Entry};
use crate::error::{Error, excerpt};
use crate::meaning::Meaning;
use crate::options::{Decimal, Options};
use crate::role::Role;
use crate::setting::Setting;
use crate::source::Row;

/// Longer values are not considered as a status or a type.
const MAX_VALUE_LENGTH: usize = 40;

/// A column without a role, and what its name and its first values suggest about it.
struct UnusedColumn {
    column: usize,
    kind: Option<Name>,
    is_money: bool,
    is_currency: bool,
    is_status: bool,
    /// Whether any value indicates a problem with the payment, as in `Refunded at` or `Chargeback amount`.
    is_adverse: bool,
    /// Whether it holds the part of the amount that was actually paid.
    is_paid_part: bool,
    /// Whether it describes the payout to the account holder, rather than the payment.
    describes_payout: bool,
    may_be_direction: bool,
    /// A cache of the last value and its meaning as a status or a type.
    last_cell: String,
    last_meaning: Option<Meaning>,
}

pub(super) struct UnusedColumns<'a> {
    columns: &'a Columns,
    options: &'a Options,
    unused: Vec<UnusedColumn>,
}

/// Returns the digits of an amount without leading and trailing zeros, so that `30`, `-30.00` and `3000` are equal.
fn digits(cell: &str) -> String {
    cell.chars().filter(char::is_ascii_digit).collect::<String>().trim_matches('0').to_owned()
}

fn has_two_decimals(cell: &str) -> bool {
    number::parse(cell).is_some_and(|number| {
        number.currency.is_some()
            || [Decimal::Point, Decimal::Comma].iter().any(|decimal| number.decimals(*decimal) == Some(2))
    })
}

/// Whether a value in a column such as `Error` or `Refunded at` means that nothing happened, like `-` or `No error`.
fn is_negation(name: &str, cell: &str) -> bool {
    let text = normalize(cell);
    let is_denial = |(first, rest): (&str, &str)| ["no", "not"].contains(&first) && names::is_adverse(rest);
    if values::is_unset(cell) || text.split_once(' ').is_some_and(is_denial) {
        return true;
    }
    names::describes_failure(name) && values::status(cell) == Some(Meaning::Booked)
}

impl<'a> UnusedColumns<'a> {
    pub(super) fn new(columns: &'a Columns, sample: &[Row], options: &'a Options) -> UnusedColumns<'a> {
        let below = sample.iter().filter(|row| row.line > columns.header.line);
        let below = Vec::from_iter(below.filter(|row| !columns.footers.contains(row, &options.step)));
        let unused = |column: usize| {
            let name = columns.header.cell(column);
            let normalized = normalize(name);
            let cells = || below.iter().map(|row| row.cell(column)).filter(|cell| !cell.is_empty());
            let mostly = |fits: &dyn Fn(&str) -> bool| 2 * cells().filter(|cell| fits(cell)).count() > cells().count();
            let describes_payout = has_any("payout", &normalized) && options.negative != Some(true);
            let is_id = has_any("id|ref|reference|number|no|nr|identifier|metadata|version", &normalized);
            UnusedColumn {
                column,
                kind: names::kind(name),
                is_money: !is_id && (names::mentions_money(name) || mostly(&has_two_decimals)),
                is_currency: names::mentions_currency(name) || mostly(&currency::is_iso_code),
                is_status: names::mentions_status(name) && !describes_payout,
                describes_payout,
                is_adverse: names::is_adverse(name),
                is_paid_part: has_any("captured|paid|settled", &normalized),
                may_be_direction: columns.empty.contains(&column) || mostly(&|cell| values::direction(cell).is_some()),
                last_cell: String::new(),
                last_meaning: None,
            }
        };
        let is_unused = |column: &usize| {
            columns.roles[*column].is_none()
                && !columns.ignored.contains(column)
                && !names::is_unrelated(columns.header.cell(*column))
        };
        UnusedColumns { columns, options, unused: (0..columns.roles.len()).filter(is_unused).map(unused).collect() }
    }

    /// Returns an error if a value contradicts a booked line. `is_debit` is true if the line was read as taking money
    /// from the account.
    pub(super) fn check(&mut self, row: &Row, booking: &Booking, is_debit: bool) -> Option<Error> {
        for unused in &mut self.unused {
            let cell = row.cell(unused.column);
            if !cell.is_empty() && unused.last_cell != cell {
                let may_be_word = cell.len() <= MAX_VALUE_LENGTH
                    && !cell.contains(|character: char| character.is_ascii_digit() || character == '/');
                // In free text, only a single word counts as a type.
                let may_be_type = unused.kind == Some(Name::Type) || !cell.contains(' ');
                let kind = || if may_be_type { values::kind(cell) } else { None };
                let meaning = if may_be_word { values::status(cell).or_else(kind) } else { None };
                cell.clone_into(&mut unused.last_cell);
                unused.last_meaning = meaning;
            }
        }
        self.unused.iter().filter(|unused| !row.cell(unused.column).is_empty()).find_map(|unused| {
            let role = self.conflicting_role(unused, row, booking, is_debit)?;
            Some(self.conflict(row, unused.column, role))
        })
    }

    /// Checks a line whose amount is zero or missing. Fails if an unused column may hold the real amount.
    pub(super) fn check_zero(&self, row: &Row) -> Result<(), Error> {
        let has_money = |cell: &str| is_amount(cell) && !digits(cell).is_empty();
        let mut amounts = self.unused.iter().filter(|unused| unused.is_money || unused.is_adverse);
        let found = amounts.find(|unused| has_money(row.cell(unused.column)));
        match found {
            Some(unused) => Err(self.conflict(row, unused.column, Role::Refund)),
            None => Ok(()),
        }
    }

    fn conflict(&self, row: &Row, column: usize, role: Role) -> Error {
        let name = self.columns.name(column);
        let role = role.name();
        let cell = excerpt(row.cell(column));
        let line = row.line;
        let text = format!("column `{name}` is not used, but `{cell}` in line {line} may change what the line means");
        let choices = [
            (format!("{name}={role}"), format!("use it as the {role} column")),
            (format!("{name}=ignore"), "it does not matter".to_owned()),
        ];
        Error::ask(Setting::Column, text, choices)
    }

    /// Returns the role that the column seems to have, if its cell would contradict the line in that role.
    fn conflicting_role(&self, unused: &UnusedColumn, row: &Row, booking: &Booking, is_debit: bool) -> Option<Role> {
        let cell = row.cell(unused.column);
        let is_refund = booking.is_negative()
            || booking.has_undo_key()
            || matches!(booking.entry, Entry::Refund | Entry::Reversal | Entry::RefundReturned);
        let is_refunded = is_refund || booking.refunded.is_some() || booking.later_status.is_some();
        // If the user has chosen a column for the role, assume that they have ruled out the other columns.
        let unless_named = |role: Role| if self.options.has_column(role) { None } else { Some(role) };
        if let Some(amount) = &booking.amount {
            if unused.is_currency && currency::is_iso_code(cell) {
                return if cell.eq_ignore_ascii_case(&amount.currency) { None } else { unless_named(Role::Currency) };
            }
            let is_side = matches!(unused.kind, Some(Name::Credit | Name::Debit));
            let may_hold_amounts = unused.is_money || unused.is_adverse || is_side;
            if may_hold_amounts && is_amount(cell) {
                let cell_digits = digits(cell);
                let booked_digits = digits(&amount.units.to_string());
                let (role, is_conflict) = match unused.kind {
                    _ if cell_digits.is_empty() => (Role::Amount, unused.is_paid_part && !is_refund),
                    _ if unused.is_adverse => (Role::Refund, !is_refunded),
                    Some(Name::Debit) if !is_debit => (Role::Refund, true),
                    _ => (Role::Amount, cell_digits != booked_digits),
                };
                return if is_conflict { unless_named(role) } else { None };
            }
        }
        if unused.is_adverse && is_negation(self.columns.header.cell(unused.column), cell) {
            return None;
        }
        let are_effects_credits = self.options.negative != Some(true);
        if unused.may_be_direction
            && let Some(direction) = values::direction(cell)
        {
            // Without a sign, the line of an undo is read as a refund. As a credit, it would be a returned refund.
            let is_unsigned_refund = booking.names_refund() && !booking.is_signed && !is_debit && are_effects_credits;
            let is_conflict = if direction == Meaning::Debit { !is_debit } else { is_unsigned_refund };
            return if is_conflict { unless_named(Role::Direction) } else { None };
        }
        let has_no_status = self.columns.get(Role::Status).is_none();
        let has_no_type = self.columns.get(Role::Type).is_none();
        match values::flag(self.columns.header.cell(unused.column), cell).or(unused.last_meaning) {
            Some(Meaning::Pending) if unused.describes_payout => None,
            Some(Meaning::Failed | Meaning::Pending | Meaning::Failure) => unless_named(Role::Status),
            Some(Meaning::Refunded | Meaning::PartlyRefunded | Meaning::Reversed) if !is_refunded => {
                unless_named(Role::Status)
            }
            Some(Meaning::Refund | Meaning::Reversal) if !is_refunded => unless_named(Role::Type),
            Some(Meaning::RefundReturned) if booking.entry != Entry::RefundReturned => unless_named(Role::Type),
            Some(Meaning::Payout) if has_no_type && are_effects_credits => unless_named(Role::Type),
            _ if unused.is_adverse && !is_refunded => unless_named(Role::Status),
            None if unused.is_status && has_no_status && !unused.is_adverse => unless_named(Role::Status),
            _ => None,
        }
    }
}
