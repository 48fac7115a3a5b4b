//! The central property of reconciliation: changing any one booking of a matching statement is detected.

use super::Shop;
use saga_core::operator::{Operator, OperatorClient, Principal, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_faults::Act;
use saga_reconcile::{Error, Options, Reconciliation, Setting, Statement};
use saga_sqlite::SqliteStore;
use std::sync::Arc;

#[derive(Debug, Clone, PartialEq)]
struct Booking {
    key: String,
    cents: i64,
    currency: &'static str,
    status: &'static str,
}

/// A way to mark refunds in an export: the column names, and a function that formats those columns.
type Style = (&'static str, fn(bool, &str) -> String);

const STYLES: [Style; 5] = [
    ("Amount", |is_refund, amount| format!("{}{amount}", if is_refund { "-" } else { "" })),
    ("Amount;Side", |is_refund, amount| format!("{amount};{}", if is_refund { "DR" } else { "CR" })),
    ("Amount;Type", |is_refund, amount| format!("{amount};{}", if is_refund { "refund" } else { "charge" })),
    ("Debit;Credit", |is_refund, amount| if is_refund { format!("{amount};") } else { format!(";{amount}") }),
    ("Betrag", |is_refund, amount| format!("{} {}", amount.replace('.', ","), if is_refund { "S" } else { "H" })),
];

/// Returns variants of `bookings` that differ only in the booking at `index`.
fn changes(bookings: &[Booking], index: usize) -> Vec<Vec<Booking>> {
    let one = &bookings[index];
    let mut changed = vec![vec![], vec![one.clone(), one.clone()]];
    for cents in [one.cents + 1, one.cents - 1, -one.cents, one.cents * 100, 0] {
        changed.push(vec![Booking { cents, ..one.clone() }]);
    }
    for status in ["failed", "pending", "reverted", "reversed", "unheard of"] {
        changed.push(vec![Booking { status, ..one.clone() }]);
    }
    if one.cents > 0 {
        changed.push(vec![Booking { status: "partially refunded", ..one.clone() }]);
    }
    changed.push(vec![Booking { currency: "USD", ..one.clone() }]);
    let others = bookings.iter().map(|other| other.key.clone()).chain([String::new()]);
    changed.extend(others.filter(|key| *key != one.key).map(|key| vec![Booking { key, ..one.clone() }]));
    changed.into_iter().map(|new| [&bookings[..index], &new, &bookings[index + 1..]].concat()).collect()
}

async fn agrees(shop: &Shop, operator: &Operator, (names, cells): Style, bookings: &[Booking]) -> bool {
    let line = |Booking { key, cents, currency, status }: &Booking| {
        let amount = format!("{}.{:02}", cents.abs() / 100, cents.abs() % 100);
        format!("{{0}};{key};{currency};{status};{}\n", cells(*cents < 0, &amount))
    };
    shop.statement(&format!(
        "Date;Reference;Currency;Status;{names}\n{}",
        bookings.iter().map(line).collect::<String>()
    ));
    let mut options = Options::new("charge");
    options.set(Setting::To, &shop.day(1)).unwrap();
    let compared = match Statement::read(&shop.folder.path().join("statement.csv"), &options, |_| ()) {
        Ok(statement) => Reconciliation::of(statement, operator, None, |_| ()).await,
        Err(error) => Err(error),
    };
    match compared {
        Ok(found) => found.summary().agrees(),
        Err(Error::Ambiguous(_)) => false,
        Err(error) => panic!("{names} {bookings:?}: {error}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_any_one_booking_of_a_matching_statement_never_agrees() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 1_000, None).await;
    shop.order("b", "north", 1_000, None).await;
    shop.order("undone", "north", 250, Some(("reserve", Act::Refuse))).await;
    let booking =
        |name: &str, cents| Booking { key: shop.keys[name].clone(), cents, currency: "EUR", status: "booked" };
    let bookings = [booking("a", 1_000), booking("b", 1_000), booking("undone", 250), booking("undone", -250)];
    let actor = Actor { id: "anna".to_owned(), name: "anna".to_owned(), kind: ActorKind::Person };
    let store = Arc::new(SqliteStore::open(shop.folder.path().join("shop.db")).unwrap());
    let operator = OperatorClient::new(store).operator(Principal {
        actor,
        role: Role::Viewer,
        payloads: false,
        origin: String::new(),
    });
    for style in STYLES {
        assert!(agrees(&shop, &operator, style, &bookings).await, "{}", style.0);
        for changed in (0..bookings.len()).flat_map(|index| changes(&bookings, index)) {
            // Marking a payment as reversed or refunded is no discrepancy if its refund line is also present.
            let only_describes_the_refund =
                changed.len() == 4 && ["reversed", "partially refunded"].contains(&changed[2].status);
            let agrees = agrees(&shop, &operator, style, &changed).await;
            assert_eq!(agrees, only_describes_the_refund, "{}: {changed:#?}", style.0);
        }
    }
}
