//! Known column names and labels of totals, in several languages.

use super::text::{has_any, is_listed, normalize, position};
use super::{currency, zone};

/// The kind of column that a name indicates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Name {
    Key,
    /// Free text that may contain the key.
    Purpose,
    Amount,
    Debit,
    Credit,
    /// The part of the amount that has been refunded.
    Refunded,
    OriginalAmount,
    OriginalCurrency,
    Direction,
    Status,
    Type,
    Date,
    Time,
    TimeZone,
    Currency,
}

/// The names of each kind, in order of preference.
const NAMES: [(Name, &str); 15] = [
    (Name::Key, "key|effect key|idempotency key|schlüssel"),
    (
        Name::Purpose,
        "reference|purpose|description|memo|details|text|verwendungszweck|referenz|libellé|concepto|causale|omschrijving",
    ),
    (
        Name::Amount,
        "amount|transaction amount|gross|gross amount|gross transaction amount|amount total|credit debit amount|cents|betrag|\
         betrag transaktion|umsatz|brutto|montant|avant commission|importe|importo|lordo|bruto|bedrag|valor",
    ),
    (
        Name::Debit,
        "debit|debit amount|gross debit|paid out|money out|withdrawal|withdrawals|soll|belastung|débit|debet|addebito|cargo|\
         importo transazione in uscita",
    ),
    (
        Name::Credit,
        "credit|credit amount|gross credit|paid in|money in|deposit|deposits|haben|gutschrift|crédit|accredito|abono|\
         importo transazione in entrata",
    ),
    (
        Name::Refunded,
        "amount refunded|refunded amount|refund amount|total refunded|refunded|refunds|refund|erstattet|erstatteter betrag|\
         montant remboursé|importo rimborsato|importe reembolsado",
    ),
    (Name::OriginalAmount, "original amount|orig amount|customer facing amount|presentment amount|local amount"),
    (
        Name::OriginalCurrency,
        "original currency|orig currency|customer facing currency|presentment currency|local currency",
    ),
    (
        Name::Direction,
        "direction|side|debit credit|credit debit|credit debet|debit or credit|transaction debit or credit|d c|c d|d k|dr cr|cr dr|s h|\
         soll haben|soll haben kennzeichen|af bij|richtung|balance impact|impact sur le solde|impatto sul saldo|\
         auswirkung auf guthaben|repercusiones en el saldo|effect op saldo",
    ),
    (
        Name::Status,
        "status|state|transaction status|transactional status|payment status|result|outcome|buchungsstatus|statut|état|stato|\
         estado",
    ),
    (
        Name::Type,
        "reporting category|record type|transaction event code|transaction type|type of transaction|type|row type|typ|art|\
         umsatzart|buchungstext|type operation|tipo|tipo transazione",
    ),
    (
        Name::Date,
        "date|booking date|buchungstag|buchungsdatum|boekdatum|date de comptabilisation|booked at|transaction date|created|\
         created date|created at|created on|creation date|transaction initiation date|processed on|started date|date started|\
         datetime|day|datum|transactiedatum|datum des beginns|erstellt am|fecha|data|data transazione",
    ),
    (Name::Time, "time|transaction time|uhrzeit|zeit|heure|orario|hora|tijd"),
    (Name::TimeZone, "time zone|timezone|zeitzone|fuseau horaire|fuso orario|zona horaria|tijdzone"),
    (
        Name::Currency,
        "currency|currency code|gross currency|gross transaction currency|payment currency|ccy|währung|waehrung|devise|moneda|\
         divisa|munt|valutacode",
    ),
];

/// Words that mark a column as being about something other than the payment itself.
const UNRELATED: &str = "fee|fees|net|netto|balance|tax|taxes|vat|rate|fx|commission|markup|interchange|discount|tip|shipping|\
                     insurance|quantity|size|converted|exchange|deduction|reserve|payable|original|orig|local|foreign|address|cvc|avs|\
                     secure|trace|review|protection|card|funding|method|counterparty|billing|*gebühr|*gebühren|saldo|*saldo|\
                     kontostand|guthaben|*kurs|*kosten|rabatt|ursprungsbetrag|auslagenersatz|solde|tva|frais|assurance|adresse|\
                     tariffa|commissione|imposte|spese|assicurazione|sconto|cambio|indirizzo|controparte|\
                     fatturazione|carta|oorspr|koers|comisión|neto|salutation|anrede|metadata|fulfillment|fulfilment|\
                     delivery|subscription";

const MONEY: &str = "amount|gross|*betrag|montant|importe|importo|bedrag";

