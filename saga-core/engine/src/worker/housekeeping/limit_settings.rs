//! Applies the sizes with which operators have replaced those of limits.

use super::scheduler::{Context, Spawner, Ticker};

pub(super) fn start(spawner: &mut Spawner<'_>) {
    if !spawner.cx.shared.limits.is_empty() {
        spawner.spawn(run);
    }
}

async fn run(Context { shared, .. }: Context, mut ticker: Ticker) {
    while ticker.tick().await {
        if let Err(error) = shared.limits.read_settings(&*shared.store).await {
            warn_of_outage!(shared.warnings, %error, "could not read the settings of limits; the worker keeps the previous ones");
        }
    }
}
