//! An explicit `settle = "0s"`, as opposed to no `settle` at all.
//!
//! [`Verification::settle`] is not an `Option`, and zero means that the step declares no settle time. An explicit zero
//! is therefore encoded as 1 ns, which is below the resolution of a timestamp.

use crate::contract::Verification;
use std::time::Duration;

impl Verification {
    /// The value of `settle` for a step that declares `settle = "0s"`. Used by generated code.
    #[doc(hidden)]
    pub const EXPLICIT_ZERO: Duration = Duration::from_nanos(1);

    /// Returns whether the step declares a settle time, even one of zero.
    #[doc(hidden)]
    pub const fn declares_settle(&self) -> bool {
        !self.settle.is_zero()
    }
}
