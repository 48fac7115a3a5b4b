use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "")]
pub enum Verdict {
    Approve,
    Reject { reason: String },
}

fn main() {}
