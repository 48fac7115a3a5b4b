//! The other side reports what became of an effect, usually by a webhook. Decides who may pass such a report on, and that one which says nothing new
//! writes nothing: most reports are of that kind, and they come several times.

use super::act::NO_CODEC;
use super::{Answer, Operator, Reported, Right};
use saga_engine::ClientError;
use saga_engine::authoring::Step;
use saga_model::contract::Idempotency;
use saga_model::decide::directive::{Directive, EffectReport};
use saga_model::decide::effect_reports::{Verdict, is_abandoned_in_doubt, judge, judge_abandoned};
use saga_model::exchange::cut;
use saga_model::journal::{Run, StepState};
use saga_model::payload::Payload;
use saga_model::run::Timestamp;
use saga_store::audit::{ActorKind, AuditRecord};
use saga_store::{Change, InboxPost};
use std::ops::RangeInclusive;
use std::time::Duration;

/// What the other side says of one effect. See [`Operator::report`].
///
/// The key may have any [form](saga_model::key::KeyForm), in any case.
#[derive(Debug, Clone, PartialEq)]
#[must_use = "pass it to `Operator::report`"]
pub struct Report {
    step: &'static str,
    key: String,
    applied: Option<Result<Payload, String>>,
    /// The earliest and the latest instant at which the effect was made.
    at: Option<RangeInclusive<Timestamp>>,
    evidence: String,
}

impl Report {
    /// The effect that the step `S` sent under this key is there, and the step would have returned `output`.
    pub fn applied<S: Step>(key: impl Into<String>, output: &S::Output) -> Report {
        let output = Payload::round_tripped(output).map_err(|error| error.to_string());
        Report { applied: Some(output), ..Report::not_applied::<S>(key) }
    }

    /// The effect that the step `S` sent under this key is not there, and will not come. Report only what is final: the saga is told that the step failed.
    pub fn not_applied<S: Step>(key: impl Into<String>) -> Report {
        Report { step: S::CONTRACT.name, key: key.into(), applied: None, at: None, evidence: String::new() }
    }

    /// For the simulator, which does not know the types of steps. Without an output, the effect is not there.
    #[doc(hidden)]
    pub fn of(step: &'static str, key: String, output: Option<Payload>) -> Report {
        Report { step, key, applied: output.map(Ok), at: None, evidence: String::new() }
    }

    /// Sets the time of the event at the other side. A report speaks only for the attempts that began before it, and
    /// it tells a late report from an effect that came after its undo. Without a time, a failure settles no step that
    /// was attempted more than once.
    pub fn at(self, instant: impl Into<Timestamp>) -> Report {
        let instant = instant.into();
        Report { at: Some(instant..=instant), ..self }
    }

    /// As [`Report::at`], for a time in whole seconds since 1970, as most providers give it. If an attempt or the undo began
    /// within that second, the time proves nothing about their order.
    pub fn at_second(self, second: u64) -> Report {
        let first = Timestamp(0).plus(Duration::from_secs(second));
        Report { at: Some(first..=first.plus(Duration::from_micros(999_999))), ..self }
    }

    /// How the report can be found at the other side, such as the ID of its event. It goes into the audit records.
    pub fn evidence(self, evidence: impl Into<String>) -> Report {
        Report { evidence: evidence.into(), ..self }
    }
}

