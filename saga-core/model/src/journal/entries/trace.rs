//! The W3C trace context of a run. It is validated before it is stored, because it may come from an untrusted header.

use serde::{Deserialize, Serialize};

/// The standard requires that at least this many characters of a `tracestate` are propagated.
const MAX_STATE_LEN: usize = 512;

const MAX_ENTRIES: usize = 32;

/// Entries that are longer than this are the first to be dropped from a `tracestate` that is too long.
const LARGE_ENTRY: usize = 128;

/// The maximum length of an entry's key, and of its value.
const MAX_PART_LEN: usize = 256;

const WHITE_SPACE: [char; 2] = [' ', '\t'];

/// The values of the headers `traceparent` and `tracestate`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceContext {
    traceparent: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    tracestate: String,
}

impl TraceContext {
    /// Parses the two headers. Returns `None` if `traceparent` is invalid. Later versions are downgraded to 00.
    ///
    /// Invalid and repeated entries of `tracestate` are dropped, and so are whole entries beyond its limits of 32
    /// entries and 512 characters.
    pub fn new(traceparent: &str, tracestate: &str) -> Option<TraceContext> {
        Some(TraceContext { traceparent: parse_parent(traceparent)?, tracestate: parse_state(tracestate) })
    }

    /// Returns the value of `traceparent`.
    pub fn traceparent(&self) -> &str {
        &self.traceparent
    }

    /// Returns the value of `tracestate`; empty if there is none.
    pub fn tracestate(&self) -> &str {
        &self.tracestate
    }

    /// Returns the trace ID, as tracing tools show it.
    pub fn trace_id(&self) -> &str {
        self.traceparent.split('-').nth(1).unwrap_or_default()
    }
}

fn parse_parent(header: &str) -> Option<String> {
    let is_hex = |field: &str, length: usize| {
        field.len() == length && field.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
    };
    let is_id = |field: &str, length: usize| is_hex(field, length) && field.bytes().any(|digit| digit != b'0');
    let fields: Vec<&str> = header.trim_matches(WHITE_SPACE).splitn(5, '-').collect();
    let [version, trace, parent, flags, ref unknown @ ..] = fields[..] else { return None };
    if !(is_hex(version, 2) && is_id(trace, 32) && is_id(parent, 16) && is_hex(flags, 2)) {
        return None;
    }
    let flags = u8::from_str_radix(flags, 16).ok()?;
    let flags = match version {
        "00" if unknown.is_empty() => flags,
        "00" | "ff" => return None,
        // Of a higher version's flags, only `sampled` is known.
        _ => flags & 1,
    };
    Some(format!("00-{trace}-{parent}-{flags:02x}"))
}

fn parse_state(header: &str) -> String {
    let mut keys = Vec::new();
    let mut entries = Vec::new();
    for entry in header.split(',').map(|entry| entry.trim_matches(WHITE_SPACE)) {
        // If a key is repeated, as in `a=2,b=1,a=1`, its first entry is the most recent one.
        if let Some(key) = valid_key(entry)
            && entries.len() < MAX_ENTRIES
            && !keys.contains(&key)
        {
            keys.push(key);
            entries.push(entry);
        }
    }
    loop {
        let state = entries.join(",");
        if state.len() <= MAX_STATE_LEN {
            return state;
        }
        let last_large = entries.iter().rposition(|entry| entry.len() > LARGE_ENTRY);
        entries.remove(last_large.unwrap_or(entries.len() - 1));
    }
}

fn valid_key(entry: &str) -> Option<&str> {
    let (key, value) = entry.split_once('=')?;
    let is_alphanumeric = |character: char| matches!(character, 'a'..='z' | '0'..='9');
    let is_valid = [key, value].iter().all(|part| (1..=MAX_PART_LEN).contains(&part.len()))
        && key.starts_with(is_alphanumeric)
        && key.chars().all(|character| is_alphanumeric(character) || "_-*/@".contains(character))
        && value.chars().all(|character| matches!(character, ' '..='~') && character != '=');
    if is_valid { Some(key) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_headers_are_dropped() {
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
