//! A lock file finds the changes of business keys that would repeat an effect, or hold one back.

use super::lock_file::{Listing, compare};
use crate::fixtures::FakeRemote;
use saga_core::testing::{LockFile, lock_file};
use saga_core::{PlainFailure, Saga, StepCx, saga, step};

#[step(irreversible, idempotent, once(order_id))]
pub async fn collect(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id))]
pub async fn dispatch(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id = order_id))]
pub async fn debit(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[test]
fn a_new_step_shares_a_key_only_by_naming_it() {
    let report = compare(LockFile::step::<collect>, |file| file.step::<collect>().step::<dispatch>());
    let expected = "the `once` key of `dispatch` is `order_id`, like that of `collect`";
    assert!(report.is_breaking() && report.to_string().contains(expected), "{report}");

    let report = compare(LockFile::step::<collect>, |file| file.step::<collect>().step::<debit>());
    assert!(!report.is_breaking(), "{report}");
}

#[test]
fn a_shared_key_that_the_file_already_has_is_no_change() {
    let report =
        compare(|file| file.step::<collect>().step::<dispatch>(), |file| file.step::<collect>().step::<dispatch>());
    assert!(report.is_empty(), "{report}");
}

/// Declares a release of the types, and steps and a saga whose keys use them.
macro_rules! releases {
    ($(mod $release:ident { $($types:tt)* })*) => {$(
        pub mod $release {
            use saga_core::{Limit, PlainFailure, Saga, StepCx, saga, step};
            use serde::{Deserialize, Serialize};

            $($types)*

            const BANK: Limit = Limit::named("bank").rate(1, std::time::Duration::from_secs(1));

            #[step(irreversible, idempotent, once(payment = invoice))]
            pub async fn pay(_cx: &StepCx, invoice: &Invoice) -> Result<u32, PlainFailure> {
                Ok(invoice.number)
            }

            #[step(irreversible, idempotent, once(payment = invoice.number))]
            pub async fn pay_by_number(_cx: &StepCx, invoice: &Invoice) -> Result<u32, PlainFailure> {
                Ok(invoice.number)
            }

            #[step(irreversible, idempotent, once(fee = (invoice.number, &invoice.kind)))]
            pub async fn bill(_cx: &StepCx, invoice: &Invoice) -> Result<u32, PlainFailure> {
                Ok(invoice.number)
            }

            #[step(read_only, idempotent, limit = BANK, limit_key = invoice)]
            pub async fn look_up(_cx: &StepCx, invoice: &Invoice) -> Result<u32, PlainFailure> {
                Ok(invoice.number)
            }

            #[saga(version = 1, owner = "billing", exclusive(invoice))]
            pub async fn correction(cx: &mut Saga, invoice: Invoice) -> Result<u32, PlainFailure> {
                Ok(*pay_by_number(cx, &invoice).await?)
            }
        }
    )*};
}

releases! {
    mod first {
        #[derive(Serialize, Deserialize)]
        pub enum Kind { Monthly, Yearly }
        #[derive(Serialize, Deserialize)]
        pub struct Invoice { number: u32, kind: Kind }
    }
    mod adds_a_field {
        #[derive(Serialize, Deserialize)]
        pub struct Invoice { number: u32, kind: super::first::Kind, region: Option<String> }
    }
    mod renames_a_variant {
        #[derive(Serialize, Deserialize)]
        pub enum Kind { Monthly, #[serde(alias = "Yearly")] Annual }
        #[derive(Serialize, Deserialize)]
        pub struct Invoice { number: u32, kind: Kind }
    }
    mod adds_a_variant {
        #[derive(Serialize, Deserialize)]
        pub enum Kind { Monthly, Yearly, Daily }
        #[derive(Serialize, Deserialize)]
        pub struct Invoice { number: u32, kind: Kind }
    }
}

/// Returns the titles of the keys whose values the release changes.
macro_rules! changed_keys {
    ($release:ident) => {{
        let report = compare(
            |file| {
                let file = file.step::<first::pay>().step::<first::bill>().step::<first::look_up>();
                file.saga::<first::correction>()
            },
            |file| {
                let file = file.step::<$release::pay>().step::<$release::bill>().step::<$release::look_up>();
                file.saga::<$release::correction>()
            },
        );
        let text = report.to_string();
        let breaking = text.lines().filter_map(|line| line.strip_prefix("  BREAKING: "));
        Vec::from_iter(breaking.map(|line| line.split(" no longer has values").next().unwrap().to_owned()))
    }};
}

#[test]
fn a_change_of_a_type_breaks_exactly_the_keys_whose_values_it_changes() {
    let [exclusive, bill, look_up, pay] =
        ["the `exclusive` key", "the `once` key of `bill`", "the `limit_key` of `look_up`", "the `once` key of `pay`"];
    assert_eq!(changed_keys!(adds_a_field), [exclusive, look_up, pay]);
    assert_eq!(changed_keys!(renames_a_variant), [exclusive, bill, look_up, pay]);
    assert!(changed_keys!(adds_a_variant).is_empty());
}

#[step(irreversible, idempotent, once(payment = invoice))]
pub async fn wire(_cx: &StepCx, invoice: &str) -> Result<usize, PlainFailure> {
    Ok(invoice.len())
}

#[step(irreversible, idempotent, once(payment = format!("{invoice:0>8}")))]
pub async fn padded_wire(_cx: &StepCx, invoice: &str) -> Result<usize, PlainFailure> {
    Ok(invoice.len())
}

#[saga(name = "correction", version = 2, owner = "billing", exclusive(invoice))]
pub async fn as_text(cx: &mut Saga, invoice: first::Invoice) -> Result<usize, PlainFailure> {
    let _ = invoice;
    Ok(*wire(cx, "7").await?)
}

#[saga(name = "correction", version = 2, owner = "billing", exclusive(invoice))]
pub async fn as_padded_text(cx: &mut Saga, invoice: first::Invoice) -> Result<usize, PlainFailure> {
    let _ = invoice;
    Ok(*padded_wire(cx, "7").await?)
}

#[test]
fn the_step_of_a_new_version_must_compute_the_same_values() {
    let old: Listing = LockFile::saga::<first::correction>;
    let report = compare(old, |file| file.saga::<first::correction>().saga::<as_text>());
    assert!(!report.is_breaking(), "{report}");
    let report = compare(old, |file| file.saga::<first::correction>().saga::<as_padded_text>());
    assert!(report.is_breaking() && report.to_string().contains(r#"values such as `"17"`"#), "{report}");
}

#[test]
fn a_new_key_that_depends_on_a_struct_or_an_enum_gets_advice() {
    let folder = tempfile::tempdir().unwrap();
    let has_advice = |listing: Listing| {
        let report = listing(lock_file::<FakeRemote>(folder.path().join("sagas.lock"))).compare().unwrap();
        assert!(!report.is_breaking(), "{report}");
        report.to_string().contains("build it from text, integers and UUIDs")
    };
    assert!(has_advice(LockFile::step::<first::pay>) && has_advice(LockFile::step::<first::bill>));
    assert!(!has_advice(LockFile::step::<first::pay_by_number>));
    assert!(compare(LockFile::step::<first::pay>, LockFile::step::<first::pay>).is_empty());
}
