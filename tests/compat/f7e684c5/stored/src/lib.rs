//! Three releases of a part, which the writer and the test share.
#![allow(missing_docs, reason = "the README describes these items")]

#[path = "../../../3d57176/stored/src/told.rs"]
pub mod told;

use saga_core::{Done, PlainFailure, Saga, Signal, StepCx, Timestamp, part, saga, signal, since, step};
use serde::{Deserialize, Serialize};

pub type Fault = Box<dyn std::error::Error + Send + Sync>;

/// When the data was written: 2027-01-01 at 00:00 UTC.
pub const WRITTEN: Timestamp = Timestamp(1_798_761_600_000_000);

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approved;

#[derive(Debug)]
pub struct Bank {
    pub replies: bool,
}

impl Bank {
    fn charge(&self, cents: u32, _key: &str) -> Result<u32, PlainFailure> {
        if self.replies { Ok(cents) } else { Err(PlainFailure::unknown("no reply")) }
    }
}

#[step(read_only, idempotent)]
pub async fn fee(_cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(3)
}

macro_rules! steps_and_saga {
    ($quote:expr) => {
        #[step(read_only, idempotent)]
        pub async fn quote(_cx: &StepCx) -> Result<Quote, PlainFailure> {
            Ok($quote)
        }

        #[step(
            irreversible,
            idempotent(key),
            retry(max_attempts = 5, initial_interval = "10m", max_interval = "10m", jitter = false)
        )]
        pub async fn charge(cx: &StepCx<Bank>, quoted: &Done<quote>, extra: u32) -> Result<u32, PlainFailure> {
            cx.env().charge(quoted.cents + extra, cx.key())
        }

        #[saga(version = 1, owner = "billing", parts(approval))]
        pub async fn pay(cx: &mut Saga) -> Result<u32, PlainFailure> {
            let quoted = quote(cx).await?;
            let extra = approval(cx, quoted.cents).await?;
            Ok(charge(cx, &quoted, extra).await?.into_inner())
        }
    };
}

pub mod first {
    use super::*;

    #[derive(Debug, Serialize, Deserialize)]
    pub struct Quote {
        pub cents: u32,
    }

    steps_and_saga!(Quote { cents: 500 });

    #[part]
    pub async fn approval(cx: &mut Saga, _cents: u32) -> Result<u32, PlainFailure> {
        let Approved = signal::<Approved>(cx).forever().await;
        Ok(0)
    }
}

pub mod second {
    use super::*;

    #[derive(Debug, Serialize, Deserialize)]
    pub struct Quote {
        pub cents: u32,
        pub coupon: Option<String>,
    }

    steps_and_saga!(Quote { cents: 500, coupon: None });

    #[part(version = 2)]
    pub async fn approval(cx: &mut Saga, _cents: u32) -> Result<u32, PlainFailure> {
        let Approved = signal::<Approved>(cx).forever().await;
        Ok(if since(cx, 2).await { *fee(cx).await? } else { 0 })
    }
}

pub mod third {
    use super::second::Quote;
    use super::*;

    steps_and_saga!(Quote { cents: 500, coupon: None });

    #[part(version = 2)]
    pub async fn approval(cx: &mut Saga, cents: u32) -> Result<u32, PlainFailure> {
        if cents == 0 {
            return Err(PlainFailure::refused("nothing to pay"));
        }
        let Approved = signal::<Approved>(cx).forever().await;
        Ok(if since(cx, 2).await { *fee(cx).await? } else { 0 })
    }
}
