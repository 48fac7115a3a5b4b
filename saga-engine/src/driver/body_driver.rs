//! The driver's part for the user's body. Decides what stands for a value that cannot be journaled; `runtime/body.rs`
//! polls the future.

use crate::runtime::body::{Body, NO_ERROR};
use crate::storage::encoding::Encoding;
use saga_model::decide::BodyState;
use saga_model::exchange::{Answer, cut};
use saga_model::payload::Payload;
use saga_model::run::CallNumber;

pub(super) struct BodyDriver {
    body: Option<Body>,
    state: BodyState,
}

impl Default for BodyDriver {
    fn default() -> BodyDriver {
        BodyDriver { body: None, state: BodyState::Unknown }
    }
}

impl BodyDriver {
    pub(super) fn state(&self) -> &BodyState {
        &self.state
    }

    /// It cannot go on, for this reason.
    pub(super) fn set_stuck(&mut self, why: String) {
        self.state = BodyState::Stuck(why);
    }

    pub(super) fn answer(&mut self, call: CallNumber, answer: Answer) {
        if let Some(body) = &mut self.body {
            body.answer(call, answer);
        }
    }

    /// Polls it until it asks, returns or is stuck. `begin` makes it where there is none.
    pub(super) fn poll(&mut self, begin: impl FnOnce() -> Body, encoding: &Encoding) {
        self.state = self.body.get_or_insert_with(begin).poll();
        match &mut self.state {
            BodyState::Returned(Ok(payload), _) => {
                if let Err(error) = encoding.encode("the value", payload) {
                    self.set_stuck(format!("what the body returned: {error}"));
                }
            }
            BodyState::Returned(Err((payload, words)), _) => {
                if let Err(error) = encoding.encode("the error", payload) {
                    *payload = Payload::from_bytes(NO_ERROR);
                    *words = cut(&format!("{words} (the error itself cannot be journaled: {error})"));
                }
            }
            _ => {}
        }
    }
}
