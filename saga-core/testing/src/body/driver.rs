//! Drives a body with the engine's decision function, in virtual time. Stubs take the place of steps and children.
//!
//! A stubbed part appears in the journal as a sleep of the stub's delay. When that sleep ends, the driver calls the
//! stub. The steps that the stub claims to have completed are *made up*: they are journaled, but never sent.

use super::duplicates::{self, Duplicates};
use super::inputs::{NOT_A_CALL, RawInput, Reply, Respond, describe, split};
use super::part::{MadeUp, StubbedPart};
use super::real_steps::RealSteps;
use super::record::Record;
use super::target::Target;
use crate::duration_text;
use saga_engine::runtime::body::Body;
use saga_model::contract::{Class, Keep, StepContract};
use saga_model::decide::{
    self, AttemptStart, AuthoredOutcome, BodyState, Command, Item, JOURNAL_LIMIT, Next, Outcome, Permits,
    RetryDefaults, Situation, once, to_perform,
};
use saga_model::definition::{Definition, PartVersions};
use saga_model::exchange::{Code, PartStubs, RequestKind};
use saga_model::journal::{By, CallState, ChildReport, Entry, Look, Phase, Run, RunPhase, StepState, WaitKind};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use std::any::TypeId;
use std::rc::Rc;
use std::time::Duration;
use uuid::Uuid;

/// The most decisions of one turn. The journal limit stops forward work long before, so this only prevents a hang.
const MAX_DECISIONS: u64 = JOURNAL_LIMIT * 100;

pub(super) struct Stub<'a> {
    pub(super) target: Target,
    pub(super) phase: Phase,
    pub(super) respond: Respond<'a>,
    pub(super) delay: Duration,
    pub(super) is_used: bool,
}

/// Something that is due at a point in virtual time.
enum Event {
    Message(Command),
    AttemptEnd { start: AttemptStart, started: Timestamp, outcome: AuthoredOutcome, checkpoint: Option<Payload> },
}

/// The state that lasts for all turns.
pub(super) struct Driver<'a> {
    definition: &'static Definition,
    keeps: &'static [Keep],
    build: fn(RunId, Payload) -> Body,
    stubs: Vec<Stub<'a>>,
    pub(super) duplicates: Vec<Duplicates<'a>>,
    pub(super) real_steps: Option<RealSteps>,
    /// The versions of the parts in the first turn.
    pub(super) part_versions: Option<PartVersions>,
    retries: RetryDefaults,
    pub(super) now: Timestamp,
    /// The future events, in the order in which they were scheduled.
    events: Vec<(Timestamp, Event)>,
    inbox: Vec<Item>,
    /// The time at which each item of `inbox` arrived.
    arrived: Vec<Timestamp>,
    /// The number of the latest inbox item.
    last_item: u64,
    /// Counts the UUIDs that the run has used, so that they are the same in every execution.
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
    made_up: Vec<MadeUp>,
}

impl Turn {
    /// Returns the stubbed part that has requested this sleep, if any.
    fn part_at(&self, call: CallNumber) -> Option<TypeId> {
        self.body.exchange().with_part_stubs(|stubs| stubs.calls.get(&call).copied())
    }

    /// Returns the type of the step or child that the body is requesting with this call.
    fn target_of(&self, call: CallNumber) -> Option<Target> {
        let BodyState::Pending(requests) = &self.body.state else { return None };
        let RequestKind::Step { name, inputs } = &requests.get(call)?.kind else { return None };
        Some(Target::called(name, inputs.callee?))
    }

