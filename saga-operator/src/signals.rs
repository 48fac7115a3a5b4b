//! People send signals to runs, and answer the reviews that ask for one. Decides that a value is checked against its type before anything is stored.

use super::act::NO_CODEC;
use super::{Answer, Form, Operator, OperatorClient, Right};
use saga_engine::ClientError;
use saga_model::decide::Command;
use saga_model::definition::Values;
use saga_model::exchange::cut;
use saga_model::journal::{CallState, Decision, ReviewKind, WaitKind};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::audit::AuditRecord;
use saga_store::{Change, InboxKind, Refused};

fn signal_form(values: &Values, signal: &str) -> Option<Form> {
    let docs = values.signal_notes.get(signal).map_or(&[][..], |notes| &notes.docs);
    Some(Form::new(signal, values.signals.as_ref()?.get(signal)?, docs))
}

impl Operator {
    /// Returns a form for each signal that the saga of a run can wait for.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn signal_forms(&self, run: RunId) -> Result<Vec<Form>, ClientError> {
        let values = self.desk.values_of(run).await?;
        Ok(values.signals.iter().flatten().filter_map(|(signal, _)| signal_form(&values, signal)).collect())
    }

    /// Returns the form for the answer to a review, if the review asks for a signal.
    ///
    /// # Errors
    /// When there is no such run, or the store does not answer.
    pub async fn answer_form(&self, run: RunId, review: u32) -> Result<Option<Form>, ClientError> {
        let signal = self.desk.question(run, review).await?.and_then(|row| row.review.step);
        let (Some(call), Some(signal)) = (ReviewKind::of(review).wait(), signal) else { return Ok(None) };
        let values = self.desk.values_of(run).await?;
        let Some(form) = signal_form(&values, &signal) else { return Ok(None) };
        let Some(field) = values.signal_notes.get(&signal).and_then(|notes| notes.matching.as_ref()) else {
            return Ok(Some(form));
        };
        // A wait that chooses by a field names the value of that field.
        let chosen = match self.desk.client.inspect(run).await?.calls.get(call.0 as usize) {
            Some(CallState::Wait(wait)) if let WaitKind::Signal { name, .. } = &wait.kind => {
                name.strip_prefix(&signal).and_then(|rest| serde_json::from_str::<[serde_json::Value; 1]>(rest).ok())
            }
            _ => None,
        };
        Ok(Some(match chosen {
            Some([value]) => form.with_given(field, value),
            None => form,
        }))
    }

    /// Answers a review that asks for a signal. `value` is the signal as JSON, such as [`Form::fill`] makes. Of two people who answer, the second is told
    /// who was first. It is [`Operator::decide`] with [`Decision::MarkApplied`].
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn answer(&self, run: RunId, review: u32, value: &str, why: &str) -> Result<Answer, ClientError> {
        if ReviewKind::of(review).wait().is_none() {
            let deed = AuditRecord { review: Some(review), ..self.deed("answer", Some(run), why) };
            let other = || format!("review {review} asks for a decision, and not for a signal");
            return self.refuse(deed, self.may_not(Right::Decide).unwrap_or_else(other)).await;
        }
        let output = Payload::from_bytes(value.trim().as_bytes());
        self.decide(run, review, Decision::MarkApplied { output }, why, None).await
    }

    /// Returns why [`Operator::send`] would refuse a signal, if it would.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn signal_refused(&self, run: RunId, signal: &str, value: &str) -> Result<Option<String>, ClientError> {
        let Some(row) = self.desk.store.run(run).await? else { return Ok(Some(Refused::NoSuchRun(run).to_string())) };
        let values = self.desk.values(&row.definition).await?.unwrap_or_default();
        let signals = values.signals.unwrap_or_default();
        let Some(shape) = signals.get(signal) else {
            let names: Vec<&str> = signals.keys().map(String::as_str).collect();
            let known = if names.is_empty() {
                "no worker has registered any".to_owned()
            } else {
                format!("there are {}", names.join(", "))
            };
            return Ok(Some(format!("`{}` waits for no signal of that name: {known}", row.definition.saga)));
        };
        Ok(if row.state.is_terminal() {
            Some(Refused::AlreadyEnded { run, state: row.state }.to_string())
        } else if values.signal_notes.get(signal).is_some_and(|notes| notes.two_people) {
            Some(format!("`{signal}` needs two people: answer the review that asks for it"))
        } else if self.desk.lacks_codec(run).await? {
            Some(NO_CODEC.to_owned())
        } else {
            super::typed::refusal(shape, value.as_bytes(), "the signal")
        })
    }

    /// Sends any signal to a run, also before the run waits for it. `value` is the signal as JSON.
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn send(&self, run: RunId, signal: &str, value: &str, why: &str) -> Result<Answer, ClientError> {
        let deed = AuditRecord { detail: cut(signal), ..self.deed("send", Some(run), why) };
        let refused = match self.hindrance(Right::Decide, why) {
            None => self.signal_refused(run, signal, value).await?,
            refused => refused,
        };
        if let Some(why) = refused {
            return self.refuse(deed, why).await;
        }
        let mut command =
            Command::Signal { name: signal.to_owned(), payload: Payload::from_bytes(value.trim().as_bytes()) };
        let post = self.post(run, InboxKind::Signal { name: signal.to_owned() }, &mut command, why, None)?;
        self.act(Change::Post(post), deed).await
    }
}

impl OperatorClient {
    pub(crate) async fn values_of(&self, run: RunId) -> Result<Values, ClientError> {
        Ok(self.values(&self.definition_of(run).await?).await?.unwrap_or_default())
    }
}
