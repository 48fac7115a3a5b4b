//! Gives the fuzz targets in `fuzz/` the private items that they test. Decides nothing, and is no part of the public API.
//!
//! Private types stay private: each item here only wraps one, or passes a call on.

use crate::decide::{self, BodyState, Item, Next, Situation, walk};
use crate::definition::{Checked, Definition, NodeKind};
use crate::engine::codec;
use crate::engine::seal::Seal;
use crate::exchange::{Limit, Reads, Request, RequestKind, WrittenInputs};
use crate::journal::{Broken, Entry, Phase, Run};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use crate::store::{NewEntry, StoredEntry};
use std::time::Duration;
use uuid::Uuid;

pub use crate::decide::walk::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, Walk, consistent, world};

pub const DEADLINE: usize = crate::definition::DEADLINE;

pub fn may_undo_too_late(definition: &Definition, kind: &NodeKind) -> bool {
    definition.may_undo_too_late(kind)
}

pub fn compile_error(checked: &Checked, index: usize, words: &str) -> String {
    checked.words(index, words)
}

pub fn encode(entry: &Entry, run: &Run) -> Result<NewEntry, String> {
    codec::encode(&mut entry.clone(), Some(run), &Seal::default())
}

pub fn decode(stored: &StoredEntry) -> Result<Entry, Broken> {
    codec::decode(stored, &Seal::default())
}

pub fn fold(run: Option<Run>, id: RunId, page: &[StoredEntry]) -> Result<Option<Run>, Broken> {
    codec::fold(run, id, page, &Seal::default())
}

/// The entries that the core decides to write, if it does. Panics if the decision is not sound.
pub fn ask(
    run: &Run,
    definition: &Definition,
    body: &Body,
    inbox: &[Item],
    under_way: &[CallNumber],
    now: Timestamp,
) -> Option<Vec<Entry>> {
    let (body, fresh, permits) = (&body.0, Uuid::nil(), decide::Permits::default());
    match walk::ask(&Situation {
        run,
        definition,
        body,
        inbox,
        arrived: &[],
        now,
        under_way,
        fresh,
        worker: "w",
        permits,
    }) {
        Next::Write(entries) => Some(entries),
        _ => None,
    }
}

pub fn to_perform(entry: &Entry) -> Option<(CallNumber, Phase)> {
    decide::to_perform(entry).map(|perform| (perform.call, perform.phase))
}

/// The state of a saga's body.
pub struct Body(BodyState);

impl Body {
    pub const UNKNOWN: Body = Body(BodyState::Unknown);

    pub fn asks(requests: impl Iterator<Item = (CallNumber, BodyRequest)>) -> Body {
        Body(BodyState::Asks(requests.map(|(call, BodyRequest(kind))| Request { call, kind }).collect()))
    }

    pub fn returned(result: Result<Payload, (Payload, String)>) -> Body {
        Body(BodyState::Returned(result, CallNumber(u32::MAX)))
    }

    pub fn stuck(why: String) -> Body {
        Body(BodyState::Stuck(why))
    }

    pub fn unfit(why: String) -> Body {
        Body(BodyState::Unfit(why))
    }
}

/// One request of a saga's body.
pub struct BodyRequest(RequestKind);

impl BodyRequest {
    pub const NOW: BodyRequest = BodyRequest(RequestKind::Now);
    pub const UUID: BodyRequest = BodyRequest(RequestKind::Uuid);

    pub fn sleep(length: Duration) -> BodyRequest {
        BodyRequest(RequestKind::Sleep { limit: Limit::After(length) })
    }

    pub fn signal(name: &'static str, within: Option<Duration>) -> BodyRequest {
        BodyRequest(RequestKind::Signal {
            name,
            matching: None,
            limit: within.map(Limit::After),
            reads: Reads(|_| Ok(None)),
        })
    }

    pub fn step(
        name: &'static str,
        payload: Payload,
        needs: Vec<CallNumber>,
        consumes: Vec<CallNumber>,
    ) -> BodyRequest {
        BodyRequest(RequestKind::Step { name, inputs: WrittenInputs { payload, needs, consumes } })
    }
}
