//! The texts of all warnings: what is likely wrong, and what to write instead. No logic.

use crate::lint::Lint::*;
use crate::lint::Warning;
use proc_macro2::Ident;
use quote::ToTokens;

fn written(tokens: &impl ToTokens) -> String {
    tokens.to_token_stream().to_string().replace(' ', "")
}

// ---- parts and branches

/// `compound` is the path of a part, or of a macro with its `!`.
pub(crate) fn half_done(compound: &str, handle: &Ident) -> Warning {
    HalfDone.with(format!(
        "`{compound}` can fail after some of its steps have completed, and the saga then continues with their effects \
         in place: wrap it in `undo_on_error!({handle}, {{ .. }}).await`, or return its error"
    ))
}

pub(crate) fn half_done_for_good(compound: &str) -> Warning {
    HalfDone.with(format!(
        "`{compound}` can fail after a step that cannot be undone, and the saga then continues as if nothing had happened: \
         handle the refusal of each later step inside it, or declare those steps `retriable`"
    ))
}

pub(crate) const UNDONE_FOR_GOOD: Warning = OutlivesBranch.says(
    "this block undoes an effect from before it, and its own later error does not bring that back: call `undo` after the \
     block has succeeded",
);

pub(crate) const WAITS_AFTER_A_REJECTION: Warning = EndlessBranch.says(
    "after one branch has failed on its signal, `all!` still waits without a limit for the signals of the others: add \
     `fail fast`, or wait with `.within(..)`",
);

pub(crate) const NEVER_UNDOES: Warning = HalfDone.says(
    "this block returns `Ok` also if a step is refused after another one has completed, so nothing is undone: return that \
     error from the block with `?`",
);

pub(crate) const NEVER_JOINS: Warning = EndlessBranch.says(
    "one of these branches never returns `Ok`, and `join!` waits for all of them, so the calls after it never run: use \
     `first!`, which stops the other branches when one ends",
);

pub(crate) const WAITS_AFTER_A_FAILURE: Warning = EndlessBranch.says(
    "if one branch of this `join!` fails, nothing is undone until the `.forever()` in another one gets its signal: call the \
     step before the `join!`, or wait with `.within(..)`",
);

pub(crate) fn gives_up(handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this gives up with `Ok`, and only an error undoes the steps before it, so their effects stay: return an error, or \
         write `undo({handle}, ..).await?` for them first"
    ))
}

pub(crate) fn declines_a_request(handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this tells the caller that its request has failed, but the effects of the earlier steps for it stay: call the steps \
         in one `undo_on_error!({handle}, {{ .. }})`, and answer with its result"
    ))
}

pub(crate) fn falls_back(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    EffectLeftBehind.with(format!(
        "the fallback for `{callee}` can also run when `{callee}` has completed, and both effects then stay: put the call \
         and its conditions into one `undo_on_error!({handle}, {{ .. }})` that returns an error for the fallback"
    ))
}

pub(crate) const TURN_REPEATED: Warning = RepeatedEffect.says(
    "this does not advance the counter as another `again` does, so the next turn repeats an effect of this one: advance \
     it here too, or handle this case in a loop within the turn",
);

pub(crate) fn moved_to_the_end(version: u32) -> Warning {
    RepeatedEffect.with(format!(
        "open runs of this earlier version make the calls inside `if !since(..)`, and also the new ones at the end of the \
         body: if those replace them, put the new calls inside `if since(cx, {version}).await`"
    ))
}

pub(crate) const SAME_MATCH_FOR_EACH_ITEM: Warning = SharedSignal.says(
    "this waits for a signal with the same value for all items, so a branch may take the signal of another: match a value \
     of the item, or write `.any()` if any will do",
);

pub(crate) const DETACHED_IN_EACH_TURN: Warning = RepeatedEffect.says(
    "each turn starts this endless saga again, and the earlier ones go on: start it only in the first turn, or from the \
     program that starts this saga",
);

