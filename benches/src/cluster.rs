//! What more servers cost and bring: a synchronous standby beside none, and two shards beside one. All of them share this machine.

use crate::closed_loop;
use crate::compared::{Compared, SETTINGS, in_turn};
use crate::report::table;
use crate::{Options, Outcome, ours};
use saga_cluster::{Cluster, url_of};
use saga_core::shards::ShardTable;
use saga_postgres::{PgOptions, PgStore};
use std::sync::Arc;

const AT_ONCE: usize = 128;
const TENANTS: [&str; 2] = ["acme", "globex"];

pub(crate) async fn measure(options: &Options) -> Outcome<bool> {
    let mut figures = Vec::new();
    let (one, other) = (Cluster::with(&SETTINGS)?, Cluster::with(&SETTINGS)?);
    if options.wants("shards") {
        let pair = async |round| in_turn(round, sharded(options, &[&one]), sharded(options, &[&one, &other])).await;
        figures.push(("two shards, beside one", AT_ONCE, Compared::of("shards", options.rounds, pair).await?));
    }
    if options.wants("standby") {
        let standby = other.standby()?;
        other.wait_for(&standby)?;
        let replicated = PgOptions::url(&url_of([other.port(), standby.port()])).replicated();
        for at_once in [1, AT_ONCE] {
            let on =
                async |store: PgOptions| ours::measure(Arc::new(store.open().await?), at_once, options.length).await;
            let pair = async |round| in_turn(round, on(PgOptions::url(&one.url())), on(replicated.clone())).await;
            figures.push((
                "a synchronous standby, beside none",
                at_once,
                Compared::of("standby", options.rounds, pair).await?,
            ));
        }
    }
    let rows: Vec<Vec<String>> =
        figures.iter().map(|(name, at_once, compared)| compared.row(name, *at_once, String::new())).collect();
    let head = [
        "",
        "at a time",
        "one server",
        "sagas/s",
        "ratio",
        "goal",
        "CPU s per 1000",
        "pages per saga",
        "syncs per saga",
    ];
    println!("{}", table(&head, &rows));
    if let Some(file) = &options.json {
        std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
    }
    Ok(true)
}

/// Two tenants in turn, on one server or on one each.
async fn sharded(options: &Options, servers: &[&Cluster]) -> Outcome<closed_loop::Measured> {
    let shard = |(server, tenant): (&&Cluster, &str)| serde_json::json!({"name": tenant, "address": server.url(), "tenants": [tenant]});
    let shards: Vec<serde_json::Value> = servers.iter().zip(TENANTS).map(shard).collect();
    let table: ShardTable = serde_json::from_value(serde_json::json!({ "shards": shards }))?;
    let stores = table.open(async |address| PgStore::open(address).await).await?;
    let engines = stores.try_map(async |store| ours::engine(Arc::new(store.clone()), AT_ONCE).await).await;
    let engines = engines.map_err(|failed| failed.error)?;
    closed_loop::measure(AT_ONCE, options.length, move |number| {
        let tenant = TENANTS[number as usize % TENANTS.len()];
        ours::saga_of(engines.of(tenant).clone(), tenant)
    })
    .await
}
