//! The suite on SeaORM 1.

#[path = "sea_orm.rs"]
mod adapter;

use saga_sea_orm::v1::{Database, Transaction};
use sea_orm1 as sea_orm;
