use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(approval = "two")]
pub enum Verdict {
    Approve,
    Reject { reason: String },
}

fn main() {}
