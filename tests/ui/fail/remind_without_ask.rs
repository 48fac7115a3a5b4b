use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(remind = "4h")]
pub enum Verdict {
    Approve,
    Reject { reason: String },
}

fn main() {}
