//! What a user's code touches: steps, evidence, calls, waits, and the type of a whole saga.
//!
//! Decides what may be written in a step and in a body, and turns it into requests. Knows contracts and payloads; knows no
//! store and no engine: a body only asks, and whoever drives it answers.

mod after_undo;
mod await_point;
mod by_number;
mod call;
mod compound;
mod context;
mod environment;
mod evidence;
mod extras;
pub mod generated;
mod inputs;
mod join;
mod kind;
mod label;
mod machine;
mod message;
mod params;
mod part;
mod plain;
mod race;
pub mod step;
pub mod table;
pub mod told;
pub mod transaction;
pub mod waits;

pub use after_undo::{AfterUndo, AnyStart, UndoReason};
pub use await_point::{NotAStep, Site, SiteOn, fallback};
#[doc(hidden)]
pub use await_point::{
    again, answer_request, child, new_uuid, now, request, show_state, signal, since, sleep, sleep_until,
    start_detached, undo,
};
pub(crate) use by_number::{by_number_of_inputs, offer};
pub use call::Call;
pub use compound::Compound;
pub use context::AttemptCx;
pub(crate) use context::{Cancelled, EnvironmentOf, Home};
pub use context::{CheckContext, Fence, Made, StepCx, UndoContext, UndoCx, UndoOutput};
pub use environment::{FindsEnvironment, NoEnvironment, ProvidedEnvironment, Provides};
pub use evidence::Done;
pub use extras::{Alone, Extras, WholeNumber, Worth};
pub use inputs::{Input, InputReader, InputWriter};
pub use join::{All, Branch, Branches, Given, Join};
pub(crate) use kind::check_sent_to;
pub use kind::{Awaits, Begun, Body, BodyFuture, RunsOn, SagaType, SentTo, SignalShape, Start, continued};
pub(crate) use kind::{can_begin, shapes};
pub use label::{Label, Labelled, Labels, Ordered};
pub use machine::{Machine, More, Order, Reading, Steps, StepsOn, nodes};
pub use message::{Matching, Signal, SignalForm, compared};
pub use params::{consumed, items, lent, needed, owned, text};
pub use part::{Part, WithParts};
pub use plain::PlainFailure;
pub use race::Race;
pub use step::StoreFailure;
pub(crate) use step::{Act, Acted, Acting, Answered};
pub use step::{Attempt, Step};
pub use table::StepTable;
pub use told::{Answers, AskedOf, Reply, Request, Shows, answer_request, request, show_state};
pub use waits::{SignalWait, again, child, new_uuid, now, signal, since, sleep, sleep_until, start_detached, undo};

pub use saga_model::exchange::{
    DecodeError, EncodeError, Failure, FailureReport, Found, Saga, StepError, StepErrorRecord, Unanswered,
};
