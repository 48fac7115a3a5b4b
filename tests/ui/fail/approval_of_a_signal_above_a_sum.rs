use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors", approval(above = 100_000))]
pub enum Verdict {
    Approve,
    Reject { reason: String },
}

fn main() {}
