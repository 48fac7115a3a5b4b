//! One saga for every class of step. Another call follows the step under test, so that recording its outcome does not
//! also end the run.
#![allow(missing_docs, reason = "the names and bodies of these sagas describe them")]

use crate::ledger_client::{LedgerClient, LedgerError};
use crate::steps::{archive, charge, deliver, mark, post, print, publish, read, reserve, ticket};
use saga_core::time::{millis, seconds};
use saga_core::{
    CancelResult, Client, ClientError, EngineBuilder, RunId, Saga, Signal, StepError, child, join, saga, signal, sleep,
};
use serde::{Deserialize, Serialize};

/// The input of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The item to act on. It is unique within a ledger, and is also the run's key.
    pub item: String,
    /// Whether the body refuses after its steps, so that they are undone.
    pub refuse: bool,
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("refused, as planned")]
    Planned,
    #[error("the signal did not arrive")]
    Expired,
    #[error(transparent)]
    Step(#[from] StepError<LedgerError>),
    #[error("the child: {0}")]
    Child(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Signal)]
pub struct Go;

/// Defines sagas that call one step, then a read-only step, and then refuse if the plan says so.
macro_rules! step_then_read {
    ($($saga:ident: $step:ident),*) => {$(
        #[saga(version = 1, owner = "support", deadline = "1h")]
        pub async fn $saga(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
            let effect = $step(cx, &plan.item).await?;
            read(cx, &plan.item).await?;
            if plan.refuse {
                return Err(Refusal::Planned);
            }
            Ok(effect.into_inner())
        }
    )*};
}

step_then_read! {
    keyed: reserve, natural: mark, verified: charge, reviewed: post, numbered: ticket, kept: archive, reading: reserve
}

#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn pivot_keyed(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    let effect = publish(cx, slot).await?;
    deliver(cx, &plan.item).await?;
    Ok(effect.into_inner())
}

#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn pivot_verified(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    let effect = print(cx, slot).await?;
    deliver(cx, &plan.item).await?;
    Ok(effect.into_inner())
}

/// The step under test comes after the pivot.
#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn delivered(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    publish(cx, slot).await?;
    Ok(deliver(cx, &plan.item).await?.into_inner())
}

#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn waiting(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    match signal::<Go>(cx).within(seconds(2)).await {
        Some(Go) => {}
        None => return Err(Refusal::Expired),
    }
    read(cx, &plan.item).await?;
    Ok(slot.into_inner())
}

/// Sleeps for less than a second, so that the worker keeps the lease during the sleep.
#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn sleeping(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    sleep(cx, millis(150)).await;
    read(cx, &plan.item).await?;
    Ok(slot.into_inner())
}

/// Runs a child of class `verified`, then the step under test. An unwind undoes the step before the child.
#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn family(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let child_plan = Plan { item: format!("{} of the child", plan.item), refuse: false };
    let effect = child(cx, verified(child_plan)).await.map_err(|error| Refusal::Child(error.to_string()))?;
    mark(cx, &plan.item).await?;
    read(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    Ok(effect)
}

/// The step under test runs in parallel with another step.
#[saga(version = 1, owner = "support", deadline = "1h")]
pub async fn parallel(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let (slot, _) = join!(cx, { Ok(reserve(cx, &plan.item).await?.into_inner()) }, {
        Ok(charge(cx, &plan.item).await?.into_inner())
    })
    .await?;
    read(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    Ok(slot)
}

/// Returns the child of a run of class `family`, if it has been started.
///
/// # Errors
/// Returns an error if the client fails.
pub async fn child_of(client: &Client, parent: RunId) -> Result<Option<RunId>, ClientError> {
    Ok(client.find::<verified>(&format!("{parent}:0:verified")).await?.map(|child| child.id()))
}

macro_rules! classes {
    ($($saga:ident: $step:literal),* $(,)?) => {
        /// The name of each class's saga, and the name of the step under test in that saga.
        pub const CLASSES: &[(&str, &str)] = &[$((stringify!($saga), $step)),*];

        /// Registers the sagas of all classes.
        pub fn register(builder: EngineBuilder<LedgerClient>) -> EngineBuilder<LedgerClient> {
            builder$(.saga::<$saga>())*
        }

        /// Starts a run of a class.
        ///
        /// # Errors
        /// Returns an error if the class is unknown or the client fails.
        pub async fn start_run(client: &Client, class: &str, plan: Plan) -> Result<RunId, ClientError> {
            let key = plan.item.clone();
            match class {
                $(stringify!($saga) => Ok(client.start($saga(plan)).key(key).await?.id()),)*
                other => Err(ClientError::Journal(format!("unknown class {other}"))),
            }
        }

        /// Cancels a run of a class.
        ///
        /// # Errors
        /// Returns an error if the class is unknown or the client fails.
        pub async fn cancel(client: &Client, class: &str, run: RunId) -> Result<CancelResult, ClientError> {
            match class {
                $(stringify!($saga) => client.run::<$saga>(run).await?.cancel("tester", "no worker is running").await,)*
                other => Err(ClientError::Journal(format!("unknown class {other}"))),
            }
        }
    };
}

classes! {
    keyed: "reserve",
    natural: "mark",
    verified: "charge",
    reviewed: "post",
    numbered: "ticket",
    kept: "archive",
    reading: "read",
    pivot_keyed: "publish",
    pivot_verified: "print",
    delivered: "deliver",
    waiting: "reserve",
    sleeping: "reserve",
    family: "mark",
    parallel: "charge",
}
