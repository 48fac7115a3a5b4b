//! Regularly looks for lost commits, and for a recovery that another process has started or finished.

use super::with_lease_timeout;
use crate::runtime::shared::Shared;
use std::sync::Arc;

pub(super) async fn recovery_loop(shared: Arc<Shared>) {
    loop {
        let pause = shared.paused_time.adjust(shared.settings.renew, shared.clock.now());
        tokio::select! {
            biased;
            () = shared.stop_requested() => return,
            () = shared.paused_time.sleep(pause) => {}
        }
        if let Err(error) = with_lease_timeout(&shared, shared.losses.verify()).await {
            debug!(%error, "could not look for lost commits; the worker tries again");
        }
    }
}
