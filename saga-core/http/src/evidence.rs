//! Logs what each request proves about its attempt's effect. The engine corrects an outcome that asserts more.

use crate::failure::HttpFailure;
use crate::response::Response;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Class;
use saga_model::exchange::Failure;

/// Counts a write as an effect until it has failed without one. This also covers concurrent requests, and requests
/// whose future is dropped.
pub(crate) fn begin_write(attempt: &AttemptView<'_>, is_item: bool) {
    if is_item {
        attempt.note_item();
    }
    let mut log = attempt.log().lock();
    log.has_several_writes |= attempt.possible_effects() > 0;
    log.unanswered_writes += 1;
    // An undo may send its write although its search has found nothing. Its result then no longer rests on that search.
    log.findings.search = None;
    attempt.add_possible_effect();
}

/// Logs the end of a request. Its failure becomes unknown if another request may have taken effect.
pub(crate) fn finish(
    attempt: &AttemptView<'_>,
    has_effect: bool,
    result: Result<Response, HttpFailure>,
) -> Result<Response, HttpFailure> {
    let mut log = attempt.log().lock();
    let is_unanswered = result.as_ref().is_err_and(HttpFailure::is_unanswered);
    if has_effect && !is_unanswered {
        log.unanswered_writes -= 1;
    }
    let mut failure = match result {
        Ok(response) => {
            log.is_unanswered = false;
            return Ok(response);
        }
        Err(failure) => failure,
    };

    let is_in_doubt = has_effect && failure.class() == Class::Unknown;
    if has_effect && !is_in_doubt {
        attempt.remove_possible_effect();
    }
    let is_only_doubt = is_in_doubt && attempt.possible_effects() == 1;
    if is_only_doubt {
        failure = failure.into_only_doubt();
    }
    log.is_unanswered = !failure.may_be_a_decline();

    // An attempt can have an effect although this request has had none. For example, a step holds one seat, and its
    // request for the next is throttled.
    let has_other_effects = !is_only_doubt && attempt.possible_effects() > 0;
    if has_other_effects {
        return Err(failure.after_an_effect());
    }
    Err(failure)
}
