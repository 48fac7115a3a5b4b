//! Tests of what a web service needs from the client: repeated starts, progress, times and errors of other crates.

#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod errors;
mod or_existing;
mod progress;
mod times;

use saga_core::{CodecError, PayloadCodec, Signal};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Go;

struct Reversed;

impl PayloadCodec for Reversed {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().rev().copied().collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

/// Advances tokio's paused clock until the workers have done what is due.
async fn let_workers_run() {
    tokio::time::sleep(Duration::from_secs(5)).await;
}
