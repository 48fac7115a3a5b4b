use saga_tests::prelude::*;
use typed_sagas::Handle;

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

pub async fn caller(run: Handle<reservation>) {
    let _ = run.ask(IsFree(7)).await;
}

fn main() {}
