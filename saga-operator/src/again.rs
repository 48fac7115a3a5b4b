//! Starts a new run with another input. Decides that two people who saw the same start it once: the second is told what the first one did.

use super::Operator;
use super::act::NO_CODEC;
use super::answer::Answer;
use super::role::Right;
use super::start::Typed;
use saga_engine::{ClientError, storage::codec};
use saga_model::journal::Entry;
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{Change, Refused, RunRow, limits};
use serde::Serialize;
use sha2::{Digest, Sha256};

/// A run that somebody started from another one, with another input.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Restart {
    /// The new run.
    pub run: RunId,
    /// Who started it.
    pub by: String,
    /// When.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub at: Timestamp,
}

/// How the audit record of the old run names the new one.
const AS_RUN: &str = "as run ";

/// How the audit record of the new run names the old one.
const FROM_RUN: &str = "from run ";

impl Operator {
    /// Starts a new run of the same saga and version with another input. The audit records of the two runs name each other. The input is a JSON object
    /// with the parameters by name; a worker that has the saga's code checks their types.
    ///
    /// The old run and its effects stay as they are, in any state: if it has completed, the new run does its work once more. A child is refused while
    /// its parent is open.
    ///
    /// Each call starts a run. Where a request may arrive twice, or two people may have the same idea, use [`Operator::start_again_once`].
    ///
    /// # Errors
    /// When the store does not answer; then nothing was done.
    pub async fn start_again(
        &self,
        run: RunId,
        inputs: &str,
        key: Option<&str>,
        why: &str,
    ) -> Result<Result<RunId, Answer>, ClientError> {
        self.begin(run, RunId::fresh(), inputs, key, why).await
    }

    /// The same for somebody who has seen that many of the run's [`restarts`](Operator::restarts). If there are more by now, nothing is done, and the
    /// answer is [`Answer::Already`]: also to a request that is sent twice, and to the second of two people at the same moment.
    ///
    /// # Errors
    /// When the store does not answer. A request that is sent again then starts no second run.
    pub async fn start_again_once(
        &self,
        run: RunId,
        inputs: &str,
        key: Option<&str>,
        why: &str,
        seen: usize,
    ) -> Result<Result<RunId, Answer>, ClientError> {
        let mut there = self.restarts(run).await?;
        if there.len() <= seen {
            // All who have seen as many give the new run the same identity, and the store takes it once.
            let refused = match self.begin(run, nth(run, there.len()), inputs, key, why).await? {
                Ok(fresh) => return Ok(Ok(fresh)),
                Err(refused) => refused,
            };
            let before = there.len();
            there = self.restarts(run).await?;
            if there.len() == before {
                return Ok(Err(refused));
            }
        }
        let Some(Restart { run: fresh, by, at }) = there.pop() else {
            return Ok(Err(Answer::Refused { why: "its audit records have changed meanwhile".to_owned() }));
        };
        let (what, deed) = (format!("start again as run {fresh}"), self.deed("start_again", Some(run), why));
        if let Some(why) = self.hindrance(Right::Act, why) {
            return self.refuse(deed, why).await.map(Err);
        }
        self.refuse(deed, format!("{by} started it again {AS_RUN}{fresh} at {at}")).await?;
        Ok(Err(Answer::Already { by, at, what }))
    }

