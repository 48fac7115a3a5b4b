//! The field `key_forms` of the stored entries that end an attempt. Since journal format 7.
//!
//! The released variants of [`Entry`] cannot take a field. A separate entry for each step would make long sagas reach
//! the journal limit sooner, and older workers could not read it. They ignore this field.

use crate::journal::{Entry, Phase, Run};
use crate::key::UsedForms;
use crate::run::CallNumber;

/// Cannot occur inside a JSON string, whose quotes are escaped.
const FIELD: &[u8] = br#","key_forms":"#;

/// The end of an entry's JSON. The field comes last, so that reading it needs no second pass over a large payload.
const END: &[u8] = b"}}";

/// Longer than any value of the field.
const MAX_LENGTH: usize = 1_024;

fn ended_attempt(entry: &Entry) -> Option<(CallNumber, Phase)> {
    match *entry {
        Entry::StepDone { call, .. } => Some((call, Phase::Forward)),
        Entry::AttemptFailed { call, phase, .. }
        | Entry::AttemptDeferred { call, phase, .. }
        | Entry::AttemptLost { call, phase }
        | Entry::AttemptInterrupted { call, phase }
            if phase != Phase::Check =>
        {
            Some((call, phase))
        }
        _ => None,
    }
}

impl Run {
    /// Adds the field to `body`, the result of [`Entry::to_stored`], if the entry's call has used its key.
    #[doc(hidden)]
    pub fn write_key_forms(&self, entry: &Entry, body: &mut Vec<u8>) -> Result<(), serde_json::Error> {
        let Some((call, phase)) = ended_attempt(entry) else { return Ok(()) };
        let used = self.key_forms(call, phase);
        if used.is_empty() {
            return Ok(());
        }
        body.truncate(body.len() - END.len());
        body.extend_from_slice(FIELD);
        serde_json::to_writer(&mut *body, &used)?;
        body.extend_from_slice(END);
        Ok(())
    }

    /// Applies the field of `body`, the stored JSON of `entry`, if it has one.
    #[doc(hidden)]
    pub fn read_key_forms(&mut self, entry: &Entry, body: &[u8]) {
        if let Some((call, phase)) = ended_attempt(entry)
            && let Some(fields) = body.strip_suffix(END)
            && let Some(length) = fields.windows(FIELD.len()).rev().take(MAX_LENGTH).position(|bytes| bytes == FIELD)
            && let Ok(used) = serde_json::from_slice::<UsedForms>(&fields[fields.len() - length..])
        {
            self.note_key_forms(call, phase, &used);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_stored_value_is_read_whole() {
        let forms = r#"{"long":true,"short":true,"uuid":true}"#;
        let content =
            r#"{"key":4294967295,"target":65535,"request":65535,"lookups":65535,"is_item":false,"is_shared":false}"#;
        let write =
            |service: u32| format!(r#"{{"service":429496729{service},"header":4294967295,"content":{content}}}"#);
        let stored = |services| {
            let writes = Vec::from_iter((0..services).map(write)).join(",");
            let rest = format!(r#""items":true,"conflict":"in_progress","first_writes":[{writes}]"#);
            format!(r#"{{"read":{forms},"header":{forms},"sent":{forms},{rest},"has_gaps":true}}"#)
        };
        let kept = UsedForms::default().union(&serde_json::from_str(&stored(5)).unwrap());
        assert_eq!(serde_json::to_string(&kept).unwrap(), stored(4));
        assert!(stored(4).len() < MAX_LENGTH);
    }
}
