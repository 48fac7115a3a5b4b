//! The status of a gRPC or gRPC-Web call, whose HTTP status is 200 even if it failed.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use saga_model::contract::Class;

/// The header or trailer with the status.
pub(crate) const STATUS: &str = "grpc-status";

const OK: u8 = 0;
const UNKNOWN: u8 = 2;
pub(crate) const NOT_FOUND: u8 = 5;

/// The flag of the gRPC-Web frame that holds the trailers.
const TRAILERS: u8 = 0x80;

/// Returns the status of a failed call. A gRPC response without a status is incomplete, and so counts as `UNKNOWN`.
pub(crate) fn error(headers: &HeaderMap, body: &[u8]) -> Option<u8> {
    let code = if let Some(value) = headers.get(STATUS) {
        value.to_str().ok().and_then(|text| text.parse().ok())
    } else {
        // A response with another content type is not gRPC.
        let variant = headers.get(CONTENT_TYPE)?.as_bytes().strip_prefix(b"application/grpc")?;
        if variant.starts_with(b"-web-text") { status_in_base64(body) } else { status_in_frames(body) }
    };
    match code {
        Some(OK) => None,
        Some(code) => Some(code),
        None => Some(UNKNOWN),
    }
}

fn status_in_base64(text: &[u8]) -> Option<u8> {
    let mut frames = Vec::new();
    // Each chunk of the stream can have its own padding, so the text cannot be decoded as a whole.
    for group in text.chunks(4) {
        BASE64_STANDARD.decode_vec(group, &mut frames).ok()?;
    }
    status_in_frames(&frames)
}

fn status_in_frames(mut frames: &[u8]) -> Option<u8> {
    loop {
        let ([flags, length @ ..], rest) = frames.split_first_chunk::<5>()?;
        let (frame, rest) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
        if *flags == TRAILERS {
            let mut fields = str::from_utf8(frame).ok()?.lines().filter_map(|line| line.split_once(':'));
            return fields.find(|(name, _)| name.eq_ignore_ascii_case(STATUS))?.1.trim().parse().ok();
        }
        frames = rest;
    }
}

pub(crate) fn class(code: u8) -> Class {
    match code {
        // INVALID_ARGUMENT, NOT_FOUND, FAILED_PRECONDITION and OUT_OF_RANGE come only from the service's own code.
        3 | NOT_FOUND | 9 | 11 => Class::Refused,
        // PERMISSION_DENIED and UNAUTHENTICATED.
        7 | 16 => Class::Transient,
        // Even UNAVAILABLE and RESOURCE_EXHAUSTED can follow the effect: a connection broke, or a reply was too big.
        _ => Class::Unknown,
    }
}
