//! How far a reconciliation has come.

/// A part of the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stage {
    /// Reads the lines of the statement.
    Statement,
    /// Reads the effects of the period from the journals.
    Journals,
    /// Compares the lines with the effects.
    Comparison,
    /// Opens reviews.
    Reviews,
}

/// How much of a stage is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    /// The stage.
    pub stage: Stage,
    /// How many lines, effects or reviews are done.
    pub done: u64,
    /// How many there are, if that is known.
    pub of: Option<u64>,
}
