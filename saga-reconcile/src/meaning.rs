//! The meanings of the values in status, type and direction columns.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// The line counts with its amount and sign.
    Booked,
    /// The line counts, unless the statement also lists the payment as settled.
    Captured,
    /// The line counts, and replaces the line of its capture.
    Settled,
    /// No money has moved.
    Failed,
    /// No money has moved yet.
    Pending,
    /// The line was booked, and later refunded.
    Refunded,
    /// The line was booked, and later refunded in part.
    PartlyRefunded,
    /// The line was booked, and later reversed or disputed.
    Reversed,
    /// The line is a refund or a chargeback.
    Refund,
    /// The line reverses a payment or a refund, depending on its sign.
    Reversal,
    /// The line reverses a refund.
    RefundReturned,
    /// A failed attempt. If its amount is negative, the line reverses a payment that failed after it was booked.
    Failure,
    /// The line cancels the preceding payment or authorization.
    Void,
    /// The line cancels an authorization, but never a payment.
    Release,
    Fee,
    /// A transfer between the account and its holder's bank.
    Payout,
    /// A conversion, a hold or a reserve within the account.
    Internal,
    Credit,
    Debit,
}

/// The meanings that `--meaning` accepts, by name.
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
