//! The settings and their command-line flags.

/// A setting for reading a statement. Columns are identified by name or by number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setting {
    /// The column with the effect keys.
    KeyColumn,
    /// The column with the amounts, or `none`.
    AmountColumn,
    /// The column with the refund amounts, if they are in a separate column; or `none`.
    RefundColumn,
    /// The column with the dates, or `none`.
    DateColumn,
    /// The column with the currencies, or `none`.
    CurrencyColumn,
    /// The default currency, for lines that name none. If it is set, the statement need not list effects in other
    /// currencies, unless their currency occurs in the statement.
    Currency,
    /// The decimal separator: `point` or `comma`.
    Decimal,
    /// The order of the parts of a date: `dmy`, `mdy` or `ymd`.
    DateOrder,
    /// The sign of an effect: `positive` or `negative`. Refunds have the opposite sign.
    Sign,
    /// `major` or `minor`: whether 1250 means euros or cents.
    Unit,
    /// The sheet of a workbook, or `all`.
    Sheet,
    /// The cell separator: one character, or `tab`.
    Separator,
    /// The line number of the header, or 0 if there is none.
    HeaderLine,
    /// The first day of the period, such as `2026-03-01`.
    From,
    /// The last day of the period.
    To,
    /// The time zone of the period, such as `Europe/Berlin`.
    TimeZone,
    /// The column that marks a line as a debit or a credit, or `none`.
    DirectionColumn,
    /// The column that marks a line as booked, failed or pending; or `none`.
    StatusColumn,
    /// The column that marks a line as a payment, a refund or a fee; or `none`.
    TypeColumn,
    /// `NAME=ROLE` with the name of a [`Role`](crate::Role), or `NAME=ignore`. It can be set several times.
    Column,
    /// `VALUE=MEANING` for a value of a status, type or direction column. It can be set several times.
    Meaning,
    /// How to read a refund line whose amount has the same sign as a payment: as a returned refund (`signed`), or as an
    /// ordinary refund (`unsigned`).
    RefundAmounts,
    /// The time zone of the times in the file, such as `America/Chicago` or `+02:00`.
    DateZone,
    /// How to match a line without an effect key: `run-key`, `label:NAME`, `output` or `output:FIELD`.
    Match,
    /// The number of days that the bank or provider may take to book an effect or an undo.
    BookedWithin,
    /// `report` or `ignore`: whether a line that refers to no effect is a finding.
    OtherLines,
    /// The provider whose export format the file has: `stripe`, `paypal`, `adyen`, `wise`, or `none`.
    Provider,
}

impl Setting {
    pub(crate) const ALL: [Setting; 27] = [
        Setting::KeyColumn,
        Setting::AmountColumn,
        Setting::RefundColumn,
        Setting::DateColumn,
        Setting::CurrencyColumn,
        Setting::Currency,
        Setting::Decimal,
        Setting::DateOrder,
        Setting::Sign,
        Setting::Unit,
        Setting::Sheet,
        Setting::Separator,
        Setting::HeaderLine,
        Setting::From,
        Setting::To,
        Setting::TimeZone,
        Setting::DirectionColumn,
        Setting::StatusColumn,
        Setting::TypeColumn,
        Setting::Column,
        Setting::Meaning,
        Setting::RefundAmounts,
        Setting::DateZone,
        Setting::Match,
        Setting::BookedWithin,
        Setting::OtherLines,
        Setting::Provider,
    ];

    /// Returns the corresponding flag of `saga reconcile`.
    pub fn flag(self) -> &'static str {
        match self {
            Setting::KeyColumn => "--key-column",
            Setting::AmountColumn => "--amount-column",
            Setting::RefundColumn => "--refund-column",
            Setting::DateColumn => "--date-column",
            Setting::CurrencyColumn => "--currency-column",
            Setting::Currency => "--currency",
            Setting::Decimal => "--decimal",
            Setting::DateOrder => "--date-order",
            Setting::Sign => "--sign",
            Setting::Unit => "--unit",
            Setting::Sheet => "--sheet",
            Setting::Separator => "--separator",
            Setting::HeaderLine => "--header-line",
            Setting::From => "--from",
            Setting::To => "--to",
            Setting::TimeZone => "--time-zone",
            Setting::DirectionColumn => "--direction-column",
            Setting::StatusColumn => "--status-column",
            Setting::TypeColumn => "--type-column",
            Setting::Column => "--column",
            Setting::Meaning => "--meaning",
            Setting::RefundAmounts => "--refund-amounts",
            Setting::DateZone => "--date-zone",
            Setting::Match => "--match",
            Setting::BookedWithin => "--booked-within",
            Setting::OtherLines => "--other-lines",
            Setting::Provider => "--provider",
        }
    }
}
