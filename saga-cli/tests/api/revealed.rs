//! The results and replies of sagas that redact a value.

use super::{PROGRAM, ok, outcome, start, worker};
use crate::company::{ADMIN, Company};
use saga_core::{
    PlainFailure, Saga, Signal, StepCx, StepError, answer_request, child, publish_state, request, saga, signal, step,
};
use saga_faults::FakeRemote;
use serde::{Deserialize, Serialize};
use serde_json::json;

const CARD: &str = "4111111111111111";

#[step(read_only, idempotent, redact(secret))]
async fn examine(_cx: &StepCx<FakeRemote>, secret: &str) -> Result<usize, PlainFailure> {
    Ok(secret.len())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = String)]
struct Pin(String);

#[saga(version = 1, owner = "shop")]
async fn pay(cx: &mut Saga, card: String) -> Result<String, StepError<PlainFailure>> {
    let _ = examine(cx, &card).await?;
    Ok(format!("card {card} is declined"))
}

#[saga(version = 1, owner = "shop")]
async fn unlock(cx: &mut Saga) -> Result<String, StepError<PlainFailure>> {
    let (Pin(pin), reply) = request::<Pin>(cx).forever().await;
    let reversed = String::from_iter(pin.chars().rev());
    answer_request(cx, reply, reversed.clone()).await;
    if pin.len() == 4 {
        let _ = examine(cx, &pin).await?;
    }
    Ok(reversed)
}

