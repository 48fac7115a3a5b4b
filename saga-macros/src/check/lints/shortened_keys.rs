//! Lint for a step, an undo or a check that identifies its request by a truncated or hashed key.

use super::key_flow::{Key, Sent};
use crate::lint::Warning;
use crate::messages;
use crate::model::StepModel;
use proc_macro2::Span;

/// Returns the warning for a function that shortens its key, and sends no whole key. Beside a whole key, a hash may be
/// a signature, and a truncated key a description.
///
/// `identifies` tells whether the request or its effect is identified by a key.
pub(in crate::check) fn find(sent: &Sent, identifies: impl Fn(&Key) -> bool) -> Option<(Span, Warning)> {
    if sent.whole().next().is_some() {
        return None;
    }
    let truncated = sent.keys.iter().filter(|key| identifies(key)).find_map(|key| key.cut);
    match truncated {
        Some(cut) => Some((cut.at, messages::KEY_TRUNCATED)),
        None => sent.hashed.map(|at| (at, messages::KEY_HASHED)),
    }
}

/// Like [`find`], for the body of a step.
pub(in crate::check) fn in_step(step: &StepModel, sent: &Sent) -> Option<(Span, Warning)> {
    let check_may_look_up = |key: &Key| step.settings.has("verifiable") && !key.may_describe();
    find(sent, |key| step.sends_its_key() || check_may_look_up(key))
}
