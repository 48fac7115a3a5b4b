//! The value that a wait matches, appended to the name of its signal: `Approval["anna"]`.

use crate::exchange::cut;
use crate::journal::WaitName;
use std::borrow::Cow;

impl<'a> WaitName<'a> {
    /// Returns the stored name of a wait for `signal`. `matching` is the JSON value that it matches, if any.
    pub fn encode(signal: &'a str, matching: Option<&str>) -> Cow<'a, str> {
        matching.map_or(Cow::Borrowed(signal), |value| Cow::Owned(format!("{signal}[{}]", cut(value))))
    }

    /// Returns whether the wait is for `signal`, whichever value it matches.
    pub fn is_for(self, signal: &str) -> bool {
        self.0.strip_prefix(signal).is_some_and(|suffix| suffix.is_empty() || suffix.starts_with('['))
    }

    /// Returns the JSON value that this wait for `signal` matches. A long value is truncated, and no longer valid JSON.
    pub fn matching(self, signal: &str) -> Option<&'a str> {
        self.0.strip_prefix(signal)?.strip_prefix('[')?.strip_suffix(']')
    }
}
