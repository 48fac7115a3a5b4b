//! Drives a body with the engine's decision function, in virtual time. Stubs take the place of steps and children.

use super::inputs::{RawInput, Reply, describe, split};
use crate::duration_text;
use saga_engine::runtime::body::Body;
use saga_model::contract::{Class, Keep, StepContract};
use saga_model::decide::{
    self, AttemptStart, BodyState, Command, Item, JOURNAL_LIMIT, Next, Outcome, Permits, RetryDefaults, Situation,
    to_perform,
};
use saga_model::definition::Definition;
use saga_model::exchange::FailureReport;
use saga_model::journal::{CallState, ChildReport, Entry, Look, Phase, Run, StepState, WaitKind};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// The most decisions of one turn. The journal limit stops forward work long before, so this only prevents a hang.
const MAX_DECISIONS: u64 = JOURNAL_LIMIT * 100;

pub(super) type Respond<'a> = Box<dyn FnMut(&[RawInput]) -> Result<Reply, String> + 'a>;

pub(super) struct Stub<'a> {
    pub(super) name: &'static str,
    pub(super) phase: Phase,
    pub(super) respond: Respond<'a>,
    pub(super) delay: Duration,
    pub(super) is_used: bool,
}

/// One line of the test's list of calls.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) text: String,
    /// The call and its inputs, if the line is a step, a child, a detached start or a next turn.
    pub(super) call: Option<(String, Vec<RawInput>)>,
}

/// Everything that a test can inspect besides the outcome.
#[derive(Debug, Default)]
pub(super) struct Record {
    pub(super) lines: Vec<Line>,
    pub(super) undone: Vec<String>,
    /// The sagas that would start as independent runs.
    started: Vec<String>,
    pub(super) shown: Vec<Payload>,
    /// The answers to requests, each with the name of its request.
    pub(super) answers: Vec<(String, Payload)>,
}

enum Event {
    Message(Command),
    AttemptEnd { start: AttemptStart, started: Timestamp, outcome: Outcome },
}

/// The state that lasts for all turns.
pub(super) struct Driver<'a> {
    definition: &'static Definition,
    keeps: &'static [Keep],
    build: fn(RunId, Payload) -> Body,
    stubs: Vec<Stub<'a>>,
    retries: RetryDefaults,
    pub(super) now: Timestamp,
    /// The future events, in the order in which they were scheduled.
    events: Vec<(Timestamp, Event)>,
    inbox: Vec<Item>,
    arrived: Vec<Timestamp>,
    last_item: u64,
    last_id: u128,
    pub(super) record: Record,
}

/// The state of one run.
struct Turn {
    run: Run,
    body: Body,
    /// The attempts that are journaled but not sent. As in the engine, they are sent when nothing else can be decided.
    due: Vec<AttemptStart>,
    /// The index in `Record::lines` of each step's line.
    lines: Vec<(CallNumber, usize)>,
    /// The name of the signal that each wait has received.
    received: Vec<(CallNumber, String)>,
    next_inputs: Option<Payload>,
}

