//! The list of circuit breakers.

use super::{ok, worker};
use crate::company::{ADMIN, Company};
use saga_core::{Breaker, PlainFailure, Saga, StepCx, StepError, saga, step};
use saga_faults::FakeRemote;
use serde_json::json;

const BANK: Breaker = Breaker::named("bank");

#[step(read_only, idempotent, breaker = BANK)]
async fn balance(_cx: &StepCx<FakeRemote>) -> Result<u64, PlainFailure> {
    Ok(1)
}

#[saga(version = 1, owner = "shop")]
async fn enquiry(cx: &mut Saga) -> Result<u64, StepError<PlainFailure>> {
    Ok(balance(cx).await?.into_inner())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_of_one_tenant_sees_a_maintenance_window() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<enquiry>().start().await.unwrap();
    let bank = async || ok(&company, "webshop/client/acme/", "GET /v1/breakers").await["breakers"][0].clone();
    assert_eq!(bank().await["state"], "closed");
    assert_eq!(company.command(ADMIN, "breaker open bank --for 1h --reason r --yes").status, 0);
    let open = bank().await;
    assert_eq!([&open["name"], &open["state"], &open["opened_by"]], ["bank", "maintenance", "adam"]);
    assert!(open["maintenance_until"].as_str() > open["since"].as_str(), "{open}");
    let document = ok(&company, ADMIN, "GET /v1/openapi.json").await;
    assert_eq!(document["paths"]["/v1/breakers"]["get"]["operationId"], json!("list_breakers"));
}
