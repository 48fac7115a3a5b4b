//! Resolves an idempotency key to its call. Accepts all three key formats (long, short and UUID), ignoring case.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::key::{KeyTarget, ParsedKey};

/// The step or undo that a key identifies. Its run or its call may not exist.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResolvedKey<'a> {
    pub(crate) target: KeyTarget,
    /// Only a long key contains the name of its step.
    step: Option<&'a str>,
}

impl ResolvedKey<'_> {
    /// Returns whether the key can belong to a call of this step. A key that was found in running text may end at a `.`
    /// or `-` of the name.
    pub(crate) fn fits(&self, step: &str) -> bool {
        self.step.is_none_or(|named| {
            step.to_uppercase()
                .strip_prefix(&named.to_uppercase())
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-']))
        })
    }
}

impl Operator {
    pub(crate) async fn resolve_key<'a>(&self, key: &'a str) -> Result<Option<ResolvedKey<'a>>, ClientError> {
        let (target, step) = match ParsedKey::of(key) {
            Some(ParsedKey::Long(target, step)) => (Some(target), Some(step)),
            Some(ParsedKey::Exact(target)) => (Some(target), None),
            Some(ParsedKey::Partial(pattern)) => {
                (pattern.target_among(self.client.store.runs_matching(pattern).await?), None)
            }
            None => (None, None),
        };
        Ok(target.map(|target| ResolvedKey { target, step }))
    }
}
