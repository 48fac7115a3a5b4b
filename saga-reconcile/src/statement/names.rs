//! The words that statements use for their columns, their totals, and the direction of a booking.

use super::number::{currency_code, is_currency};

/// What the name of a column says of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Key,
    /// A text that may have the key in it.
    Purpose,
    Amount,
    Debit,
    Credit,
    /// Says whether the amount is a debit or a credit.
    Direction,
    Date,
    Currency,
}

const ROLES: [(Role, &str); 8] = [
    (Role::Key, "key|effect key|idempotency key|schl\u{fc}ssel"),
    (
        Role::Purpose,
        "reference|purpose|description|memo|details|verwendungszweck|referenz|libell\u{e9}|concepto|causale|omschrijving",
    ),
    (Role::Amount, "amount|transaction amount|gross|cents|betrag|umsatz|brutto|montant|importe|importo|bedrag"),
    (Role::Debit, "debit|debit amount|paid out|money out|soll|belastung|d\u{e9}bit"),
    (Role::Credit, "credit|credit amount|paid in|money in|haben|gutschrift|cr\u{e9}dit"),
    (Role::Direction, "debit credit|credit debit|d c|c d|dr cr|cr dr|s h|soll haben|soll haben kennzeichen|af bij"),
    (Role::Date, "date|day|booking date|transaction date|created|datum|buchungstag|buchungsdatum|fecha|data"),
    (Role::Currency, "currency|ccy|w\u{e4}hrung|waehrung|devise|moneda|divisa|munt"),
];

const TOTALS: &str = "total|totals|subtotal|grand total|total amount|sum|balance|opening balance|closing balance|summe|\
                      zwischensumme|gesamt|gesamtsumme|gesamtbetrag|saldo|anfangssaldo|endsaldo|kontostand|solde|totale|totaal";

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && !"\u{20ac}\u{a3}".contains(letter))
        .filter(|word| !word.is_empty())
}

/// In small letters, with one space between its words.
pub(super) fn plain(text: &str) -> String {
    words(text).collect::<Vec<_>>().join(" ").to_lowercase()
}

fn is_among(list: &str, name: &str) -> bool {
    list.split('|').any(|known| known == name)
}

/// The role of a column with this name. A unit behind the name does not count: `Amount (EUR)`, `amount_in_cents`.
pub(super) fn role(name: &str) -> Option<Role> {
    let of = |name: &str| ROLES.iter().find(|(_, list)| is_among(list, name)).map(|(role, _)| *role);
    let name = plain(name);
    of(&name).or_else(|| {
        let (rest, unit) = name.rsplit_once(' ')?;
        let role = of(rest.strip_suffix(" in").unwrap_or(rest))?;
        let is_money = matches!(role, Role::Amount | Role::Debit | Role::Credit);
        (is_money && (unit == "cents" || unit_code(unit).is_some()) || role == Role::Date && unit == "utc")
            .then_some(role)
    })
}

/// Three letters in a name are often no currency, as in `Amount net`: only the common codes count.
fn unit_code(word: &str) -> Option<String> {
    let common = "EUR|USD|GBP|CHF|JPY|CNY|INR|CAD|AUD|NZD|SEK|NOK|DKK|PLN|CZK|HUF|RON|BRL|MXN|ZAR|SGD|HKD|KRW|TRY";
    currency_code(word).filter(|code| is_among(common, code))
}

/// The currency in the name of a column.
pub(super) fn currency_in(name: &str) -> Option<String> {
    words(name).find_map(unit_code)
}

pub(super) fn says_cents(name: &str) -> bool {
    plain(name).split(' ').any(|word| word == "cents")
}

/// Whether the cell is the label of a total, and nothing else.
pub(super) fn is_total(cell: &str) -> bool {
    let without_currency = cell.rsplit_once(' ').filter(|(_, last)| is_currency(last)).map_or(cell, |(rest, _)| rest);
    is_among(TOTALS, &plain(without_currency))
}

/// Whether the cell begins with such a label.
pub(super) fn begins_with_total(cell: &str) -> bool {
    let cell = plain(cell);
    TOTALS.split('|').any(|label| cell.strip_prefix(label).is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')))
}

/// Whether a cell of a [`Role::Direction`] says debit.
pub(super) fn is_debit(cell: &str) -> Option<bool> {
    let word = plain(cell);
    let debit = is_among("d|dr|debit|dbit|s|soll|af", &word);
    (debit || is_among("c|cr|credit|crdt|h|haben|bij", &word)).then_some(debit)
}
