//! [`ValueKind`] as the string in [`ValueState::kind`](field@ValueState::kind) and in the entry `value_drawn`.
//!
//! `CallState` is exhaustive, so every call that is neither a step nor a wait counts as a value.

use crate::journal::{ValueKind, ValueState};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::fmt;

impl<'a> ValueKind<'a> {
    /// Parses the stored string.
    pub fn parse(text: &'a str) -> ValueKind<'a> {
        let call_after = |prefix| text.strip_prefix(prefix)?.parse().ok().map(CallNumber);
        match text {
            "now" => ValueKind::Now,
            "new_uuid" => ValueKind::Uuid,
            "branches lost" => ValueKind::Withdrawal,
            "never began" => ValueKind::NeverBegan,
            "show state" => ValueKind::ShowState,
            _ if let Some(step) = call_after("undo ") => ValueKind::Undo(step),
            _ if let Some(request) = call_after("answer ") => ValueKind::Answer(request),
            _ if let Some(saga) = text.strip_prefix("start ") => ValueKind::DetachedStart(saga),
            _ => ValueKind::Unknown(text),
        }
    }
}

impl fmt::Display for ValueKind<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueKind::Now => f.write_str("now"),
            ValueKind::Uuid => f.write_str("new_uuid"),
            ValueKind::Withdrawal => f.write_str("branches lost"),
            ValueKind::NeverBegan => f.write_str("never began"),
            ValueKind::ShowState => f.write_str("show state"),
            ValueKind::Undo(step) => write!(f, "undo {step}"),
            ValueKind::Answer(request) => write!(f, "answer {request}"),
            ValueKind::DetachedStart(saga) => write!(f, "start {saga}"),
            ValueKind::Unknown(text) => f.write_str(text),
        }
    }
}

impl ValueState {
    /// Creates the state of a call. `settled` is the entry that settled it; `None` while it waits for undos.
    pub(crate) fn new(kind: ValueKind<'_>, value: Payload, settled: Option<u64>) -> ValueState {
        ValueState { kind: kind.to_string(), value, settled: settled.unwrap_or(0) }
    }

    /// Returns the kind of the call.
    #[doc(hidden)]
    pub fn kind(&self) -> ValueKind<'_> {
        ValueKind::parse(&self.kind)
    }

    /// Returns the entry that settled the call, if there is one yet.
    pub(crate) fn settled(&self) -> Option<u64> {
        if self.settled > 0 { Some(self.settled) } else { None }
    }
}
