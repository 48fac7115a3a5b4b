//! A remote service's reports about effects, which usually arrive by webhook. Most reports only confirm the journal,
//! and cause no write.
//!
//! A report names its call by the idempotency key. If it supplies an outcome that the journal lacks, it goes to the
//! run's inbox for the worker. If it contradicts the journal, it opens a review: see `discrepancies`.

use crate::refusal::Checked;
use crate::rules::keys::ResolvedKey;
use crate::{Operator, Refusal, Reported, Right};
use saga_engine::ClientError;
use saga_engine::authoring::Step;
use saga_model::contract::Idempotency;
use saga_model::decide::directive::{Directive, EffectReport};
use saga_model::decide::effect_reports::{Verdict, is_abandoned_in_doubt, judge, judge_abandoned};
use saga_model::exchange::{Reread, ValueReader, cut};
use saga_model::journal::{Run, StepState};
use saga_model::payload::Payload;
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::audit::{ActorKind, AuditRecord};
use saga_store::metrics;
use saga_store::{Change, InboxPost};
use std::ops::RangeInclusive;
use std::time::Duration;

/// A remote service's statement about one effect. See [`Operator::report`].
///
/// The idempotency key may be in any [form](saga_model::key::KeyForm), and is case-insensitive.
///
#[doc = include_str!("../docs/report.md")]
#[derive(Debug, Clone, PartialEq)]
#[must_use = "pass it to `Operator::report`"]
pub struct Report {
    step: &'static str,
    key: String,
    applied: Option<Result<Payload, String>>,
    reader: ValueReader,
    /// The range of time in which the event happened.
    at: Option<RangeInclusive<Timestamp>>,
    evidence: String,
}

impl Report {
    /// Reports that the effect of step `S` under this key exists, and that the step would have returned `output`.
    pub fn applied<S: Step>(key: impl Into<String>, output: &S::Output) -> Report {
        let output = Payload::round_tripped(output).map_err(|error| error.to_string());
        let reader = ValueReader(|output, _| Reread::of::<S::Output>(output));
        Report { applied: Some(output), reader, ..Report::not_applied::<S>(key) }
    }

    /// Reports that the effect of step `S` under this key does not exist and never will. Report only final outcomes:
    /// the saga sees the step as failed.
    pub fn not_applied<S: Step>(key: impl Into<String>) -> Report {
        Report::of(S::CONTRACT.name, key.into(), None)
    }

    /// Creates a report without the step's type, for the simulator. An `output` of `None` means "not applied".
    #[doc(hidden)]
    pub fn of(step: &'static str, key: String, output: Option<Payload>) -> Report {
        Report {
            step,
            key,
            applied: output.map(Ok),
            reader: ValueReader(|_, _| None),
            at: None,
            evidence: String::new(),
        }
    }

    /// Sets the time of the event at the remote service. The report then covers only the attempts that started before
    /// that time. The time also shows whether an undone effect was merely reported late, or happened after its undo.
    /// Without a time, a report of failure does not resolve a step that was attempted more than once.
    pub fn at(self, instant: impl Into<Timestamp>) -> Report {
        let instant = instant.into();
        Report { at: Some(instant..=instant), ..self }
    }

    /// Like [`Report::at`], for a Unix time in whole seconds, which most providers send. If an attempt or the undo
    /// started within that second, the engine cannot tell whether it started before or after the event.
    pub fn at_second(self, second: u64) -> Report {
        let first = Timestamp(0).plus(Duration::from_secs(second));
        Report { at: Some(first..=first.plus(Duration::from_micros(999_999))), ..self }
    }

    /// Sets a reference to the report at the remote service, such as its event ID. It is kept in the audit log.
    pub fn evidence(self, evidence: impl Into<String>) -> Report {
        Report { evidence: evidence.into(), ..self }
    }
}

/// A [`Report`] whose key has been looked up, and whose output is valid.
struct Submission<'a> {
    step: &'static str,
    key: &'a str,
    /// The request that the key names. `None` if the key cannot belong to this step, or belongs to an undo.
    resolved: Option<ResolvedKey<'a>>,
    /// The step's output if the effect was applied, and `None` if it was not.
    output: Option<Payload>,
    reader: ValueReader,
    at: Option<RangeInclusive<Timestamp>>,
    evidence: String,
}

/// The result of looking up a reported call in the journal of its run.
enum Lookup<'a> {
    Found(CallNumber, &'a StepState),
    /// The journal lacks the call, so the store may have lost it.
    Missing,
    /// The journal has another step or a child at that call, and the key may simply belong to that one.
    OtherStep,
}

