//! Functions whose types are inferred or elided, which the generated code must not obscure.

use saga_core::{PlainFailure, Saga, StepCx, part, saga, step};
use std::borrow::Cow;

fn apply<C, R>(context: C, function: impl FnOnce(C) -> R) -> R {
    function(context)
}

#[step(read_only, idempotent)]
pub async fn attempt(cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(apply(cx, |context| async move { context.attempt() }).await)
}

#[part]
#[allow(elided_lifetimes_in_paths, mismatched_lifetime_syntaxes, reason = "the hidden lifetime is the case")]
pub async fn label(cx: &mut Saga) -> Result<Cow<str>, PlainFailure> {
    Ok(attempt(cx).await?.to_string().into())
}

#[saga(version = 1, owner = "shop", parts(label))]
pub async fn labelled(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(label(cx).await?.into_owned())
}
