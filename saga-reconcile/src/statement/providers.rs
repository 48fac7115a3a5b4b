//! Built-in profiles for the exports of Stripe, PayPal, Adyen and Wise. They supply what cannot be detected.

use super::text::{has_any, normalize, position};
use crate::error::Error;
use crate::finding::PassedOverAs;
use crate::meaning::Meaning;
use crate::options::{DateOrder, Options};
use crate::role::Role;
use crate::source::Row;

/// One kind of export. Names and values are in the form of [`normalize`], and alternatives are separated by `|`.
#[derive(Debug)]
pub(super) struct Profile {
    provider: &'static str,
    pub(super) name: &'static str,
    /// The columns that identify the export.
    signature: &'static [&'static str],
    /// The columns whose role cannot be detected from their names. The key columns apply only if no column has effect
    /// keys.
    columns: &'static [(Role, &'static str)],
    /// Whether every column with `metadata` in its name may also refer to the effect.
    has_metadata_keys: bool,
    /// The columns that look as if they could change the meaning of a line, but do not.
    pub(super) ignored: &'static str,
    /// The meanings of values. The first matching list wins.
    pub(super) meanings: &'static [(&'static str, Meaning)],
    /// The record type in the first cell of each booking, if the file also has other records.
    pub(super) record: Option<&'static str>,
    pub(super) date_order: Option<DateOrder>,
    /// Amounts are in hundredths, whatever their currency.
    pub(super) in_hundredths: bool,
    /// The signs of the amounts are meaningless; the type of a line gives its direction.
    pub(super) is_unsigned: bool,
    /// The account is as likely to send payments as to receive them, so effects have the sign of most lines with a key.
    pub(super) infers_sign: bool,
    /// The column with the amount of a chargeback, if the amount column is empty for those.
    chargeback_amount: &'static str,
    /// Whether the ID in the first column starts with the kind of the line, as in `FEE-123`. In such exports, a fee is
    /// also recognizable in any language: its description ends with the last part of that ID.
    has_typed_ids: bool,
}

pub(super) const GENERIC: Profile = Profile {
    provider: "",
    name: "",
    signature: &[],
    columns: &[],
    has_metadata_keys: false,
    ignored: "",
    meanings: &[],
    record: None,
    date_order: None,
    in_hundredths: false,
    is_unsigned: false,
    infers_sign: false,
    chargeback_amount: "",
    has_typed_ids: false,
};

const STRIPE_TYPES: &[(&str, Meaning)] = &[
    ("tax|contribution|climate order purchase|climate order refund", Meaning::Fee),
    ("topup reversal|payout reversal|payout cancel|payout failure", Meaning::Payout),
];

const ADYEN_TYPES: &[(&str, Meaning)] = &[
    ("invoice deduction|manual corrected|payment cost|settle cost", Meaning::Fee),
    ("retried", Meaning::Pending),
    ("deposit correction|balancetransfer|matched statement|bank instruction returned|epa paid", Meaning::Payout),
];

