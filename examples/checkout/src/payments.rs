//! The step that calls Stripe, with its check and its undo.

// ANCHOR: charge
use crate::orders::Order;
use futures_util::TryStreamExt;
use stripe::{ApiErrorsCode, ApiErrorsType, Client, IdempotencyKey, RequestStrategy, StripeError, StripeRequest};
use stripe_core::payment_intent::{
    CreatePaymentIntent, CreatePaymentIntentAutomaticPaymentMethods as Methods,
    CreatePaymentIntentAutomaticPaymentMethodsAllowRedirects as Redirects, ListPaymentIntent,
};
use stripe_core::{PaymentIntentStatus as Status, RefundPendingReason, refund::CreateRefund};
use typed_sagas::{CheckResult, PlainFailure, StepCx, UndoCx, step};

#[step(
    compensable(undo = refund, needs = output),
    verifiable(check = find_payment(order)),
    idempotent(key, ttl = "24h")
)]
pub async fn charge(cx: &StepCx<Client>, order: &Order, card: &str) -> anyhow::Result<String> {
    let payment = CreatePaymentIntent::new(order.unit_cents * i64::from(order.quantity), stripe_types::Currency::EUR)
        .customer(&order.stripe_customer)
        .payment_method(card)
        .confirm(true)
        // Fail if the customer has to act. Otherwise they could still pay after the run has ended.
        .error_on_requires_action(true)
        .automatic_payment_methods(Methods { enabled: true, allow_redirects: Some(Redirects::Never) })
        .metadata([("effect_key".to_owned(), cx.key().to_owned())])
        .customize()
        .request_strategy(RequestStrategy::Idempotent(IdempotencyKey::new(cx.key())?))
        .send(cx.env())
        .await
        .map_err(classify)?;
    anyhow::ensure!(payment.status == Status::Succeeded, "the payment is {}", payment.status);
    Ok(payment.id.to_string())
}

fn classify(error: StripeError) -> PlainFailure {
    // Without Stripe's own answer, the request may have been executed.
    let StripeError::Stripe(details, status) = &error else { return PlainFailure::unknown(error.to_string()) };
    // The error's `Display` prints the whole payment, including its client secret.
    let message = format!("Stripe answered {status}: {}", details.message.as_deref().unwrap_or_default());
    match status {
        409 => PlainFailure::in_progress(message),
        _ if details.type_ == ApiErrorsType::IdempotencyError => PlainFailure::unknown(message),
        400 | 402 | 404 => PlainFailure::refused(message),
        401 | 403 | 429 => PlainFailure::transient(message),
        _ => PlainFailure::unknown(message),
    }
}
// ANCHOR_END: charge

// ANCHOR: check
async fn find_payment(cx: &StepCx<Client>, order: &Order) -> anyhow::Result<CheckResult<String>> {
    let mut payments = ListPaymentIntent::new().customer(&order.stripe_customer).limit(100).paginate().stream(cx.env());
    while let Some(payment) = payments.try_next().await? {
        if payment.metadata.get("effect_key").is_some_and(|key| key == cx.effect_key()) {
            return Ok(match payment.status {
                Status::Succeeded => CheckResult::Applied(payment.id.to_string()),
                Status::RequiresPaymentMethod | Status::Canceled => CheckResult::NotApplied,
                _ => CheckResult::Pending,
            });
        }
    }
    Ok(CheckResult::NotApplied)
}

async fn refund(cx: &UndoCx<Client>, payment: &String) -> anyhow::Result<()> {
    let key = RequestStrategy::Idempotent(IdempotencyKey::new(cx.undo_key())?);
    let request = CreateRefund::new().payment_intent(payment).customize().request_strategy(key);
    let refund = match request.send(cx.env()).await {
        Err(StripeError::Stripe(error, _)) if error.code == Some(ApiErrorsCode::ChargeAlreadyRefunded) => return Ok(()),
        other => other.map_err(classify)?,
    };
    match refund.status.as_deref().unwrap_or_default() {
        "succeeded" => Ok(()),
        "pending" if refund.pending_reason != Some(RefundPendingReason::InsufficientFunds) => Ok(()),
        status => Err(PlainFailure::refused(format!("the refund {} has the status `{status}`", refund.id)).into()),
    }
}
// ANCHOR_END: check
