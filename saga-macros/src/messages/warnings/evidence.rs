//! Warnings about evidence.

use crate::lint::Lint::*;
use crate::lint::Warning;
use crate::messages::written;
use proc_macro2::Ident;
use quote::ToTokens;

pub(crate) const FILTERED: Warning = EffectLeftBehind.message(
    "`.filter(..)` drops the evidence, but the effect stays: use `match`, and pass the unwanted evidence to `undo(cx, ..).await?`",
);

pub(crate) const COLLECTED: Warning = EffectLeftBehind.message(
    "if one result is an error, this drops the evidence of the others, and their effects stay: write `?` in the branch \
     and add `fail fast`, or loop over the results and `undo` each",
);

pub(crate) fn left_behind(name: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "on at least one code path, no step consumes `{name}`, so its effect is never undone: write `undo({handle}, \
         {name}).await?` on that path, or return an error"
    ))
}

pub(crate) fn some_left_behind(name: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "on at least one code path, only some items of `{name}` are consumed, and the effects of the others stay: \
         write `undo({handle}, ..).await?` for each of them before any irreversible step, or return an error"
    ))
}

pub(crate) fn left_without_a_name(step: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "on at least one code path, the effect of `{step}` stays, and no variable holds its evidence: bind the \
         evidence, as in `Ok(done)`, and write `undo({handle}, done).await?`, or return an error"
    ))
}

pub(crate) fn dropped_by_an_iteration(name: &str, step: &syn::Path, handle: &Ident) -> Warning {
    let step = written(step);
    EffectLeftBehind.formatted(format!(
        "`{name}` is dropped at the end of this iteration, but its effect stays: write `undo({handle}, {name}).await?` \
         here, or call `{step}` before the loop"
    ))
}

pub(crate) fn evidence_shadowed(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "this `{name}` shadows the outer one and is dropped with its block, but its effect stays: write \
         `undo({handle}, {name}).await?` for the old one, and then `{name} = ..` without `let`"
    ))
}

pub(crate) fn left_on_one_path(name: &str) -> Warning {
    EffectLeftBehind.formatted(format!(
        "on the other path `{name}` is dropped, but its effect stays: add `else {{ undo(cx, {name}).await?; }}`"
    ))
}

pub(crate) fn rest_of_list_dropped(list: &str, method: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "`.{method}(..)` drops the remaining items of `{list}`, but their effects stay: loop over the list, and write \
         `undo(cx, each).await?` for those that are not wanted"
    ))
}

pub(crate) fn dropped_by_a_condition(name: &str) -> Warning {
    EffectLeftBehind.formatted(format!(
        "if the rest of the condition is false, `{name}` is dropped, but its effect stays: move the rest of the \
         condition to an `if` inside the block, and write `undo(cx, {name}).await?` in its `else` branch"
    ))
}

pub(crate) fn left_after_refusal(name: &str, callee: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "if `{callee}` is refused, it does not consume `{name}`, and the saga completes without undoing `{name}`: \
         return the error, or let `{callee}` take `&Done<..>` and write `undo(cx, {name}).await?`"
    ))
}

pub(crate) fn left_after_failure(name: &str) -> Warning {
    EffectLeftBehind.formatted(format!(
        "if the block or branch that takes `{name}` fails, nothing consumes `{name}`, and the saga completes without \
         undoing it: return the error, or create `{name}` inside the same `undo_on_error!`"
    ))
}

pub(crate) fn evidence_dropped(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind
        .formatted(format!("this drops `{name}`, but its effect stays: write `undo({handle}, {name}).await?`"))
}

pub(crate) fn evidence_filtered_out(list: &str, method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "`.{method}(..)` removes evidence from `{list}`, but the effects stay: loop over the list, and write \
         `undo({handle}, each).await?` for those that are not wanted"
    ))
}

pub(crate) fn evidence_replaced(holder: &syn::Expr, method: &Ident, handle: &Ident) -> Warning {
    let holder = holder.to_token_stream();
    EffectLeftBehind.formatted(format!(
        "this drops the evidence that `{holder}` held, but its effect stays: write \
         `if let Some(old) = {holder}.{method}(..) {{ undo({handle}, old).await?; }}`"
    ))
}

pub(crate) fn evidence_removed(method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "this drops the evidence that `.{method}(..)` returns, but its effect stays: pass it to `undo({handle}, ..).await?`"
    ))
}

pub(crate) fn dropped_for_another(method: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "if the step completes, `.{method}(..)` drops the evidence passed to it, but the effect of that evidence \
         stays: use `match`, with `undo({handle}, ..).await?` in the `Ok` arm"
    ))
}

pub(crate) fn evidence_cleared(list: &str, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "this drops the evidence in `{list}`, but the effects stay: write \
         `for each in {list}.drain(..) {{ undo({handle}, each).await?; }}`"
    ))
}

pub(crate) fn evidence_overwritten(name: &Ident, handle: &Ident) -> Warning {
    EffectLeftBehind.formatted(format!(
        "this overwrites the evidence in `{name}`, but its effect stays: write `undo({handle}, ..).await?` for the old one first"
    ))
}

pub(crate) fn consumes_without_undo(evidence: &syn::Type) -> Warning {
    let evidence = written(evidence);
    EffectLeftBehind.formatted(format!(
        "this step consumes `{evidence}` and has no undo, so the earlier step is not undone if the saga is refused \
         later: take `&{evidence}`, or add `may_stay` if the effects of both steps may stay"
    ))
}

pub(crate) fn depends_on_undone(step: &Ident, undone: &syn::Expr, handle: &Ident) -> Warning {
    let undone = undone.to_token_stream();
    UndoneDependency.formatted(format!(
        "`{step}` depends on `{undone}`, but undoing `{undone}` does not undo `{step}`: keep the result of `{step}`, \
         and pass it to `undo({handle}, ..).await?` first"
    ))
}

pub(crate) fn output_of_undone_step(step: &Ident) -> Warning {
    UndoneDependency.formatted(format!(
        "this value comes from a step that is undone on at least one path to this call: pass `{step}` the output of the replacement step"
    ))
}
