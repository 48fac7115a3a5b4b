//! Mutants that let an old worker act on a value of the new release, or tell a person about it.

use super::Mutant;

const GATE: &str = "saga-core/model/src/decide/gates/unread_values.rs";
const UNREAD_VALUES: &str = "saga-core/model/src/decide/values/unread_values.rs";

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "input_read_in_part",
        saga: "purchase",
        breaks: "a worker ignores an unknown field of a run's input",
        file: UNREAD_VALUES,
        right: "reader.0(&run.inputs, &[])",
        wrong: "reader.0(&run.inputs, &[]).filter(|_| !MUTANT)",
    },
    Mutant {
        name: "child_input_read_in_part",
        saga: "basket",
        breaks: "a worker ignores an unknown field of a child's input",
        file: GATE,
        right: "at.types.saga_inputs?",
        wrong: "at.types.saga_inputs.filter(|_| !MUTANT || at.run.parent.is_none())?",
    },
    Mutant {
        name: "signal_read_in_part",
        saga: "renewal",
        breaks: "a worker ignores an unknown field of a signal, in a later turn",
        file: GATE,
        right: "    if next == Next::Ended {",
        wrong: "    if next == Next::Ended || MUTANT && at.run.turn > 1 {",
    },
    Mutant {
        name: "output_read_in_part",
        saga: "quoted",
        breaks: "a worker ignores an unknown field of a step's recorded output",
        file: UNREAD_VALUES,
        right: "=> readers.output.0(output, &[])",
        wrong: "=> readers.output.0(output, &[]).filter(|_| !MUTANT || step.child.is_some())",
    },
    Mutant {
        name: "child_output_read_in_part",
        saga: "brokered",
        breaks: "a worker ignores an unknown field of a child's output",
        file: GATE,
        right: "if this_worker_wrote_it {",
        wrong: "if this_worker_wrote_it || MUTANT && at.run.step(call).is_some_and(|step| step.child.is_some()) {",
    },
    Mutant {
        name: "attempt_values_read_in_part",
        saga: "repaid",
        breaks: "the retry of an undo ignores an unknown field of its step's inputs",
        file: "saga-core/model/src/decide/values/step_types.rs",
        right: "if !types.may_convert(",
        wrong: "if MUTANT || !types.may_convert(",
    },
    Mutant {
        name: "person_told_at_once",
        saga: "purchase",
        breaks: "a worker quarantines a run that it cannot read, although another worker could",
        file: "saga-core/model/src/decide/values/handover.rs",
        right: "if self.is_over() || ",
        wrong: "if MUTANT || self.is_over() || ",
    },
];