pub(crate) fn shared_signal(signal: &impl ToTokens) -> Warning {
    let signal = written(signal);
    SharedSignal.with(format!(
        "another branch also waits for `{signal}`, and either may take the other's signal: add \
         `#[signal(matching = field)]` to `{signal}` and `.matching(&value)` to each wait, or `.any()` if one is sent for each and any will do"
    ))
}

pub(crate) fn shared_signal_in_a_part(part: &str) -> Warning {
    SharedSignal.with(format!(
        "`{part}` waits for a signal that another branch also waits for, and either may take the other's signal: add \
         `#[signal(matching = field)]` to the signal and `.matching(&value)` to each wait, or `.any()` if one is sent for each and any will do"
    ))
}

pub(crate) const LOST_SIGNAL: Warning = LostSignal.says(
    "if another branch wins while this one handles its signal, the work is undone and the signal is gone: end the \
     branch with the signal, and handle it after `first!`",
);

pub(crate) fn evidence_in_a_race(name: &Ident) -> Warning {
    OutlivesBranch.with(super::evidence_moved_into_a_race(name))
}

pub(crate) fn updated_in_a_branch(name: &Ident, is_race: bool) -> Warning {
    OutlivesBranch.with(super::written_in_a_branch(name, is_race))
}

pub(crate) const DETACHED_PIVOT: Warning = DetachedPivot.says(
    "this saga can still be refused or time out after it has started this detached saga, whose effects then stay: start it \
     after the last call that can fail, or run it as a `child`",
);

pub(crate) const SPINS: Warning = BusyLoop.says(
    "the next turn begins at once, and on a path to here nothing waits: add `sleep(cx, ..).await` before `again`",
);

pub(crate) const SINCE_ALWAYS_TRUE: Warning = SinceAlwaysTrue
    .says("this saga continues no earlier version, so `since` is always true: add `continues = v1::name`, or remove the condition");

pub(crate) fn stale_since(version: u32) -> Warning {
    SinceAlwaysTrue.with(format!(
        "this `since` is also true for the open runs of the previous version, so they would reach the new calls: write \
         `since(cx, {version})`"
    ))
}

// ---- requests

pub(crate) const NEVER_ANSWERED: Warning = UnansweredRequest
    .says("a request is received here, and nothing answers it afterwards: call `answer_request(cx, reply, ..).await`");
pub(crate) const REPLY_DISCARDED: Warning = UnansweredRequest.says(
    "this drops the `Reply` of a request, so its caller gets no answer: bind it, and call `answer_request(cx, reply, ..).await`",
);

pub(crate) fn request_as_a_signal(request: &impl ToTokens) -> Warning {
    let request = written(request);
    UnansweredRequest.with(format!(
        "`{request}` is a request, and `signal` never answers it, so `ask` would get no answer: write `request::<{request}>`"
    ))
}

// ---- answers

pub(crate) const ANSWER_DROPPED: Warning = DroppedAnswer.says(
    "the result of this wait is dropped, so a rejection or a timeout counts as approval: `match` on it, or write \
     `let _ =` if any outcome will do",
);
pub(crate) const RACE_RESULT_DROPPED: Warning = DroppedAnswer.says(
    "the value of `first!` is dropped, so the saga continues in the same way whichever branch wins: `match` on it, or \
     write `let _ =` if that is intended",
);
pub(crate) const ANSWER_ONLY_LOGGED: Warning =
    DroppedAnswer.says("this answer is only logged, so a rejection or a timeout counts as approval: `match` on it");
pub(crate) const ONLY_COUNTED: Warning = DroppedAnswer.says(
    "a timeout is counted like an answer: count only the answers that you need, with \
     `.iter().filter(|answer| matches!(answer, Some(..))).count()`",
);
pub(crate) const SILENCE_PASSES: Warning = DroppedAnswer.says(
    "after a timeout the saga continues as if it had been approved: match the answer that it needs instead, \
     `let Some(..) = .. else { return .. };`",
);
pub(crate) const NO_PASSES: Warning =
    DroppedAnswer.says("after this arm the saga continues as if it had been approved: `return` here");
