use saga_tests::prelude::*;
use typed_sagas::Handle;

pub async fn caller(run: Handle<reservation>) {
    let _ = run.published_state::<u32>().await;
}

fn main() {}
