//! The trace context of a run. Decides that only a valid one is stored, because it may come from a header that anybody can write.

use serde::{Deserialize, Serialize};

/// The standard asks that at least so many characters of a `tracestate` are passed on.
const LONGEST_STATE: usize = 512;

/// The values of the headers `traceparent` and `tracestate`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceContext {
    traceparent: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    tracestate: String,
}

impl TraceContext {
    /// `None` unless `traceparent` is valid in version 00. A `tracestate` that has more than 512 characters, or others than printable ASCII, is left out.
    pub fn new(traceparent: &str, tracestate: &str) -> Option<TraceContext> {
        let is_hex = |field: &str, length: usize| {
            field.len() == length && field.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
        };
        let is_id = |field: &str, length: usize| is_hex(field, length) && field.bytes().any(|digit| digit != b'0');
        let fields: Vec<&str> = traceparent.split('-').collect();
        let is_valid = matches!(fields[..], ["00", trace, parent, flags] if is_id(trace, 32) && is_id(parent, 16) && is_hex(flags, 2));
        let is_kept =
            tracestate.len() <= LONGEST_STATE && tracestate.bytes().all(|letter| (b' '..=b'~').contains(&letter));
        let tracestate = if is_kept { tracestate } else { "" };
        is_valid.then(|| TraceContext { traceparent: traceparent.to_owned(), tracestate: tracestate.to_owned() })
    }

    /// The value of `traceparent`.
    pub fn traceparent(&self) -> &str {
        &self.traceparent
    }

    /// The value of `tracestate`; empty if there is none.
    pub fn tracestate(&self) -> &str {
        &self.tracestate
    }

    /// The ID of the trace, as tracing tools show it.
    pub fn trace_id(&self) -> &str {
        self.traceparent.split('-').nth(1).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_standard_allows_is_kept() {
        let (trace, span) = ("5a".repeat(16), "7b".repeat(8));
        let valid = format!("00-{trace}-{span}-01");
        assert_eq!(
            TraceContext::new(&valid, "a=1")
                .map(|context| context.trace_id() == trace && context.tracestate() == "a=1"),
            Some(true)
        );
        for state in ["a=1\r\nb=2", &"a".repeat(513)] {
            assert_eq!(TraceContext::new(&valid, state), TraceContext::new(&valid, ""));
        }
        for wrong in [
            valid.to_uppercase(),
            format!("{valid}-00"),
            valid.replace("5a", "00"),
            valid.replace("7b", "00"),
            valid.replacen("00", "ff", 1),
            String::new(),
        ] {
            assert_eq!(TraceContext::new(&wrong, ""), None, "{wrong}");
        }
    }
}