#[saga(version = 1, owner = "shop", reveal(result, answers, published_state, city))]
async fn booking(
    cx: &mut Saga,
    city: String,
    card: String,
) -> Result<(String, u32), StepError<StepError<PlainFailure>>> {
    let paid = child(cx, pay(card)).await?;
    publish_state::<String>(cx, format!("{city}: {paid}")).await;
    let (Pin(pin), reply) = request::<Pin>(cx).forever().await;
    answer_request(cx, reply, paid).await;
    child(cx, pay(pin.clone())).await?;
    Ok((format!("order-{pin} has the PIN {pin}."), 1234))
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_program_that_sent_the_secret_reads_the_result() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<pay>().start().await.unwrap();
    let own = start(&company, PROGRAM, "pay", json!({"card": CARD})).await;
    assert_eq!(outcome(&company, PROGRAM, own).await["result"]["value"], "card [redacted] is declined");
    let other = start(&company, ADMIN, "pay", json!({"card": CARD})).await;
    for (user, run) in [(ADMIN, own), (ADMIN, other), (PROGRAM, other), ("program/viewer//", own)] {
        assert_eq!(outcome(&company, user, run).await["result"]["visible"], false, "{user}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_from_a_step_or_a_signal_hides_the_result_from_the_starter() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<unlock>().start().await.unwrap();
    let mut runs = vec![start(&company, PROGRAM, "card", json!({})).await];
    for pin in ["1234", "12345"] {
        let unlocked = start(&company, PROGRAM, "unlock", json!({})).await;
        ok(&company, ADMIN, &format!(r#"POST /v1/runs/{unlocked}/requests/Pin {{"value":"{pin}"}}"#)).await;
        runs.push(unlocked);
    }
    for run in runs {
        assert_eq!(outcome(&company, PROGRAM, run).await["result"]["placeholder"], "[redacted]");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revealed_values_are_shown_without_the_secrets_of_children() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<booking>().saga::<pay>().start().await.unwrap();
    let run = start(&company, PROGRAM, "booking", json!({"city": "Oslo", "card": CARD})).await;
    let asked = ok(&company, ADMIN, &format!(r#"POST /v1/runs/{run}/requests/Pin {{"value":"1234","wait":30}}"#)).await;
    assert_eq!(asked["reply"]["answer"]["value"], "card [redacted] is declined");
    assert_eq!(
        outcome(&company, ADMIN, run).await["result"]["value"],
        json!(["order-1234 has the PIN [redacted].", 1234])
    );
    assert_eq!(outcome(&company, "vera/viewer//", run).await["result"]["placeholder"], "[not shown]");
    let details = ok(&company, ADMIN, &format!("GET /v1/runs/{run}")).await;
    assert_eq!(details["input"]["value"], json!({"city": "Oslo", "card": "[redacted]"}));
    assert_eq!(details["published_state"]["value"], "Oslo: card [redacted] is declined");
    for shown in [
        company.page(ADMIN, &format!("GET /runs/{run}")).await,
        company.command(ADMIN, &format!("run show {run} --payloads")),
    ] {
        assert!(shown.text.contains("Oslo") && !shown.text.contains(CARD), "{shown:?}");
    }
}

#[derive(Debug, Serialize, Deserialize, Signal)]
enum Update {
    NewCard { number: String },
    FraudCheck { passed: bool },
}

#[saga(version = 1, owner = "shop")]
async fn recharge(cx: &mut Saga, card: String) -> Result<Update, StepError<PlainFailure>> {
    let _ = examine(cx, &card).await?;
    Ok(signal::<Update>(cx).forever().await)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_after_the_redacting_step_hides_the_result_if_it_can_hold_a_secret() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<recharge>().start().await.unwrap();
    for (update, is_visible) in
        [(json!({"NewCard": {"number": "5555555555554444"}}), false), (json!({"FraudCheck": {"passed": true}}), true)]
    {
        let run = start(&company, PROGRAM, "recharge", json!({"card": CARD})).await;
        ok(&company, ADMIN, &format!(r#"POST /v1/runs/{run}/signals/Update {{"value":{update}}}"#)).await;
        assert_eq!(outcome(&company, PROGRAM, run).await["result"]["visible"], is_visible, "{update}");
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Mandate {
    SepaDebit { sepa_debit_id: u32, iban: String },
}

#[saga(version = 1, owner = "shop")]
async fn debit(cx: &mut Saga, method: String, iban: String) -> Result<Mandate, StepError<PlainFailure>> {
    let _ = examine(cx, &method).await?;
    let _ = examine(cx, &iban).await?;
    Ok(Mandate::SepaDebit { sepa_debit_id: 7, iban })
}

#[tokio::test(flavor = "multi_thread")]
async fn the_field_and_variant_names_of_a_result_are_not_masked() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<debit>().start().await.unwrap();
    let run =
        start(&company, PROGRAM, "debit", json!({"method": "sepa_debit", "iban": "DE89370400440532013000"})).await;
    let expected = json!({"type": "sepa_debit", "sepa_debit_id": 7, "iban": "[redacted]"});
    assert_eq!(outcome(&company, PROGRAM, run).await["result"]["value"], expected);
}

#[step(read_only, idempotent)]
async fn look_up(_cx: &StepCx<FakeRemote>, order: &str) -> Result<usize, PlainFailure> {
    Ok(order.len())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
struct Wallet {
    number: String,
    limits: std::collections::BTreeMap<String, u8>,
}

#[saga(version = 1, owner = "shop", reveal(result))]
async fn screening(cx: &mut Saga, order: String, card: String) -> Result<String, StepError<PlainFailure>> {
    let _ = look_up(cx, &order).await?;
    let Wallet { number, limits } = signal::<Wallet>(cx).forever().await;
    if number == card {
        let _ = examine(cx, &number).await?;
    }
    Ok(format!("{order} {card} {number} {}", String::from_iter(limits.into_keys())))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_that_never_reaches_its_step_is_masked_in_a_revealed_result() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<screening>().start().await.unwrap();
    let run = start(&company, PROGRAM, "screening", json!({"order": "order-1234", "card": CARD})).await;
    let wallet = json!({"value": {"number": "5555555555554444", "limits": {"378282246310005": 1}}});
    ok(&company, ADMIN, &format!("POST /v1/runs/{run}/signals/Wallet {wallet}")).await;
    for (user, card) in [(ADMIN, "[redacted]"), (PROGRAM, CARD)] {
        assert_eq!(
            outcome(&company, user, run).await["result"]["value"],
            format!("order-1234 {card} [redacted] [redacted]")
        );
    }
}

#[saga(version = 1, owner = "shop", reveal(result, text))]
async fn receipt(cx: &mut Saga, text: String) -> Result<String, StepError<PlainFailure>> {
    let _ = examine(cx, "signature").await?;
    Ok(text)
}

#[saga(version = 1, owner = "shop")]
async fn sale(cx: &mut Saga, card: String) -> Result<(), StepError<StepError<PlainFailure>>> {
    if examine(cx, &card).await.is_ok() {
        child(cx, receipt(format!("paid with {card}"))).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_secret_of_a_parent_is_masked_in_what_its_child_reveals() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<sale>().saga::<receipt>().start().await.unwrap();
    let run = start(&company, PROGRAM, "sale", json!({"card": CARD})).await;
    outcome(&company, ADMIN, run).await;
    let details = ok(&company, ADMIN, &format!("GET /v1/runs/{run}")).await;
    let inner = details["steps"][1]["child"].as_str().unwrap().parse().unwrap();
    assert_eq!(outcome(&company, ADMIN, inner).await["result"]["value"], "paid with [redacted]");
}

#[saga(version = 1, owner = "shop", reveal(result, answers, published_state))]
async fn renewal(cx: &mut Saga, turn: u8, card: String) -> Result<String, StepError<PlainFailure>> {
    if turn == 0 {
        let Wallet { number, .. } = signal::<Wallet>(cx).forever().await;
        let _ = examine(cx, &card).await?;
        publish_state::<String>(cx, format!("spare {number}")).await;
    } else if turn == 3 {
        let (Pin(pin), reply) = request::<Pin>(cx).forever().await;
        answer_request(cx, reply, format!("PIN {pin}")).await;
        return Ok(format!("expired {card}"));
    }
    saga_core::continue_as_new(cx, renewal(turn + 1, card)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_are_masked_across_turns() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<renewal>().start().await.unwrap();
    let run = start(&company, PROGRAM, "renewal", json!({"turn": 0, "card": CARD})).await;
    let ask = format!(r#"POST /v1/runs/{run}/requests/Pin {{"value":"9876","wait":30}}"#);
    let (asked, _) = tokio::join!(ok(&company, ADMIN, &ask), async {
        saga_faults::wait_until!(!company.records("ask").await.is_empty());
        let wallet = json!({"value": {"number": "5555555555554444", "limits": {}}});
        ok(&company, ADMIN, &format!("POST /v1/runs/{run}/signals/Wallet {wallet}")).await
    });
    let ended = outcome(&company, ADMIN, run).await;
    let last = ok(&company, ADMIN, &format!("GET /v1/runs/{}", ended["run"].as_str().unwrap())).await;
    let shown = [&asked["reply"]["answer"], &last["result"], &last["published_state"]].map(|shown| &shown["value"]);
    assert_eq!(shown, ["PIN [redacted]", "expired [redacted]", "spare [redacted]"]);
}
