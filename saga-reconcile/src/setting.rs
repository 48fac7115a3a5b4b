//! Names the things that can be said about a statement, so that a question can say where its answer goes.

/// One thing that can be said about a statement. A column is given by its name or its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Setting {
    /// The column with the effect keys.
    KeyColumn,
    /// The column with the amounts, or `none`.
    AmountColumn,
    /// The column with the amounts of refunds, where they have one of their own; or `none`.
    RefundColumn,
    /// The column with the dates, or `none`.
    DateColumn,
    /// The column with the currencies, or `none`.
    CurrencyColumn,
    /// The currency of the lines that name none.
    Currency,
    /// `point` or `comma`.
    Decimal,
    /// `dmy`, `mdy` or `ymd`.
    DateOrder,
    /// `positive` or `negative`: the sign of an effect. A refund has the other one.
    Sign,
    /// `major` or `minor`: whether 1250 means euros or cents.
    Unit,
    /// The sheet of a workbook.
    Sheet,
    /// The separator of cells: one character, or `tab`.
    Separator,
    /// The number of the line with the names of the columns; 0 if there is none.
    HeaderLine,
    /// The first day of the period, as `2026-03-01`.
    From,
    /// The last day of the period.
    To,
    /// The time zone of the days, as `Europe/Berlin`.
    TimeZone,
}

impl Setting {
    /// Its flag in `saga reconcile`.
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
        }
    }
}