    /// The runs that people started from this one with another input, in order.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn restarts(&self, run: RunId) -> Result<Vec<Restart>, ClientError> {
        let restart = |recorded: Recorded| {
            let run = recorded.deed.detail.strip_prefix(AS_RUN)?.parse().ok()?;
            Some(Restart { run, by: recorded.deed.actor.id, at: recorded.at })
        };
        Ok(self.started_again(run).await?.into_iter().filter_map(restart).collect())
    }

    /// The first run that somebody started from this one with the same input, if there is one: a request may have been sent twice.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn restarted_with(&self, run: RunId, inputs: &str) -> Result<Option<Restart>, ClientError> {
        let inputs = Payload::from_bytes(inputs.as_bytes());
        for restart in self.restarts(run).await? {
            let first = self.desk.store.journal(restart.run, 0, 1).await?;
            if let Some(Ok(Entry::Started { inputs: theirs, .. })) =
                first.first().map(|first| codec::decode(first, self.desk.client.encoding()))
                && theirs.same_value(&inputs)
            {
                return Ok(Some(restart));
            }
        }
        Ok(None)
    }

    async fn begin(
        &self,
        run: RunId,
        fresh: RunId,
        inputs: &str,
        key: Option<&str>,
        why: &str,
    ) -> Result<Result<RunId, Answer>, ClientError> {
        let deed = AuditRecord { detail: format!("{AS_RUN}{fresh}"), ..self.deed("start_again", Some(run), why) };
        if let Some(why) = self.hindrance(Right::Act, why) {
            return self.refuse(deed, why).await.map(Err);
        }
        let Some(row) = self.desk.store.run(run).await? else {
            return self.refuse(deed, Refused::NoSuchRun(run).to_string()).await.map(Err);
        };
        if let Some(why) = self.desk.input_refused(&row.definition, inputs).await? {
            return self.refuse(deed, why).await.map(Err);
        }
        let stored = self.desk.store.journal(run, 0, 1).await?;
        let encoding = self.desk.client.encoding();
        let Some(Ok(Entry::Started { deadline, parent, .. })) =
            stored.first().map(|first| codec::decode(first, encoding))
        else {
            return self.refuse(deed, "its beginning cannot be read".to_owned()).await.map(Err);
        };
        if let Some(parent) = parent
            && self.desk.store.run(parent.run).await?.is_some_and(|row| !row.state.is_terminal())
        {
            let why = format!(
                "it is a child of run {}, which is open and would not know of the new run: rewind or cancel that run",
                parent.run
            );
            return self.refuse(deed, why).await.map(Err);
        }
        if self.desk.lacks_codec(run).await? {
            return self.refuse(deed, NO_CODEC.to_owned()).await.map(Err);
        }
        let RunRow { definition, owner, tenant, .. } = row;
        let new = Typed { run: fresh, definition, owner, deadline, tenant, key, inputs }.new_run(encoding)?;
        match self.desk.store.act(Change::Begin(Box::new(new)), deed).await? {
            Ok(_) => {
                // The new run's page names the old one, too.
                let deed =
                    AuditRecord { detail: format!("{FROM_RUN}{run}"), ..self.deed("start_again", Some(fresh), why) };
                self.act(Change::Record, deed).await?;
                Ok(Ok(fresh))
            }
            Err(Refused::KeyTaken { key, run, .. }) => self.taken(&key, run).await.map(Err),
            Err(refused) => Ok(Err(Answer::Refused { why: refused.to_string() })),
        }
    }

    /// Who has a key already, for people.
    pub(crate) async fn taken(&self, key: &str, run: RunId) -> Result<Answer, ClientError> {
        let started = self.started_again(run).await?;
        let from = started.iter().find(|recorded| recorded.deed.detail.starts_with(FROM_RUN));
        let by = from.map_or_else(String::new, |recorded| format!(" by {}", recorded.deed.actor.id));
        let at = self.desk.store.run(run).await?.map_or_else(String::new, |row| format!(" at {}", row.created));
        let why = format!(
            "the key `{key}` belongs to run {run}, which was started{by}{at}: if this repeats its start, nothing is \
             left to do; for a second run, choose another key"
        );
        Ok(Answer::Refused { why })
    }

    /// What the audit records of a run say about runs that somebody started from another one.
    async fn started_again(&self, run: RunId) -> Result<Vec<Recorded>, ClientError> {
        let about = AuditFilter { run: Some(run), action: Some("start_again".to_owned()), ..AuditFilter::default() };
        let entries = self.desk.store.audit(about, 0, limits::LONGEST_BATCH).await?;
        let accepted = entries.into_iter().map(|entry| entry.recorded).filter(|recorded| recorded.refused.is_none());
        Ok(accepted.collect())
    }
}

/// The identity of the run that somebody starts from this one who has seen that many before.
fn nth(run: RunId, seen: usize) -> RunId {
    let digest = Sha256::new().chain_update(run.0.as_bytes()).chain_update((seen as u64).to_be_bytes()).finalize();
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    RunId(uuid::Builder::from_custom_bytes(bytes).into_uuid())
}
