//! Replays exported journals against a saga's body in a test. It calls no step, and needs no store or runtime.

use crate::authoring::{SagaType, full_saga_readers};
use crate::encoding::{Encoding, PayloadCodec};
use crate::runtime::body::Body;
use crate::runtime::registry::{definition_of, needs_history};
use crate::storage::codec;
use saga_model::decide::{BodyState, Next, check_open_call, recorded_answer, unread_answer, unread_input};
use saga_model::definition::PartVersions;
use saga_model::definition::notes::SinceCalls;
use saga_model::journal::Run;
use saga_store::ExportedRun;
use std::collections::BTreeSet;
use std::fmt;
use std::marker::PhantomData;

/// Prepares a replay of runs against the saga `S`: `replay::<order>(include_str!("open.jsonl")).run().unwrap()`.
///
/// `journals` is the output of `saga run journal --open`. Runs of other sagas are skipped.
///
/// The replay sends no step, and needs no store. It finds calls that differ from a run's journal, and stored values
/// that the body cannot read in full, such as a field that you have removed. It covers only the progress that was
/// exported, and cannot read blobs.
///
/// It also fails if the body has changed under the same version. If a lock file test accepts that change, add
/// [`Replay::other_revisions`].
pub fn replay<S: SagaType>(journals: &str) -> Replay<'_, S> {
    Replay { journals, encoding: Encoding::default(), allows_revisions: false, saga: PhantomData }
}

/// A builder for a replay, returned by [`replay`].
#[derive(Debug)]
#[must_use = "nothing is replayed until you call `run`"]
pub struct Replay<'a, S> {
    journals: &'a str,
    encoding: Encoding,
    allows_revisions: bool,
    saga: PhantomData<fn() -> S>,
}

/// The runs that do not match the body, each with the first call at which it diverges.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", .misfits.join("\n"))]
#[non_exhaustive]
pub struct ReplayError {
    /// One line per run.
    pub misfits: Vec<String>,
}

/// Uses the `Display` output, because tests show the error through `unwrap`.
impl fmt::Debug for ReplayError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{self}")
    }
}