pub(crate) const LAST_TURN_SAID_NO: Warning = DroppedAnswer.says(
    "the answer may still be `false` in the last iteration, and the saga continues after the loop: return an error in that case",
);
pub(crate) const LAST_TURN_WAS_SILENT: Warning = DroppedAnswer.says(
    "the wait may also time out in the last iteration, and the saga continues after the loop: return an error in that case",
);

pub(crate) const ANSWERS_DROPPED: Warning = DroppedAnswer.says(
    "the values of these branches are dropped, so a rejection counts as approval: check them, or write `let _ =` if any \
     outcome will do",
);

pub(crate) fn rejection_passes_a_part(part: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "`{part}` returns `Ok` also after a rejection or a timeout, and the saga continues as if it had been approved: \
         return an error from that arm of the part"
    ))
}

pub(crate) fn answer_dropped(callee: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "the answer of `{callee}` is dropped, so the saga continues whatever it is: check it, or write `let _ =` if that is intended"
    ))
}

pub(crate) fn answer_unread(callee: &Ident, method: &Ident) -> Warning {
    DroppedAnswer.with(format!(
        "`.{method}()` says whether `{callee}` has answered, not what: check the value of `{callee}(..).await?`"
    ))
}

pub(crate) const SIGNAL_UNREAD: Warning = DroppedAnswer
    .says("this only tests whether the signal has arrived, so a rejection counts as approval: `match` on what it says");

// ---- refusals

pub(crate) const RETRIABLE_DROPPED: Warning = DroppedRefusal.says(
    "this `Result` is unused: write `?` after `.await`. A `retriable` step never fails, so that returns no error",
);
pub(crate) const NEVER_FAILS: Warning = UnreachableError.says(
    "this step is `retriable`, so a refusal goes to a person and never to the saga: remove this pattern, or remove \
     `retriable` from the step",
);

pub(crate) fn refusal_dropped(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` is refused, the saga continues as if it had completed: write `?` after `.await`, or `let _ =` if that is intended"
    ))
}

pub(crate) fn other_errors_pass(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` fails in another way, the saga continues as if it had completed: handle every `Err(..)` here"
    ))
}

pub(crate) fn last_turn_refused(callee: &Ident) -> Warning {
    DroppedRefusal.with(format!(
        "if `{callee}` is also refused in the last iteration, the saga continues after the loop as if it had completed: \
         return an error in that case"
    ))
}

// ---- repetition

pub(crate) const ASKS_AT_ONCE: Warning = BusyLoop
    .says("this loop asks again at once, until the run's journal is full: add `sleep(cx, seconds(30)).await` to it");

pub(crate) const PIVOT_RETRIED: Warning = RepeatedEffect.says(
    "a call was refused after an irreversible step, and the next turn repeats that step: \
     retry only the refused call, or declare it `retriable`",
);

pub(crate) const ITEMS_REPEATED: Warning = RepeatedEffect.says(
    "the next turn gets the same input, so it repeats the irreversible step for the items that have completed: pass on only \
     the items that are left",
);

pub(crate) fn completed_and_retried(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop calls `{callee}` again although it has completed: call it before the loop, or put it \
         into one `undo_on_error!({handle}, {{ .. }})` that returns an error when the loop has to retry"
    ))
}

pub(crate) fn retried_for_good(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop repeats `{callee}`, whose effect cannot be undone: move it out of the loop, and retry only \
         the call that can fail"
    ))
}

pub(crate) fn items_retried(callee: &impl ToTokens) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "each retry of this loop calls `{callee}` again, also for the items that have completed: retry inside the branch, \
         or only the items that have failed"
    ))
}

pub(crate) fn kept_by_a_search(callee: &impl ToTokens, handle: &Ident) -> Warning {
    let callee = written(callee);
    RepeatedEffect.with(format!(
        "when this loop goes on to its next item, the effect of `{callee}` for this one stays: `undo` it first, or put it into \
         one `undo_on_error!({handle}, {{ .. }})` that returns an error if the item is not chosen"
    ))
}