impl Submission<'_> {
    fn find_call<'r>(&self, run: &'r Run) -> Lookup<'r> {
        let Some(key) = self.resolved else { return Lookup::Missing };
        let Some(call) = run.call_number(key.target.call) else { return Lookup::Missing };
        let Some(state) = run.step(call) else { return Lookup::Missing };
        if state.step == self.step && state.child.is_none() {
            return Lookup::Found(call, state);
        }
        // Only a long key contains the name of its step. A short or UUID key fits any step at that call.
        if key.step.is_some() { Lookup::Missing } else { Lookup::OtherStep }
    }

    fn effect_report(&self, run: &Run, call: CallNumber, state: &StepState, by: String) -> EffectReport {
        EffectReport {
            call,
            applied: self.output_to_compare(state).map(|output| [output.clone()]),
            at: self.at.as_ref().map(|at| *at.start()),
            at_latest: self.at.as_ref().map(|at| *at.end()),
            evidence: cut(&self.evidence),
            renewals: self.resolved.and_then(|key| run.renewals(key.target).try_into().ok()),
            by,
        }
    }

    /// Returns the reported output, or its recorded form if the journal has the same value. The two forms can differ,
    /// for example after a deploy has added a field with a default.
    fn output_to_compare<'s>(&'s self, state: &'s StepState) -> Option<&'s Payload> {
        let reported = self.output.as_ref()?;
        match state.output() {
            Some(recorded) if Reread::is_same(reported, recorded, |value| self.reader.0(value, &[])) => Some(recorded),
            _ => Some(reported),
        }
    }
}

impl Operator {
    /// Submits a remote service's report about an effect. This is idempotent.
    ///
    /// A report has the same authority as the result of the step's check, so it needs no second person. For that
    /// reason, only a program may submit a report.
    ///
    /// # Errors
    /// Fails if the store is unavailable or the run cannot be read. The remote service should then retry.
    pub async fn report(&self, report: Report) -> Result<Reported, ClientError> {
        let step = report.step;
        let reported = self.process_report(report).await?;
        let outcome = match reported {
            Reported::Agrees => "agrees",
            Reported::Settles { .. } => "settles",
            Reported::Inconclusive { .. } => "inconclusive",
            Reported::Contradicts { .. } => "contradicts",
            Reported::UnknownKey => "unknown_key",
            Reported::Refused { .. } => "refused",
        };
        metrics::counter!("saga_effects_reported_total", "step" => step, "outcome" => outcome).increment(1);
        Ok(reported)
    }

    async fn process_report(&self, report: Report) -> Result<Reported, ClientError> {
        let Report { step, key, applied, reader, at, evidence } = report;
        let resolved = self.resolve_key(&key).await?.filter(|key| !key.target.is_undo && key.fits(step));
        let named_run = resolved.map(|key| key.target.run);
        let is_applied = applied.is_some();
        let detail = cut(&format!("{key}: {}", if is_applied { "applied" } else { "not applied" }));
        let record = AuditRecord { detail, ..self.audit_record("report", named_run, &cut(&evidence)) };

        if let Err(refusal) = self.require(Right::Decide) {
            return self.refuse_report(record, refusal).await;
        }
        if self.principal.actor.kind == ActorKind::Person {
            return self.refuse_report(record, Refusal::ProgramRequired).await;
        }
        let output = match applied.transpose() {
            Ok(output) => output,
            Err(message) => return self.refuse_report(record, Refusal::InvalidInput(message)).await,
        };
        let submission = Submission { step, key: &key, resolved, output, reader, at, evidence };

        // If the run ends concurrently, the store refuses the inbox item. The second pass then sees the ended run.
        let mut last_refusal = String::new();
        for _ in 0..2 {
            let Some(run) = self.load_reported_run(named_run).await? else {
                return self.refuse_unknown_key(&submission, record).await;
            };
            let (call, state) = match submission.find_call(&run) {
                Lookup::Found(call, state) => (call, state),
                Lookup::Missing if is_applied => return self.report_missing_call(&run, &submission, record).await,
                Lookup::Missing | Lookup::OtherStep => return self.refuse_unknown_key(&submission, record).await,
            };
            if let Err(refusal) = self.check_reporter(&run).await? {
                return self.refuse_report(record, refusal).await;
            }

            let report = submission.effect_report(&run, call, state, self.id());
            let verdict = self.judge_report(&run, state, &report).await?;
            match verdict {
                Verdict::Outdated => return Ok(Reported::Agrees),
                Verdict::Agrees if !is_undoing_in_doubt(&run, state) => return Ok(Reported::Agrees),
                Verdict::Contradicts(kind) => {
                    return self.unrestricted().review_contradiction(&run, &report, kind, record).await;
                }
                Verdict::Agrees | Verdict::Settles | Verdict::Inconclusive => {}
            }

            // The report may change the step's state, so pass it to the run's worker.
            if is_applied && self.client.lacks_codec(run.id).await? {
                return self.refuse_report(record, Refusal::CodecRequired).await;
            }
            let post = self.report_item(&run, report, &record)?;
            match self.write(Change::Post(post), record.clone()).await? {
                Err(refused) => last_refusal = refused.to_string(),
                Ok(_) if verdict == Verdict::Inconclusive => return Ok(Reported::Inconclusive { run: run.id }),
                Ok(_) => return Ok(Reported::Settles { run: run.id }),
            }
        }
        Ok(Reported::Refused { why: last_refusal })
    }

