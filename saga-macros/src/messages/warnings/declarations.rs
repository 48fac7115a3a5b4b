//! Warnings about steps and derives.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;

// ---- steps

pub(crate) const MAP_KEY: Warning = MapKey.message(
    "this map fails to serialize unless it is empty\n\
     note: the journal is JSON, where map keys must be strings or numbers\n\
     help: use a `Vec` of pairs",
);
pub(crate) const MONEY_MAY_STAY: Warning = MoneyMayStay.message(
    "this step moves money, but is `no_undo`\n\
     note: an unwind neither reverses the payment nor tells anyone\n\
     help: declare the step `compensable(undo = ..)` or `irreversible`",
);
pub(crate) const DELAY_OF_ONE_ATTEMPT: Warning = IneffectiveRetry.message(
    "this delay never applies\n\
     note: with `max_attempts = 1` there is no second attempt\n\
     help: remove the delay, or allow more attempts",
);
pub(crate) const BASE_ABOVE_DEFAULT_CAP: Warning = IneffectiveRetry.message(
    "`initial_interval` is above the default `max_interval` of 30s\n\
     note: a delay is never longer than `max_interval`\n\
     help: also set `max_interval = \"..\"`",
);
pub(crate) const NO_TIME_FOR_A_SECOND_ATTEMPT: Warning = IneffectiveRetry.message(
    "there is never a second attempt\n\
     note: `total_timeout` ends before the first delay of `retry`\n\
     help: raise `total_timeout`, or lower `initial_interval`",
);
pub(crate) const NOT_ROLLED_BACK: Warning = OutsideTransaction.message(
    "this has an effect outside the transaction\n\
     note: the effect is not rolled back, and may happen several times\n\
     help: make it a separate step, or send it with `tx.publish(..)`",
);
pub(crate) const TRANSACTION_ENDED: Warning = OutsideTransaction.message(
    "this statement ends the transaction\n\
     note: the engine must commit the transaction together with the journal entry\n\
     help: remove the statement",
);
pub(crate) const TRANSACTION_UNUSED: Warning = OutsideTransaction.message(
    "this step never uses its transaction\n\
     note: its writes are not committed with the journal\n\
     help: write through the transaction, or declare `idempotent` instead of `transactional`",
);
pub(crate) const KEY_VARIES: Warning = MisusedKey.message(
    "this key differs from attempt to attempt\n\
     note: the remote service cannot drop duplicates\n\
     help: send `cx.key()` unchanged",
);
pub(crate) const KEY_TRUNCATED: Warning = MisusedKey.message(
    "this sends a truncated key\n\
     note: several calls, or a step and its undo, can share it, and one is then dropped as a duplicate\n\
     help: send a whole key, such as `cx.key_in(KeyForm::Short)` (32 characters) or `cx.key_in(KeyForm::Uuid)`\n\
     help: an undo has `undo_key_in` and `effect_key_in`",
);
pub(crate) const KEY_HASHED: Warning = HashedKey.message(
    "this sends only a hashed key\n\
     note: reports, reconciliation and search cannot resolve it\n\
     help: send `cx.key_in(KeyForm::Short)` (32 characters) or `cx.key_in(KeyForm::Uuid)`\n\
     help: switch only after all runs that sent the hash have ended",
);
pub(crate) const KEY_ON_ONE_PATH: Warning = MisusedKey.message(
    "this path sends its request without the key\n\
     note: the remote service cannot drop duplicates of it\n\
     help: send `cx.key()` here too",
);
pub(crate) const KEY_DISCARDED: Warning = MisusedKey.message(
    "the key is not sent\n\
     note: `idempotent(key)` says that the remote service drops duplicates by the key\n\
     help: put it into the request, or declare `idempotent` or `not_idempotent`",
);
pub(crate) const UNDO_WITH_ITS_OWN_KEY: Warning = MisusedKey.message(
    "this undo will not find the effect\n\
     note: in an undo, `cx.key()` is not the key of the step\n\
     help: take `cx: &UndoCx<..>`, and use `cx.effect_key()`",
);
pub(crate) const KEY_THAT_WAS_NOT_SENT: Warning = MisusedKey.message(
    "this function will not find the effect\n\
     note: it looks up `cx.effect_key()`, but the step never sends its key\n\
     help: send `cx.key()` in the step",
);
pub(crate) const KEY_IN_ANOTHER_FORM: Warning = MisusedKey.message(
    "this function will not find the effect\n\
     note: it looks up `cx.effect_key()` unchanged, but the step sends its key in another form\n\
     help: use the same form in both",
);
pub(crate) const VALUE_VARIES: Warning = VariesByAttempt.message(
    "this value differs from attempt to attempt\n\
     note: the step is therefore not `idempotent`\n\
     help: derive the value from `cx.key()`, or pass it in from the saga, which can use `new_uuid(cx).await`",
);
pub(crate) const CHECK_THAT_SENDS: Warning = CheckWithEffect.message(
    "this check makes the same call as the step\n\
     note: each lookup repeats the effect\n\
     help: only look the effect up",
);

pub(crate) fn undo_with_the_key_of_the_step(key_call: &str) -> Warning {
    MisusedKey.formatted(format!(
        "this undo sends the key of the step's request\n\
         note: the remote service may drop it as a duplicate\n\
         help: send `cx.{key_call}`"
    ))
}

pub(crate) fn undo_without_the_transaction(transaction: &syn::Type) -> Warning {
    let transaction = written(transaction);
    OutsideTransaction.formatted(format!(
        "the undo of a `transactional` step must take the transaction\n\
         help: add `tx: &mut {transaction}` after `cx`"
    ))
}

pub(crate) fn never_runs(method: &Ident) -> Warning {
    MissingAwait.formatted(format!(
        "`.{method}(..)` never runs\n\
         help: add `.await`"
    ))
}

pub(crate) fn consumes_without_undo(evidence: &syn::Type) -> Warning {
    let evidence = written(evidence);
    EffectLeftBehind.formatted(format!(
        "this step consumes `{evidence}` and has no undo\n\
         note: the earlier step is not undone if the saga is refused later\n\
         help: take `&{evidence}`, or add `no_undo` if the effects of both steps may stay"
    ))
}

// ---- derives

pub(crate) const SIGNAL_FIELD_SKIPPED: Warning = SkippedField.message(
    "the saga never gets this field\n\
     note: a signal is written to the journal and read back\n\
     help: remove the attribute, or the field",
);
pub(crate) const OVERRIDDEN_CLASS: Warning = OverriddenClass.message(
    "this attribute overrides the class of the wrapped error\n\
     help: write `#[failure(inner)]` to keep that class",
);

pub(crate) fn plain_function(name: &Ident) -> Warning {
    ShadowedStep.formatted(format!(
        "`{name}` is a plain function that shadows a step\nnote: the compiler checks this call as if it always ran that step\nhelp: rename the function, and declare it with `#[part]`"
    ))
}
