//! The simulated network between a step's own code and its remote service.
//!
//! `fault_injector` replaces the outcome of a whole attempt. The faults here hit a single request, so they pass through
//! the step's error handling. `link` chooses and logs them, and `handling` checks how the step has reacted. `fake`
//! carries the requests to a service that records its effects in the `World`, and `http` those to an HTTP mock.

pub(crate) mod fake;
pub(crate) mod handling;
#[cfg(feature = "http")]
pub(crate) mod http;
#[cfg(not(feature = "http"))]
#[path = "no_http.rs"]
pub(crate) mod http;
pub(crate) mod link;
pub(crate) mod real_io;
