//! `undo_on_error!`: a bundle is only partly in stock, and the saga reserves a voucher instead.

use book_snippets::{ApiError, reserve};
use typed_sagas::prelude::*;

#[saga(version = 1, owner = "shop")]
pub async fn gift(cx: &mut Saga) -> Result<(), StepError<ApiError>> {
    // ANCHOR: block
    let bundle = undo_on_error!(cx, {
        reserve(cx, "camera").await?;
        reserve(cx, "lens").await?;
        Ok(())
    })
    .await;
    if bundle.is_err() {
        reserve(cx, "voucher").await?; // the camera has been released
    }
    // ANCHOR_END: block
    Ok(())
}

#[part]
async fn reserve_bundle(cx: &mut Saga) -> Result<(), StepError<ApiError>> {
    reserve(cx, "camera").await?;
    reserve(cx, "lens").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", parts(reserve_bundle))]
pub async fn gift_with_a_part(cx: &mut Saga) -> Result<(), StepError<ApiError>> {
    if undo_on_error!(cx, { reserve_bundle(cx).await }).await.is_err() {
        reserve(cx, "voucher").await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::{Act, run_in_shop};

    #[tokio::test]
    async fn a_failed_block_is_undone_before_the_fallback() -> Result<(), Box<dyn std::error::Error>> {
        let no_lens: &[(&str, &[Act])] = &[("reserve", &[Act::Apply, Act::Refuse])];
        for run in [run_in_shop(gift(), no_lens).await?, run_in_shop(gift_with_a_part(), no_lens).await?] {
            assert_eq!(run.sent, ["reserve", "reserve", "release", "reserve"]); // the camera is released first
            assert_eq!((run.status.state, run.effects), (RunState::Completed, vec!["reserve"]));
        }
        Ok(())
    }
}