const TOTALS: &str = "total|totals|subtotal|grand total|total amount|sum|balance|opening balance|closing balance|balance brought forward|balance carried forward|\
                      turnover|summe|\
                      zwischensumme|gesamt|gesamtsumme|gesamtbetrag|saldo|anfangssaldo|endsaldo|kontostand|solde|totale|totaal";

/// Returns the kind of a column name, and its rank within that kind. A trailing unit or time zone is ignored, as in
/// `Amount (EUR)`, `amount_in_cents` and `Created (UTC)`.
pub(super) fn ranked(name: &str) -> Option<(Name, usize)> {
    let lookup = |name: &str| NAMES.iter().find_map(|(kind, list)| Some((*kind, position(list, name)?)));
    let normalized = normalize(name);
    let without_unit = || {
        let (rest, unit) = normalized.rsplit_once(' ')?;
        let found = lookup(rest.strip_suffix(" in").unwrap_or(rest))?;
        let is_money = matches!(found.0, Name::Amount | Name::Debit | Name::Credit | Name::Refunded);
        if !is_money {
            return None;
        }
        let has_unit = ["cents", "gc"].contains(&unit) || currency::in_name(name).is_some();
        if has_unit { Some(found) } else { None }
    };
    let without_zone =
        || lookup(&normalize(zone::in_name(name)?.1)).filter(|(kind, _)| matches!(kind, Name::Date | Name::Time));
    lookup(&normalized).or_else(without_unit).or_else(without_zone)
}

pub(super) fn kind(name: &str) -> Option<Name> {
    ranked(name).map(|(kind, _)| kind)
}

/// Whether the column is about a fee, a balance, an address or the like, and so cannot change what a line means.
pub(super) fn is_unrelated(name: &str) -> bool {
    let name = normalize(name);
    has_any(UNRELATED, &name) && !name.ends_with("after fees") && !name.ends_with("nach gebühren")
}

/// Whether the column holds the counterparty of a booking, or a user-assigned category.
pub(super) fn describes_counterparty(name: &str) -> bool {
    let parties = "name|payee|payer|counterparty|beneficiary|customer|merchant|category|*empfänger|auftraggeber|begünstigter|\
                   beguenstigter|kategorie|naam|nom|bénéficiaire";
    let name = normalize(name);
    has_any(parties, &name) && !name.split(' ').any(|word| kind(word) == Some(Name::Purpose))
}

/// Whether the column is likely to identify an order.
pub(super) fn mentions_order(name: &str) -> bool {
    let words = "order|invoice|reference|ref|metadata|bestell*|auftrags*|rechnung*|commande|pedido|ordine";
    kind(name) == Some(Name::Purpose) || has_any(words, &normalize(name))
}

pub(super) fn mentions_money(name: &str) -> bool {
    has_any(MONEY, &normalize(name))
}

pub(super) fn mentions_currency(name: &str) -> bool {
    has_any("currency|ccy|*währung|waehrung|devise|moneda|divisa|munt|valuta", &normalize(name))
}

pub(super) fn mentions_status(name: &str) -> bool {
    has_any("*status|sts|statut|stato|estado|response|result", &normalize(name))
}

/// Whether any value in the column indicates a problem with the payment, as in `Refunded at` or `Decline reason`.
pub(super) fn is_adverse(name: &str) -> bool {
    let name = normalize(name);
    let adverse = "refund*|chargeback*|dispute*|voided|reversed|reversal|returned|cancel*|fail*|decline*|reject*|error|erstatt*|\
                   retour|storno*|rückgabe*|ablehnung*";
    has_any(adverse, &name) && !has_any("refundable|policy|url|deadline|period|until", &name)
}

/// Whether the column is about failures, like `Error`. In such a column, "success" means that the payment succeeded.
pub(super) fn describes_failure(name: &str) -> bool {
    has_any("fail*|decline*|reject*|error|ablehnung*", &normalize(name))
}

pub(super) fn mentions_cents(name: &str) -> bool {
    has_any("cents", &normalize(name))
}

/// Whether the cell is the label of a total, and nothing else.
pub(super) fn is_total(cell: &str) -> bool {
    let label = cell.rsplit_once(' ').filter(|(_, last)| currency::is_code_or_symbol(last));
    is_listed(TOTALS, &normalize(label.map_or(cell, |(rest, _)| rest)))
}

/// Whether the cell starts with the label of a total.
pub(super) fn begins_with_total(cell: &str) -> bool {
    let cell = normalize(cell);
    TOTALS.split('|').any(|label| cell.strip_prefix(label).is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')))
}
