//! How much the other side takes. Decides which numbers make a limit; the engine keeps to them.

use core::time::Duration;

/// A limit on the attempts of all steps that name it, over all workers of a store: `#[step(.., limit = BANK)]`.
///
/// ```
/// # use saga_model::contract::{Limit, duration::seconds};
///
/// pub const BANK: Limit = Limit::named("bank").at_once(10).rate(100, seconds(1));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub struct Limit {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub at_once: Option<u32>,
    #[doc(hidden)]
    pub rate: Option<(u32, Duration)>,
}

impl Limit {
    /// A limit with this name. Workers know it by its name.
    pub const fn named(name: &'static str) -> Limit {
        Limit { name, at_once: None, rate: None }
    }

    /// At most so many attempts are under way at once.
    pub const fn at_once(self, attempts: u32) -> Limit {
        Limit { at_once: Some(attempts), ..self }
    }

    /// At most so many attempts begin within any span of this length.
    pub const fn rate(self, attempts: u32, within: Duration) -> Limit {
        Limit { rate: Some((attempts, within)), ..self }
    }

    /// Ends the compilation if no step could keep to it. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn check(self) {
        assert!(!self.name.is_empty() && self.name.len() <= 200, "the name of a limit has 1 to 200 bytes");
        assert!(
            self.at_once.is_some() || self.rate.is_some(),
            "this limit limits nothing: add `.at_once(10)` or `.rate(100, seconds(1))`"
        );
        assert!(
            !matches!(self.at_once, Some(0)) && !matches!(self.rate, Some((0, _))),
            "this limit lets no attempt through: give it a number from 1 on"
        );
        assert!(
            !matches!(self.rate, Some((_, within)) if within.is_zero() || within.as_secs() > 86_400),
            "the span of a rate is more than zero and at most a day"
        );
    }
}
