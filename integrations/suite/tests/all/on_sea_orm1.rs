//! The suite on SeaORM 1.

#[path = "../../../../tests/own-connection/mod.rs"]
mod suite;

use saga_sea_orm::v1::{Database, Transaction};
use sea_orm1 as sea_orm;

include!("sea_orm.rs");
