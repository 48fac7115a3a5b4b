//! What a value in a status, type or direction column can say about its line.

/// The meaning of such a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// The line counts with its amount and sign.
    Booked,
    /// It counts unless the statement also has the payment as settled.
    Captured,
    /// It counts, and replaces the line of its capture.
    Settled,
    /// No money has moved.
    Failed,
    /// No money has moved yet.
    Pending,
    /// The line was booked, and has been refunded since.
    Refunded,
    /// A part of it has been refunded since.
    PartlyRefunded,
    /// It has been reversed or disputed since.
    Reversed,
    /// The line is a refund or a chargeback.
    Refund,
    /// It reverses a payment or a refund; only its sign says which.
    Reversal,
    /// It books a refund back.
    RefundReturned,
    /// It is a failed attempt or, with the sign of a refund, takes back a payment that failed later.
    Failure,
    /// It cancels the payment or the authorization before it.
    Void,
    Fee,
    /// It moves money between the account and the owner's bank.
    Payout,
    /// It is a conversion, a hold or a reserve within the account.
    Internal,
    Credit,
    Debit,
}

/// The meanings that a user can give to a value.
pub(crate) const NAMED: [(&str, Meaning); 11] = [
    ("booked", Meaning::Booked),
    ("failed", Meaning::Failed),
    ("pending", Meaning::Pending),
    ("refunded", Meaning::Refunded),
    ("refund", Meaning::Refund),
    ("refund-returned", Meaning::RefundReturned),
    ("fee", Meaning::Fee),
    ("payout", Meaning::Payout),
    ("internal", Meaning::Internal),
    ("credit", Meaning::Credit),
    ("debit", Meaning::Debit),
];