impl<'a> Driver<'a> {
    pub(super) fn new(
        definition: &'static Definition,
        keeps: &'static [Keep],
        build: fn(RunId, Payload) -> Body,
        stubs: Vec<Stub<'a>>,
        messages: Vec<(Duration, Command)>,
        now: Timestamp,
        retries: RetryDefaults,
    ) -> Driver<'a> {
        let events = messages.into_iter().map(|(delay, command)| (now.plus(delay), Event::Message(command))).collect();
        let (inbox, arrived, record) = Default::default();
        Driver {
            definition,
            keeps,
            build,
            stubs,
            retries,
            now,
            events,
            inbox,
            arrived,
            last_item: 0,
            last_id: 0,
            record,
        }
    }

    /// Runs one turn until it ends or opens a review. Returns its run, and the inputs of the next turn if there is one.
    pub(super) fn run_turn(&mut self, version: u32, inputs: Payload) -> Result<(Run, Option<Payload>), String> {
        let started = Entry::Started {
            saga: self.definition.name.to_owned(),
            version,
            fingerprint: self.definition.fingerprint(),
            tenant: String::new(),
            inputs: inputs.clone(),
            deadline: self.definition.deadline,
            parent: None,
        };
        let run = Run::begin(RunId::fresh(), &started, self.now).map_err(|error| error.to_string())?;
        let body = (self.build)(run.id, inputs);
        body.set_history(&run);
        let (due, lines, received) = Default::default();
        let mut turn = Turn { run, body, due, lines, received, next_inputs: None };
        self.deliver(&mut turn)?;
        for _ in 0..MAX_DECISIONS {
            match self.decide(&turn) {
                Next::Write(entries) => entries.iter().try_for_each(|entry| self.write(&mut turn, entry))?,
                Next::Poll => {
                    turn.body.poll();
                }
                Next::Answer(call, answer) => {
                    turn.body.answer(call, answer);
                    turn.body.poll();
                }
                Next::Suspend { .. } if turn.run.open_review().is_some() => return Ok((turn.run, None)),
                Next::Suspend { until } | Next::Blocked { until, .. } => self.wait(&mut turn, until)?,
                Next::Diverged(reason) => return Err(reason),
                Next::Ended => return Ok((turn.run, turn.next_inputs)),
            }
            if let BodyState::Stuck(reason) = &turn.body.state {
                return Err(reason.clone());
            }
        }
        Err("the body does not end".to_owned())
    }

    fn decide(&self, turn: &Turn) -> Next {
        // This driver never loses an attempt, so every unfinished one is in flight.
        let mut under_way: Vec<_> = turn.run.running().map(|(call, _)| call).collect();
        under_way.sort_unstable();
        decide::next(&Situation {
            types: Default::default(),
            run: &turn.run,
            definition: self.definition,
            keeps: self.keeps,
            body: &turn.body.state,
            inbox: &self.inbox,
            arrived: &self.arrived,
            reports: &decide::ChildReports::among(&self.inbox),
            now: self.now,
            previous_lease_end: None,
            under_way: &under_way,
            fresh: Uuid::from_u128(self.last_id + 1),
            worker: "test",
            permits: Permits::default(),
            retries: &self.retries,
        })
    }

    /// Sends the due attempts, and advances the time to `until` or to the next event.
    fn wait(&mut self, turn: &mut Turn, until: Option<Timestamp>) -> Result<(), String> {
        for start in std::mem::take(&mut turn.due) {
            self.send(&turn.run, start)?;
        }
        let next = self.events.iter().map(|(at, _)| *at).chain(until).min();
        self.now = self.now.max(next.ok_or_else(|| endless_wait(&turn.run))?);
        self.deliver(turn)
    }

    fn deliver(&mut self, turn: &mut Turn) -> Result<(), String> {
        let now = self.now;
        for (_, event) in self.events.extract_if(.., |(at, _)| *at <= now).collect::<Vec<_>>() {
            match event {
                Event::Message(command) => self.post(command),
                Event::AttemptEnd { start, started, outcome } => self.end_attempt(turn, start, started, outcome)?,
            }
        }
        Ok(())
    }

    fn post(&mut self, command: Command) {
        self.last_item += 1;
        self.inbox.push(Item { number: self.last_item, command });
        self.arrived.push(self.now);
    }

    fn contract(&self, run: &Run, call: CallNumber) -> Result<&'static StepContract, String> {
        let contract = run.step(call).and_then(|step| self.definition.step(&step.step));
        contract.ok_or_else(|| format!("call {call} is not a step"))
    }

    fn send(&mut self, run: &Run, start: AttemptStart) -> Result<(), String> {
        let timeout = self.contract(run, start.call)?.timeout;
        let (outcome, delay) = match start.phase {
            Phase::Undo => (Outcome::Undone, Duration::ZERO),
            phase => match self.call_stub(run, start.call, phase)? {
                (Reply::Step(_), delay) if delay > timeout => {
                    let message = format!("no answer within {timeout:?}");
                    (Outcome::Failed(FailureReport::internal(Class::Unknown, "timed_out", message), None), timeout)
                }
                (Reply::Step(outcome), delay) => (outcome, delay),
                (Reply::Child(_), _) => return Err("a step has the stub of a saga with the same name".to_owned()),
            },
        };
        self.events.push((self.now.plus(delay), Event::AttemptEnd { start, started: self.now, outcome }));
        Ok(())
    }

    fn call_stub(&mut self, run: &Run, call: CallNumber, phase: Phase) -> Result<(Reply, Duration), String> {
        let (name, inputs) = inputs_of(run, call)?;
        let Some(stub) = self.stubs.iter_mut().find(|stub| stub.name == name && stub.phase == phase) else {
            let call = describe(name, &inputs);
            return Err(match phase {
                Phase::Check => {
                    format!("the outcome of {call} is unknown, and its check has no stub: add `.check({name}, ..)`")
                }
                _ => format!("the body calls {call}, which has no stub: add `.stub({name}, ..)`"),
            });
        };
        stub.is_used = true;
        let reply = (stub.respond)(&inputs).map_err(|error| format!("the stub of `{name}` cannot be used: {error}"))?;
        Ok((reply, stub.delay))
    }

    fn end_attempt(
        &mut self,
        turn: &mut Turn,
        start: AttemptStart,
        started: Timestamp,
        outcome: Outcome,
    ) -> Result<(), String> {
        let contract = &self.retries.apply(self.contract(&turn.run, start.call)?);
        let entries = decide::outcome(&turn.run, contract, start.call, start.phase, outcome, started, 0.0);
        entries.iter().try_for_each(|entry| self.write(turn, entry))
    }

    fn write(&mut self, turn: &mut Turn, entry: &Entry) -> Result<(), String> {
        turn.run.apply(entry, self.now).map_err(|error| error.to_string())?;
        self.log(turn, entry)?;
        if let Some(index) = self.inbox.iter().position(|item| Some(item.number) == entry.inbox_item()) {
            self.inbox.remove(index);
            self.arrived.remove(index);
        }
        turn.due.extend(to_perform(entry));
        match entry {
            Entry::StepIntended { call, child: Some(_), .. } => {
                self.last_id += 1;
                let (Reply::Child(report), delay) = self.call_stub(&turn.run, *call, Phase::Forward)? else {
                    return Err("a child has the stub of a step with the same name".to_owned());
                };
                self.events
                    .push((self.now.plus(delay), Event::Message(Command::ChildReported { call: *call, report })));
            }
            Entry::ChildRecalled { call } => {
                self.events.retain(|(_, event)| {
                    !matches!(event, Event::Message(Command::ChildReported { call: child, .. }) if child == call)
                });
                let report = ChildReport::Cancelled { why: "its parent recalled it".to_owned() };
                self.post(Command::ChildReported { call: *call, report });
            }
            Entry::BranchesLost { lost, .. } => self.withdraw(turn, lost)?,
            Entry::ValueDrawn { .. } | Entry::Detached { .. } => self.last_id += 1,
            Entry::BeganAgain { inputs, .. } => turn.next_inputs = Some(inputs.clone()),
            _ => {}
        }
        Ok(())
    }

    /// Drops the unsent attempts of the branches that have lost, as the engine does.
    fn withdraw(&mut self, turn: &mut Turn, lost: &[CallNumber]) -> Result<(), String> {
        let is_lost = |start: &mut AttemptStart| start.phase == Phase::Forward && lost.contains(&start.call);
        for start in turn.due.extract_if(.., is_lost).collect::<Vec<_>>() {
            if start.attempt == 1
                && let Some(&(_, index)) = turn.lines.iter().find(|(call, _)| *call == start.call)
            {
                self.record.lines.remove(index);
                turn.lines.iter_mut().filter(|(_, later)| *later > index).for_each(|(_, later)| *later -= 1);
            }
            let report = FailureReport::internal(Class::Transient, "not_sent", "another branch was first");
            self.end_attempt(turn, start, self.now, Outcome::Deferred(report, None, Duration::ZERO))?;
        }
        Ok(())
    }

    /// Adds to the record what the entry means for the test.
    fn log(&mut self, turn: &mut Turn, entry: &Entry) -> Result<(), String> {
        let (run, record) = (&turn.run, &mut self.record);
        match entry {
            Entry::StepIntended { call, child, .. } => {
                let (name, inputs) = inputs_of(run, *call)?;
                turn.lines.push((*call, record.lines.len()));
                record.add_call(if child.is_some() { "child " } else { "" }, name, inputs);
            }
            Entry::Detached { saga, inputs, .. } => record.add_start("start_detached ", run, saga, inputs)?,
            Entry::BeganAgain { inputs, .. } => record.add_start("again ", run, &run.saga, inputs)?,
            Entry::AttemptStarted { call, phase: Phase::Check, attempt: 1, .. } => {
                let (name, inputs) = inputs_of(run, *call)?;
                record.add(format!("check {}", describe(name, &inputs)));
            }
            Entry::AttemptStarted { call, phase: Phase::Undo, .. } | Entry::ChildRecalled { call } => {
                let (name, inputs) = inputs_of(run, *call)?;
                record.add(format!("undo {}", describe(name, &inputs)));
                let is_absent = |step: &StepState| step.output().is_none() && step.check.look == Some(Look::NotApplied);
                if !run.step(*call).is_some_and(is_absent) {
                    record.undone.push(name.to_owned());
                }
            }
            Entry::SignalReceived { call, signal, .. } => {
                if let Some((name, _)) = self.inbox.iter().find(|item| item.number == *signal).and_then(Item::signal) {
                    record.add(format!("signal {name}"));
                    turn.received.push((*call, name.to_owned()));
                }
            }
            Entry::WaitElapsed { call } => match run.calls.get(call.0 as usize) {
                Some(CallState::Wait(wait)) => record.add(match &wait.kind {
                    WaitKind::Signal { name, .. } => format!("timeout {name}"),
                    WaitKind::Sleep { length } => format!("sleep {}", duration_text(*length)),
                }),
                _ => return Err(format!("call {call} is not a wait")),
            },
            Entry::StateShown { state, .. } => record.shown.push(state.clone()),
            Entry::RequestAnswered { request, answer, .. } => {
                let name = turn.received.iter().find(|(call, _)| call == request).map(|(_, name)| name.clone());
                record.answers.extend(name.map(|name| (name, answer.clone())));
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns a message for each stub and each signal or cancel that the run did not use.
    pub(super) fn unused(&self) -> Vec<String> {
        let stubs = self.stubs.iter().filter(|stub| !stub.is_used).map(|stub| self.explain_unused(stub));
        let late = self.events.iter().filter_map(|(_, event)| match event {
            Event::Message(command) => Some(command),
            Event::AttemptEnd { .. } => None,
        });
        let messages = self.inbox.iter().map(|item| &item.command).chain(late).filter_map(|command| match command {
            Command::Signal { name, .. } => Some(format!("the signal `{name}` was never received")),
            Command::Cancel { .. } => Some("the run stopped before the cancel arrived".to_owned()),
            _ => None,
        });
        stubs.chain(messages).collect()
    }

    fn explain_unused(&self, &Stub { name, phase, .. }: &Stub<'_>) -> String {
        let step = self.definition.step(name);
        match phase {
            Phase::Check if step.is_none_or(|step| step.verification.is_some()) => {
                format!("the check of `{name}` has a stub, but was never called")
            }
            Phase::Check => format!("`{name}` has no check: it does not declare `verifiable`"),
            _ if self.record.started.iter().any(|saga| saga == name) => {
                format!("`{name}` has a stub, but only a child needs one: this saga starts as an independent run")
            }
            _ => format!("`{name}` has a stub, but was never called"),
        }
    }
}

impl Record {
    fn add(&mut self, text: String) {
        self.lines.push(Line { text, call: None });
    }

    fn add_call(&mut self, prefix: &str, name: &str, inputs: Vec<RawInput>) {
        let text = format!("{prefix}{}", describe(name, &inputs));
        self.lines.push(Line { text, call: Some((name.to_owned(), inputs)) });
    }

    pub(super) fn add_start(&mut self, prefix: &str, run: &Run, saga: &str, inputs: &Payload) -> Result<(), String> {
        self.started.push(saga.to_owned());
        self.add_call(prefix, saga, split(run.id, inputs, &[])?);
        Ok(())
    }
}

/// Returns the name and the inputs of a step or a child.
fn inputs_of(run: &Run, call: CallNumber) -> Result<(&str, Vec<RawInput>), String> {
    let step = run.step(call).ok_or_else(|| format!("call {call} is not a step"))?;
    let output = |call: &CallNumber| Some((*call, run.step(*call)?.output()?));
    let evidence: Vec<_> = step.needs.iter().chain(&step.consumes).filter_map(output).collect();
    Ok((&step.step, split(run.id, &step.inputs, &evidence)?))
}

fn endless_wait(run: &Run) -> String {
    let names = run.open_waits().filter_map(|(_, wait)| match &wait.kind {
        WaitKind::Signal { name, .. } => Some(format!("`{name}`")),
        WaitKind::Sleep { .. } => None,
    });
    let names = names.collect::<Vec<_>>().join(" and ");
    format!("the body waits forever for {names}: add `.signal(..)`, `.request(..)` or `.cancel()`")
}
