//! Thin wrappers around the internal crates, shared by the fuzz targets.

use saga_engine::encoding::Encoding;
use saga_engine::storage::codec;
use saga_model::decide::{self, BodyState, Item, Next, Situation, walk};
use saga_model::definition::{Checked, Definition, NodeKind};
use saga_model::exchange::{Limit, Request, RequestKind, SignalReader, WrittenInputs};
use saga_model::journal::{Broken, Entry, Phase, Run};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::{NewEntry, StoredEntry};
use std::time::Duration;
use uuid::Uuid;

pub(crate) use saga_model::decide::walk::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, Walk, consistent, world};

pub(crate) const DEADLINE: usize = saga_model::definition::DEADLINE;

pub(crate) fn may_undo_too_late(definition: &Definition, kind: &NodeKind) -> bool {
    definition.may_undo_too_late(kind)
}

pub(crate) fn compile_error(checked: &Checked, index: usize, source_text: &str) -> String {
    checked.words(index, source_text)
}

pub(crate) fn encode(entry: &Entry, run: &Run) -> Result<NewEntry, String> {
    codec::encode(&mut entry.clone(), Some(run), &Encoding::default())
}

pub(crate) fn decode(stored: &StoredEntry) -> Result<Entry, Broken> {
    codec::decode(stored, &Encoding::default())
}

pub(crate) fn fold(run: Option<Run>, id: RunId, page: &[StoredEntry]) -> Result<Option<Run>, Broken> {
    codec::fold(run, id, page, &Encoding::default())
}

/// Returns the entries that the decision function wants to write, if any. Panics if the decision is unsound.
pub(crate) fn ask(
    run: &Run,
    definition: &Definition,
    body: &Body,
    inbox: &[Item],
    under_way: &[CallNumber],
    now: Timestamp,
) -> Option<Vec<Entry>> {
    let (body, fresh, permits) = (&body.0, Uuid::nil(), decide::Permits::default());
    match walk::ask(&Situation {
        types: Default::default(),
        keeps: &[],
        run,
        definition,
        body,
        inbox,
        arrived: &[],
        bindings: &Default::default(),
        reports: &decide::ChildReports::among(inbox),
        now,
        under_way,
        previous_lease_end: None,
        fresh,
        store_id: None,
        recovery: None,
        server_change: None,
        worker: "w",
        permits,
        retries: &decide::RetryDefaults::BUILT_IN,
    }) {
        Next::Write(entries) => Some(entries),
        _ => None,
    }
}

pub(crate) fn to_perform(entry: &Entry) -> Option<(CallNumber, Phase)> {
    decide::to_perform(entry).map(|perform| (perform.call, perform.phase))
}

/// The state of a saga's body.
pub(crate) struct Body(BodyState);

impl Body {
    pub(crate) const UNKNOWN: Body = Body(BodyState::Unknown);

    pub(crate) fn asks(requests: impl Iterator<Item = (CallNumber, BodyRequest)>) -> Body {
        Body(BodyState::Pending(
            requests.map(|(call, BodyRequest(kind))| Request { call, kind, position: None }).collect(),
        ))
    }

    pub(crate) fn returned(result: Result<Payload, (Payload, String)>) -> Body {
        Body(BodyState::Returned(result, CallNumber(u32::MAX)))
    }

    pub(crate) fn stuck(reason: String) -> Body {
        Body(BodyState::Stuck(reason))
    }

    pub(crate) fn unfit(reason: String) -> Body {
        Body(BodyState::Incompatible(reason))
    }
}

/// One request of a saga's body.
pub(crate) struct BodyRequest(RequestKind);

impl BodyRequest {
    pub(crate) const NOW: BodyRequest = BodyRequest(RequestKind::Now);
    pub(crate) const UUID: BodyRequest = BodyRequest(RequestKind::Uuid);

    pub(crate) fn sleep(length: Duration) -> BodyRequest {
        BodyRequest(RequestKind::Sleep { limit: Limit::After(length) })
    }

    pub(crate) fn signal(name: &'static str, within: Option<Duration>) -> BodyRequest {
        BodyRequest(RequestKind::Signal {
            name,
            matching: None,
            limit: within.map(Limit::After),
            reads: SignalReader::ANY,
        })
    }

    pub(crate) fn step(
        name: &'static str,
        payload: Payload,
        needs: Vec<CallNumber>,
        consumes: Vec<CallNumber>,
    ) -> BodyRequest {
        BodyRequest(RequestKind::Step { name, inputs: WrittenInputs { payload, needs, consumes, callee: None } })
    }
}