const PROFILES: [Profile; 9] = [
    Profile {
        provider: "stripe",
        name: "Stripe payments",
        signature: &["id", "amount", "amount refunded", "currency", "status"],
        columns: &[
            (Role::Key, "id"),
            (Role::Key, "description"),
            (Role::Status, "status"),
            (Role::Status, "captured"),
            (Role::Status, "dispute status"),
        ],
        has_metadata_keys: true,
        ignored: "disputed amount|dispute reason|seller message|decline reason",
        meanings: &[
            ("warning closed|warning needs response|warning under review", Meaning::Booked),
            ("needs response|under review", Meaning::Reversed),
        ],
        ..GENERIC
    },
    Profile {
        provider: "stripe",
        name: "Stripe balance report",
        signature: &["balance transaction id", "gross", "reporting category"],
        columns: &[(Role::Key, "charge id|source id"), (Role::Key, "description")],
        has_metadata_keys: true,
        meanings: STRIPE_TYPES,
        ..GENERIC
    },
    Profile {
        provider: "stripe",
        name: "Stripe balance history",
        signature: &["id", "type", "source", "amount", "fee", "net"],
        columns: &[(Role::Key, "source"), (Role::Key, "description")],
        has_metadata_keys: true,
        meanings: STRIPE_TYPES,
        ..GENERIC
    },
    Profile {
        provider: "paypal",
        name: "PayPal settlement or transaction report",
        signature: &["ch", "transaction event code", "gross transaction amount"],
        columns: &[(Role::Key, "invoice id"), (Role::Key, "custom field")],
        ignored: "ch",
        meanings: &[
            ("s|t00*", Meaning::Booked),
            ("d", Meaning::Failed),
            ("p|t13*", Meaning::Pending),
            ("v", Meaning::Refunded),
            ("f", Meaning::PartlyRefunded),
            ("t01*|t1108|t1109", Meaning::Fee),
            ("t02*|t15*|t20*|t21*|t1105", Meaning::Internal),
            ("t03*|t04*|t06*|t07*|t17*", Meaning::Payout),
            ("t1107|t1201", Meaning::Refund),
            ("t11*|t12*", Meaning::Reversal),
        ],
        record: Some("SB"),
        in_hundredths: true,
        ..GENERIC
    },
    Profile {
        provider: "paypal",
        name: "PayPal activity",
        signature: &[
            "time zone|zeitzone|fuseau horaire|fuso orario|zona horaria|tijdzone",
            "gross|brutto|avant commission|lordo|bruto",
            "transaction id|transaktionscode|numéro de transaction|codice transazione|id de transacción|transactiereferentie",
        ],
        columns: &[
            (
                Role::Key,
                "invoice number|invoice id|rechnungsnummer|numéro de facture|número de factura|factuurnummer|transaction id|\
                 transaktionscode|numéro de transaction|codice transazione|id de transacción|transactiereferentie",
            ),
            (Role::Key, "custom number"),
            // The monthly statement has its types in the description.
            (Role::Type, "type|typ|tipo|description|beschreibung"),
        ],
        meanings: &[(
            "bank deposit to pp account|general credit card deposit|allgemeine abbuchung|approvisionnement pour virement électronique|\
             virement standard|retirada general|algemene opname",
            Meaning::Payout,
        )],
        ..GENERIC
    },
    Profile {
        provider: "adyen",
        name: "Adyen settlement details",
        signature: &["psp reference", "gross debit gc", "gross credit gc"],
        columns: &[(Role::Key, "merchant reference"), (Role::Date, "creation date")],
        meanings: ADYEN_TYPES,
        ..GENERIC
    },
    Profile {
        provider: "adyen",
        name: "Adyen payment accounting",
        signature: &["psp reference", "record type", "captured pc"],
        columns: &[
            (Role::Key, "merchant reference"),
            (Role::Amount, "captured pc"),
            (Role::Currency, "payment currency"),
        ],
        ignored: "main amount|main currency|received pc|authorised pc|settlement currency",
        meanings: ADYEN_TYPES,
        is_unsigned: true,
        chargeback_amount: "original amount",
        ..GENERIC
    },
    Profile {
        provider: "wise",
        name: "Wise statement",
        signature: &["transfer wise id", "amount", "currency"],
        columns: &[
            (Role::Key, "payment reference"),
            (Role::Fee, "total fees"),
            (Role::OriginalAmount, "exchange to amount"),
            (Role::OriginalCurrency, "exchange to"),
        ],
        has_typed_ids: true,
        date_order: Some(DateOrder::Dmy),
        infers_sign: true,
        ..GENERIC
    },
    Profile {
        provider: "wise",
        name: "Wise transfers",
        signature: &["direction|richtung", "target amount after fees|zielbetrag nach gebühren"],
        columns: &[
            (Role::Key, "reference|referenz"),
            (Role::Amount, "target amount after fees|zielbetrag nach gebühren"),
            (Role::Currency, "target currency|zielwährung"),
            (Role::OriginalAmount, "source amount after fees|ausgangsbetrag nach gebühren"),
            (Role::OriginalCurrency, "source currency|ausgangswährung"),
        ],
        // Here `refunded` means that the transfer came back. That also applies to a transfer that was itself a refund.
        meanings: &[("refunded", Meaning::Reversed)],
        infers_sign: true,
        ..GENERIC
    },
];

fn find(header: &Row, names: &str) -> Option<usize> {
    let ranks =
        header.cells.iter().enumerate().filter_map(|(column, name)| Some((position(names, &normalize(name))?, column)));
    ranks.min().map(|(_, column)| column)
}

impl Profile {
    /// Returns the profile that matches a header.
    pub(super) fn of(header: &Row, options: &Options) -> Result<&'static Profile, Error> {
        let wanted = options.provider.as_deref();
        let fits = |profile: &&Profile| {
            wanted.is_none_or(|provider| provider == profile.provider)
                && profile.signature.iter().all(|names| find(header, names).is_some())
        };
        match (PROFILES.iter().find(fits), wanted) {
            (Some(profile), _) => Ok(profile),
            (None, None | Some("none")) => Ok(&GENERIC),
            (None, Some(provider)) => {
                let known = PROFILES.iter().filter(|profile| profile.provider == provider).map(|profile| profile.name);
                let known = known.collect::<Vec<_>>().join(", ");
                Err(Error::Setting(format!(
                    "`--provider {provider}` expects the columns of one of these exports: {known}"
                )))
            }
        }
    }

    pub(super) fn chargeback_column(&self, header: &Row) -> Option<usize> {
        if self.chargeback_amount.is_empty() { None } else { find(header, self.chargeback_amount) }
    }

    /// Recognizes a fee or an internal transfer in an export that has no type column.
    pub(super) fn account_activity(&self, row: &Row) -> Option<PassedOverAs> {
        if !self.has_typed_ids {
            return None;
        }
        let id = row.cell(0);
        let mentions_id =
            |cell: &str| cell.rsplit_once(": ").is_some_and(|(_, suffix)| suffix.contains('-') && id.ends_with(suffix));
        match id.split_once('-')?.0 {
            _ if row.filled().any(mentions_id) => Some(PassedOverAs::Fee),
            "FEE" | "BALANCE_CASHBACK" | "BALANCE_INTEREST" => Some(PassedOverAs::Fee),
            "BALANCE" => Some(PassedOverAs::Internal),
            _ => None,
        }
    }

    /// Returns the columns that have this role in the profile.
    pub(super) fn columns(&self, header: &Row, role: Role) -> Vec<usize> {
        let named =
            self.columns.iter().filter(|(listed, _)| *listed == role).filter_map(|(_, names)| find(header, names));
        let has_metadata = role == Role::Key && self.has_metadata_keys;
        let metadata = (0..header.cells.len())
            .filter(|column| has_metadata && has_any("metadata", &normalize(header.cell(*column))));
        named.chain(metadata).collect()
    }
}
