//! Shrinks the largest searches if `SAGA_SHORT_TESTS` is set.

use saga_core::SagaType;
use saga_core::simulate::Explore;

pub fn is_short() -> bool {
    std::env::var_os("SAGA_SHORT_TESTS").is_some()
}

/// In a short test, replaces the search for faults with random schedules. Events and the orders of branches are still
/// searched.
pub fn sampled<S: SagaType, P>(simulation: Explore<S, P>) -> Explore<S, P> {
    if is_short() { simulation.faults(0).walks(300, 11) } else { simulation }
}
