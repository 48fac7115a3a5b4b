//! Several stores side by side, for more throughput than one gives. Each tenant has all its runs on one of them, its *shard*.
//!
//! A child has the tenant of its parent, so a family of runs stays on one shard, and no commit spans two. A [`ShardTable`] says which tenant is where.
//! [`Shards`] holds a store, a client or an engine for each shard, so that a shard that fails holds up no other. [`ShardedStore`] shows all of them to
//! operators as one store.

pub use saga_operator::shards::{BadShardTable, ShardError, ShardTable, ShardedStore, Shards};
