//! The total amount of the calls that a batch affects.

use super::batch_operation::BatchOperation;
use crate::OperatorClient;
use crate::client::if_readable;
use saga_engine::ClientError;
use saga_model::contract::Reversibility;
use saga_model::journal::{Amount, Run};
use saga_model::run::{CallNumber, RunId};
use saga_store::DefinitionRow;
use std::collections::{BTreeMap, BTreeSet};

/// Amounts by call, so that an effect counts once even if both a run and its parent are selected.
#[derive(Default)]
pub(super) struct Totals {
    amounts: BTreeMap<(RunId, CallNumber), Amount>,
    pub(super) unreadable: BTreeSet<RunId>,
}

/// A run with its affected calls. `None` stands for the whole run.
pub(super) type Affected = (RunId, Option<Vec<CallNumber>>);

impl Totals {
    /// Adds these calls and the children that they have started. `loaded` saves reading that run again.
    pub(super) async fn add(
        &mut self,
        client: &OperatorClient,
        operation: &BatchOperation,
        loaded: Option<&Run>,
        mut pending: Vec<Affected>,
    ) -> Result<(), ClientError> {
        while let Some((id, calls)) = pending.pop() {
            let loaded = loaded.filter(|run| run.id == id);
            let read = if loaded.is_none() { if_readable(client.client.inspect(id).await)? } else { None };
            let Some(run) = loaded.or(read.as_ref()) else {
                self.unreadable.insert(id);
                continue;
            };
            let mut calls = match calls {
                Some(calls) => calls,
                None => whole_run(client, operation, run).await?,
            };
            while let Some(call) = calls.pop() {
                let Some(step) = run.step(call) else { continue };
                match (run.amount(call), step.child) {
                    (Some(amount), _) => {
                        self.amounts.insert((id, call), amount.clone());
                    }
                    (None, Some(child)) => pending.push((child.run, None)),
                    // A capture without an amount is worth the hold that it consumes.
                    (None, None) => calls.extend(&step.consumes),
                }
            }
        }
        Ok(())
    }

    pub(super) fn by_currency(&self) -> Vec<Amount> {
        let mut sums = BTreeMap::<&str, u64>::new();
        for amount in self.amounts.values() {
            let sum = sums.entry(&amount.currency).or_default();
            *sum = sum.saturating_add(amount.units);
        }
        sums.into_iter().map(|(currency, units)| Amount::new(units, currency)).collect()
    }
}

/// Returns the calls that an operation on the whole run affects. It omits a call that another of them has consumed,
/// such as the hold before a capture, so that the money counts once.
async fn whole_run(
    client: &OperatorClient,
    operation: &BatchOperation,
    run: &Run,
) -> Result<Vec<CallNumber>, ClientError> {
    let row = DefinitionRow { saga: run.saga.clone(), version: run.version, fingerprint: run.fingerprint };
    let definition = client.definition(&row).await?;
    let stays = |step: &str| {
        let promise = definition.as_ref().and_then(|definition| definition.step(step));
        promise.is_some_and(|promise| !promise.child && promise.reversibility == Reversibility::Kept)
    };
    let steps = Vec::from_iter(run.steps().filter(|(call, step)| match operation {
        BatchOperation::Restart | BatchOperation::MarkAndRestart => !run.has_lost(*call),
        BatchOperation::Cancel | BatchOperation::Compensate => step.may_have_an_effect() && !stays(&step.step),
        _ => step.may_have_an_effect(),
    }));
    let consumed = BTreeSet::from_iter(steps.iter().flat_map(|(_, step)| &step.consumes));
    Ok(steps.iter().map(|(call, _)| *call).filter(|call| !consumed.contains(call)).collect())
}
