use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors", remind = "daily")]
pub enum Verdict {
    Approve,
    Reject { reason: String },
}

fn main() {}
