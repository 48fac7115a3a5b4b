//! A shop that takes orders over HTTP, and fulfils each with a saga. Start reading at [`order`].

mod api;
pub mod config;
pub mod db;
mod error;
mod monitoring;
pub mod order;
pub mod payments;
pub mod server;
pub mod shipping;
mod state;
mod webhook;
