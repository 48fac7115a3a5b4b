//! The roles that a column of a statement can have.

use serde::Serialize;

/// The purpose of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Role {
    /// The effect key, or another reference to the effect.
    Key,
    /// The amount of the booking.
    Amount,
    /// The amount of a refund. With separate credit and debit columns, this is the one that does not hold the effects.
    /// Otherwise, the column holds the refunded part of each payment.
    Refund,
    /// The currency of the amount.
    Currency,
    /// The amount before a currency conversion. It is compared if the effect is in the original currency.
    OriginalAmount,
    /// The currency of the original amount.
    OriginalCurrency,
    /// A fee that the amount may include. The effect's amount is compared both with and without the fee.
    Fee,
    /// Whether the amount is a debit or a credit.
    Direction,
    /// Whether the line is booked, failed or pending.
    Status,
    /// Whether the line is a payment, a refund, a fee or a payout.
    Type,
    /// The date of the booking.
    Date,
    /// The time of day, if the date has none.
    Time,
    /// The time zone of the date and the time.
    TimeZone,
}

impl Role {
    pub(crate) const ALL: [Role; 13] = [
        Role::Key,
        Role::Amount,
        Role::Refund,
        Role::Currency,
        Role::OriginalAmount,
        Role::OriginalCurrency,
        Role::Fee,
        Role::Direction,
        Role::Status,
        Role::Type,
        Role::Date,
        Role::Time,
        Role::TimeZone,
    ];

    /// Returns the name that `--column NAME=ROLE` accepts.
    pub fn name(self) -> &'static str {
        match self {
            Role::Key => "key",
            Role::Amount => "amount",
            Role::Refund => "refund",
            Role::Currency => "currency",
            Role::OriginalAmount => "original-amount",
            Role::OriginalCurrency => "original-currency",
            Role::Fee => "fee",
            Role::Direction => "direction",
            Role::Status => "status",
            Role::Type => "type",
            Role::Date => "date",
            Role::Time => "time",
            Role::TimeZone => "time-zone",
        }
    }
}
