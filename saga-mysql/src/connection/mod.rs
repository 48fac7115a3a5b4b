//! Sends SQL to the server: statements, pipelining, the store's own connections, and retries.

mod decode;
mod fault;
mod pipeline;
mod sessions;
mod sql;

pub(crate) use decode::{Row, all, decodable};
pub(crate) use fault::Fault;
pub(crate) use pipeline::{Limits, ON_PRIMARY, Pipeline, primary_time};
pub(crate) use sessions::{LOCK_BACKOFF, Sessions, Work, WorkKind, work};
pub(crate) use sql::{NOW, Param, Sql, list, sql};
