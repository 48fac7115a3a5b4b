//! The approval example: a submission reserves a slot, an editor approves it, and it is published.
//!
//! Start with [`workflow`], which is the saga. [`model`] has the domain types, [`app`] is the application around the
//! saga, and [`show`] is a demo that runs everything and checks the result. [`gateway`] is the remote service that the
//! steps call. It is an ordinary HTTP service and does not depend on sagas.

pub mod app;
pub mod gateway;
pub mod model;
pub mod show;
pub mod workflow;
