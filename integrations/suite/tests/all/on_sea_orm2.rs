//! The suite on SeaORM 2.

#[path = "sea_orm.rs"]
mod adapter;

use saga_sea_orm::v2::{Database, Transaction};
use sea_orm2 as sea_orm;
