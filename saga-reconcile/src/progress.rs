//! Progress reports.

/// A stage of a reconciliation.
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

/// The progress within a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    /// The current stage.
    pub stage: Stage,
    /// The number of lines, effects or reviews processed so far.
    pub done: u64,
    /// The total number, if it is known.
    pub of: Option<u64>,
}
