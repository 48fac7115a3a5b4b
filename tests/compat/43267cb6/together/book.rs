//! The book's programs of release 43267cb6, without the tests of the book's own pages.
#![allow(missing_docs, unreachable_pub, reason = "as in the release")]

#[path = "../book/snippets/tests"]
pub mod book {
    pub mod alerts;
    pub mod backend;
    pub mod conformance;
    pub mod examples;
    pub mod http;
    pub mod http_recipes;
    pub mod recipes;
}
