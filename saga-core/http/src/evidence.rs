//! Classifies a response, and logs what each request proves. The engine corrects an outcome that claims more.

use crate::endpoint::Endpoint;
use crate::failure::{HttpFailure, Overrides};
use crate::response::Response;
use crate::{findings, intercept, not_found, status};
use http::Uri;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Class;
use saga_model::exchange::{Failure, FailureReport};
use serde_json::Value;

/// Counts a write as an effect until it has failed without one. This also covers concurrent requests, and requests
/// whose future is dropped.
pub(crate) fn begin_write(attempt: &AttemptView<'_>, is_item: bool) {
    if is_item {
        attempt.note_item();
    }
    let mut log = attempt.log().lock();
    log.has_several_writes |= attempt.possible_effects() > 0;
    log.unanswered_writes += 1;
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
    if has_effect && !result.as_ref().is_err_and(HttpFailure::is_unanswered) {
        log.unanswered_writes -= 1;
    }
    log.is_unanswered = false;
    result.map_err(|failure| {
        let is_in_doubt = has_effect && failure.class() == Class::Unknown;
        if has_effect && !is_in_doubt {
            attempt.remove_possible_effect();
        }
        let is_only_doubt = is_in_doubt && attempt.possible_effects() == 1;
        let failure = if is_only_doubt { failure.into_only_doubt() } else { failure };
        log.is_unanswered = !failure.may_be_a_decline();
        if is_only_doubt || attempt.possible_effects() == 0 { failure } else { failure.after_an_effect() }
    })
}

impl Endpoint {
    pub(crate) fn classify(
        &self,
        attempt: &AttemptView<'_>,
        uri: &Uri,
        response: Response,
        has_effect: bool,
        secrets: &[String],
    ) -> Result<Response, HttpFailure> {
        let json: Value = self.preset.and_then(|_| response.json().ok()).unwrap_or_default();
        let class = self.classifier.as_ref().and_then(|classify| classify(&response));
        let write = self.preset.filter(|_| has_effect).map(|preset| preset.operation(uri));
        let class = class.or_else(|| self.preset?.classify(response.status(), &json, write));
        if let Some(is_pending) = self.preset.and_then(|preset| preset.is_pending(&json)) {
            attempt.log().lock().is_pending = is_pending;
        }
        let says_not_found = not_found::has_status(response.status());
        let is_own = match &self.not_found {
            _ if !says_not_found => None,
            Some(is_own) => Some(is_own(&response)),
            None if attempt.needs_described_not_found => Some(false),
            None => None,
        };
        let Some(failure) = response.to_failure(Overrides { class, is_own }) else {
            if let Some(preset) = self.preset.filter(|_| !has_effect) {
                findings::note(attempt, preset, uri, &response, &json);
            }
            return Ok(response.watched(attempt, secrets));
        };
        let failure = failure.redacted(secrets);
        if says_not_found && failure.class() != Class::Refused {
            attempt.log().lock().foreign_not_found = Some(FailureReport::of(&failure));
        }
        if says_not_found && is_own.is_none() && failure.is_not_found() && intercept::current().is_none() {
            not_found::warn_of_guess(response.host());
        }
        let is_conflict = || {
            status::is_in_progress(response.status(), response.headers(), response.bytes())
                || self.preset.is_some_and(|preset| preset.is_conflict(&json))
        };
        if has_effect && failure.class() == Class::Unknown && is_conflict() {
            attempt.note_conflict();
        }
        Err(failure)
    }
}
