//! Tracks the state of the user's body, and handles results that cannot be journaled.

use crate::runtime::body::{Body, NO_ERROR};
use crate::storage::encoding::Encoding;
use saga_model::decide::BodyState;
use saga_model::exchange::{Answer, cut};
use saga_model::payload::Payload;
use saga_model::run::CallNumber;

pub(super) struct BodyDriver {
    body: Option<Body>,
    pub(super) state: BodyState,
}

impl Default for BodyDriver {
    fn default() -> BodyDriver {
        BodyDriver { body: None, state: BodyState::Unknown }
    }
}

impl BodyDriver {
    pub(super) fn answer(&mut self, call: CallNumber, answer: Answer) {
        if let Some(body) = &mut self.body {
            body.answer(call, answer);
        }
    }

    /// Polls the body until it submits a request, returns or gets stuck. `create` builds the body on first use.
    pub(super) fn poll(&mut self, create: impl FnOnce() -> Body, encoding: &Encoding) {
        self.state = self.body.get_or_insert_with(create).poll();
        match &mut self.state {
            BodyState::Returned(Ok(payload), _) => {
                if let Err(error) = encoding.encode("the value", payload) {
                    self.state = BodyState::Stuck(format!("what the body returned: {error}"));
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