impl Operator {
    /// Passes on what the other side reports of an effect. The same report may come any number of times.
    ///
    /// A report counts like the answer of a check, so it needs no second person. For that reason only a program may pass it on, and no person.
    ///
    /// # Errors
    /// When the store does not answer, or the run cannot be read. Have the other side send it again.
    pub async fn report(&self, report: Report) -> Result<Reported, ClientError> {
        let step = report.step;
        let reported = self.take_report(report).await?;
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

    async fn take_report(&self, Report { step, key, applied, at, evidence }: Report) -> Result<Reported, ClientError> {
        let resolved = self.resolve_key(&key).await?.filter(|key| !key.target.is_undo && key.fits(step));
        let place = resolved.map(|key| (key.target.run, key.target.call));
        let detail = cut(&format!("{key}: {}", if applied.is_some() { "applied" } else { "not applied" }));
        let deed = AuditRecord { detail, ..self.deed("report", place.map(|(run, ..)| run), &cut(&evidence)) };
        let refuse =
            async |why: String| self.refuse(deed.clone(), why.clone()).await.map(|_| Reported::Refused { why });
        let is_a_person = self.who.actor.kind == ActorKind::Person;
        if let Some(why) = self
            .may_not(Right::Decide)
            .or_else(|| is_a_person.then(|| "a person decides the review, and reports nothing".to_owned()))
        {
            return refuse(why).await;
        }
        let applied = match applied.transpose() {
            Ok(output) => output.map(|output| [output]),
            Err(why) => return refuse(why).await,
        };
        // Once more if the run ends meanwhile: then it has no worker that could judge the report.
        let mut refused = String::new();
        for _ in 0..2 {
            let folded = match place {
                Some((run, ..)) if self.desk.store.run(run).await?.is_some() => {
                    Some(self.desk.client.inspect(run).await?)
                }
                _ => None,
            };
            let known = folded.as_ref().zip(place).and_then(|(run, (_, call))| Some((run, call, run.step(call)?)));
            let Some((run, call, state)) = known.filter(|(.., state)| state.step == step && state.child.is_none())
            else {
                tracing::warn!(step, key = cut(&key), "the other side reports an effect of no run");
                self.refuse(deed, "no run has sent this step under this key".to_owned()).await?;
                return Ok(Reported::UnknownKey);
            };
            let report = EffectReport {
                call,
                applied: applied.clone(),
                at: at.as_ref().map(|at| *at.start()),
                at_latest: at.as_ref().map(|at| *at.end()),
                evidence: cut(&evidence),
                by: self.id(),
            };
            // It only matters for a step with several attempts.
            let blueprint = if state.forward.started > 1 { self.desk.blueprint_of(run.id).await? } else { None };
            let promise = blueprint.as_ref().and_then(|blueprint| blueprint.step(step));
            let is_idempotent = promise.is_some_and(|promise| promise.idempotency != Idempotency::NotIdempotent);
            let verdict = if is_abandoned_in_doubt(run, call) {
                judge_abandoned(&report, self.call_in_parent(run).await?.as_ref())
            } else {
                judge(run, state, &report, is_idempotent)
            };
            match verdict {
                Verdict::Outdated => return Ok(Reported::Agrees),
                // An undo that is under way may still come too early for the effect.
                Verdict::Agrees if !state.is_being_neutralised() || state.undone.is_some() || run.ended().is_some() => {
                    return Ok(Reported::Agrees);
                }
                Verdict::Contradicts(kind) => return self.contradicted(run, &report, kind, deed).await,
                _ if applied.is_some() && self.desk.lacks_codec(run.id).await? => {
                    return refuse(NO_CODEC.to_owned()).await;
                }
                _ => {}
            }
            let post = self.report_item(run, report, &deed)?;
            match self.act(Change::Post(post), deed.clone()).await? {
                Answer::Refused { why } => refused = why,
                _ if verdict == Verdict::Inconclusive => return Ok(Reported::Inconclusive { run: run.id }),
                _ => return Ok(Reported::Settles { run: run.id }),
            }
        }
        Ok(Reported::Refused { why: refused })
    }

    async fn call_in_parent(&self, run: &Run) -> Result<Option<StepState>, ClientError> {
        let Some(parent) = run.parent else { return Ok(None) };
        Ok(self.desk.inspect_if_stored(parent.run).await?.and_then(|run| run.step(parent.call).cloned()))
    }

    /// The worker judges each report anew, so the deduplication ID only keeps exact copies out of the journal. With a
    /// codec there is none, because a digest could give the output away.
    fn report_item(&self, run: &Run, report: EffectReport, record: &AuditRecord) -> Result<InboxPost, ClientError> {
        let attempts = run.step(report.call).map_or(0, |step| step.forward.started);
        let id = format!("report {}", Payload::written(&(run.id, attempts, &report))?.digest());
        let item = self.desk.client.directive_item(run.id, &Directive::Report(report), &self.id())?;
        let once = (!self.desk.client.encoding().has_codec()).then_some(id);
        Ok(InboxPost { once, note: record.why.clone(), ..item })
    }
}
