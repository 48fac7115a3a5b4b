//! Starts the next turn of an endless saga, with the newest registered version that accepts its input.

use super::RunDriver;
use crate::runtime::shared::Shared;
use crate::storage::new_run::{RunNames, prepare_run};
use saga_model::journal::Entry;
use saga_model::payload::Payload;
use saga_store::{Append, NewRun, Refused, StoreFuture, Written};

impl RunDriver {
    /// Commits the append that ends this turn, together with the next turn.
    pub(super) fn begin_again<'a>(
        &self,
        shared: &'a Shared,
        mut append: Append,
    ) -> StoreFuture<'a, Result<Written, Refused>> {
        match self.next_turn(shared) {
            Ok(mut next) => Box::pin(async move {
                shared.encoding.offload_append(&mut append).await?;
                shared.encoding.offload_run(&mut next).await?;
                shared.store.begin_again(append, next).await
            }),
            Err(error) => Box::pin(std::future::ready(Ok(Err(Refused::Rejected(error))))),
        }
    }

    fn next_turn(&self, shared: &Shared) -> Result<NewRun, String> {
        let run = &self.run;
        let Some(Entry::BeganAgain { next, inputs }) = self.journal.entries().last() else {
            return Err("the turn has not ended".to_owned());
        };
        let saga = shared.registry.newest(&run.saga, run.version, inputs)?;
        // The start key is a placeholder: the store moves this turn's start key to the next turn.
        let names = RunNames { run: *next, tenant: run.tenant.clone(), key: next.to_string() };
        let mut turn =
            prepare_run(saga.definition, saga.row.clone(), names, inputs, None, &shared.encoding, run.updated)?;
        // Keep the digest of the first turn's input, so that repeating the original `start` call still finds this run.
        let digest = run.first_input_digest();
        let first_input = Payload::from_bytes(digest.as_bytes());
        let began = Entry::TurnBegan { turn: run.turn.saturating_add(1), previous: run.id, first_input };
        turn.add(began, &shared.encoding)?;
        if let Some(first) = run.first_turn() {
            turn.add(Entry::first_turn(first), &shared.encoding)?;
        }
        if let Some(state) = run.published_state() {
            turn.add(Entry::StateCarriedOver { state: state.clone() }, &shared.encoding)?;
        }
        let turn = turn.with_priority(run.priority().or(saga.priority), &shared.encoding)?;
        let turn = turn.with_context(run.context(), &shared.encoding)?;
        let turn = turn.with_labels(saga.labels, &shared.encoding)?;
        let turn = turn.with_recovery(self.events_for_new_run(shared), &shared.encoding)?;
        Ok(if shared.encoding.has_codec() { turn.new } else { NewRun { input_digest: digest, ..turn.new } })
    }
}
