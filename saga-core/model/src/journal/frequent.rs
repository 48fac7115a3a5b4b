//! Writes the JSON of the two entries that every step has. The bytes equal those of the derived `Serialize`, which
//! spends most of its time on searching the names of the fields for characters to escape.

use super::entry::Entry;
use serde::Serialize;

/// Appends the JSON of `entry` to `out`. Returns `false` without writing if the entry is of another kind.
pub(crate) fn write(entry: &Entry, out: &mut Vec<u8>) -> Result<bool, serde_json::Error> {
    match entry {
        Entry::StepIntended { call, step, inputs, needs, consumes, pivot, transactional, child, key, worker } => {
            field(out, r#"{"step_intended":{"call":"#, Some(call))?;
            field(out, r#","step":"#, Some(step))?;
            field(out, r#","inputs":"#, Some(inputs))?;
            field(out, r#","needs":"#, (!needs.is_empty()).then_some(needs))?;
            field(out, r#","consumes":"#, (!consumes.is_empty()).then_some(consumes))?;
            field(out, r#","pivot":"#, pivot.then_some(pivot))?;
            field(out, r#","transactional":"#, transactional.then_some(transactional))?;
            field(out, r#","child":"#, child.as_ref())?;
            field(out, r#","key":"#, key.as_ref())?;
            field(out, r#","worker":"#, worker.as_ref())?;
        }
        Entry::StepDone { call, output, by } => {
            field(out, r#"{"step_done":{"call":"#, Some(call))?;
            field(out, r#","output":"#, Some(output))?;
            field(out, r#","by":"#, Some(by))?;
        }
        _ => return Ok(false),
    }
    out.extend_from_slice(b"}}");
    Ok(true)
}

/// Appends `prefix` and the value, if there is one.
#[inline]
fn field(out: &mut Vec<u8>, prefix: &str, value: Option<&impl Serialize>) -> Result<(), serde_json::Error> {
    let Some(value) = value else { return Ok(()) };
    out.extend_from_slice(prefix.as_bytes());
    serde_json::to_writer(out, value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::By;
    use crate::payload::Payload;
    use crate::run::{CallNumber, RunId};
    use proptest::prelude::*;

    fn payloads() -> impl Strategy<Value = Payload> {
        let text = any::<String>().prop_map(|text| Payload::from_bytes(text.as_bytes()));
        let coded = any::<Vec<u8>>().prop_map(|bytes| Payload::from_bytes(*b"1").with_coded(bytes));
        prop_oneof![text, coded, any::<Vec<u8>>().prop_map(Payload::from_bytes)]
    }

    fn entries() -> impl Strategy<Value = Entry> {
        let call = || any::<u32>().prop_map(CallNumber);
        let calls = || proptest::collection::vec(call(), 0..3);
        let child = proptest::option::of(any::<u128>().prop_map(|id| RunId(uuid::Uuid::from_u128(id))));
        let rest = any::<(String, bool, bool, Option<String>, Option<String>)>();
        let intended = (call(), payloads(), calls(), calls(), child, rest).prop_map(
            |(call, inputs, needs, consumes, child, (step, pivot, transactional, key, worker))| Entry::StepIntended {
                call,
                step,
                inputs,
                needs,
                consumes,
                pivot,
                transactional,
                child,
                key,
                worker,
            },
        );
        let by = proptest::sample::select(vec![By::Reply, By::Check, By::Person]);
        let done = (call(), payloads(), by).prop_map(|(call, output, by)| Entry::StepDone { call, output, by });
        prop_oneof![intended, done]
    }

    proptest! {
        #[test]
        fn the_bytes_equal_those_of_serde(entry in entries()) {
            let mut written = Vec::new();
            prop_assert!(write(&entry, &mut written).unwrap());
            prop_assert_eq!(written, serde_json::to_vec(&entry).unwrap());
        }
    }
}
