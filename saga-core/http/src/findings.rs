//! Logs what a preset reads from the response to a lookup. The engine compares that with the attempt's result.
//!
//! For example, a check finds the step's payment and returns `Applied`, although that payment was declined.

use crate::preset::{Found, Preset};
use crate::response::Response;
use crate::status;
use http::Uri;
use percent_encoding::percent_decode_str;
use saga_engine::authoring::{AttemptView, LaggingSearch, PaymentState, SeenPayment};
use saga_model::key::Operation;
use serde_json::Value;

/// Logs the payment in a successful response, and whether a search has missed it.
pub(crate) fn note(attempt: &AttemptView<'_>, preset: Preset, uri: &Uri, response: &Response, body: &Value) {
    // A proxy may answer every request with a maintenance page and `200 OK`. That does not show a successful payment.
    if status::is_html(response.bytes()) {
        let page = SeenPayment { state: PaymentState::Unfinished, is_own: false, may_yet_apply: false };
        attempt.log().lock().findings.note(page);
        return;
    }
    let found = preset.found(body);
    let own = own_objects(attempt, uri, found.objects());
    let is_own = !own.is_empty();
    let candidates = if is_own { own } else { found.objects().iter().collect() };
    let payment = best_payment(attempt, preset, &found, &candidates, is_own);

    let findings = &mut attempt.log().lock().findings;
    match found {
        Found::Search(_, lag) if !is_own => {
            findings.search = Some(LaggingSearch { may_catch_up: attempt.step_age() < lag });
        }
        // A search misses the payment, and the check then reads the customer. That says nothing about the payment, so
        // the result still rests on the search.
        Found::One(_) if payment.is_none() => {}
        _ => findings.search = None,
    }
    if let Some(payment) = payment {
        findings.note(payment);
    }
}

/// Returns the objects that contain the step's key, or all of them if the request has asked for that key.
fn own_objects<'a>(attempt: &AttemptView<'_>, uri: &Uri, objects: &'a [Value]) -> Vec<&'a Value> {
    let keys = attempt.effect_key_in_each_form();
    let has_key = |text: &str| keys.iter().any(|key| text.contains(key));
    let asks_for_key = has_key(&percent_decode_str(&uri.to_string()).decode_utf8_lossy());
    objects.iter().filter(|object| asks_for_key || has_key(&object.to_string())).collect()
}

/// Describes the most successful of the candidates. Returns `None` if none of them has a state.
fn best_payment(
    attempt: &AttemptView<'_>,
    preset: Preset,
    found: &Found<'_>,
    candidates: &[&Value],
    is_own: bool,
) -> Option<SeenPayment> {
    let operations = attempt.operations();
    let state = candidates.iter().filter_map(|object| state(preset, &operations, object)).max()?;
    // A list also has the customer's other payments, which may be pending for days. The check must not wait for those.
    let is_identified = is_own || matches!(found, Found::One(_));
    let is_pending = candidates.iter().any(|object| preset.is_pending(object) == Some(true));
    // If the step cancels a payment, one that is still pending shows that the step has had no effect.
    let is_cancellation = operations.contains(&Operation::Cancel);
    Some(SeenPayment { state, is_own, may_yet_apply: is_identified && is_pending && !is_cancellation })
}

/// Returns the state of an object as the response to the step's write, or to the one that it fits best.
fn state(preset: Preset, operations: &[Operation], object: &Value) -> Option<PaymentState> {
    if operations.is_empty() {
        // The step has used an SDK, for example. It may have been a cancellation, so `canceled` is no certain decline.
        return preset.state(Operation::Other, object).map(|state| state.max(PaymentState::Unfinished));
    }
    operations.iter().filter_map(|operation| preset.state(*operation, object)).max()
}
