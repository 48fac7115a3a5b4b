//! Kills the service in each step and each undo, before and after the effect. A last service ends all the runs.

use crate::http::wait_until;
use crate::service::Service;
use crate::shop::{Books, Cart, Shop};
use diesel_async::SimpleAsyncConnection;
use saga_programs::skip_without;

#[derive(Debug, Clone, Copy)]
enum Point {
    /// During a statement, so that its transaction rolls back. Has the trigger's event and its condition on the cart.
    Statement(&'static str, &'static str),
    /// During the commit, which then succeeds without the engine learning of it.
    Commit(&'static str, &'static str),
    /// While Stripe holds a request that creates one of these objects.
    Stripe(&'static str, &'static str),
}

fn around_write(event: &'static str, condition: &'static str) -> [Point; 2] {
    [Point::Statement(event, condition), Point::Commit(event, condition)]
}

fn around_request(objects: &'static str) -> [Point; 2] {
    [Point::Stripe(objects, "hold-execution"), Point::Stripe(objects, "hold-response")]
}

/// Starts a service and a checkout, and kills the service at `point`.
async fn kill_at(shop: &Shop, cart: &Cart, point: Point) {
    let (id, mut gate) = (cart.id, shop.pool.get().await.unwrap());
    gate.batch_execute(&format!("SELECT pg_advisory_lock({id})")).await.unwrap();
    match point {
        Point::Stripe(objects, fault) => shop.stripe.inject(&cart.customer, objects, fault).await,
        Point::Statement(event, condition) | Point::Commit(event, condition) => {
            let time = if matches!(point, Point::Commit(..)) { "DEFERRED" } else { "IMMEDIATE" };
            shop.sql(&format!(
                "CREATE CONSTRAINT TRIGGER gate{id} AFTER {event} INITIALLY {time}
                 FOR EACH ROW WHEN ({condition} = {id}) EXECUTE FUNCTION wait_for_lock({id})"
            ))
            .await;
        }
    }

    let service = Service::start(shop).await;
    let click = tokio::spawn(service.click("anna", cart, 1));
    if let Point::Stripe(..) = point {
        shop.stripe.wait_for_held_request().await;
    } else {
        let waiting = format!("pg_locks WHERE locktype = 'advisory' AND objid = {id} AND NOT granted");
        wait_until(&format!("the run reaches {point:?}"), async || shop.count(&waiting).await == 1).await;
    }
    click.abort();
    drop(service);
    gate.batch_execute("SELECT pg_advisory_unlock_all()").await.unwrap();
    shop.stripe.release().await;
}

#[tokio::test]
async fn no_kill_doubles_or_leaves_an_effect() {
    skip_without!(Postgres, Localstripe);
    let shop = Shop::open().await;
    shop.sql(
        "CREATE FUNCTION wait_for_lock() RETURNS trigger LANGUAGE plpgsql
         AS $$ BEGIN PERFORM pg_advisory_xact_lock(TG_ARGV[0]::bigint); RETURN NULL; END $$",
    )
    .await;
    let steps = [
        around_write("INSERT ON orders", "NEW.cart"),
        around_write("UPDATE ON articles", "NEW.id"),
        around_request("payment_intents"),
        around_write("UPDATE ON orders", "NEW.cart"),
    ];
    let undos = [
        around_request("refunds"),
        around_write("UPDATE ON articles", "NEW.stock > OLD.stock AND NEW.id"),
        around_write("DELETE ON orders", "OLD.cart"),
    ];

    let mut killed = Vec::new();
    for (points, completes) in [(steps.as_flattened(), true), (undos.as_flattened(), false)] {
        for &point in points {
            let cart = shop.cart(i64::try_from(killed.len()).unwrap() + 1).await;
            if !completes {
                shop.forbid_confirmation(&cart).await;
            }
            kill_at(&shop, &cart, point).await;
            killed.push((cart, point, completes));
        }
    }

    let service = Service::start(&shop).await;
    for (cart, point, completes) in killed {
        let (status, text) = service.pay(&cart, 1).await;
        let expected = if completes { (200, Books::paid_with(&text)) } else { (424, Books::UNTOUCHED) };
        assert_eq!((status, shop.books(&cart).await), expected, "{point:?}: {text}");
        assert_eq!(shop.stripe.charges(&cart.customer).await.len(), 1, "{point:?}");
    }
}
