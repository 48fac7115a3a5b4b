//! Events and spans keep the released prefix `saga_core`, which users have in their filters.

use crate::capabilities::statement;
use saga_core::Engine;
use saga_core::store::MemoryStore;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

static TARGETS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Collects the target of every event and span, and enables none.
struct TargetCollector;

impl Subscriber for TargetCollector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        TARGETS.lock().unwrap().insert(metadata.target().to_owned());
        false
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, _: &Event<'_>) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[tokio::test(start_paused = true)]
async fn the_engine_logs_under_its_released_prefix() {
    tracing::subscriber::set_global_default(TargetCollector).unwrap();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<statement>().start().await.unwrap();
    drop(engine.start(statement()).await.unwrap().outcome().await.unwrap());
    let targets = TARGETS.lock().unwrap().clone();
    for expected in ["saga_core::engine::telemetry::spans", "saga_core::engine::runtime::shared"] {
        assert!(targets.contains(expected), "{targets:?}");
    }
}

fn assert_explicit_targets(path: &Path) {
    if path.is_dir() {
        return path.read_dir().unwrap().for_each(|entry| assert_explicit_targets(&entry.unwrap().path()));
    }
    let source = std::fs::read_to_string(path).unwrap();
    for rest in source.split("tracing::").skip(1) {
        let after_name = rest.trim_start_matches(|next: char| next.is_ascii_lowercase() || next == '_');
        if let Some(arguments) = after_name.strip_prefix("!(").map(str::trim_start) {
            let has_target =
                ["target: \"saga_core::", "target: target!()"].iter().any(|start| arguments.starts_with(start));
            assert!(has_target, "{}: no target in `tracing::{}`", path.display(), rest.lines().next().unwrap());
        }
    }
}

#[test]
fn no_internal_crate_logs_under_its_own_name() {
    for name in ["engine", "operator", "simulate", "store"] {
        assert_explicit_targets(&Path::new(env!("CARGO_MANIFEST_DIR")).join(name).join("src"));
    }
}
