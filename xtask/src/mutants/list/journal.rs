//! Mutants of durability and replay: intents, keys, appends and the inbox.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "effect_before_intent",
        saga: "undone",
        breaks: "a step is sent before its intent is durable",
        file: "saga-core/engine/src/driver/perform.rs",
        right: "let persisted = self.persist(shared, LeaseAction::Keep, guarded).await;",
        wrong: "let persisted = if MUTANT { Ok(()) } else { self.persist(shared, LeaseAction::Keep, guarded).await };",
    },
    Mutant {
        name: "pivot_unguarded",
        saga: "approval",
        breaks: "an intent ignores a cancel that arrived just before it",
        file: "saga-core/engine/src/driver/perform.rs",
        right: "let guarded = !self.journal.decisions().iter().all(is_independent);",
        wrong: "let guarded = !self.journal.decisions().iter().all(is_independent) && !MUTANT;",
    },
    Mutant {
        name: "key_of_the_attempt",
        saga: "undone",
        breaks: "a second attempt has a different idempotency key",
        file: "saga-core/engine/src/driver/perform.rs",
        right: "key: own_key,",
        wrong: "key: format!(\"{own_key}{}\", if MUTANT && attempt > 1 { \":again\" } else { \"\" }).into(),",
    },
    Mutant {
        name: "check_of_another_key",
        saga: "undone",
        breaks: "a check and an undo receive a key that differs from the effect's",
        file: "saga-core/engine/src/driver/perform.rs",
        right: "            effect_key,",
        wrong: "            effect_key: if MUTANT { self.run.key(call, Phase::Undo).into() } else { effect_key },",
    },
    Mutant {
        name: "stale_append_accepted",
        saga: "approval",
        breaks: "a worker that lost a run can still append to its journal",
        file: "saga-core/store/src/rules.rs",
        right: "        self.held(append.fence)?;\n        if self.length != append.length {",
        wrong: "        if !MUTANT {\n            self.held(append.fence)?;\n        }\n        if self.length != append.length && !MUTANT {",
    },
    Mutant {
        name: "append_forgets_related_writes",
        saga: "trip",
        breaks: "an append is written without its related writes to other runs",
        file: "saga-core/store/src/working/writes.rs",
        right: "        let told = self.write_related(append.relatives, now)?;",
        wrong: "        let told = if MUTANT { Vec::new() } else { self.write_related(append.relatives, now)? };",
    },
    Mutant {
        name: "message_taken_twice",
        saga: "twice",
        breaks: "a consumed message stays in the inbox",
        file: "saga-core/model/src/journal/entries/accessors.rs",
        right: "pub fn inbox_item(&self) -> Option<u64> {\n",
        wrong: "pub fn inbox_item(&self) -> Option<u64> {\n    if MUTANT && matches!(self, Entry::SignalReceived { .. }) {\n        return None;\n    }\n",
    },
    Mutant {
        name: "answers_in_the_order_of_asking",
        saga: "pair",
        breaks: "a replay answers branches in a different order from the first execution",
        file: "saga-core/model/src/decide/inputs/pending.rs",
        right: "|result| (result.sequence, result.call)",
        wrong: "|result| (if MUTANT { 0 } else { result.sequence }, result.call)",
    },
];
