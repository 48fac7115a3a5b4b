//! Functions whose types are inferred or elided, which the generated code must not obscure.
#![allow(elided_lifetimes_in_paths, mismatched_lifetime_syntaxes, reason = "hidden lifetimes are the case")]

use saga_core::testing::body;
use saga_core::{PlainFailure, Saga, StepCx, part, saga, step};
use std::borrow::Cow;
use std::error::Error;
use std::fmt::Display;
use std::rc::Rc;
use std::sync::Mutex;

fn apply<C, R>(context: C, function: impl FnOnce(C) -> R) -> R {
    function(context)
}

#[step(read_only, idempotent)]
pub async fn attempt(cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(apply(cx, |context| async move { context.attempt() }).await)
}

#[part]
pub async fn label(cx: &mut Saga) -> Result<Cow<str>, PlainFailure> {
    Ok(attempt(cx).await?.to_string().into())
}

#[saga(version = 1, owner = "shop", parts(label))]
pub async fn labelled(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(label(cx).await?.into_owned())
}

#[test]
#[should_panic(expected = "a borrowed result cannot be stubbed: stub its steps")]
fn the_stub_of_a_part_with_a_hidden_lifetime_is_refused() {
    let _ = body(labelled()).stub(label, |_| Ok("stubbed".into())).run();
}

#[test]
fn the_steps_of_a_part_with_a_hidden_lifetime_can_be_stubbed() {
    assert_eq!(body(labelled()).returns::<attempt>(Ok(1)).run().calls(), ["attempt()"]);
}

pub struct Borrowed<'a>(pub &'a str);
pub type Text<'a> = Result<&'a str, PlainFailure>;
pub type Invariant<'a> = Mutex<&'a str>;

macro_rules! opaque {
    ($($bound:tt)*) => { impl $($bound)* };
}

/// Declares each part with a saga that calls it.
macro_rules! signatures {
    ($($name:ident($($input:ty = $argument:expr)?) -> $result:ty = $value:expr;)*) => {$(
        pub mod $name {
            use super::*;

            #[part]
            pub async fn inner(cx: &mut Saga $(, _input: $input)?) -> $result {
                let _attempt = attempt(cx).await;
                $value
            }

            #[saga(version = 1, owner = "shop", parts(inner))]
            pub async fn outer(cx: &mut Saga) -> Result<bool, PlainFailure> {
                Ok(inner(cx $(, $argument)?).await.is_ok())
            }
        }
    )*};
}

signatures! {
    borrowed_output() -> Result<Borrowed, PlainFailure> = Ok(Borrowed("a"));
    borrowed_error() -> Result<(), Borrowed> = Err(Borrowed("a"));
    alias() -> Text = Ok("a");
    invariant() -> Result<Invariant, PlainFailure> = Ok(Mutex::new("a"));
    opaque_output() -> Result<impl Display, PlainFailure> = Ok(1);
    opaque_output_in_a_macro() -> Result<opaque!(Display), PlainFailure> = Ok(1);
    neither_send_nor_serde() -> Result<Rc<fn()>, Box<dyn Error>> = Err("a".into());
    borrowed_input(Borrowed<'_> = Borrowed("a")) -> Result<(), PlainFailure> = Ok(());
    opaque_input(impl Display = 1) -> Text = Ok("a");
    opaque_borrowed_input(impl Into<Cow<'_, str>> = "a") -> Result<(), PlainFailure> = Ok(());
    opaque_input_in_a_macro(opaque!(Into<&str>) = "a") -> Result<(), PlainFailure> = Ok(());
}
