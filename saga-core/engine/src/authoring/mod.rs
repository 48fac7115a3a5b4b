//! The types that steps and saga bodies use: contexts, evidence, calls, waits and branches.
//!
//! A body never talks to a store or an engine. It submits requests, and the driver that polls it answers them.

mod after_undo;
mod arity;
mod attempt_view;
mod await_point;
pub mod barrier;
mod call;
mod compound;
mod context;
mod definition;
mod environment;
mod evidence;
mod extras;
mod findings;
pub mod generated;
mod identity;
mod inputs;
mod join;
mod label;
mod long_steps;
mod params;
mod part;
mod part_call;
mod plain_failure;
mod probes;
mod race;
pub mod reporter;
pub mod requests;
mod returned_error;
mod saga_inputs;
mod saga_type;
mod signals;
mod signature;
pub mod sqlstate;
pub mod step;
pub mod step_table;
#[cfg(feature = "testing")]
pub mod test_hooks;
pub mod transaction;
pub mod waits;
mod wrapper;

pub use after_undo::{AfterUndo, AnyStart, UndoReason, undo_error};
pub use attempt_view::{AttemptView, KeyedWrite, RequestLog, SharedLog};
pub use await_point::{NotAStep, Site, SiteOn, fallback};
#[doc(hidden)]
pub use await_point::{
    answer_request, child, continue_as_new, new_uuid, now, publish_state, request, signal, since, sleep, sleep_until,
    start_detached, undo,
};
pub use call::{Call, Duplicate, OrDuplicate};
pub use compound::Compound;
pub use context::{AttemptCx, CheckContext, Fence, StepCx, StepOutput, UndoContext, UndoCx, UndoOutput};
pub(crate) use context::{CancelFlag, EnvironmentOf};
pub use definition::{Machine, More, Order, Reading, Steps, StepsOn, nodes};
pub use environment::{FindsEnvironment, NoEnvironment, ProvidedEnvironment, Provides};
pub use evidence::Done;
pub use extras::{AmountOf, CheckpointType, Exclusive, Extras, KeyOf, Once, WholeNumber, limit_key};
pub use findings::{Findings, LaggingSearch, PaymentState, SeenPayment};
pub use identity::{Identity, NameClash};
pub use inputs::{Input, InputReader, InputWriter};
pub use join::{All, Branch, Branches, Given, Join};
pub use label::{Label, Labelled, Labels, Ordered};
pub use params::{consumed, items, lent, needed, owned, text};
pub use part::{Part, WithParts, definition_of_part};
pub use plain_failure::{Classify, PlainFailure, Unstored};
pub use race::Race;
pub use requests::{Answers, AskedOf, Reply, Request, Shows, answer_request, publish_state, request};
pub(crate) use saga_inputs::{full_saga_readers, saga_reader};
pub use saga_type::{
    Awaits, Begun, Body, BodyFuture, MachineOf, RunsOn, SagaType, SentTo, SignalShape, Start, continued,
};
pub(crate) use saga_type::{can_begin, check_sent_to, check_signal_type, identity_of, shapes};
pub use signals::{Matching, Signal, SignalForm, compared};
pub use step::{Attempt, Step, StoreFailure};
pub use step_table::StepTable;
pub use waits::{
    SignalWait, child, continue_as_new, new_uuid, now, signal, since, sleep, sleep_until, start_detached, undo,
};

pub use saga_model::exchange::{
    CheckResult, DecodeError, EncodeError, Failure, FailureReport, Saga, StepError, StepErrorRecord, Unanswered,
};
