//! The types of requests and responses. Their doc comments are the descriptions in the OpenAPI document.

pub(crate) mod actions;
pub(crate) mod breakers;
pub(crate) mod causes;
pub(crate) mod queries;
pub(crate) mod review_facts;
pub(crate) mod reviews;
pub(crate) mod runs;
pub(crate) mod scalars;