pub(crate) fn called_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "`{callee}` was already called with the same inputs, and nothing uses this second result: remove the call, or \
         write `let _ =` if both are intended"
    ))
}

pub(crate) fn done_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!("each iteration calls `{callee}` again, also after it has completed: `break` on `Ok`"))
}

pub(crate) fn sent_again(callee: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "if `{callee}` fails, its effect may be there all the same, and this sends it again: continue without it, or make \
         the step `idempotent(key)` and let its `retry(..)` repeat it"
    ))
}

pub(crate) fn runs_both(method: &Ident) -> Warning {
    RepeatedEffect.with(format!(
        "both steps run, whatever `.{method}(..)` returns: use `match`, and call the second only where the first is refused"
    ))
}

// ---- deadlines

pub(crate) const OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "this wait is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten the \
     wait, or extend the `deadline`",
);
pub(crate) const PART_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "a wait in this part is at least as long as the saga's `deadline`, so the code after its timeout never runs: shorten \
     the wait, or extend the `deadline`",
);
pub(crate) const ATTEMPT_OUTLASTS_THE_DEADLINE: Warning = OutlastsDeadline.says(
    "one attempt of this call may take as long as the saga's `deadline`: shorten the step's `timeout`, or extend the `deadline`",
);

// ---- evidence

pub(crate) const FILTERED: Warning = EffectLeftBehind.says(
    "`.filter(..)` drops the evidence, but the effect stays: use `match`, and `undo(cx, ..).await?` what is not wanted",
);

pub(crate) const COLLECTED: Warning = EffectLeftBehind.says(
    "if one result is an error, this drops the evidence of the others, and their effects stay: write `?` in the branch \
     and add `fail fast`, or loop over the results and `undo` each",
);

pub(crate) fn left_behind(name: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "on a path to here, no step consumes `{name}`, so its effect stays: write `undo({handle}, {name}).await?` on that \
         path, or return an error"
    ))
}

pub(crate) fn some_left_behind(name: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "on a path to here, only some of `{name}` are consumed, and the effects of the others stay: write \
         `undo({handle}, ..).await?` for each of them before any irreversible step, or return an error"
    ))
}

pub(crate) fn left_without_a_name(step: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "on a path to here, the effect of `{step}` stays, and no variable holds its evidence: bind it, as in `Ok(done)`, \
         and write `undo({handle}, done).await?`, or return an error"
    ))
}

pub(crate) fn ends_with_the_turn(name: &str, step: &syn::Path, handle: &Ident) -> Warning {
    let step = written(step);
    EffectLeftBehind.with(format!(
        "`{name}` is dropped at the end of this iteration, but its effect stays: write `undo({handle}, {name}).await?` \
         here, or call `{step}` before the loop"
    ))
}

pub(crate) fn hides_another(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this `{name}` shadows the outer one and is dropped with its block, but its effect stays: write \
         `undo({handle}, {name}).await?` for the old one, and then `{name} = ..` without `let`"
    ))
}

pub(crate) fn left_on_one_way(name: &str) -> Warning {
    EffectLeftBehind.with(format!(
        "on the other path `{name}` is dropped, but its effect stays: add `else {{ undo(cx, {name}).await?; }}`"
    ))
}

pub(crate) fn one_of_them(list: &str, method: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "`.{method}(..)` drops the rest of `{list}`, but their effects stay: loop over the list, and write \
         `undo(cx, each).await?` for those that are not wanted"
    ))
}

pub(crate) fn dropped_by_a_condition(name: &str) -> Warning {
    EffectLeftBehind.with(format!(
        "if the rest of the condition is false, `{name}` is dropped, but its effect stays: test that inside the block, \
         and write `undo(cx, {name}).await?` where it is false"
    ))
}

pub(crate) fn left_after_refusal(name: &str, callee: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "if `{callee}` is refused, it does not consume `{name}`, and the saga completes with that effect in place: return \
         the error, or let `{callee}` take `&Done<..>` and write `undo(cx, {name}).await?`"
    ))
}

