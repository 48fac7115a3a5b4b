use saga_tests::prelude::*;
use typed_sagas::Handle;

pub async fn show(run: Handle<reservation>) {
    let _ = run.state().await;
}

fn main() {}
