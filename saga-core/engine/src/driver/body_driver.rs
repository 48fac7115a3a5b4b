//! Tracks the state of the user's body, and handles results that cannot be journaled.

use crate::encoding::Encoding;
use crate::runtime::body::Body;
use saga_model::decide::BodyState;
use saga_model::exchange::{Answer, NO_ERROR, cut};
use saga_model::journal::Run;
use saga_model::payload::Payload;
use saga_model::run::CallNumber;

#[derive(Default)]
pub(super) struct BodyDriver {
    body: Option<Body>,
}

impl BodyDriver {
    pub(super) fn state(&self) -> &BodyState {
        self.body.as_ref().map_or(&BodyState::Unknown, |body| &body.state)
    }

    pub(super) fn sync_with_journal(&mut self, run: &Run) {
        if let Some(body) = &mut self.body {
            body.sync_with_journal(run);
        }
    }

    /// Marks the body as stuck, because its request cannot be journaled.
    pub(super) fn set_stuck(&mut self, create: impl FnOnce() -> Body, problem: String) {
        self.body.get_or_insert_with(create).state = BodyState::Stuck(problem);
    }

    pub(super) fn answer(&mut self, call: CallNumber, answer: Answer) {
        if let Some(body) = &mut self.body {
            body.answer(call, answer);
        }
    }

    /// Polls the body until it submits a request, returns or gets stuck. `create` builds the body on first use.
    pub(super) fn poll(&mut self, create: impl FnOnce() -> Body, encoding: &Encoding) {
        let body = self.body.get_or_insert_with(create);
        body.poll();
        match &mut body.state {
            BodyState::Returned(Ok(payload), _) => {
                if let Err(error) = encoding.encode("the value", payload) {
                    body.state = BodyState::Stuck(format!("what the body returned: {error}"));
                }
            }
            BodyState::Returned(Err((payload, message)), _) => {
                if let Err(error) = encoding.encode("the error", payload) {
                    *payload = Payload::from_bytes(NO_ERROR);
                    *message = cut(&format!("{message} (the error itself cannot be journaled: {error})"));
                }
            }
            _ => {}
        }
    }
}
