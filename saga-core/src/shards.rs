//! Sharding by tenant, for more throughput than a single store provides.
//!
//! All runs of a tenant are in one store, its *shard*. A child inherits its parent's tenant, so a family stays on one
//! shard and no commit spans two.
//!
//! - [`ShardTable`] maps tenants to shards.
//! - [`Shards`] holds a store, client or engine per shard, so that a failing shard does not block the others.
//! - [`ShardedStore`] presents all shards to operators as one store.
//!
#![doc = include_str!("docs/shards.md")]

pub use saga_operator::shards::{BadShardTable, ShardError, ShardTable, ShardedStore, Shards};
