//! The contract of a step that declares `transactional(own_connection)`. Used by generated code.
//!
//! A *barrier row* records the step's key in the same transaction as its effect. `inputs.0` holds the contract's
//! private fields.

use super::duration::LONGEST;
use super::{DEFAULT_CHECKS, StepContract, Verification};

impl StepContract {
    /// Adds the guarantees of a barrier row to a step that is idempotent by key. The key never expires, and a check
    /// sees every commit at once, including that of an undo.
    #[doc(hidden)]
    pub const fn with_own_connection(mut self) -> StepContract {
        self.verification = Some(Verification { settle: Verification::EXPLICIT_ZERO, retry: DEFAULT_CHECKS });
        self.inputs.0.remembered = Some(LONGEST);
        self.inputs.0.uses_own_connection = true;
        self.with_undo_detection()
    }

    /// Returns whether the step is `transactional(own_connection)`, and so has a barrier row.
    #[doc(hidden)]
    pub const fn uses_own_connection(&self) -> bool {
        self.inputs.0.uses_own_connection
    }

    /// Returns whether the step is `transactional`, in the store or on the application's own connection. No other
    /// system can then have sent it under a key.
    #[doc(hidden)]
    pub const fn writes_in_a_transaction(&self) -> bool {
        self.is_transactional() || self.uses_own_connection()
    }
}