impl<S: SagaType> Replay<'_, S> {
    /// Sets the codec with which the payloads were stored.
    pub fn codec(self, codec: impl PayloadCodec) -> Self {
        Replay { encoding: self.encoding.with_codec(codec), ..self }
    }

    /// Accepts runs of the saga's own version that have another fingerprint, such as those of a library's last release.
    ///
    /// An export does not tell whether a worker would take them over: a lock file test does. Nor does it have the
    /// versions of a run's parts, so the run passes if any of them explains its journal.
    pub fn other_revisions(self) -> Self {
        Replay { allows_revisions: true, ..self }
    }

    /// Replays each run to the end of its journal, and returns the number of runs.
    ///
    /// # Errors
    /// Fails if a run does not match the body, a line cannot be parsed, or there is no run of this saga.
    pub fn run(self) -> Result<usize, ReplayError> {
        let saga = S::DEFINITION.name;
        let mut count = 0;
        let mut misfits = Vec::new();
        for (number, line) in (1..).zip(self.journals.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            match ExportedRun::from_line(line) {
                Ok(run) if run.row.definition.saga != saga => {}
                Ok(run) => {
                    count += 1;
                    let row = &run.row;
                    if let Err(reason) = self.replay_run(&run) {
                        misfits.push(format!("run {} ({}, v{}): {reason}", row.run, row.key, row.definition.version));
                    }
                }
                Err(reason) => misfits.push(format!("line {number}: {reason}")),
            }
        }
        if count == 0 && misfits.is_empty() {
            misfits.push(format!("there is no run of `{saga}`: export some with `saga run journal --open`"));
        }
        if misfits.is_empty() { Ok(count) } else { Err(ReplayError { misfits }) }
    }

    fn replay_run(&self, exported: &ExportedRun) -> Result<(), String> {
        let run = codec::fold(None, exported.row.run, &exported.journal, &self.encoding)
            .map_err(|broken| broken.to_string())?;
        let run = run.ok_or("its journal is empty")?;
        let continued = S::earlier_versions().into_iter().find(|(old, ..)| old.version == run.version);
        let (known, since) = continued.map_or((definition_of::<S>(), S::SINCE), |(old, _, since)| (old, since));
        let current = since.part_versions();
        let replayed = Self::replay_with(&run, current.clone());
        if known.version != run.version || known.fingerprint() == run.fingerprint {
            return replayed;
        }
        // The run has this version but another fingerprint, so it may have started with older versions of the parts.
        // Try each combination of those before reporting a mismatch.
        let explains = |parts| Self::replay_with(&run, parts).is_ok();
        if replayed.is_err() && !earlier_combinations(current, &S::SINCE).into_iter().any(explains) {
            return replayed;
        }
        if run.version == S::DEFINITION.version && !self.allows_revisions {
            return Err(
                "the body has changed but its version has not, so a worker may refuse to start: raise `version`, \
                        or add `.other_revisions()` if a lock file test accepts the change"
                    .to_owned(),
            );
        }
        Ok(())
    }

    fn replay_with(run: &Run, parts: PartVersions) -> Result<(), String> {
        if let Some(problem) = unread_input(run, definition_of::<S>(), &full_saga_readers::<S>()) {
            return Err(problem);
        }
        let mut body = Body::of::<S>(run.id, run.inputs.clone());
        body.set_part_versions(parts);
        if needs_history(run, S::DEFINITION.version, S::HAS_PARTS) {
            body.set_history(run);
        }
        loop {
            body.poll();
            body.sync_with_journal(run);
            let requests = match &body.state {
                BodyState::Pending(requests) => requests,
                BodyState::Stuck(reason) | BodyState::Incompatible(reason) => return Err(reason.clone()),
                BodyState::Returned(..) | BodyState::Unknown => break,
            };
            match recorded_answer(run, requests) {
                Some(Next::Answer(call, answer)) => {
                    match unread_answer(run, definition_of::<S>(), requests, call, &answer) {
                        Some(problem) => return Err(problem),
                        None => body.answer(call, answer),
                    }
                }
                Some(Next::Diverged(reason)) => return Err(reason),
                _ => {
                    for request in requests.iter() {
                        if let Some(recorded) = run.calls.get(request.call.0 as usize) {
                            check_open_call(run, request, recorded)?;
                        }
                    }
                    break;
                }
            }
        }
        let next = body.next_call();
        if (next.0 as usize) < run.calls.len() {
            return Err(format!("the journal has call {next}, but the body does not reach that call"));
        }
        Ok(())
    }
}

/// Returns one choice of versions below `current` for each other way in which the body's `since` calls can be answered.
fn earlier_combinations(current: PartVersions, body: &SinceCalls) -> Vec<PartVersions> {
    let mut all = vec![current.clone()];
    for (part, highest) in current {
        let others = all.clone();
        for added_in in since_numbers(body, &part, false).into_iter().filter(|number| (2..=highest).contains(number)) {
            let lowered =
                |parts: &PartVersions| parts.clone().into_iter().chain([(part.clone(), added_in - 1)]).collect();
            all.extend(others.iter().map(lowered));
        }
    }
    // The first combination is `current` itself.
    all.split_off(1)
}

/// Returns the numbers that `since` compares with the version of `part`. Unlike the guards of a revision, they include
/// those that only choose a value.
///
/// `is_inside` is whether the nearest versioned part around `body` is `part`.
fn since_numbers(body: &SinceCalls, part: &str, is_inside: bool) -> BTreeSet<u32> {
    if let Some((name, _, body)) = body.versioned {
        return since_numbers(body, part, name == part);
    }
    let mut numbers = BTreeSet::from_iter(body.parts.iter().flat_map(|nested| since_numbers(nested, part, is_inside)));
    if is_inside {
        numbers.extend(body.own.iter().copied());
    }
    numbers
}
