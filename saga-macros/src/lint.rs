//! The names of the warnings. A name appears in the first line of its warning, and users pass it to `allow(..)`.

use std::borrow::Cow;

macro_rules! lints {
    ($($variant:ident $name:literal)*) => {
        /// A kind of likely mistake. The book lists all of them.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Lint {
            $($variant),*
        }

        impl Lint {
            pub(crate) const ALL: &[Lint] = &[$(Lint::$variant),*];

            pub(crate) fn name(self) -> &'static str {
                match self {
                    $(Lint::$variant => $name),*
                }
            }
        }
    };
}

lints! {
    HalfDone "half_done"
    EffectLeftBehind "effect_left_behind"
    UndoneDependency "undone_dependency"
    RepeatedEffect "repeated_effect"
    DroppedAnswer "dropped_answer"
    DroppedRefusal "dropped_refusal"
    UnreachableError "unreachable_error"
    BusyLoop "busy_loop"
    OutlastsDeadline "outlasts_deadline"
    SharedSignal "shared_signal"
    LostSignal "lost_signal"
    EndlessBranch "endless_branch"
    OutlivesBranch "outlives_branch"
    UnansweredRequest "unanswered_request"
    DetachedPivot "detached_pivot"
    SinceAlwaysTrue "since_always_true"
    Nondeterministic "nondeterministic"
    MapKey "map_key"
    MisusedKey "misused_key"
    HashedKey "hashed_key"
    VariesByAttempt "varies_by_attempt"
    MissingAwait "missing_await"
    CheckWithEffect "check_with_effect"
    // Nothing reports this any more, but released programs name it in `allow(..)`.
    MissingSettle "missing_settle"
    IneffectiveRetry "ineffective_retry"
    OutsideTransaction "outside_transaction"
    MoneyMayStay "money_may_stay"
    SkippedField "skipped_field"
    ShadowedStep "shadowed_step"
    OverriddenClass "overridden_class"
}

#[derive(Debug, Clone)]
pub(crate) struct Warning {
    pub(crate) lint: Lint,
    pub(crate) text: Cow<'static, str>,
}

impl Lint {
    pub(crate) fn from_name(name: &str) -> Option<Lint> {
        Lint::ALL.iter().copied().find(|lint| lint.name() == name)
    }

    pub(crate) const fn message(self, text: &'static str) -> Warning {
        Warning { lint: self, text: Cow::Borrowed(text) }
    }

    pub(crate) fn formatted(self, text: String) -> Warning {
        Warning { lint: self, text: Cow::Owned(text) }
    }
}
