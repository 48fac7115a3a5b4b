//! Tests of the engine and the operator client together, on the memory store and on hand-written stores.

#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod capabilities;
mod custom_store;

use saga_core::Signal;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;
