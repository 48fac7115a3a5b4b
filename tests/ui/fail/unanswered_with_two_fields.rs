use saga_tests::prelude::*;

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum Error {
    #[failure(unanswered)]
    #[error("{0}: {1}")]
    NoReply(u16, String),
}

fn main() {}
