//! Adoption of a run that another system started. That system has completed some of the saga's first steps, and the
//! last of them may be in doubt.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::world::KEY;
use saga_model::contract::StepContract;
use saga_model::definition::Definition;
use saga_model::journal::{CallState, Run, ValueKind};
use saga_model::payload::Payload;
use saga_model::run::CallNumber;

/// The steps that a run completes before it first waits or starts another run, with their outputs.
#[derive(Debug, Default)]
pub(crate) struct Adoptable(Vec<(CallNumber, &'static StepContract, Payload)>);

impl Adoptable {
    /// Collects the steps from a run that took the happy path.
    pub(crate) fn of(run: &Run, definition: &Definition) -> Adoptable {
        let is_clock_read =
            |call: &CallState| matches!(call, CallState::Value(value) if value.kind() == ValueKind::Now);
        let calls = (0..).map(CallNumber).zip(&run.calls).filter(|(_, call)| !is_clock_read(call));
        let step = |(call, _)| {
            let step = run.step(call).filter(|step| step.child.is_none() && !run.has_lost(call))?;
            Some((call, definition.step(&step.step)?, step.output()?.clone()))
        };
        Adoptable(calls.map_while(step).collect())
    }

    pub(super) fn options(&self) -> Vec<Event> {
        // If the saga starts with a wait or a child, adopt the run with no completed steps.
        if self.0.is_empty() {
            return vec![Kind::Adopt.event()];
        }
        let mut events = Vec::new();
        for (call, contract, _) in &self.0 {
            events.push(Kind::Adopt.event().at(*call));
            if !contract.writes_in_a_transaction() && !contract.is_read_only() {
                events.push(Kind::AdoptInDoubt.event().at(*call));
            }
        }
        events
    }

    /// Adopts the run. If the engine refuses the adoption, the run starts as usual.
    pub(crate) async fn adopt(&self, context: &Context, event: Event) {
        let steps = || self.0.iter().filter(|(call, ..)| *call <= event.call());
        let key = |call: CallNumber| format!("adopted-{call}");
        // With `AdoptInDoubt`, the last step is adopted without an output, although its effect exists.
        let is_known = |call| event.kind == Kind::Adopt || call < event.call();
        let evidence = steps().map(|(call, step, output)| {
            (step.name, key(*call), if is_known(*call) { Some(output.clone()) } else { None })
        });
        if !context.sagas.adopt(&context.world, evidence.collect(), &context.person()).await {
            return;
        }
        let Ok(Some(row)) = context.store.find("", KEY).await else { return };
        let may_claim_later = context.sagas.has_once() && !row.state.is_terminal();
        for (call, _, output) in steps().filter(|(_, step, _)| !step.is_read_only()) {
            if may_claim_later {
                context.record().unclaimed.insert((row.run, *call));
            }
            context.world.apply(&context.world.sent_as(&key(*call)));
            context.record().provider.entry((row.run, *call)).or_default().applied =
                Some((context.now(), output.clone()));
        }
        context.change();
    }
}
