//! Mutants of the reviews of long waits, which close when their cause has gone.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "breaker_review_stays_open",
        saga: "pickup",
        breaks: "a run that is in review for a circuit breaker never looks whether its service is back",
        file: "saga-core/model/src/decide/long_waits.rs",
        right: "under_review(at.run)",
        wrong: "under_review(at.run).filter(|awaited| !(MUTANT && matches!(awaited, Awaited::Service(_))))",
    },
    Mutant {
        name: "claim_review_stays_open",
        saga: "late_refund",
        breaks: "a run that is in review for a `once` claim never looks whether the holder has released it",
        file: "saga-core/model/src/decide/long_waits.rs",
        right: "under_review(at.run)",
        wrong: "under_review(at.run).filter(|awaited| !(MUTANT && matches!(awaited, Awaited::Claim(_))))",
    },
];
