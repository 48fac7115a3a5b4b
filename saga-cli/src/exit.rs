//! How a command ends, and the exit code that scripts see.

use saga_core::ClientError;
use saga_core::operator::Answer;
use saga_core::store::StoreError;
use std::process::ExitCode;

/// Everything but success.
#[derive(Debug)]
pub(crate) enum Exit {
    /// The store, or something around it, failed.
    Failed(String),
    /// The command line is wrong or incomplete.
    Usage(String),
    /// The command is not possible now, or not allowed.
    Refused(String),
    /// Of several, some were done and some were not.
    Partly(String),
    /// Nobody reads what is printed any more.
    Unread,
}

impl Exit {
    /// Prints the reason, and gives the exit code.
    pub(crate) fn code(self) -> ExitCode {
        let (code, words) = match self {
            Exit::Failed(words) => (1, words),
            Exit::Usage(words) => (2, words),
            Exit::Refused(words) => (3, words),
            Exit::Partly(words) => (4, words),
            Exit::Unread => return ExitCode::SUCCESS,
        };
        eprintln!("saga: {}", crate::escape::inert(&words));
        ExitCode::from(code)
    }

    /// Nothing, or why the store did not do it.
    pub(crate) fn of(answer: &Answer) -> Result<(), Exit> {
        match answer {
            Answer::Done { .. } | Answer::Proposed { .. } => Ok(()),
            Answer::Already { by, at, what } => {
                let what = what.replace('_', " ");
                Err(Exit::Refused(format!("nothing was done, this was decided already: {what} by {by} at {at}")))
            }
            Answer::Refused { why } => Err(Exit::Refused(format!("refused: {why}"))),
        }
    }
}

impl From<ClientError> for Exit {
    fn from(error: ClientError) -> Exit {
        match error {
            ClientError::Refused(refused) => Exit::Refused(refused.to_string()),
            ClientError::Payload(error) => Exit::Refused(error.to_string()),
            ClientError::Schedule { .. } => Exit::Refused(error.to_string()),
            ClientError::Store(error) => error.into(),
            other => Exit::Failed(other.to_string()),
        }
    }
}

impl From<StoreError> for Exit {
    fn from(error: StoreError) -> Exit {
        match error {
            StoreError::OlderSchema { .. } => Exit::Failed(format!("{error}; run `saga store migrate`")),
            error => Exit::Failed(error.to_string()),
        }
    }
}

impl From<std::io::Error> for Exit {
    fn from(error: std::io::Error) -> Exit {
        if error.kind() == std::io::ErrorKind::BrokenPipe { Exit::Unread } else { Exit::Failed(error.to_string()) }
    }
}