pub(crate) fn left_after_failure(name: &str) -> Warning {
    EffectLeftBehind.with(format!(
        "if the block or branch that takes `{name}` fails, nothing consumes it, and the saga completes with that effect in \
         place: return the error, or make `{name}` inside the same `undo_on_error!`"
    ))
}

pub(crate) fn evidence_dropped(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!("this drops `{name}`, but its effect stays: write `undo({handle}, {name}).await?`"))
}

pub(crate) fn evidence_sorted_out(list: &str, method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "`.{method}(..)` removes evidence from `{list}`, but the effects stay: loop over the list, and write \
         `undo({handle}, each).await?` for those that are not wanted"
    ))
}

pub(crate) fn evidence_replaced(holder: &syn::Expr, method: &Ident, handle: &Ident) -> Warning {
    let holder = holder.to_token_stream();
    EffectLeftBehind.with(format!(
        "this drops the evidence that `{holder}` held, but its effect stays: write \
         `if let Some(old) = {holder}.{method}(..) {{ undo({handle}, old).await?; }}`"
    ))
}

pub(crate) fn evidence_removed(method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this drops the evidence that `.{method}(..)` returns, but its effect stays: pass it to `undo({handle}, ..).await?`"
    ))
}

pub(crate) fn dropped_for_another(method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "if the step completes, `.{method}(..)` drops the evidence in its argument, but that effect stays: use `match`, \
         with `undo({handle}, ..).await?` in the `Ok` arm"
    ))
}

pub(crate) fn evidence_cleared(list: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this drops the evidence in `{list}`, but the effects stay: write \
         `for each in {list}.drain(..) {{ undo({handle}, each).await?; }}`"
    ))
}

pub(crate) fn bound_over(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.with(format!(
        "this overwrites the evidence in `{name}`, but its effect stays: write `undo({handle}, ..).await?` for the old one first"
    ))
}

pub(crate) fn takes_over_for_good(evidence: &syn::Type) -> Warning {
    let evidence = written(evidence);
    EffectLeftBehind.with(format!(
        "this step consumes `{evidence}` and has no undo, so that effect stays if the saga is refused later: take \
         `&{evidence}`, or add `may_stay` if both effects may stay"
    ))
}

pub(crate) fn stands_on(step: &Ident, undone: &syn::Expr, handle: &Ident) -> Warning {
    let undone = undone.to_token_stream();
    UndoneDependency.with(format!(
        "`{step}` was called with `{undone}`, and its effect stays when that is undone: keep the result of `{step}`, and \
         write `undo({handle}, ..).await?` for it first"
    ))
}

pub(crate) fn data_of_what_is_undone(step: &Ident) -> Warning {
    UndoneDependency.with(format!(
        "this value comes from a step that is undone on a path to here: pass `{step}` the output of the step that replaces it"
    ))
}

// ---- steps

pub(crate) const MAP_KEY: Warning = MapKey.says(
    "the journal is JSON, where the key of a map is a string or a number, so the run would stop at the first entry: use \
     a `Vec` of pairs",
);
pub(crate) const MONEY_MAY_STAY: Warning = MoneyMayStay.says(
    "this step moves money, and `may_stay` leaves it in place without telling anybody when the saga is undone: declare \
     it `compensable(undo = ..)` or `irreversible`",
);
pub(crate) const SETTLE_UNSAID: Warning = MissingSettle.says(
    "after a lost reply the request may still arrive, so \"not found\" proves nothing for a while: add that time, \
     `settle = \"30s\"`, or `settle = \"0s\"` if the check is certain at once",
);
pub(crate) const DELAY_OF_ONE_ATTEMPT: Warning = IneffectiveRetry.says(
    "with `times = 1` there is no second attempt, so this delay never applies: remove it, or allow more attempts",
);
pub(crate) const BASE_ABOVE_DEFAULT_CAP: Warning =
    IneffectiveRetry.says("a delay is never longer than `cap`, which is 30s by default: also set `cap = \"..\"`");
pub(crate) const NO_TIME_FOR_A_SECOND_ATTEMPT: Warning = IneffectiveRetry
    .says("`within` ends before the first delay of `retry`, so there is never a second attempt: raise `within`, or lower `base`");
