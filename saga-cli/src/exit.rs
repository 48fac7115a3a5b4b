//! The command's error type and its exit codes.

use saga_core::ClientError;
use saga_core::operator::Answer;
use saga_core::store::StoreError;
use std::process::ExitCode;

/// The reason why a command ends early or unsuccessfully.
#[derive(Debug)]
pub(crate) enum Exit {
    /// A store or I/O error.
    Failed(String),
    /// Invalid or incomplete arguments.
    Usage(String),
    /// The action is not permitted, or not possible in the current state.
    Refused(String),
    /// Only some runs were processed, or a check found a problem.
    Partial(String),
    /// The reader of standard output has closed the pipe.
    BrokenPipe,
}

impl Exit {
    /// Prints the message to standard error, and returns the exit code.
    pub(crate) fn report(self) -> ExitCode {
        let (code, message) = match self {
            Exit::Failed(message) => (1, message),
            Exit::Usage(message) => (2, message),
            Exit::Refused(message) => (3, message),
            Exit::Partial(message) => (4, message),
            Exit::BrokenPipe => return ExitCode::SUCCESS,
        };
        eprintln!("saga: {}", crate::escape::escape_controls(&message));
        ExitCode::from(code)
    }

    /// Converts an answer that was not accepted into an error.
    pub(crate) fn check_answer(answer: &Answer) -> Result<(), Exit> {
        match answer {
            Answer::Done { .. } | Answer::Proposed { .. } => Ok(()),
            Answer::Already { by, at, what } => {
                let what = what.replace('_', " ");
                Err(Exit::Refused(format!(
                    "nothing was done, because this was decided already: {what} by {by} at {at}"
                )))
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
        if error.kind() == std::io::ErrorKind::BrokenPipe { Exit::BrokenPipe } else { Exit::Failed(error.to_string()) }
    }
}
