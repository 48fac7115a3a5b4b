//! Inbox items: directives as signals, and the numbers of adopted signals.
//!
//! [`Command`] is exhaustive, so a directive is stored as a signal with a reserved name and a JSON payload.

use crate::decide::directive::Directive;
use crate::decide::{Command, Item};
use crate::payload::{Payload, PayloadError};

impl Directive {
    /// The reserved signal name, under which stores list a directive.
    pub const SIGNAL_NAME: &str = "typed_sagas::directive";

    /// Encodes the directive as an inbox command.
    pub fn to_command(&self) -> Result<Command, PayloadError> {
        Ok(Command::Signal { name: Directive::SIGNAL_NAME.to_owned(), payload: Payload::written(self)? })
    }
}

impl Item {
    /// Returns the name and the payload if the item is a signal for the saga's body.
    #[doc(hidden)]
    pub fn signal(&self) -> Option<(&str, &Payload)> {
        match &self.command {
            Command::Signal { name, payload } if name != Directive::SIGNAL_NAME => Some((name, payload)),
            _ => None,
        }
    }

    /// Returns whether the item is a directive, even one that this version cannot decode.
    #[doc(hidden)]
    pub fn is_directive(&self) -> bool {
        matches!(&self.command, Command::Signal { name, .. } if name == Directive::SIGNAL_NAME)
    }

    /// Decodes the directive. Returns `None` for other items, and for a directive of a newer version.
    #[doc(hidden)]
    pub fn directive(&self) -> Option<Directive> {
        match &self.command {
            Command::Signal { payload, .. } if self.is_directive() => serde_json::from_slice(payload.bytes()).ok(),
            _ => None,
        }
    }

    /// Returns the inbox number for the `position`-th signal of a run that `Engine::adopt` imported. The signal was
    /// never in the run's inbox, so the number must differ from that of every real item.
    #[doc(hidden)]
    pub fn adopted_number(position: u64) -> u64 {
        u64::MAX - position
    }
}
