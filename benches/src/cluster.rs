//! The cost of a synchronous standby, and the gain from a second shard. All servers run on this machine.

use crate::harness::closed_loop;
use crate::harness::comparison::{Comparison, alternate};
use crate::harness::database::SETTINGS;
use crate::harness::report::table;
use crate::workload::sagas;
use crate::{Options, Result};
use saga_cluster::{Cluster, url_of};
use saga_core::shards::ShardTable;
use saga_postgres::{PgOptions, PgStore};
use std::sync::Arc;

const CONCURRENCY: usize = 128;
const TENANTS: [&str; 2] = ["acme", "globex"];

pub(crate) async fn measure(options: &Options) -> Result<bool> {
    let selected = options.only.select(["shards", "standby"], |name| [name.to_string()])?;
    let mut figures = Vec::new();
    let (first, second) = (Cluster::with(&SETTINGS)?, Cluster::with(&SETTINGS)?);
    if selected.contains(&"shards") {
        let pair =
            async |round| alternate(round, sharded(options, &[&first]), sharded(options, &[&first, &second])).await;
        figures.push(("two shards vs. one", CONCURRENCY, Comparison::measure("shards", options.rounds, pair).await?));
    }
    if selected.contains(&"standby") {
        let standby = second.standby()?;
        second.wait_for(&standby)?;
        let replicated = PgOptions::url(&url_of([second.port(), standby.port()])).replicated();
        for at_once in [1, CONCURRENCY] {
            let measure_store =
                async |store: PgOptions| sagas::measure(Arc::new(store.open().await?), at_once, options.length).await;
            let pair = async |round| {
                alternate(round, measure_store(PgOptions::url(&first.url())), measure_store(replicated.clone())).await
            };
            figures.push((
                "synchronous standby vs. none",
                at_once,
                Comparison::measure("standby", options.rounds, pair).await?,
            ));
        }
    }
    let rows: Vec<Vec<String>> = figures.iter().map(|(name, at_once, compared)| compared.row(name, *at_once)).collect();
    let header =
        ["", "concurrency", "one server", "sagas/s", "ratio", "CPU s per 1000", "pages per saga", "syncs per saga"];
    println!("{}", table(&header, &rows));
    if let Some(file) = &options.json {
        std::fs::write(file, serde_json::to_string_pretty(&figures)?)?;
    }
    Ok(true)
}

/// Measures sagas that alternate between two tenants. The tenants share one server, or have one server each.
async fn sharded(options: &Options, servers: &[&Cluster]) -> Result<closed_loop::Measurement> {
    let shard = |(server, tenant): (&&Cluster, &str)| serde_json::json!({"name": tenant, "address": server.url(), "tenants": [tenant]});
    let shards: Vec<serde_json::Value> = servers.iter().zip(TENANTS).map(shard).collect();
    let table: ShardTable = serde_json::from_value(serde_json::json!({ "shards": shards }))?;
    let stores = table.open(async |address| PgStore::open(address).await).await?;
    let engines = stores.try_map(async |store| sagas::engine(Arc::new(store.clone()), CONCURRENCY).await).await;
    let engines = engines.map_err(|failed| failed.error)?;
    closed_loop::measure(CONCURRENCY, options.length, move |number| {
        let tenant = TENANTS[number as usize % TENANTS.len()];
        sagas::saga_for_tenant(engines.of(tenant).clone(), tenant)
    })
    .await
}
