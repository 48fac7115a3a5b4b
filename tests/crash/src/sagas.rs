//! One saga for every class of step: the step under test, then a look, so that its record is not yet the run's end.
#![allow(missing_docs, reason = "a saga's name and its body say all there is")]

use crate::ledger_client::{LedgerClient, LedgerError};
use crate::steps::{archive, charge, deliver, glance, mark, post, print, publish, reserve, ticket};
use saga_core::time::{millis, seconds};
use saga_core::{
    CancelAnswer, Client, ClientError, EngineBuilder, RunId, Saga, Signal, StepError, child, join, saga, signal, sleep,
};
use serde::{Deserialize, Serialize};

/// What a run is to do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// Of what; unique in a ledger.
    pub item: String,
    /// Whether the body refuses after its steps, so that they are undone.
    pub refuse: bool,
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error("refused, as planned")]
    Planned,
    #[error("nobody said go")]
    Expired,
    #[error(transparent)]
    Step(#[from] StepError<LedgerError>),
    #[error("the child: {0}")]
    Child(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Signal)]
pub struct Go;

/// Sagas that call one step, look, and refuse if their plan says so.
macro_rules! step_then_look {
    ($($saga:ident: $step:ident),*) => {$(
        #[saga(version = 1, owner = "desk", deadline = "1h")]
        pub async fn $saga(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
            let made = $step(cx, &plan.item).await?;
            glance(cx, &plan.item).await?;
            if plan.refuse {
                return Err(Refusal::Planned);
            }
            Ok(made.into_inner())
        }
    )*};
}

step_then_look! {
    keyed: reserve, natural: mark, verified: charge, reviewed: post, numbered: ticket, kept: archive, reading: reserve
}

#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn pivot_keyed(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    let made = publish(cx, slot).await?;
    deliver(cx, &plan.item).await?;
    Ok(made.into_inner())
}

#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn pivot_verified(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    let made = print(cx, slot).await?;
    deliver(cx, &plan.item).await?;
    Ok(made.into_inner())
}

/// The step under test comes after the pivot.
#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn delivered(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    publish(cx, slot).await?;
    Ok(deliver(cx, &plan.item).await?.into_inner())
}

#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn waiting(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    match signal::<Go>(cx).within(seconds(2)).await {
        Some(Go) => {}
        None => return Err(Refusal::Expired),
    }
    glance(cx, &plan.item).await?;
    Ok(slot.into_inner())
}

/// Rests for less than a second, so that its worker keeps the lease meanwhile.
#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn sleeping(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let slot = reserve(cx, &plan.item).await?;
    sleep(cx, millis(150)).await;
    glance(cx, &plan.item).await?;
    Ok(slot.into_inner())
}

/// The step under test comes after a child of class `verified`, and is undone before it.
#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn family(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let own = Plan { item: format!("{} of the child", plan.item), refuse: false };
    let made = child(cx, verified(own)).await.map_err(|error| Refusal::Child(error.to_string()))?;
    mark(cx, &plan.item).await?;
    glance(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    Ok(made)
}

/// The step under test goes on beside another one.
#[saga(version = 1, owner = "desk", deadline = "1h")]
pub async fn beside(cx: &mut Saga, plan: Plan) -> Result<u64, Refusal> {
    let (slot, _) = join!(cx, { Ok(reserve(cx, &plan.item).await?.into_inner()) }, {
        Ok(charge(cx, &plan.item).await?.into_inner())
    })
    .await?;
    glance(cx, &plan.item).await?;
    if plan.refuse {
        return Err(Refusal::Planned);
    }
    Ok(slot)
}

/// The run of the child that a run of class `family` began, if it has begun it.
///
/// # Errors
/// Those of the client.
pub async fn child_of(client: &Client, parent: RunId) -> Result<Option<RunId>, ClientError> {
    Ok(client.find::<verified>(&format!("{parent}:0:verified")).await?.map(|child| child.run()))
}

macro_rules! classes {
    ($($saga:ident: $step:literal),* $(,)?) => {
        /// The classes: saga, and the step under test.
        pub const CLASSES: &[(&str, &str)] = &[$((stringify!($saga), $step)),*];

        /// Registers all of them.
        pub fn register(builder: EngineBuilder<LedgerClient>) -> EngineBuilder<LedgerClient> {
            builder$(.saga::<$saga>())*
        }

        /// Starts a run of a class.
        ///
        /// # Errors
        /// Those of the client; also if there is no such class.
        pub async fn begin(client: &Client, class: &str, plan: Plan) -> Result<RunId, ClientError> {
            let key = plan.item.clone();
            match class {
                $(stringify!($saga) => Ok(client.start($saga(plan)).key(key).await?.run()),)*
                other => Err(ClientError::Journal(format!("there is no class {other}"))),
            }
        }

        /// Cancels a run of a class.
        ///
        /// # Errors
        /// Those of the client; also if there is no such class.
        pub async fn cancel(client: &Client, class: &str, run: RunId) -> Result<CancelAnswer, ClientError> {
            match class {
                $(stringify!($saga) => client.run::<$saga>(run).await?.cancel("tester", "while no worker lived").await,)*
                other => Err(ClientError::Journal(format!("there is no class {other}"))),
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
    reading: "glance",
    pivot_keyed: "publish",
    pivot_verified: "print",
    delivered: "deliver",
    waiting: "reserve",
    sleeping: "reserve",
    family: "mark",
    beside: "charge",
}
