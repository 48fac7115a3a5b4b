//! The backend that the documentation of `store::backend` builds: one SQLite connection, and only the public API.

mod claim;
mod file_backend;
mod filter;
mod load;
mod mutation;
mod query;
mod rows;
mod tests;

pub use file_backend::FileBackend;
