//! People start runs from an input that they type. Decides which version begins where none is named: the newest that a running worker has.

use super::act::NO_CODEC;
use super::{Answer, Form, Operator, OperatorClient, Right};
use saga_engine::storage::encoding::Encoding;
use saga_engine::{ClientError, storage::codec, storage::new_run};
use saga_model::decide::RunSummary;
use saga_model::exchange::cut;
use saga_model::journal::{Entry, Run};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditRecord;
use saga_store::{Change, DefinitionRow, Due, LeaseAction, NewRun, Refused, limits};
use std::time::Duration;

/// The run that [`Operator::start`] is to start.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewStart {
    /// The name of the saga.
    pub saga: String,
    /// Its version. The default is the newest that a running worker has, or else the newest that any worker had.
    pub version: Option<u32>,
    /// The tenant of the run; empty for none.
    pub tenant: String,
    /// The key of the run; the default is its ID. A key starts one run.
    pub key: Option<String>,
    /// A JSON object with the parameters by name, such as [`Form::fill`] makes.
    pub input: String,
}

impl NewStart {
    /// A run of this saga with this input.
    pub fn new(saga: impl Into<String>, input: impl Into<String>) -> NewStart {
        NewStart { saga: saga.into(), input: input.into(), ..NewStart::default() }
    }
}

/// What a run that an operator starts is made of.
pub(crate) struct Typed<'a> {
    pub(crate) run: RunId,
    pub(crate) definition: DefinitionRow,
    pub(crate) owner: String,
    pub(crate) deadline: Option<Duration>,
    pub(crate) tenant: String,
    pub(crate) key: Option<&'a str>,
    pub(crate) inputs: &'a str,
}

impl Typed<'_> {
    pub(crate) fn new_run(self, encoding: &Encoding) -> Result<NewRun, ClientError> {
        let Typed { run, definition, owner, deadline, tenant, key, inputs } = self;
        let mut inputs = Payload::from_bytes(inputs.trim().as_bytes());
        encoding.encode("the input", &mut inputs)?;
        let DefinitionRow { saga, version, fingerprint } = definition.clone();
        let mut first = Entry::Started {
            saga,
            version,
            fingerprint,
            tenant: tenant.clone(),
            inputs: inputs.clone(),
            deadline,
            parent: None,
        };
        let state = Run::begin(run, &first, Timestamp(0)).map_err(|broken| ClientError::Journal(broken.to_string()))?;
        Ok(NewRun {
            run,
            tenant,
            key: key.map_or_else(|| run.to_string(), str::to_owned),
            definition,
            owner,
            input_digest: new_run::input_digest(encoding, &inputs),
            input_size: Encoding::stored_size(&inputs),
            entries: vec![codec::encode(&mut first, Some(&state), encoding).map_err(ClientError::Journal)?],
            head: RunSummary::of(&state),
            claim: None,
            then: LeaseAction::Release(Due::Now),
        })
    }
}

impl OperatorClient {
    /// The definition under which a run of this saga would begin, or why there is none.
    async fn to_start(&self, saga: &str, version: Option<u32>) -> Result<Result<DefinitionRow, String>, ClientError> {
        let known: Vec<DefinitionRow> = self.store.machines().await?.into_iter().map(|row| row.definition).collect();
        let workers = self.store.workers().await?;
        let is_running = |row: &DefinitionRow| workers.iter().any(|worker| worker.definitions.contains(row));
        let fitting =
            known.iter().filter(|row| row.saga == saga && version.is_none_or(|version| version == row.version));
        Ok(fitting.max_by_key(|row| (is_running(row), row.version)).cloned().ok_or_else(|| {
            let mut names: Vec<String> = known.iter().map(|row| format!("{} v{}", row.saga, row.version)).collect();
            names.dedup();
            cut(&format!(
                "no worker has registered that saga; there are: {}",
                if names.is_empty() { "none".to_owned() } else { names.join(", ") }
            ))
        }))
    }
}

impl Operator {
    /// Returns the form for the input of a saga, or why there is none. See [`NewStart::version`].
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn start_form(&self, saga: &str, version: Option<u32>) -> Result<Result<Form, String>, ClientError> {
        Ok(match self.desk.to_start(saga, version).await? {
            Ok(definition) => {
                let values = self.desk.values(&definition).await?.unwrap_or_default();
                let in_order: Vec<(String, String)> =
                    values.parameters.into_iter().map(|name| (name, String::new())).collect();
                Ok(Form::new(saga, &values.input, &in_order))
            }
            Err(why) => Err(why),
        })
    }

    /// Returns the definition under which [`Operator::start`] would start the run, or why it would refuse.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn preview_start(&self, start: &NewStart) -> Result<Result<DefinitionRow, String>, ClientError> {
        let definition = match self.desk.to_start(&start.saga, start.version).await? {
            Ok(definition) => definition,
            refused => return Ok(refused),
        };
        let values = self.desk.values(&definition).await?.filter(|values| values.started.is_object());
        let names =
            [("a tenant", Some(&start.tenant).filter(|tenant| !tenant.is_empty())), ("a key", start.key.as_ref())];
        let refused = match values {
            None => Some(
                "a worker with an older version of the library has registered the saga: update that worker".to_owned(),
            ),
            Some(values) if values.is_coded && !self.desk.client.encoding().has_codec() => Some(NO_CODEC.to_owned()),
            Some(_) => self.desk.input_refused(&definition, &start.input).await?,
        };
        let misnamed = || {
            names
                .into_iter()
                .find_map(|(what, name)| limits::name(what, name?).err())
                .map(|refused| refused.to_string())
        };
        Ok(refused.or_else(misnamed).map_or(Ok(definition), Err))
    }

    /// Starts a run of any saga that a worker has registered.
    ///
    /// # Errors
    /// When the store does not answer. Give the run a key to send such a request again without harm.
    pub async fn start(&self, start: &NewStart, why: &str) -> Result<Result<RunId, Answer>, ClientError> {
        let run = RunId::fresh();
        let saga = limits::name("", &start.saga).is_ok().then(|| start.saga.clone());
        let deed = AuditRecord { saga, ..self.deed("start", None, why) };
        let definition = match self.hindrance(Right::Act, why) {
            Some(why) => Err(why),
            None => self.preview_start(start).await?,
        };
        let definition = match definition {
            Ok(definition) => definition,
            Err(why) => return self.refuse(deed, why).await.map(Err),
        };
        let started = self.desk.values(&definition).await?.unwrap_or_default().started;
        let deed = AuditRecord { run: Some(run), detail: format!("v{}", definition.version), ..deed };
        let typed = Typed {
            run,
            owner: self.desk.blueprint(&definition).await?.map(|known| known.owner.clone()).unwrap_or_default(),
            definition,
            deadline: started["deadline"].as_u64().map(Duration::from_micros),
            tenant: start.tenant.clone(),
            key: start.key.as_deref(),
            inputs: &start.input,
        };
        match self.desk.store.act(Change::Begin(Box::new(typed.new_run(self.desk.client.encoding())?)), deed).await? {
            Ok(_) => Ok(Ok(run)),
            Err(Refused::KeyTaken { key, run, .. }) => self.taken(&key, run).await.map(Err),
            Err(refused) => Ok(Err(Answer::Refused { why: refused.to_string() })),
        }
    }
}
