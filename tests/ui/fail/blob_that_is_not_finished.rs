use saga_tests::prelude::*;
use typed_sagas::blobs::{BlobError, BlobWriter};

#[step(read_only, idempotent)]
pub async fn export(cx: &StepCx) -> Result<BlobWriter, BlobError> {
    let mut file = cx.write_blob()?;
    file.write(b"a line").await?;
    Ok(file)
}

fn main() {}
