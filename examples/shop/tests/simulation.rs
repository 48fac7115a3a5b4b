//! Runs the real sagas and steps against the mocks, with each possible fault in turn.

use crate::mocks::carrier::{self, Depot};
use crate::mocks::provider::{self, Provider};
use payments::{FraudCheck, Payments};
use shop::db::set_status;
use shop::order::{Parcel, order};
use shop::shipping::Carrier;
use typed_sagas::simulate::{End, explore};
use typed_sagas::{Defaults, prelude::*};

const PAYMENTS: &str = "https://pay.example";
const CARRIER: &str = "https://carrier.example";

#[derive(Environment)]
struct Remotes {
    payments: Payments,
    carrier: Carrier,
}
typed_sagas::testing::without_store!(Remotes, PgStore);

#[test]
fn no_fault_leaves_money_or_a_parcel_behind() {
    let parcels = [("book", 1500), ("piano", 250_000)].map(|(item, cents)| Parcel { item: item.to_owned(), cents });
    let summary = explore(move || order("order-1".to_owned(), "visa".to_owned(), parcels.to_vec()))
        .defaults(Defaults::V1)
        .environment(|_| Remotes {
            payments: Payments::new(PAYMENTS, "test").unwrap(),
            carrier: Carrier::new(CARRIER, "test").unwrap(),
        })
        .mock(PAYMENTS, |world| provider::router(world.state()))
        .mock(CARRIER, |world| carrier::router(world.state()))
        .output::<set_status>(|| ())
        .with_children()
        .signal(FraudCheck { passed: true })
        .signal(FraudCheck { passed: false })
        .check("the customer pays for what was shipped", |end| in_review(end) || is_settled(end))
        .faults(1)
        .prove();
    assert!(summary.schedules > 100 && summary.never_ran.is_empty(), "{summary}");
}

fn in_review(end: &End) -> bool {
    end.review.is_some() || end.children.iter().any(in_review)
}

fn is_settled(end: &End) -> bool {
    let (provider, depot) = (end.world.state::<Provider>(), end.world.state::<Depot>());
    let (money, parcels) = (provider.ledger(), depot.ledger());
    let charged: i64 =
        money.payments.iter().filter(|payment| payment.state != "voided").map(|payment| payment.cents).sum();
    let refunded: i64 = money.refunds.iter().map(|refund| refund.cents).sum();
    let labels = Vec::from_iter(parcels.labels.iter().map(|label| label.state).filter(|state| *state != "cancelled"));
    // The carrier refuses the piano, so only the book can ship.
    matches!((charged - refunded, labels.as_slice()), (0, []) | (1500, ["dispatched"]))
}
