//! The book's programs of release 9da4cc6d, without the tests of the book's own pages.
#![allow(missing_docs, unreachable_pub, reason = "as in the release")]

#[path = "../book/snippets/tests"]
pub mod book {
    pub mod alerts;
    pub mod backend;
    pub mod conformance;
    pub mod examples;
    pub mod http;
    pub mod recipes;
}
