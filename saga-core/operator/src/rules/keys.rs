//! Resolves an idempotency key to its call. Accepts all three key formats (long, short and UUID), ignoring case.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::key::{KeyTarget, ParsedKey, RunIdPattern};

impl Operator {
    /// Returns the request that a key identifies, or `None` if the text is no key, or a partial one that fits no run.
    pub(crate) async fn resolve_key<'a>(&self, key: &'a str) -> Result<Option<ResolvedKey<'a>>, ClientError> {
        Ok(match ParsedKey::of(key) {
            Some(ParsedKey::Long(target, step)) => Some(ResolvedKey { target, step: Some(step) }),
            Some(ParsedKey::Exact(target)) => Some(ResolvedKey { target, step: None }),
            Some(ParsedKey::Partial(pattern)) => {
                self.find_target(pattern).await?.map(|target| ResolvedKey { target, step: None })
            }
            None => None,
        })
    }

    /// Finds the request of a key that has only a part of its run's ID. If several runs match, their journals decide.
    async fn find_target(&self, pattern: RunIdPattern) -> Result<Option<KeyTarget>, ClientError> {
        let runs = self.client.store.runs_matching(pattern).await?;
        for target in runs.iter().filter_map(|run| pattern.target_in(*run)) {
            if runs.len() == 1 || self.engine().inspect(target.run).await?.call_number(target.call).is_some() {
                return Ok(Some(target));
            }
        }
        Ok(None)
    }
}

/// The step or undo that a key identifies. Its run or its call may not exist.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResolvedKey<'a> {
    pub(crate) target: KeyTarget,
    /// Only a long key contains the name of its step.
    pub(crate) step: Option<&'a str>,
}

impl ResolvedKey<'_> {
    /// Returns whether the key can belong to a call of this step.
    pub(crate) fn fits(&self, step: &str) -> bool {
        let Some(named) = self.step else { return true };
        let step = step.to_uppercase();
        let Some(rest) = step.strip_prefix(&named.to_uppercase()) else { return false };
        // A key that was found in running text may be cut at a `.` or `-`, so `bank` fits the step `bank.pay`.
        rest.is_empty() || rest.starts_with(['.', '-'])
    }
}
