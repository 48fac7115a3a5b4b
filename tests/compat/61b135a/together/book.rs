//! The book's programs of release 61b135a, without the tests of the book's own pages.
#![allow(missing_docs, unreachable_pub, reason = "as in the release")]

#[path = "../book/snippets/tests"]
pub mod book {
    pub mod conformance;
    pub mod examples;
    pub mod proving;
    pub mod recipes;
}
