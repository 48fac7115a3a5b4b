//! The reasons why a valid start may still be a mistake.

use crate::{NewStart, Operator};
use saga_engine::{ClientError, storage::codec};
use saga_model::journal::Entry;
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::AuditFilter;
use saga_store::{Page, RunFilter};
use std::fmt;
use std::time::Duration;

/// How long, and for how many starts by the same person, a start counts as recent.
const RECENT: Duration = Duration::from_secs(24 * 60 * 60);
const RECENT_STARTS: u32 = 50;

/// A reason to confirm a start. `Display` describes it for people.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(hidden)]
pub enum StartWarning {
    /// The operator recently started a run of the same saga, for the same tenant and with the same input.
    Repeated {
        /// The latest such run.
        run: RunId,
        /// The time of its start.
        at: Timestamp,
    },
    /// The tenant has no runs, so its name may be mistyped.
    NewTenant(String),
}

impl fmt::Display for StartWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartWarning::Repeated { run, at } => {
                write!(f, "You started a run with this input at {at}: run {run}. Another run will repeat its effects.")
            }
            StartWarning::NewTenant(tenant) => write!(f, "The tenant `{tenant}` has no runs yet. Check its spelling."),
        }
    }
}

impl Operator {
    /// Returns the reasons to ask for confirmation before this start. They never prevent it.
    #[doc(hidden)]
    pub async fn start_warnings(&self, start: &NewStart) -> Result<Vec<StartWarning>, ClientError> {
        let Ok((_, input)) = self.check_start(start).await? else { return Ok(Vec::new()) };
        // A key already prevents a second run.
        let repeated = if start.key.is_none() { self.recent_start(start, &input).await? } else { None };
        let mut warnings = Vec::from_iter(repeated);
        let filter = RunFilter { tenant: Some(start.tenant.clone()), ..RunFilter::default() };
        // A tenant that the operator's access names is not mistyped.
        if !start.tenant.is_empty()
            && self.access().tenants().is_none()
            && self.runs(filter, Page::first(1)).await?.is_empty()
        {
            warnings.push(StartWarning::NewTenant(start.tenant.clone()));
        }
        Ok(warnings)
    }

    async fn recent_start(&self, start: &NewStart, input: &str) -> Result<Option<StartWarning>, ClientError> {
        let store = &self.client.store;
        let since = self.client.now().await?.minus(RECENT);
        let actor = Some(self.id());
        let action = Some("start".to_owned());
        let filter = AuditFilter { actor, action, newest_first: true, ..AuditFilter::default() };
        let wanted = Payload::from_bytes(input.as_bytes());
        for record in store.audit(filter, 0, RECENT_STARTS).await?.into_iter().map(|entry| entry.recorded) {
            let is_candidate = record.at >= since && record.deed.saga.as_ref() == Some(&start.saga);
            if !is_candidate || record.refused.is_some() {
                continue;
            }
            let Some(run) = record.deed.run else { continue };
            let first = store.journal(run, 0, 1).await?.pop();
            if let Some(first) = first
                && let Ok(Entry::Started { tenant, inputs, .. }) = codec::decode(&first, self.encoding())
                && tenant == start.tenant
                && inputs.same_value(&wanted)
            {
                return Ok(Some(StartWarning::Repeated { run, at: record.at }));
            }
        }
        Ok(None)
    }
}
