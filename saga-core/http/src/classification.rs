//! Turns a response into a success or a failure, by the settings of its remote service.

use crate::endpoint::Endpoint;
use crate::failure::{HttpFailure, Overrides};
use crate::response::Response;
use crate::{findings, intercept, not_found, status};
use http::Uri;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Class;
use saga_model::exchange::{Failure, FailureReport};
use serde_json::Value;

impl Endpoint {
    /// Classifies a response, and logs what it shows about the step's effect.
    pub(crate) fn classify(
        &self,
        attempt: &AttemptView<'_>,
        uri: &Uri,
        response: Response,
        has_effect: bool,
        secrets: &[String],
    ) -> Result<Response, HttpFailure> {
        // Only a preset needs the parsed body.
        let json = if self.preset.is_some() { response.json().unwrap_or_default() } else { Value::Null };
        let class = self.configured_class(uri, &response, &json, has_effect);
        if let Some(is_pending) = self.preset.and_then(|preset| preset.is_pending(&json)) {
            attempt.log().lock().is_pending = is_pending;
        }
        let says_not_found = not_found::has_status(response.status());
        let is_own_not_found = if says_not_found { self.is_own_not_found(attempt, &response) } else { None };

        let Some(failure) = response.to_failure(Overrides { class, is_own_not_found }) else {
            if !has_effect && let Some(preset) = self.preset {
                findings::note(attempt, preset, uri, &response, &json);
            }
            return Ok(response.watched(attempt, secrets));
        };
        let failure = failure.redacted(secrets);

        // An undo may compare the status with 404 itself, and so take a proxy's response for "nothing to undo". If it
        // does, the engine fails the attempt with this report.
        if says_not_found && failure.class() != Class::Refused {
            attempt.log().lock().foreign_not_found = Some(FailureReport::of(&failure));
        }
        let is_guessed_not_found = says_not_found && is_own_not_found.is_none() && failure.is_not_found();
        if is_guessed_not_found && intercept::current().is_none() {
            not_found::warn_of_guess(response.host());
        }
        if has_effect && failure.class() == Class::Unknown && self.is_conflict(&response, &json) {
            attempt.note_conflict();
        }
        Err(failure)
    }

    /// Returns the class from the user's classifier, or else that from the preset. `None` selects the default.
    fn configured_class(&self, uri: &Uri, response: &Response, json: &Value, has_effect: bool) -> Option<Class> {
        if let Some(classify) = &self.classifier
            && let Some(class) = classify(response)
        {
            return Some(class);
        }
        let preset = self.preset?;
        let write = if has_effect { Some(preset.operation(uri)) } else { None };
        preset.classify(response.status(), json, write)
    }

    /// Returns whether a 404 or 410 response is the service's own, or `None` if the client has to guess.
    fn is_own_not_found(&self, attempt: &AttemptView<'_>, response: &Response) -> Option<bool> {
        match &self.not_found {
            Some(is_own) => Some(is_own(response)),
            // If the check of a `not_idempotent` step guessed wrong, the step would be sent twice.
            None if attempt.needs_described_not_found => Some(false),
            None => None,
        }
    }

    /// Returns whether the response can mean that an earlier request with the same key is in progress.
    fn is_conflict(&self, response: &Response, json: &Value) -> bool {
        status::is_in_progress(response.status(), response.headers(), response.bytes())
            || self.preset.is_some_and(|preset| preset.is_conflict(json))
    }
}
