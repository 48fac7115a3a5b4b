//! Parses the amounts of a row and their currency. Detects the decimal separator and the unit of a table.

use super::columns::Columns;
use super::currency;
use super::names::{self, Name};
use super::number::{self, ParsedNumber};
use super::text::normalize;
use crate::error::{Error, excerpt};
use crate::finding::Money;
use crate::options::{Decimal, Options};
use crate::role::Role;
use crate::setting::Setting;
use crate::source::{Row, Source};
use saga_core::journal::Amount;
use std::ops::ControlFlow;

/// The amounts of a row, before its direction column is applied.
pub(super) struct Amounts {
    /// Negative if it has a minus, or is in the refund column.
    pub(super) amount: Money,
    /// The part of the amount that is refunded.
    pub(super) refunded: Option<Money>,
    /// Whether the sign is explicit: the cell has a `+`, or the table has separate credit and debit columns.
    pub(super) is_signed: bool,
}

pub(super) struct AmountReader<'a> {
    source: &'a Source,
    columns: &'a Columns,
    options: &'a Options,
    /// Set by the user, or detected when the first ambiguous number is read.
    pub(super) decimal: Option<Decimal>,
    pub(super) minor_units: bool,
    header_currency: Option<String>,
    has_refunded_amounts: bool,
    debit_column: Option<usize>,
    chargeback_column: Option<usize>,
    /// Whether the first debit had a minus sign. All other debits must have the same sign.
    has_negative_debits: Option<bool>,
    /// The net credit, net debit and net currency columns, for exports whose fees and payouts have no gross amount.
    net: [Option<usize>; 3],
}

