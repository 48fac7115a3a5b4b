//! Circuit breakers on the overview, and their forms.

use crate::shop::{authenticate, get, post, principal, shop};
use axum::http::StatusCode;
use saga_console::Console;
use saga_core::operator::{Access, Identity, OperatorClient, Role};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::{millis, seconds};
use saga_core::{Breaker, Engine, PlainFailure, Saga, StepCx, saga, step};
use saga_faults::wait_until;
use std::sync::Arc;
use tokio::time::sleep;

const COURIER: Breaker = Breaker::named("<i>courier");

#[step(irreversible, idempotent, breaker = COURIER, amount(value = cents, currency = "EUR"))]
async fn call_courier(_cx: &StepCx, cents: u64) -> Result<(), PlainFailure> {
    let _ = cents;
    Ok(())
}

#[saga(version = 1, owner = "kitchen")]
async fn takeaway(cx: &mut Saga) -> Result<(), PlainFailure> {
    call_courier(cx, 1_250).await?;
    Ok(())
}

#[tokio::test]
async fn overview_shows_the_runs_and_the_money_that_a_maintenance_window_holds_back() {
    let shop = shop().await;
    let worker = async || Engine::builder(shop.store.clone(), ()).saga::<takeaway>().start().await.unwrap();
    let first = worker().await;
    let form = |duration| [("breaker", "<i>courier"), ("for", duration), ("why", "announced")];
    assert_eq!(post(&shop.app, "olga operator", "/breakers/open", &form("1h")).await.status, StatusCode::FORBIDDEN);
    assert!(post(&shop.app, "adam admin", "/breakers/open", &form("soon")).await.text.contains("xpected a duration"));
    post(&shop.app, "adam admin", "/breakers/open", &form("1h")).await.location();
    first.stop(seconds(9)).await;

    let engine = worker().await;
    let runs = [engine.start(takeaway()).await.unwrap(), engine.start(takeaway()).await.unwrap()];
    let page = get(&shop.app, "vera viewer", "/").await.text;
    for expected in
        ["&lt;i&gt;courier", "open for maintenance until", "call_courier: retrying", "code=maintenance", "25.00"]
    {
        assert!(page.contains(expected), "{expected}: {page}");
    }
    let page = get(&shop.app, "vera viewer", &format!("/runs/{}", runs[0].id())).await.text;
    assert!(page.contains("waits at its circuit breaker") && !page.contains("for a permit"), "{page}");
    assert!(!page.contains("Next attempt"), "{page}");
    assert!(page.contains(">waits to be sent<"), "{page}");
    let status = async || runs[0].status().await.unwrap().to_string();
    wait_until!(status().await.contains("(waits at most until "), seconds = 10, "{}", status().await);
    let page = get(&shop.app, "adam admin", "/").await.text;
    assert!(page.contains("See the breaker") && !page.contains("Retry now"), "{page}");
    let cause = shop.operator("adam", Role::Admin).causes(None, None).await.unwrap().remove(0);
    assert!(!cause.is_lasting(cause.since.plus(seconds(600))));
    assert!(get(&shop.app, "adam admin", "/breakers").await.text.contains("End the maintenance"));
    post(&shop.app, "adam admin", "/breakers/close", &[("breaker", "<i>courier"), ("why", "done")]).await.location();
    for run in runs {
        wait_until!(run.status().await.unwrap().state.is_terminal(), seconds = 60);
    }
}

const PRINTER: Breaker = Breaker::named("printer").failure_threshold(1).probe_interval(seconds(600));

#[step(irreversible, idempotent, breaker = PRINTER, retry(max_attempts = 9, initial_interval = "10ms"))]
async fn print_menu(_cx: &StepCx) -> Result<(), PlainFailure> {
    Err(PlainFailure::transient("the <b>paper</b> has run out"))
}

#[step(irreversible, idempotent, breaker = PRINTER)]
async fn print_bill(_cx: &StepCx) -> Result<(), PlainFailure> {
    Err(PlainFailure::transient("the bill was sent as a probe"))
}

#[saga(version = 1, owner = "kitchen")]
async fn menu(cx: &mut Saga) -> Result<(), PlainFailure> {
    print_menu(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "kitchen")]
async fn bill(cx: &mut Saga) -> Result<(), PlainFailure> {
    print_bill(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_open_breaker_shows_the_services_error_to_those_who_may_see_its_run() {
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store.clone(), ()).saga::<menu>().saga::<bill>().start().await.unwrap();
    let client = OperatorClient::new(store);
    let app = Console::new(client.clone(), authenticate).router();
    // After failures of two tenants, the breaker holds back the calls of all.
    for tenant in ["acme", "initech"] {
        engine.start(menu()).tenant(tenant).await.unwrap();
        sleep(millis(200)).await;
    }
    engine.start(bill()).tenant("globex").await.unwrap();
    sleep(seconds(5)).await;

    for path in ["/", "/breakers"] {
        let page = get(&app, "adam admin", path).await.text;
        assert!(page.contains("print_bill: retrying"), "{page}");
        assert_eq!(page.matches("the &lt;b&gt;paper&lt;/b&gt; has run out<").count(), 2, "{page}");
    }
    let globex = Identity::new(principal("gina", Role::Admin), Access::all().with_tenants(["globex"]));
    let causes = client.operator_for(globex).causes(None, None).await.unwrap();
    assert_eq!(causes[0].message, "the circuit breaker `printer` is open because its service keeps failing");

    sleep(seconds(600)).await;
    assert!(get(&app, "adam admin", "/breakers").await.text.contains("The last probe was sent"));
}
