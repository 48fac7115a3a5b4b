//! The suite on SeaORM 2.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use saga_sea_orm::v2::{Database, Transaction};
use sea_orm2 as sea_orm;

include!("sea_orm.rs");