    /// Journals the made-up steps that are next. The decision function would reject those that require private steps.
    fn journal_made_up(&mut self, now: Timestamp) -> Result<(), String> {
        for &(call, contract, ref output) in &self.made_up {
            let is_next_call = call.0 as usize == self.run.calls.len();
            if !is_next_call || self.run.phase != RunPhase::Forward {
                continue;
            }
            let intent = Entry::StepIntended {
                call,
                step: contract.name.to_owned(),
                inputs: Payload::from_bytes(*b"{}"),
                needs: Vec::new(),
                consumes: Vec::new(),
                pivot: contract.is_irreversible(),
                transactional: false,
                child: None,
                key: None,
                worker: None,
            };
            for entry in [intent, Entry::StepDone { call, output: output.clone(), by: By::Reply }] {
                self.run.apply(&entry, now).map_err(|error| error.to_string())?;
            }
        }
        Ok(())
    }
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
        Driver {
            definition,
            keeps,
            build,
            stubs,
            duplicates: Vec::new(),
            real_steps: None,
            part_versions: None,
            retries,
            now,
            events,
            inbox: Vec::new(),
            arrived: Vec::new(),
            last_item: 0,
            last_id: 0,
            record: Record::default(),
        }
    }

    /// Runs one turn until it ends or opens a review. Returns its run, and the inputs of the next turn if there is one.
    pub(super) fn run_turn(&mut self, version: u32, inputs: Payload) -> Result<(Run, Option<Payload>), String> {
        let mut turn = self.begin_turn(version, inputs)?;
        self.deliver(&mut turn)?;
        for _ in 0..MAX_DECISIONS {
            turn.journal_made_up(self.now)?;
            match self.decide(&turn) {
                Next::Write(entries) => entries.iter().try_for_each(|entry| self.write(&mut turn, entry))?,
                Next::Poll => {
                    turn.body.poll();
                }
                Next::Answer(call, answer) => {
                    self.call_part_stub(&mut turn, call)?;
                    turn.body.answer(call, answer);
                    turn.body.poll();
                }
                Next::Suspend { .. } if turn.run.open_review().is_some() => return Ok((turn.run, None)),
                Next::Suspend { until } | Next::Blocked { until, .. } => self.wait(&mut turn, until)?,
                Next::Diverged(reason) => return Err(reason),
                Next::Unreadable(unreadable) => return Err(unreadable.problem),
                Next::Ended => return Ok((turn.run, turn.next_inputs)),
            }
            if let BodyState::Stuck(reason) = &turn.body.state {
                return Err(reason.clone());
            }
        }
        Err("the body does not end".to_owned())
    }

    /// Starts a run and builds its body.
    fn begin_turn(&mut self, version: u32, inputs: Payload) -> Result<Turn, String> {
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
        if let Some(versions) = self.part_versions.take() {
            body.set_part_versions(versions);
        }
        let parts = self.stubs.iter().filter(|stub| matches!(stub.respond, Respond::Part(_)));
        let delays = parts.map(|stub| (stub.target.id, stub.delay)).collect();
        body.exchange().stub_parts(PartStubs { delays, ..PartStubs::default() });
        Ok(Turn {
            run,
            body,
            due: Vec::new(),
            lines: Vec::new(),
            received: Vec::new(),
            made_up: Vec::new(),
            next_inputs: None,
        })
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
            bindings: &Default::default(),
            reports: &decide::ChildReports::among(&self.inbox),
            now: self.now,
            previous_lease_end: None,
            under_way: &under_way,
            store_id: None,
            recovery: None,
            server_change: None,
            fresh: Uuid::from_u128(self.last_id + 1),
            worker: "test",
            permits: Permits::default(),
            retries: &self.retries,
        })
    }

    /// Sends the due attempts, and advances the time to `until` or to the next event.
    fn wait(&mut self, turn: &mut Turn, until: Option<Timestamp>) -> Result<(), String> {
        for start in std::mem::take(&mut turn.due) {
            self.send(turn, start)?;
        }
        let Some(next) = self.events.iter().map(|(at, _)| *at).chain(until).min() else {
            return Err(endless_wait(&turn.run));
        };
        self.now = self.now.max(next);
        self.deliver(turn)
    }

    /// Handles the events that are due.
    fn deliver(&mut self, turn: &mut Turn) -> Result<(), String> {
        let now = self.now;
        for (_, event) in self.events.extract_if(.., |(at, _)| *at <= now).collect::<Vec<_>>() {
            match event {
                Event::Message(command) => self.post(command),
                Event::AttemptEnd { start, started, outcome, checkpoint } => {
                    if let Some(entry) = turn.run.checkpoint_entry(start.call, checkpoint, None) {
                        self.write(turn, &entry)?;
                    }
                    self.end_attempt(turn, start, started, outcome)?;
                }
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

    /// Makes an attempt with a stub or the real step, and schedules its end.
    fn send(&mut self, turn: &Turn, start: AttemptStart) -> Result<(), String> {
        let run = &turn.run;
        let StepContract { name, timeout, .. } = *self.contract(run, start.call)?;
        // The stub of a step also keeps its real check and undo from running.
        let replaces =
            |stub: &Stub<'_>| stub.target.name == Some(name) && [Phase::Forward, start.phase].contains(&stub.phase);
        let is_made_up = turn.made_up.iter().any(|(call, ..)| *call == start.call);
        let is_stubbed = self.stubs.iter().any(replaces) || is_made_up;
        let mut checkpoint = None;
        let (outcome, delay) = match start.phase {
            _ if !is_stubbed && let Some(steps) = &self.real_steps => {
                let (outcome, saved) = steps.attempt(run, start, self.retries.version())?;
                checkpoint = saved;
                (outcome, Duration::ZERO)
            }
            Phase::Undo => (Outcome::Undone.into(), Duration::ZERO),
            phase => match self.call_stub(run, start.call, phase)? {
                (Reply::Step(_), delay) if delay > timeout => {
                    let message = format!("no answer within {timeout:?}");
                    (Outcome::Failed(Code::TimedOut.report(Class::Unknown, message), None).into(), timeout)
                }
                (Reply::Step(outcome), delay) => (outcome, delay),
                (Reply::Child(_), _) => return Err("a step has the stub of a saga with the same name".to_owned()),
            },
        };
        self.events.push((self.now.plus(delay), Event::AttemptEnd { start, started: self.now, outcome, checkpoint }));
        Ok(())
    }

    fn call_stub(&mut self, run: &Run, call: CallNumber, phase: Phase) -> Result<(Reply, Duration), String> {
        let (name, inputs) = inputs_of(run, call)?;
        let Some(stub) = self.stubs.iter_mut().find(|stub| stub.target.name == Some(name) && stub.phase == phase)
        else {
            return Err(self.explain_missing_stub(name, &inputs, phase));
        };
        stub.is_used = true;
        let Respond::Call(respond) = &mut stub.respond else { return Err(NOT_A_CALL.to_owned()) };
        let reply = respond(&inputs).map_err(|error| format!("the stub of `{name}` cannot be used: {error}"))?;
        Ok((reply, stub.delay))
    }

    fn explain_missing_stub(&self, name: &str, inputs: &[RawInput], phase: Phase) -> String {
        let function = self.record.called.get(name).map_or(name, |called| called.function());
        let is_child = self.definition.child(name).is_some();
        let alternative = if is_child { "" } else { ", or run it with `.environment(..)`" };
        let call = describe(name, inputs);
        match phase {
            Phase::Check => {
                format!("the outcome of {call} is unknown, and its check has no stub: add `.check({function}, ..)`")
            }
            _ => format!("the body calls {call}, which has no stub: add `.stub({function}, ..)`{alternative}"),
        }
    }

    /// If `call` stands for a stubbed part, calls the stub and leaves its result for the body's next poll.
    fn call_part_stub(&mut self, turn: &mut Turn, call: CallNumber) -> Result<(), String> {
        let part = turn.part_at(call);
        let exchange = turn.body.exchange();
        let steps = Rc::default();
        let stub = self.stubs.iter_mut().find(|stub| Some(stub.target.id) == part);
        let Some(Stub { respond: Respond::Part(respond), target, .. }) = stub else { return Ok(()) };
        let result = respond(StubbedPart { run: turn.run.id, first: exchange.next_call(), steps: Rc::clone(&steps) });
        let steps = steps.take();
        let is_called = |step: &StepContract| {
            self.definition.step(step.name).is_some_and(|known| known.function() == step.function())
        };
        if let Some((_, step, _)) = steps.iter().find(|(_, step, _)| !is_called(step)) {
            let part = target.label();
            let (module, step) = step.function();
            return Err(format!("the stub of `{part}` completes `{module}::{step}`, which the saga never calls"));
        }
        exchange.with_part_stubs(|stubs| {
            stubs.steps.insert(call, steps.iter().map(|(_, step, _)| step.name).collect());
            stubs.results.insert(call, result)
        });
        turn.made_up.extend(steps);
        Ok(())
    }

    fn end_attempt(
        &mut self,
        turn: &mut Turn,
        start: AttemptStart,
        started: Timestamp,
        outcome: AuthoredOutcome,
    ) -> Result<(), String> {
        let contract = &self.retries.apply(self.contract(&turn.run, start.call)?);
        let entries = outcome.entries(&turn.run, contract, start.call, start.phase, started, 0.0);
        entries.iter().try_for_each(|entry| self.write(turn, entry))
    }

    /// Applies an entry to the run, and does what the engine would do after committing it.
    fn write(&mut self, turn: &mut Turn, entry: &Entry) -> Result<(), String> {
        turn.run.apply(entry, self.now).map_err(|error| error.to_string())?;
        self.log(turn, entry)?;
        if let Some(index) = self.inbox.iter().position(|item| Some(item.number) == entry.inbox_item()) {
            self.inbox.remove(index);
            self.arrived.remove(index);
        }
        turn.due.extend(to_perform(entry));
        match entry {
            Entry::StepIntended { call, child: Some(_), .. } => self.start_child(&turn.run, *call)?,
            Entry::StepIntended { call, .. } => self.hold_back_duplicate(turn, *call)?,
            Entry::ChildRecalled { call } => self.recall_child(*call),
            Entry::BranchesLost { lost, .. } => self.withdraw(turn, lost)?,
            Entry::ValueDrawn { .. } | Entry::Detached { .. } => self.last_id += 1,
            Entry::BeganAgain { inputs, .. } => turn.next_inputs = Some(inputs.clone()),
            _ => {}
        }
        Ok(())
    }

    /// Withdraws the first attempt of a call that the test has declared a duplicate, and lets it find its claim held.
    fn hold_back_duplicate(&mut self, turn: &mut Turn, call: CallNumber) -> Result<(), String> {
        let (name, inputs) = inputs_of(&turn.run, call)?;
        if !duplicates::is_selected(&mut self.duplicates, name, &inputs)? {
            return Ok(());
        }
        self.record.lines.pop();
        turn.lines.pop();
        self.record.add(format!("duplicate {}", describe(name, &inputs)));
        turn.due.retain(|start| start.call != call);
        for entry in duplicates::claim_request(&turn.body.state, call) {
            self.write(turn, &entry)?;
        }
        let conflict = once::conflict(&turn.run, call, duplicates::HOLDER);
        self.write(turn, &conflict)
    }

    /// Calls the stub of a child, and schedules its report.
    fn start_child(&mut self, run: &Run, call: CallNumber) -> Result<(), String> {
        self.last_id += 1;
        let (Reply::Child(report), delay) = self.call_stub(run, call, Phase::Forward)? else {
            return Err("a child has the stub of a step with the same name".to_owned());
        };
        self.events.push((self.now.plus(delay), Event::Message(Command::ChildReported { call, report })));
        Ok(())
    }

    /// Drops the scheduled report of a child, and reports at once that it is cancelled.
    fn recall_child(&mut self, call: CallNumber) {
        self.events.retain(
            |(_, event)| !matches!(event, Event::Message(Command::ChildReported { call: child, .. }) if *child == call),
        );
        let report = ChildReport::Cancelled { why: "its parent recalled it".to_owned() };
        self.post(Command::ChildReported { call, report });
    }

    /// Drops the unsent attempts of the branches that have lost, as the engine does.
    fn withdraw(&mut self, turn: &mut Turn, lost: &[CallNumber]) -> Result<(), String> {
        let is_lost = |start: &mut AttemptStart| start.phase == Phase::Forward && lost.contains(&start.call);
        for start in turn.due.extract_if(.., is_lost).collect::<Vec<_>>() {
            if start.attempt == 1 {
                self.remove_line(turn, start.call);
            }
            let report = Code::NotSent.report(Class::Transient, "another branch was first");
            self.end_attempt(turn, start, self.now, Outcome::Deferred(report, None, Duration::ZERO).into())?;
        }
        Ok(())
    }

    /// Removes a step that was never sent from the test's list of calls.
    fn remove_line(&mut self, turn: &mut Turn, call: CallNumber) {
        let Some(&(_, index)) = turn.lines.iter().find(|(listed, _)| *listed == call) else { return };
        self.record.lines.remove(index);
        for (_, line) in &mut turn.lines {
            if *line > index {
                *line -= 1;
            }
        }
    }

    /// Adds to the record what the entry means for the test.
    fn log(&mut self, turn: &mut Turn, entry: &Entry) -> Result<(), String> {
        let run = &turn.run;
        let record = &mut self.record;
        match entry {
            Entry::WaitStarted { call, .. } => {
                if let Some(stub) = self.stubs.iter_mut().find(|stub| Some(stub.target.id) == turn.part_at(*call)) {
                    stub.is_used = true;
                    record.add(format!("part {}", stub.target.label()));
                }
            }
            Entry::WaitElapsed { call } if turn.part_at(*call).is_some() => {}
            Entry::StepIntended { call, child, .. } => {
                if let Some(called) = turn.target_of(*call) {
                    self.stubs.iter().try_for_each(|stub| stub.target.check_against(called))?;
                    record.called.insert(called.label(), called);
                }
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
                // An undo after a check that found nothing is only a precaution, so it does not count as undone.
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
                if let Some((_, name)) = turn.received.iter().find(|(call, _)| call == request) {
                    record.answers.push((name.clone(), answer.clone()));
                }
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

    fn explain_unused(&self, &Stub { target, phase, .. }: &Stub<'_>) -> String {
        let name = target.label();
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
