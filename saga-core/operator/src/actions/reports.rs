//! A remote service's reports about effects, which usually arrive by webhook. Most reports only confirm the journal,
//! and cause no write.

use crate::refusal::Checked;
use crate::{Operator, Refusal, Reported, Right};
use saga_engine::ClientError;
use saga_engine::authoring::Step;
use saga_model::contract::Idempotency;
use saga_model::decide::directive::{Directive, EffectReport};
use saga_model::decide::effect_reports::{Verdict, is_abandoned_in_doubt, judge, judge_abandoned};
use saga_model::exchange::{Reread, ValueReader, cut};
use saga_model::journal::{Run, StepState};
use saga_model::payload::Payload;
use saga_model::run::Timestamp;
use saga_store::audit::{ActorKind, AuditRecord};
use saga_store::{Change, InboxPost};
use std::ops::RangeInclusive;
use std::time::Duration;

/// A remote service's statement about one effect. See [`Operator::report`].
///
/// The key may be in any [form](saga_model::key::KeyForm), and is case-insensitive.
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
    /// Without a time, a report of failure does not settle a step that was attempted more than once.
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

    async fn process_report(
        &self,
        Report { step, key, applied, reader, at, evidence }: Report,
    ) -> Result<Reported, ClientError> {
        let resolved = self.resolve_key(&key).await?.filter(|key| !key.target.is_undo && key.fits(step));
        let target = resolved.map(|key| (key.target.run, key.target.call));
        let detail = cut(&format!("{key}: {}", if applied.is_some() { "applied" } else { "not applied" }));
        let record =
            AuditRecord { detail, ..self.audit_record("report", target.map(|(run, ..)| run), &cut(&evidence)) };
        if let Err(refusal) = self.require(Right::Decide) {
            return self.refuse_report(record, refusal).await;
        }
        if self.principal.actor.kind == ActorKind::Person {
            return self.refuse_report(record, Refusal::ProgramRequired).await;
        }
        let applied = match applied.transpose() {
            Ok(output) => output.map(|output| [output]),
            Err(message) => return self.refuse_report(record, Refusal::InvalidInput(message)).await,
        };
        // If the run ends concurrently, the store refuses the inbox item. The second pass then sees the ended run.
        let mut refused = String::new();
        for _ in 0..2 {
            let folded = match target {
                Some((run, ..)) if self.client.store.run(run).await?.is_some() => {
                    Some(self.engine().inspect(run).await?)
                }
                _ => None,
            };
            // Find the call that the key names.
            let known = folded.as_ref().zip(target).and_then(|(run, (_, call))| {
                let call = run.call_number(call)?;
                Some((run, call, run.step(call)?))
            });
            let Some((run, call, state)) = known.filter(|(.., state)| state.step == step && state.child.is_none())
            else {
                // The journal does not have this step at that call. A short or UUID key contains no step name, so if
                // another step is there, the key may simply be that step's, and does not show a lost call.
                let is_unsent = known.is_none() || resolved.is_some_and(|key| key.step.is_some());
                if let Some(run) = folded.as_ref().filter(|_| applied.is_some() && is_unsent) {
                    return match self.check_reporter(run).await? {
                        Ok(()) => self.unrestricted().review_unknown_call(run, step, &key, record).await,
                        Err(refusal) => self.refuse_report(record, refusal).await,
                    };
                }
                tracing::warn!(target: "saga_core::operator::report", step, key = cut(&key), "a reported effect belongs to no run");
                self.record_refusal(record, Refusal::NotFound("no run has sent this step under this key".to_owned()))
                    .await?;
                return Ok(Reported::UnknownKey);
            };
            if let Err(refusal) = self.check_reporter(run).await? {
                return self.refuse_report(record, refusal).await;
            }
            // Compare the report with the journal. If it has the same output, use the stored form of that output.
            let is_reported = |known: &&Payload| {
                applied.as_ref().is_some_and(|[output]| Reread::is_same(output, known, |value| reader.0(value, &[])))
            };
            let report = EffectReport {
                call,
                applied: state.output().filter(is_reported).map(|known| [known.clone()]).or_else(|| applied.clone()),
                at: at.as_ref().map(|at| *at.start()),
                at_latest: at.as_ref().map(|at| *at.end()),
                evidence: cut(&evidence),
                renewals: resolved.and_then(|key| run.renewals(key.target).try_into().ok()),
                by: self.id(),
            };
            // Idempotency only matters for a step with several attempts.
            let definition = if state.forward.started > 1 { self.client.definition_of(run.id).await? } else { None };
            let promise = definition.as_ref().and_then(|definition| definition.step(step));
            let is_idempotent = promise.is_some_and(|promise| promise.idempotency != Idempotency::NotIdempotent);
            let verdict = if is_abandoned_in_doubt(run, call) && !report.is_for_replaced_key(run) {
                judge_abandoned(&report, self.unrestricted().call_in_parent(run).await?.as_ref())
            } else {
                judge(run, state, &report, is_idempotent)
            };
            match verdict {
                Verdict::Outdated => return Ok(Reported::Agrees),
                // During an undo, post even an agreeing report: the undo may reach the service before the effect does.
                Verdict::Agrees if !state.is_being_neutralised() || state.undone.is_some() || run.ended().is_some() => {
                    return Ok(Reported::Agrees);
                }
                Verdict::Contradicts(kind) => {
                    return self.unrestricted().review_contradiction(run, &report, kind, record).await;
                }
                _ if applied.is_some() && self.client.lacks_codec(run.id).await? => {
                    return self.refuse_report(record, Refusal::CodecRequired).await;
                }
                _ => {}
            }
            // The report may change the step's state, so pass it to the run's worker.
            let post = self.report_item(run, report, &record)?;
            match self.write(Change::Post(post), record.clone()).await? {
                Err(error) => refused = error.to_string(),
                Ok(_) if verdict == Verdict::Inconclusive => return Ok(Reported::Inconclusive { run: run.id }),
                Ok(_) => return Ok(Reported::Settles { run: run.id }),
            }
        }
        Ok(Reported::Refused { why: refused })
    }

    async fn check_reporter(&self, run: &Run) -> Checked<()> {
        let row = if self.access().owners().is_some() { self.client.store.run(run.id).await? } else { None };
        Ok(row.map_or(Ok(()), |row| self.require_owner("report on a run", &row.owner)))
    }

    async fn refuse_report(&self, record: AuditRecord, refusal: Refusal) -> Result<Reported, ClientError> {
        Ok(Reported::Refused { why: self.record_refusal(record, refusal).await?.to_string() })
    }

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
        let once = (!self.encoding().has_codec()).then_some(id);
        Ok(InboxPost { once, note: record.why.clone(), ..item })
    }
}
