use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors", answer = bool)]
pub struct Extend;

fn main() {}
