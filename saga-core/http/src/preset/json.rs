//! Reads the lists and states in a JSON body.

use saga_engine::authoring::PaymentState;
use serde_json::Value;

pub(super) fn by_status(status: &Value, successes: &[&str], declines: &[&str]) -> PaymentState {
    if is_in(status, successes) {
        PaymentState::Succeeded
    } else if is_in(status, declines) {
        PaymentState::Declined
    } else {
        PaymentState::Unfinished
    }
}

pub(super) fn is_in(value: &Value, texts: &[&str]) -> bool {
    value.as_str().is_some_and(|text| texts.contains(&text))
}

/// Returns no items for anything but an array.
pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
