//! A step that calls a gRPC service through tonic.

use crate::stock::stock_client::StockClient;
use crate::stock::{ReleaseRequest, ReserveRequest};
use std::error::Error;
use tonic::transport::Channel;
use tonic::{Code, ConnectError, Request, Status};
use typed_sagas::{Classify, PlainFailure, StepCx, UndoCx, step};

// ANCHOR: step
/// The generated client. Its clones share one connection.
pub type Stock = StockClient<Channel>;

/// Reserves items, and returns their shelf.
#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Stock>, quantity: u32) -> Result<String, PlainFailure> {
    let mut request = Request::new(ReserveRequest { quantity });
    request.metadata_mut().insert("idempotency-key", cx.key().parse().or_unknown()?);
    let reply = cx.env().clone().reserve(request).await.map_err(classify)?;
    Ok(reply.into_inner().shelf)
}

/// Names the reservation by its key, because its reply may be lost. The service accepts a key that it has never seen.
async fn release(cx: &UndoCx<Stock>) -> Result<(), PlainFailure> {
    let request = ReleaseRequest { reservation_key: cx.effect_key().to_owned() };
    cx.env().clone().release(request).await.map_err(classify)?;
    Ok(())
}
// ANCHOR_END: step

// ANCHOR: classify
/// Converts the status of a failed call.
pub fn classify(status: Status) -> PlainFailure {
    let message = format!("gRPC status {:?}: {}", status.code(), status.message());
    // A status with a source comes from the transport, and not from the service.
    if let Some(source) = status.source() {
        let mut causes = std::iter::successors(Some(source), |&cause| cause.source());
        let was_never_sent = causes.any(|cause| cause.is::<ConnectError>());
        return if was_never_sent { PlainFailure::transient(message) } else { PlainFailure::unknown(message) };
    }
    match status.code() {
        Code::InvalidArgument | Code::NotFound | Code::FailedPrecondition => PlainFailure::refused(message),
        Code::PermissionDenied | Code::Unauthenticated => PlainFailure::transient(message),
        _ => PlainFailure::unknown(message),
    }
}
// ANCHOR_END: classify
