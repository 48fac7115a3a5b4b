//! Warnings about evidence.

use super::written;
use crate::lint::Lint::*;
use crate::lint::Warning;
use proc_macro2::Ident;
use quote::ToTokens;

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
