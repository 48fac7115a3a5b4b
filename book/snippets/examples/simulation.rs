//! A simulation of steps that call an SDK: through a proxy to a mock, and with models instead of the steps.

/// A client in the style of a vendor's SDK.
pub struct Payments {
    http: reqwest::Client,
    url: String,
}

impl Payments {
    fn new(url: &str) -> Payments {
        Payments { http: reqwest::Client::builder().no_proxy().build().unwrap(), url: url.to_owned() }
    }

    async fn charge(&self, key: &str, cents: u64) -> reqwest::Result<()> {
        let request = self.http.put(format!("{}/charges/{key}", self.url)).body(cents.to_string());
        request.send().await?.error_for_status().map(drop)
    }

    async fn cancel(&self, key: &str) -> reqwest::Result<()> {
        self.http.delete(format!("{}/charges/{key}", self.url)).send().await?.error_for_status().map(drop)
    }
}

// ANCHOR: saga
use std::error::Error;
use typed_sagas::prelude::*;

#[step(compensable(undo = cancel), idempotent(key))]
async fn charge(cx: &StepCx<Payments>, cents: u64) -> Result<(), Box<dyn Error + Send + Sync>> {
    Ok(cx.env().charge(cx.key(), cents).await?) // PUT /charges/{key}
}

async fn cancel(cx: &UndoCx<Payments>) -> Result<(), Box<dyn Error + Send + Sync>> {
    Ok(cx.env().cancel(cx.effect_key()).await?) // DELETE /charges/{key}
}

#[derive(serde::Serialize, serde::Deserialize, Signal)]
struct Shipped;

#[saga(version = 1, owner = "shop")]
async fn order(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
    charge(cx, cents).await?;
    signal::<Shipped>(cx).within(days(5)).await.ok_or(PlainFailure::refused("not shipped"))?;
    Ok(())
}
// ANCHOR_END: saga

// ANCHOR: test
use axum::extract::{Path, State};
use axum::{Router, routing::put};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use typed_sagas::Defaults;
use typed_sagas::simulate::{Network, explore};

/// Whether the charge under each idempotency key is live.
type Charges = Arc<Mutex<HashMap<String, bool>>>;

/// Serves a mock of the provider, and returns its URL.
async fn serve(network: &Network, charges: Charges) -> String {
    let create = async |State(charges): State<Charges>, Path(key): Path<String>| {
        charges.lock().unwrap().entry(key).or_insert(true); // ignores a known key
    };
    let delete = async |State(charges): State<Charges>, Path(key): Path<String>| {
        charges.lock().unwrap().insert(key, false);
    };
    let router = Router::new().route("/charges/{key}", put(create).delete(delete)).with_state(charges);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    network.spawn(axum::serve(listener, router).into_future());
    url
}

#[tokio::test]
async fn only_a_completed_order_is_charged() {
    let summary = explore(|| order(1500))
        .real_environment(
            async |network| {
                let charges = Charges::default();
                let url = serve(&network, charges.clone()).await;
                (Payments::new(&network.proxy(url)), charges)
            },
            async |_payments, charges, end| {
                if !end.needs_person() {
                    let live = charges.lock().unwrap().values().filter(|live| **live).count();
                    assert_eq!(live, usize::from(end.state == RunState::Completed), "live charges");
                }
            },
        )
        .defaults(Defaults::V1)
        .signal(Shipped)
        .prove_async()
        .await;
    assert!(summary.untested.is_empty(), "{summary}");
}
// ANCHOR_END: test

// ANCHOR: model
#[test]
fn the_body_survives_every_fault() {
    explore(|| order(1500))
        .environment(|_| Payments::new("http://unused"))
        .output::<charge>(|| ())
        .defaults(Defaults::V1)
        .signal(Shipped)
        .faults(1)
        .prove();
}
// ANCHOR_END: model

/// A step that makes up a new idempotency key in each attempt.
mod own_key {
    use super::*;

    #[step(irreversible, idempotent, allow(varies_by_attempt))]
    pub async fn charge(cx: &StepCx<Payments>, cents: u64) -> Result<(), Box<dyn Error + Send + Sync>> {
        Ok(cx.env().charge(&format!("attempt-{}", cx.attempt()), cents).await?)
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<(), PlainFailure> {
        charge(cx, cents).await?;
        Ok(())
    }
}

#[tokio::test]
async fn a_new_key_in_each_attempt_charges_twice() {
    let simulation = explore(|| own_key::order(1500)).real_environment(
        async |network| {
            let charges = Charges::default();
            let url = serve(&network, charges.clone()).await;
            (Payments::new(&network.proxy(url)), charges)
        },
        async |_payments, charges, end| {
            if !end.needs_person() {
                let live = charges.lock().unwrap().values().filter(|live| **live).count();
                assert_eq!(live, usize::from(end.state == RunState::Completed), "live charges");
            }
        },
    );
    let found = simulation.defaults(Defaults::V1).run_async().await.unwrap_err();
    assert!(found.fault.ends_with("live charges\n  left: 2\n right: 1"), "{found}");
    assert!(found.schedule.ends_with("1=die-after"), "{found}");
}

/// Steps whose client is not HTTP, so the test uses no proxy.
mod in_process {
    use book_snippets::{ApiError, ReservationId, Shop};
    use typed_sagas::simulate::explore;
    use typed_sagas::{Defaults, prelude::*};

    #[step(compensable(undo = release(is_forgetful)), idempotent(key))]
    async fn reserve(cx: &StepCx<Shop>, is_forgetful: bool) -> Result<ReservationId, ApiError> {
        cx.env().warehouse.reserve(cx.key(), &format!("forgetful: {is_forgetful}")).await
    }

    async fn release(cx: &UndoCx<Shop>, is_forgetful: bool) -> Result<(), ApiError> {
        if is_forgetful { Ok(()) } else { cx.env().warehouse.release(cx.effect_key()).await }
    }

    #[saga(version = 1, owner = "shop")]
    async fn order(cx: &mut Saga, is_forgetful: bool) -> Result<(), PlainFailure> {
        reserve(cx, is_forgetful).await?;
        sleep(cx, days(1)).await;
        Ok(())
    }

    #[tokio::test]
    async fn a_wrong_undo_is_found_without_a_proxy() {
        for is_forgetful in [false, true] {
            let simulation = explore(move || order(is_forgetful)).real_environment(
                async |_network| (Shop::default(), ()),
                async |shop, (), end| {
                    if !end.needs_person() {
                        let expected = usize::from(end.state == RunState::Completed);
                        assert_eq!(shop.mock.effects().len(), expected, "reservations");
                    }
                },
            );
            match simulation.defaults(Defaults::V1).run_async().await {
                Ok(summary) => assert!(!is_forgetful && summary.untested.is_empty(), "{summary}"),
                Err(found) => assert!(is_forgetful && found.fault.contains("reservations"), "{found}"),
            }
        }
    }
}