impl<'a> AmountReader<'a> {
    pub(super) fn new(source: &'a Source, columns: &'a Columns, options: &'a Options) -> AmountReader<'a> {
        let header = &columns.header;
        let amount_name = columns.cell(&columns.header, Role::Amount);
        let starting = |start| header.cells.iter().position(|name| normalize(name).starts_with(start));
        let sides = [Role::Amount, Role::Refund].into_iter().filter_map(|role| columns.get(role));
        AmountReader {
            source,
            columns,
            options,
            decimal: options.decimal,
            minor_units: options.minor_units.unwrap_or_else(|| names::mentions_cents(amount_name)),
            header_currency: currency::in_name(amount_name),
            has_refunded_amounts: columns.has_refunded_amounts(),
            debit_column: sides.into_iter().find(|column| names::kind(header.cell(*column)) == Some(Name::Debit)),
            chargeback_column: columns.profile.chargeback_column(header),
            has_negative_debits: None,
            net: ["net credit", "net debit", "net currency"].map(starting),
        }
    }

    /// Returns the non-empty amount and refund cells, with their columns.
    pub(super) fn cells<'r>(&self, row: &'r Row) -> impl Iterator<Item = (usize, &'r str)> + use<'r> {
        let columns = [Role::Amount, Role::Refund].map(|role| self.columns.get(role)).into_iter().flatten();
        columns.map(|column| (column, row.cell(column))).filter(|(_, cell)| !cell.is_empty())
    }

    /// Parses the amounts of a row. Returns `None` if it has none.
    pub(super) fn read(&mut self, row: &Row) -> Result<Option<Amounts>, Error> {
        let currency = self.columns.cell(row, Role::Currency);
        let refund_column = self.columns.get(Role::Refund);
        let mut amount = None;
        let mut refund = None;
        for (column, _) in self.cells(row) {
            let mut money = self.money(row, column, currency)?;
            if Some(column) == self.debit_column && refund_column.is_some() && money.units != 0 {
                let is_negative = money.units < 0;
                let was_first_negative = *self.has_negative_debits.get_or_insert(is_negative);
                if is_negative != was_first_negative {
                    let name = self.columns.name(column);
                    let reason =
                        format!("column `{name}` has debits with and without a minus sign: use the same sign for all");
                    return Err(Error::line(row.line, reason));
                }
                money.units = money.units.abs();
            }
            if Some(column) == refund_column {
                refund = Some(money);
            } else {
                amount = Some(money);
            }
        }
        let refund = refund.as_ref().map(Money::abs);
        let cell = self.columns.cell(row, Role::Amount);
        let has_plus = cell.contains('+') && !cell.contains(['e', 'E']);
        let has_debit_and_credit_columns = refund_column.is_some() && !self.has_refunded_amounts;
        let is_signed = has_plus || has_debit_and_credit_columns;
        Ok(match (amount, refund) {
            (Some(amount), refund) if amount.units > 0 || refund.as_ref().is_none_or(|refund| refund.units == 0) => {
                Some(Amounts { amount, refunded: refund.filter(|refund| refund.units != 0), is_signed })
            }
            (amount, Some(refund)) => {
                // A refund line may repeat its amount in the column for refunded amounts.
                let rest = amount.map_or(0, |amount| amount.units);
                let units = if self.has_refunded_amounts && rest < 0 { rest } else { rest - refund.units };
                Some(Amounts { amount: Money { units, ..refund }, refunded: None, is_signed })
            }
            _ => None,
        })
    }

    /// Returns the absolute amount before a currency conversion. If it cannot be parsed, only the main amount is
    /// compared.
    pub(super) fn original(&mut self, row: &Row) -> Option<Money> {
        let currency = self.columns.cell(row, Role::OriginalCurrency);
        if currency.is_empty() {
            return None;
        }
        let column = self.columns.get(Role::OriginalAmount)?;
        let amount = self.money(row, column, currency).ok()?;
        Some(amount.abs())
    }

    /// Returns the amount before the row's fee was deducted, or `None` if the row has no fee.
    pub(super) fn without_fee(&mut self, row: &Row, amount: &Money) -> Option<Money> {
        let fee = self.money(row, self.columns.get(Role::Fee)?, &amount.currency).ok().filter(|fee| fee.units != 0)?;
        Some(Money { units: amount.units + fee.units.abs(), ..fee })
    }

    /// Returns the amount of a chargeback, for profiles that have it in a separate column.
    pub(super) fn chargeback(&mut self, row: &Row) -> Result<Option<Amounts>, Error> {
        let Some(column) = self.chargeback_column.filter(|column| !row.cell(*column).is_empty()) else {
            return Ok(None);
        };
        let amount = self.money(row, column, self.columns.cell(row, Role::Currency))?;
        Ok(Some(Amounts { amount, refunded: None, is_signed: false }))
    }

    /// Returns the net amount of a fee or a payout.
    pub(super) fn net(&mut self, row: &Row) -> Option<Money> {
        let [credit, debit, currency] = self.net;
        let (column, sign) =
            [(credit?, 1), (debit?, -1)].into_iter().find(|(column, _)| !row.cell(*column).is_empty())?;
        Some(self.money(row, column, row.cell(currency?)).ok()?.times(sign))
    }

    fn money(&mut self, row: &Row, column: usize, currency: &str) -> Result<Money, Error> {
        let cell = row.cell(column);
        let columns = self.columns;
        let invalid = |reason: &str| columns.invalid_cell(row, column, reason);
        let parsed = number::parse(cell).filter(|parsed| !parsed.readings().is_empty());
        let parsed =
            parsed.ok_or_else(|| invalid("is not an amount: correct it, or pass another `--amount-column`"))?;
        let currency = self.currency(row, currency, &parsed)?;
        let decimal = match (self.decimal, parsed.readings()) {
            _ if row.numbers.contains(&column) || !parsed.has_separator() => Decimal::Point,
            (Some(decimal), _) | (None, &[decimal]) => decimal,
            (None, _) => self.find_decimal(row, cell)?,
        };
        let in_hundredths = columns.profile.in_hundredths && self.options.minor_units.is_none();
        let decimals = if self.minor_units { 0 } else { Amount::decimals(&currency) };
        let number = if in_hundredths { parsed.shifted(-2) } else { parsed };
        let units = number.units(decimal, decimals);
        let units =
            units.map_err(|reason| invalid(&format!("{reason}; `{currency}` is read with {decimals} decimals")))?;
        Ok(Money { units: units.into(), currency })
    }

    fn currency(&self, row: &Row, cell: &str, parsed: &ParsedNumber<'_>) -> Result<String, Error> {
        let is_code = |code: &str| {
            code.len() <= 32 && code.chars().all(char::is_alphanumeric) && code.starts_with(char::is_alphabetic)
        };
        let invalid = |reason: String| Err(Error::line(row.line, reason));
        let code = match (currency::code(cell), parsed.currency.and_then(currency::code)) {
            (Some(in_column), Some(in_amount)) if in_column != in_amount => {
                return invalid(format!("the line has two currencies, {} and {in_amount}", excerpt(&in_column)));
            }
            (Some(in_column), _) if !is_code(&in_column) => {
                return invalid(format!("`{}` is not a currency: expected a code such as EUR", excerpt(&in_column)));
            }
            (Some(code), _) | (None, Some(code)) => code,
            _ if let Some(code) = self.header_currency.as_ref().or(self.options.currency.as_ref()) => code.clone(),
            _ => {
                let line = row.line;
                let format = self.source.format();
                let text = format!("line {line} of the {format} file has no currency code, such as EUR or USD");
                return Err(Error::ask_free_text(Setting::Currency, text));
            }
        };
        for symbol in [parsed.currency.unwrap_or_default(), cell] {
            if !symbol.is_empty() && currency::code(symbol).is_none() && !currency::may_have_symbol(&code, symbol) {
                return invalid(format!("`{symbol}` is not a symbol of {code}: check `--currency`"));
            }
        }
        Ok(code)
    }

    /// Detects the decimal separator by scanning the whole file for unambiguous numbers.
    fn find_decimal(&mut self, row: &Row, cell: &str) -> Result<Decimal, Error> {
        let mut seen = Vec::new();
        self.source.each(&mut |other| {
            if other.line <= self.columns.header.line {
                return Ok(ControlFlow::Continue(()));
            }
            let texts = self.cells(&other).filter(|(column, _)| !other.numbers.contains(column));
            for (_, cell) in texts {
                if let Some([decimal]) = number::parse(cell).map(|parsed| parsed.readings())
                    && !seen.contains(decimal)
                {
                    seen.push(*decimal);
                }
            }
            Ok(ControlFlow::Continue(()))
        })?;
        let [decimal] = seen[..] else {
            let text = format!("`{cell}` in line {} could have a decimal separator or a thousands separator", row.line);
            return Err(Error::ask(Setting::Decimal, text, [("point", "as in 1,234.50"), ("comma", "as in 1.234,50")]));
        };
        Ok(*self.decimal.insert(decimal))
    }
}
