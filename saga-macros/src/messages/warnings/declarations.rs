//! Warnings about steps and derives.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;

// ---- steps

pub(crate) const MAP_KEY: Warning = MapKey.message(
    "the journal is JSON, where map keys must be strings or numbers, so this map fails to serialize unless it is \
     empty: use a `Vec` of pairs",
);
pub(crate) const MONEY_MAY_STAY: Warning = MoneyMayStay.message(
    "this step moves money, and with `may_stay` an unwind neither reverses the payment nor tells anyone: \
     declare the step `compensable(undo = ..)` or `irreversible`",
);
pub(crate) const SETTLE_MISSING: Warning = MissingSettle.message(
    "a request can arrive late, so an early \"not found\" proves nothing: declare the maximum delay, as in `settle = \
     \"30s\"`, or write `settle = \"0s\"` if the check is reliable immediately",
);
pub(crate) const DELAY_OF_ONE_ATTEMPT: Warning = IneffectiveRetry.message(
    "with `times = 1` there is no second attempt, so this delay never applies: remove it, or allow more attempts",
);
pub(crate) const BASE_ABOVE_DEFAULT_CAP: Warning =
    IneffectiveRetry.message("a delay is never longer than `cap`, which is 30s by default: also set `cap = \"..\"`");
pub(crate) const NO_TIME_FOR_A_SECOND_ATTEMPT: Warning = IneffectiveRetry
    .message("`within` ends before the first delay of `retry`, so there is never a second attempt: raise `within`, or lower `base`");
pub(crate) const NOT_ROLLED_BACK: Warning = OutsideTransaction.message(
    "this does not use the transaction, so it is not rolled back and may happen several times: make it a separate \
     step, or send it with `tx.publish(..)`",
);
pub(crate) const TRANSACTION_ENDED: Warning = OutsideTransaction.message(
    "the engine commits this transaction together with the journal entry, and ending it here would separate the two: \
     remove this statement",
);
pub(crate) const TRANSACTION_UNUSED: Warning = OutsideTransaction.message(
    "this step never uses its transaction, so its writes are not committed with the journal: write through the \
     transaction, or declare `idempotent` instead of `transactional`",
);
pub(crate) const KEY_VARIES: Warning = MisusedKey.message(
    "this key differs from attempt to attempt, so the remote service cannot drop duplicates: send `cx.key()` unchanged",
);
pub(crate) const KEY_TRUNCATED: Warning = MisusedKey.message(
    "a truncated key can be the same for several calls, or for a step and its undo, so the remote service would drop one as \
     a duplicate: send a whole key, such as `cx.key_in(KeyForm::Short)` (32 characters) or `cx.key_in(KeyForm::Uuid)`; \
     an undo has `undo_key_in` and `effect_key_in`",
);
pub(crate) const KEY_HASHED: Warning = HashedKey.message(
    "reports, reconciliation and search cannot resolve a hashed key: send `cx.key_in(KeyForm::Short)` (32 characters) \
     or `cx.key_in(KeyForm::Uuid)`, but switch only after all runs that sent the hashed key have ended",
);
pub(crate) const KEY_FORMS_DIFFER: Warning = MisusedKey.message(
    "the step sends its key in another form, so this key will not find the effect: use the same `KeyForm` in `key_in` \
     and `effect_key_in`",
);
pub(crate) const KEY_ON_ONE_PATH: Warning = MisusedKey.message(
    "this path sends its request without the key, so the remote service cannot drop duplicates of it: send `cx.key()` here too",
);
pub(crate) const KEY_DISCARDED: Warning = MisusedKey.message(
    "`idempotent(key)` says that the remote service drops duplicates by the key, but the key is not sent: put it into the \
     request, or declare `idempotent` or `not_idempotent`",
);
pub(crate) const UNDO_WITH_ITS_OWN_KEY: Warning = MisusedKey.message(
    "in an undo, `cx.key()` is not the key of the step, so this undoes nothing: take `cx: &UndoCx<..>`, and use `cx.effect_key()`",
);
pub(crate) const KEY_THAT_WAS_NOT_SENT: Warning = MisusedKey.message(
    "this looks up `cx.effect_key()`, but the step never sends its key, so nothing is found: send `cx.key()` in the step",
);
pub(crate) const KEY_IN_ANOTHER_FORM: Warning = MisusedKey.message(
    "this looks up `cx.effect_key()` unchanged, but the step sends its key in another form: use the same form here",
);
pub(crate) const VALUE_VARIES: Warning = VariesByAttempt.message(
    "this value differs from attempt to attempt, so the step is not `idempotent`: derive it from `cx.key()`, or pass it \
     in from the saga, which can use `new_uuid(cx).await`",
);
pub(crate) const CHECK_THAT_SENDS: Warning = CheckWithEffect
    .message("this check makes the same call as the step, so each lookup repeats the effect: only look the effect up");

pub(crate) fn undo_with_the_key_of_the_step(own: &str) -> Warning {
    MisusedKey.formatted(format!(
        "this undo sends the key of the step's request, so the remote service may drop it as a duplicate: send `cx.{own}`"
    ))
}

pub(crate) fn undo_without_the_transaction(transaction: &syn::Type) -> Warning {
    let transaction = written(transaction);
    OutsideTransaction.formatted(format!(
        "the undo of a `transactional` step also takes the transaction: add `tx: &mut {transaction}` after `cx`"
    ))
}

pub(crate) fn never_runs(method: &Ident) -> Warning {
    MissingAwait.formatted(format!("`.{method}(..)` never runs: add `.await`"))
}

pub(crate) fn consumes_without_undo(evidence: &syn::Type) -> Warning {
    let evidence = written(evidence);
    EffectLeftBehind.formatted(format!(
        "this step consumes `{evidence}` and has no undo, so the earlier step is not undone if the saga is refused \
         later: take `&{evidence}`, or add `may_stay` if the effects of both steps may stay"
    ))
}

// ---- derives

pub(crate) const SIGNAL_FIELD_SKIPPED: Warning = SkippedField
    .message("a signal is written to the journal and read back, so the saga never gets this field: remove the attribute, or the field");
pub(crate) const OVERRIDDEN_CLASS: Warning = OverriddenClass
    .message("this attribute overrides the class of the wrapped error: write `#[failure(inner)]` to keep that class");
