//! Logs what a preset reads from the response to a lookup. The engine compares that with the attempt's result.

use crate::preset::{Found, Preset};
use crate::response::Response;
use crate::status;
use http::Uri;
use percent_encoding::percent_decode_str;
use saga_engine::authoring::{AttemptView, LaggingSearch, PaymentState, SeenPayment};
use saga_model::key::Operation;
use serde_json::Value;
use std::slice;

pub(crate) fn note(attempt: &AttemptView<'_>, preset: Preset, uri: &Uri, response: &Response, body: &Value) {
    // A proxy may answer every request with a maintenance page, which is no more a success here than after a write.
    if status::is_html(response.bytes()) {
        let page = SeenPayment { state: PaymentState::Unfinished, is_own: false, may_yet_apply: false };
        return attempt.log().lock().findings.note(page);
    }
    let found = preset.found(body);
    let objects = match found {
        Found::One(object) => slice::from_ref(object),
        Found::List(objects) | Found::Search(objects, _) => objects,
    };
    let keys = attempt.effect_key_in_each_form();
    let has_key = |text: &str| keys.iter().any(|key| text.contains(key));
    let asks_for_key = has_key(&percent_decode_str(&uri.to_string()).decode_utf8_lossy());
    let own: Vec<&Value> = objects.iter().filter(|object| asks_for_key || has_key(&object.to_string())).collect();
    let is_own = !own.is_empty();
    let candidates = if is_own { own } else { objects.iter().collect() };

    let operations = attempt.operations();
    let states = candidates.iter().filter_map(|object| state(preset, &operations, object));
    let payment = states.max().map(|state| {
        // A list also has the customer's other payments, which may take days.
        let is_identified = is_own || matches!(found, Found::One(_));
        let is_pending = candidates.iter().any(|object| preset.is_pending(object) == Some(true));
        // A payment that is still under way shows that a cancellation has not happened.
        let may_yet_apply = is_identified && is_pending && !operations.contains(&Operation::Cancel);
        SeenPayment { state, is_own, may_yet_apply }
    });

    let findings = &mut attempt.log().lock().findings;
    match found {
        Found::Search(_, lag) if !is_own => {
            findings.search = Some(LaggingSearch { may_catch_up: attempt.step_age() < lag });
        }
        // The customer, for example, says nothing about a payment that a search has missed.
        Found::One(_) if payment.is_none() => {}
        _ => findings.search = None,
    }
    if let Some(payment) = payment {
        findings.note(payment);
    }
}

/// Returns the state of an object as the response to the step's write, or to the one that it fits best.
fn state(preset: Preset, operations: &[Operation], object: &Value) -> Option<PaymentState> {
    if operations.is_empty() {
        // The step has used an SDK, for example. It may have been a cancellation, so `canceled` is no certain decline.
        return preset.state(Operation::Other, object).map(|state| state.max(PaymentState::Unfinished));
    }
    operations.iter().filter_map(|operation| preset.state(*operation, object)).max()
}
