//! Signing and verification according to the Standard Webhooks specification.

use crate::WebhookError;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// How far a message's timestamp may be in the past or in the future: 5 minutes, as the specification recommends.
pub const TOLERANCE: Duration = Duration::from_secs(300);

/// The minimum key length in the specification. Keys of 16 bytes or more are accepted for compatibility.
pub(crate) const RECOMMENDED_KEY_BYTES: usize = 24;

/// Verifies the signature of a message. `id`, `timestamp` and `signature` are its `webhook-id`, `webhook-timestamp` and
/// `webhook-signature` headers.
///
/// # Errors
/// Returns [`WebhookError::Signature`] if no signature matches, [`WebhookError::Time`] if the timestamp is too far from
/// `now`, and [`WebhookError::Secret`] if the secret is invalid.
pub fn verify(
    secret: &str,
    (id, timestamp, signature): (&str, &str, &str),
    body: &[u8],
    now: SystemTime,
) -> Result<(), WebhookError> {
    let at = timestamp.parse::<u64>().map_err(|_| WebhookError::Signature)?;
    if !matches_any(&message_mac(&key(secret)?, id, at, body), &parse_header(signature)) {
        return Err(WebhookError::Signature);
    }
    if epoch_seconds(now).abs_diff(at) > TOLERANCE.as_secs() { Err(WebhookError::Time) } else { Ok(()) }
}

pub(crate) fn epoch_seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Decodes a secret. The prefix and the padding are optional, because providers differ. Whitespace is trimmed, because
/// a secret that was read from a file may end with a line break.
pub(crate) fn key(secret: &str) -> Result<Vec<u8>, WebhookError> {
    const LENIENT: GeneralPurpose = GeneralPurpose::new(
        &base64::alphabet::STANDARD,
        GeneralPurposeConfig::new()
            .with_decode_padding_mode(DecodePaddingMode::Indifferent)
            .with_decode_allow_trailing_bits(true),
    );
    let secret = secret.trim();
    let key = LENIENT.decode(secret.strip_prefix("whsec_").unwrap_or(secret)).ok();
    key.filter(|key| (16..=64).contains(&key.len())).ok_or(WebhookError::Secret)
}

/// Returns the symmetric signatures in a `webhook-signature` header. There are several during a secret rotation.
pub(crate) fn parse_header(header: &str) -> Vec<Vec<u8>> {
    header.split(' ').filter_map(|signature| BASE64.decode(signature.strip_prefix("v1,")?).ok()).collect()
}

/// Compares signatures in constant time. The body is hashed only once, however many signatures a request has.
pub(crate) fn matches_any(expected: &Hmac<Sha256>, given: &[Vec<u8>]) -> bool {
    given.iter().any(|given| expected.clone().verify_slice(given).is_ok())
}

/// Returns the headers of a message, with one signature for each key.
pub(crate) fn headers<'a>(
    keys: impl IntoIterator<Item = &'a Vec<u8>>,
    id: &str,
    at: u64,
    body: &[u8],
) -> Vec<(&'static str, String)> {
    let signatures: Vec<String> = keys.into_iter().map(|key| sign(key, id, at, body)).collect();
    vec![
        ("webhook-id", id.to_owned()),
        ("webhook-timestamp", at.to_string()),
        ("webhook-signature", signatures.join(" ")),
    ]
}

fn sign(key: &[u8], id: &str, at: u64, body: &[u8]) -> String {
    format!("v1,{}", BASE64.encode(message_mac(key, id, at, body).finalize().into_bytes()))
}

fn message_mac(key: &[u8], id: &str, at: u64, body: &[u8]) -> Hmac<Sha256> {
    mac(key, &format!("{id}.{at}."), body)
}

#[allow(clippy::expect_used, reason = "HMAC takes a key of any length")]
pub(crate) fn mac(key: &[u8], prefix: &str, body: &[u8]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("a key of any length");
    mac.update(prefix.as_bytes());
    mac.update(body);
    mac
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const SECRET: &str = "whsec_plJ3nmyCDGBKInavdOK15jsl";
    const BODY: &[u8] = br#"{"event_type":"ping","data":{"success":true}}"#;
    const ID: &str = "msg_loFOjxBNrRLzqYUf";

    #[test]
    fn a_secret_needs_no_prefix_and_no_padding_and_is_trimmed() {
        let bytes = [0xFB; 32];
        let encoded = BASE64.encode(bytes);
        for prefix in ["whsec_", ""] {
            for text in [&encoded, encoded.trim_end_matches('=')] {
                for (before, after) in [("", ""), ("", "\n"), (" ", "\r\n")] {
                    let secret = format!("{before}{prefix}{text}{after}");
                    assert_eq!(key(&secret), Ok(bytes.to_vec()), "{secret:?}");
                }
            }
        }
    }

    /// Uses the test vector from Svix's documentation.
    #[test]
    fn signatures_match_the_specification() {
        let signature = sign(&key(SECRET).unwrap(), ID, 1_731_705_121, BODY);
        assert_eq!(signature, "v1,rAvfW3dJ/X/qxhsaXPOyyCGmRKsaKWcsNccKXlIktD0=");
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        let headers = (ID, "1731705121", signature.as_str());
        assert_eq!(verify(SECRET, headers, BODY, at(1_731_705_400)), Ok(()));
        assert_eq!(verify(SECRET, headers, BODY, at(1_731_705_500)), Err(WebhookError::Time));
        assert_eq!(verify(SECRET, headers, b"{}", at(1_731_705_121)), Err(WebhookError::Signature));
        let two = format!("v1,AAAA {signature}");
        assert_eq!(verify(SECRET, (ID, "1731705121", &two), BODY, at(1_731_705_121)), Ok(()));
    }
}
