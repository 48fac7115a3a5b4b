//! Random families of sagas from the build script, and a search for schedules that break an invariant.

mod family;
mod prelude;
mod trace;

#[allow(warnings, reason = "generated code has unused evidence and inputs, and the macros warn about its style")]
mod generated {
    use crate::family::Family;
    use saga_core::SagaType;

    include!(concat!(env!("OUT_DIR"), "/families.rs"));
}

pub use family::{Family, Finding, SecondStore};
pub use generated::FAMILIES;
pub use trace::{Traces, trace_text};
