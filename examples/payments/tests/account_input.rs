//! Another design for several accounts: the library takes the account as an input, so its sagas serve all of them.

use payments::mock::{self, Provider};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use typed_sagas::http::{Remote, segment};
use typed_sagas::simulate::explore;
use typed_sagas::{Defaults, StepOutput, prelude::*};

struct Accounts(BTreeMap<&'static str, Remote>);

impl Accounts {
    fn get(&self, account: &str) -> Result<&Remote, PlainFailure> {
        self.0.get(account).ok_or_else(|| PlainFailure::refused("the account is not configured"))
    }
}

#[step(compensable(undo = void), idempotent(key), once(payments_order = format!("{account}/{order_id}")))]
async fn authorize(cx: &StepCx<Accounts>, account: &str, order_id: &str) -> Result<(), PlainFailure> {
    let payment = json!({ "order_id": order_id, "card": "visa", "cents": 1500 });
    cx.env().get(account)?.post("/payments").json(&payment).send(cx).await?;
    Ok(())
}

async fn void(
    cx: &UndoCx<Accounts>,
    account: &str,
    _order_id: &str,
    _: StepOutput<'_, ()>,
) -> Result<(), PlainFailure> {
    cx.env().get(account)?.delete(format!("/holds/{}", segment(cx.effect_key()))).send(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "payments")]
async fn deposit(cx: &mut Saga, account: String, order_id: String) -> Result<(), PlainFailure> {
    authorize(cx, &account, &order_id).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn rental(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    child(cx, deposit("eu".to_owned(), "order-1".to_owned())).await?;
    child(cx, deposit("us".to_owned(), "order-1".to_owned())).await?;
    Ok(())
}

#[test]
fn one_saga_serves_two_accounts() {
    type Providers = [Arc<Provider>; 2];
    const EU: &str = "https://eu.pay.example";
    const US: &str = "https://us.pay.example";
    let remote = |url: &str| payments::Payments::new(url, "test").unwrap().0;
    let holds = |provider: &Provider| provider.ledger().payments.iter().filter(|hold| hold.state == "held").count();
    let summary = explore(rental)
        .defaults(Defaults::V1)
        .environment(move |_| Accounts(BTreeMap::from([("eu", remote(EU)), ("us", remote(US))])))
        .with_children()
        .mock(EU, |world| mock::router(world.state::<Providers>()[0].clone()))
        .mock(US, |world| mock::router(world.state::<Providers>()[1].clone()))
        .check("both accounts have a hold, or neither", move |end| {
            let [eu, us] = &*end.world.state::<Providers>();
            holds(eu) == holds(us)
        })
        .faults(1)
        .prove();
    assert!(summary.schedules > 20 && summary.never_ran.is_empty(), "{summary}");
}