    /// Loads the run that a key names, unless it does not exist or the reporter cannot see it.
    async fn load_reported_run(&self, run: Option<RunId>) -> Result<Option<Run>, ClientError> {
        let Some(run) = run else { return Ok(None) };
        if self.client.store.run(run).await?.is_none() {
            return Ok(None);
        }
        Ok(Some(self.engine().inspect(run).await?))
    }

    /// Compares a report with the journal. `state` is the state of the reported call.
    async fn judge_report(&self, run: &Run, state: &StepState, report: &EffectReport) -> Result<Verdict, ClientError> {
        // Idempotency only matters for a step with several attempts.
        let definition = if state.forward.started > 1 { self.client.definition_of(run.id).await? } else { None };
        let promise = definition.as_ref().and_then(|definition| definition.step(&state.step));
        let is_idempotent = promise.is_some_and(|promise| promise.idempotency != Idempotency::NotIdempotent);
        if is_abandoned_in_doubt(run, report.call) && !report.is_for_replaced_key(run) {
            let in_parent = self.unrestricted().call_in_parent(run).await?;
            return Ok(judge_abandoned(report, in_parent.as_ref()));
        }
        Ok(judge(run, state, report, is_idempotent))
    }

    /// Opens a review about an applied effect whose call is missing from the run's journal.
    async fn report_missing_call(
        &self,
        run: &Run,
        submission: &Submission<'_>,
        record: AuditRecord,
    ) -> Result<Reported, ClientError> {
        if let Err(refusal) = self.check_reporter(run).await? {
            return self.refuse_report(record, refusal).await;
        }
        self.unrestricted().review_unknown_call(run, submission.step, submission.key, record).await
    }

    async fn refuse_unknown_key(
        &self,
        submission: &Submission<'_>,
        record: AuditRecord,
    ) -> Result<Reported, ClientError> {
        let Submission { step, key, .. } = *submission;
        tracing::warn!(target: "saga_core::operator::report", step, key = cut(key), "a reported effect belongs to no run");
        self.record_refusal(record, Refusal::NotFound("no run has sent this step under this key".to_owned())).await?;
        Ok(Reported::UnknownKey)
    }

    /// Refuses a reporter whose access is limited to owners other than the run's.
    async fn check_reporter(&self, run: &Run) -> Checked<()> {
        let row = if self.access().owners().is_some() { self.client.store.run(run.id).await? } else { None };
        Ok(row.map_or(Ok(()), |row| self.require_owner("report on a run", &row.owner)))
    }

    async fn refuse_report(&self, record: AuditRecord, refusal: Refusal) -> Result<Reported, ClientError> {
        Ok(Reported::Refused { why: self.record_refusal(record, refusal).await?.to_string() })
    }

    /// Returns the state of the call by which the parent of this run has started it.
    async fn call_in_parent(&self, run: &Run) -> Result<Option<StepState>, ClientError> {
        let Some(parent) = run.parent else { return Ok(None) };
        Ok(self.client.inspect_if_stored(parent.run).await?.and_then(|run| run.step(parent.call).cloned()))
    }

    /// Builds the inbox item. The worker evaluates each report again, so the deduplication ID only keeps exact copies
    /// out of the journal. The ID is omitted if a codec is set, because its digest could reveal the output.
    fn report_item(&self, run: &Run, report: EffectReport, record: &AuditRecord) -> Result<InboxPost, ClientError> {
        let attempts = run.step(report.call).map_or(0, |step| step.forward.started);
        let id = format!("report {}", Payload::written(&(run.id, attempts, &report))?.digest());
        let item = self.engine().directive_item(run.id, &Directive::Report(report), &self.id())?;
        let once = if self.encoding().has_codec() { None } else { Some(id) };
        Ok(InboxPost { once, note: record.why.clone(), ..item })
    }
}

/// Returns whether an open run is undoing a step whose outcome is unknown. The undo may then reach the service before
/// the effect does, so the worker needs even a report that agrees with the journal.
fn is_undoing_in_doubt(run: &Run, step: &StepState) -> bool {
    let is_being_undone = step.is_being_neutralised() && step.undone.is_none();
    is_being_undone && run.ended().is_none()
}
