//! An HTTP client for steps. It sends the idempotency key, and classifies each failure by what it proves about the
//! effect.
//!
//! ```
//! use saga_core::http::{HttpFailure, Remote, segment};
//! use saga_core::{StepOutput, StepCx, UndoCx, step};
//!
//! #[step(compensable(undo = release), idempotent(key))]
//! async fn reserve(cx: &StepCx<Remote>, seat: &str) -> Result<u64, HttpFailure> {
//!     cx.env().post("/reservations").json(seat).send(cx).await?.json()
//! }
//!
//! async fn release(cx: &UndoCx<Remote>, _seat: &str, _made: StepOutput<'_, u64>) -> Result<(), HttpFailure> {
//!     cx.env().delete(format!("/reservations/{}", segment(cx.effect_key()))).send(cx).await?;
//!     Ok(())
//! }
//! ```
//!
//! | to send requests with | use |
//! | --- | --- |
//! | the built-in client | [`Remote`] |
//! | your `reqwest::Client` | [`RemoteBuilder::client`], or [`SendStep`] on its request builder |
//! | a `tower::Service` | [`RemoteBuilder::service`] |
//! | another client or an SDK | [`step_headers`] and [`HttpFailure::from_response`] |
//!
//! In a simulation, requests of the first three kinds go to the mock from `Explore::mock`, and never to the network.
//!
#![doc = include_str!("docs/http.md")]

#[doc(no_inline)]
pub use crate::contract::Class;
pub use saga_http::{
    Body, HeaderMap, HttpContext, HttpFailure, HttpService, InvalidRemote, Method, Preset, Remote, RemoteBuilder,
    Request, Response, SendStep, StatusCode, item_key, segment, step_headers,
};
