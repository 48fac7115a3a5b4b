//! The errors of a reconciliation.

use crate::setting::Setting;
use saga_core::ClientError;

/// An ambiguity in the file that the user has to resolve.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Question {
    /// The setting that resolves the ambiguity.
    pub setting: Setting,
    /// A description of the ambiguity.
    pub text: String,
    /// The possible answers, each with an explanation. Empty if the answer is free text.
    pub choices: Vec<(String, String)>,
}

/// The reason that a statement could not be compared.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file can be read in several ways.
    #[error("{}", .0.text)]
    Ambiguous(Question),
    /// A line cannot be parsed. Skipping it would falsify the result, so nothing is compared.
    #[error("line {line}: {why}")]
    Line {
        /// The line number, starting at 1.
        line: u64,
        /// The problem with the line.
        why: String,
    },
    /// The file cannot be opened, or is not a statement.
    #[error("{0}")]
    File(String),
    /// A setting is invalid.
    #[error("{0}")]
    Setting(String),
    /// The store returned an error.
    #[error(transparent)]
    Store(#[from] ClientError),
    /// The temporary file cannot be written or read.
    #[error("cannot use the temporary file: {0}; set TMPDIR to a folder with free space")]
    Spill(String),
}

impl Error {
    pub(crate) fn ask<A: Into<String>, B: Into<String>>(
        setting: Setting,
        text: impl Into<String>,
        choices: impl IntoIterator<Item = (A, B)>,
    ) -> Error {
        let choices = choices.into_iter().map(|(answer, meaning)| (answer.into(), meaning.into())).collect();
        Error::Ambiguous(Question { setting, text: text.into(), choices })
    }

    pub(crate) fn ask_free_text(setting: Setting, text: impl Into<String>) -> Error {
        Error::Ambiguous(Question { setting, text: text.into(), choices: Vec::new() })
    }

    pub(crate) fn line(line: u64, reason: impl Into<String>) -> Error {
        Error::Line { line, why: reason.into() }
    }

    /// Prefixes the message with the name of a file or sheet.
    pub(crate) fn within(self, source: &str) -> Error {
        match self {
            Error::Ambiguous(ambiguity) => {
                Error::Ambiguous(Question { text: format!("{source}: {}", ambiguity.text), ..ambiguity })
            }
            Error::Line { .. } | Error::File(_) => Error::File(format!("{source}: {self}")),
            Error::Setting(text) => Error::Setting(format!("{source}: {text}")),
            other => other,
        }
    }

    pub(crate) fn file(error: impl ToString) -> Error {
        Error::File(error.to_string())
    }
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Error {
        Error::Spill(error.to_string())
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Error {
        Error::Spill(error.to_string())
    }
}

/// Shortens text from the file to one line of at most 120 characters, for use in a message.
pub(crate) fn excerpt(text: &str) -> String {
    let text = text.replace('\n', " ");
    match text.char_indices().nth(120) {
        Some((end, _)) => format!("{}\u{2026}", &text[..end]),
        None => text,
    }
}
