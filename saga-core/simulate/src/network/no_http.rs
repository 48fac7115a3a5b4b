//! Stand-ins for the HTTP mocks, for builds without the feature `http`.

pub(crate) mod mocks {
    use crate::world::World;
    use std::sync::Arc;

    #[derive(Default)]
    pub(crate) struct Mocks {}

    pub(crate) struct Traffic;

    impl Mocks {
        pub(crate) fn is_empty(&self) -> bool {
            true
        }

        pub(crate) fn start(&self, _: &World) -> Arc<Traffic> {
            Arc::new(Traffic)
        }
    }

    impl Traffic {
        pub(crate) fn has_mocks(&self) -> bool {
            false
        }
    }
}

pub(crate) mod attempt {
    use super::mocks::Traffic;
    use crate::network::link::Link;
    use saga_engine::authoring::step_table::{AnyStep, AttemptInput};
    use saga_model::decide::Outcome;
    use std::sync::Arc;

    pub(crate) struct HttpAttempt;

    impl HttpAttempt {
        pub(crate) fn new(_: Arc<Link>, _: Arc<Traffic>, _: Arc<dyn AnyStep>, _: &AttemptInput) -> Self {
            HttpAttempt
        }

        pub(crate) fn scope<F: Future>(&self, attempt: F) -> F {
            attempt
        }

        pub(crate) async fn check_requests(&self, _: &Outcome) {}

        pub(crate) async fn record_effects(&self, _: &Outcome) -> bool {
            false
        }
    }
}
