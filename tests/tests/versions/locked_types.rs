//! The lock file says what a changed type does during the deploy and after a rollback.
#![allow(dead_code, reason = "only the shapes of the types are used")]

use super::lock_file::compare;
use saga_core::testing::LockFile;
use saga_core::{PlainFailure, Saga, StepCx, saga, step};
use serde::{Deserialize, Serialize};

#[step(no_undo, idempotent)]
pub async fn pack(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

macro_rules! release {
    ($name:ident, { $($fields:tt)* }, { $($variants:tt)* }, ($($parameters:tt)*)) => {
        pub mod $name {
            use super::*;

            #[derive(Serialize, Deserialize)]
            pub enum Mode { $($variants)* }

            #[derive(Serialize, Deserialize)]
            pub struct Cart { mode: Mode, $($fields)* }

            #[saga(version = 1, owner = "shop")]
            pub async fn order(cx: &mut Saga, cart: Cart, $($parameters)*) -> Result<Cart, PlainFailure> {
                pack(cx).await?;
                Ok(cart)
            }
        }
    };
}

release!(first, { coupon: String }, { Post }, (_note: u32));
release!(retires_the_field, { coupon: Option<String> }, { Post }, (_note: u32));
release!(removes_the_field, {}, { Post }, (_note: u32));
release!(adds_a_variant, { coupon: String }, { Post, Express }, (_note: u32));
release!(removes_a_parameter, { coupon: String }, { Post }, ());

#[test]
fn a_field_is_removed_in_two_releases() {
    let report = compare(LockFile::saga::<first::order>, LockFile::saga::<removes_the_field::order>);
    let expected = "the field `cart.coupon` is unknown: keep it and stop setting it";
    assert!(report.is_breaking() && report.to_string().contains(expected), "{report}");
    let report = compare(LockFile::saga::<first::order>, LockFile::saga::<retires_the_field::order>);
    assert!(!report.is_breaking() && !report.is_empty(), "{report}");
}

#[test]
fn old_workers_leave_a_new_variant_to_new_ones() {
    let report = compare(LockFile::saga::<first::order>, LockFile::saga::<adds_a_variant::order>);
    let expected = "the variant `cart.mode.Express` is unknown. During the deploy, they leave";
    assert!(!report.is_breaking() && report.to_string().contains(expected), "{report}");
}

#[test]
fn a_parameter_counts_like_a_field() {
    let report = compare(LockFile::saga::<first::order>, LockFile::saga::<removes_a_parameter::order>);
    assert!(report.is_breaking() && report.to_string().contains("`_note` is unknown"), "{report}");
}

macro_rules! release_with_checkpoint {
    ($name:ident, $checkpoint:ident) => {
        pub mod $name {
            use super::*;

            #[step(no_undo, idempotent, checkpoint = $checkpoint)]
            pub async fn import(_cx: &StepCx) -> Result<(), PlainFailure> {
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn load(cx: &mut Saga) -> Result<(), PlainFailure> {
                import(cx).await?;
                Ok(())
            }
        }
    };
}

release_with_checkpoint!(counts_rows, u64);
release_with_checkpoint!(has_a_cursor, String);

#[test]
fn a_checkpoint_counts_like_an_output() {
    let report = compare(LockFile::saga::<counts_rows::load>, LockFile::saga::<has_a_cursor::load>);
    assert!(report.is_breaking() && report.to_string().contains("in the checkpoint of `import`"), "{report}");
}
