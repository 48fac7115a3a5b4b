use saga_tests::prelude::*;

// A stub of the `anyhow` crate.
mod anyhow {
    pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
}

#[step(read_only, idempotent)]
pub async fn count(_cx: &StepCx) -> anyhow::Result<u64> {
    Ok(1)
}

fn main() {}