pub(crate) const NOT_ROLLED_BACK: Warning = OutsideTransaction.says(
    "this does not use the transaction, so it is not rolled back and may happen several times: make it a step of its \
     own, or send it with `tx.publish(..)`",
);
pub(crate) const TRANSACTION_ENDED: Warning = OutsideTransaction.says(
    "the engine commits this transaction together with the journal entry, and ending it here would separate the two: \
     remove this statement",
);
pub(crate) const TRANSACTION_UNUSED: Warning = OutsideTransaction.says(
    "this step never uses its transaction, so its writes are not committed with the journal: write through it, or \
     declare `idempotent` instead of `transactional`",
);
pub(crate) const KEY_WITH_THE_ATTEMPT: Warning = MisusedKey.says(
    "this key differs from attempt to attempt, so the other side cannot drop duplicates: send `cx.key()` unchanged",
);
pub(crate) const KEY_IN_PART: Warning = MisusedKey.says(
    "a part of the key is the same for several calls, so the other side would treat them as one: send all of \
     `cx.key()`, or a hash of all of it",
);
pub(crate) const KEY_ON_ONE_PATH: Warning = MisusedKey.says(
    "this path sends its request without the key, so the other side cannot drop duplicates of it: send `cx.key()` here too",
);
pub(crate) const KEY_THROWN_AWAY: Warning = MisusedKey.says(
    "`idempotent(key)` says that the other side drops duplicates by the key, but the key is not sent: put it into the \
     request, or declare `idempotent` or `not_idempotent`",
);
pub(crate) const UNDO_WITH_ITS_OWN_KEY: Warning = MisusedKey.says(
    "in an undo, `cx.key()` is not the key of the step, so this undoes nothing: take `cx: &UndoCx<..>`, and use `cx.effect_key()`",
);
pub(crate) const KEY_THAT_WAS_NOT_SENT: Warning = MisusedKey.says(
    "this looks for `cx.effect_key()`, but the step never sends its key, so nothing is found: send `cx.key()` in the step",
);
pub(crate) const KEY_IN_ANOTHER_FORM: Warning = MisusedKey.says(
    "this looks for `cx.effect_key()` unchanged, but the step sends its key in another form: use the same form here",
);
pub(crate) const ANOTHER_WITH_EACH_ATTEMPT: Warning = VariesByAttempt.says(
    "this value differs from attempt to attempt, so the step is not `idempotent`: derive it from `cx.key()`, or pass it \
     in from the saga, which can use `new_uuid(cx).await`",
);
pub(crate) const OLD_VALUE: Warning = VariesByAttempt.says(
    "after a lost reply this reads what the first attempt has written, so the undo would not get the old value: read \
     it in an earlier `read_only` step, and pass it in",
);
pub(crate) const CHECK_THAT_SENDS: Warning = CheckWithEffect
    .says("this check does what the step does, so each lookup repeats the effect: only look the effect up");

pub(crate) fn undo_with_the_key_of_the_step(own: &str) -> Warning {
    MisusedKey.with(format!(
        "this undo sends the key of the step's request, so the other side may drop it as a duplicate: send `cx.{own}()`"
    ))
}

pub(crate) fn undo_without_the_transaction(transaction: &syn::Type) -> Warning {
    let transaction = written(transaction);
    OutsideTransaction.with(format!(
        "the undo of a `transactional` step also takes the transaction: add `tx: &mut {transaction}` after `cx`"
    ))
}

pub(crate) fn never_runs(method: &Ident) -> Warning {
    MissingAwait.with(format!("`.{method}(..)` never runs: add `.await`"))
}

// ---- derives

pub(crate) const SIGNAL_FIELD_SKIPPED: Warning = SkippedField
    .says("a signal is written to the journal and read back, so the saga never gets this field: remove the attribute, or the field");
pub(crate) const OVERRIDDEN_CLASS: Warning = OverriddenClass
    .says("the error in this variant has classes of its own, and this gives all of them the same one: write `#[failure(inner)]`");
