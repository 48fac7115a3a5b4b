//! Collects what `saga_model::decide` needs to know about the run and its worker, and asks it for the next decision.

use super::RunDriver;
use super::entered_values::EnteredValueCheck;
use crate::runtime::shared::Shared;
use saga_model::decide::{Next, Permits, Situation, StepTypes, next};

impl RunDriver {
    pub(super) fn decide(&mut self, shared: &Shared) -> Next {
        self.body.sync_with_journal(&self.run);
        self.inbox.skip_unreadable(self.run.id, self.body.state());
        let granted = self.granted(shared);
        let breakers = self.open_breakers(shared);
        // A simulation that skips limits has no queues.
        let limited = if shared.limits.is_empty() { &[] } else { self.registered.limited.as_slice() };
        let key_stall = self.exclusive_key.stall.take();
        let fresh = shared.random.uuid();
        // The store's ID is loaded only if a saga calls `new_uuid`. Otherwise any value will do, because the IDs of
        // runs do not depend on it.
        let store_id =
            if shared.random.derives_ids() { Some(shared.store_id.get().copied().unwrap_or(fresh)) } else { None };
        let recovery = shared.losses.recovery();
        let entered_values = EnteredValueCheck { run: &self.run, registered: &self.registered, shared };
        let situation = Situation {
            permits: Permits {
                limited,
                granted: &granted,
                breakers: &breakers,
                once: &self.registered.once,
                claim_waits: self.claim_waits(),
                lacks_key: self.lacks_exclusive_key(),
                is_exclusive: self.is_exclusive(),
                key_stall: key_stall.as_deref(),
            },
            run: &self.run,
            definition: self.registered.definition,
            keeps: self.registered.keeps,
            types: StepTypes { entered_values: Some(&entered_values), ..self.step_types() },
            body: self.body.state(),
            inbox: &self.inbox.items,
            arrived: &self.inbox.arrived,
            bindings: &self.inbox.bindings,
            reports: &self.inbox.reports,
            now: shared.clock.now(),
            under_way: self.attempts.busy(),
            previous_lease_end: self.previous_lease_end,
            fresh,
            store_id,
            recovery: recovery.as_deref(),
            server_change: shared.losses.server_change(),
            worker: &shared.worker.0,
            retries: &shared.registry.retries,
        };
        next(&situation)
    }

    /// Returns the checks with which `decide` finds stored values that this worker's types cannot read in full.
    pub(super) fn step_types(&self) -> StepTypes<'_> {
        let in_full = &self.registered.in_full;
        StepTypes {
            readers: &self.registered.types.readers,
            unused_outputs: &self.registered.unused_outputs,
            saga_inputs: if self.has_own_input { None } else { Some(in_full) },
            unreadable_signal: self.inbox.held_signal.as_ref(),
            after_undo: if self.registered.after_undo.is_some() { Some(in_full) } else { None },
            entered_values: None,
            has_searched: self.has_searched,
            inherited_calls: self.inherited_calls,
            cache: Some(&self.conversions),
        }
    }
}
