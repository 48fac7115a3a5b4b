//! Verifies the signatures of incoming requests, for Stripe, Adyen and Standard Webhooks.

use crate::signature::{self, TOLERANCE, epoch_seconds, mac, matches_any};
use crate::{SignatureError, WebhookError, adyen};
use hmac::Mac;
use std::fmt;
use std::time::{Duration, SystemTime};

const STRIPE: &str = "stripe-signature";

/// The headers of Standard Webhooks, and the names under which Svix sends the same values.
const STANDARD: [&str; 3] = ["webhook-id", "webhook-timestamp", "webhook-signature"];
const SVIX: [&str; 3] = ["svix-id", "svix-timestamp", "svix-signature"];

#[derive(Debug, Clone, Copy)]
enum Scheme {
    Stripe,
    Standard,
    Adyen,
}

/// The content of a request's signature headers, before it is verified.
struct SignedHeaders {
    /// The text that precedes the body in the signed message.
    prefix: String,
    /// The time of signing, in seconds since 1970.
    at: u64,
    signatures: Vec<Vec<u8>>,
}

impl SignedHeaders {
    fn stripe<'a>(header: impl Fn(&str) -> Option<&'a str>) -> Result<SignedHeaders, SignatureError> {
        let parts = header(STRIPE).unwrap_or_default().split(',').map(str::trim);
        let malformed = SignatureError::Header { name: STRIPE, expected: "t=<seconds>,v1=<hex>" };
        let at: u64 = parts.clone().find_map(|part| part.strip_prefix("t=")?.parse().ok()).ok_or(malformed)?;
        // Other versions are ignored, to prevent a downgrade attack.
        let signatures = parts.filter_map(|part| hex::decode(part.strip_prefix("v1=")?).ok()).collect();
        Ok(SignedHeaders { prefix: format!("{at}."), at, signatures })
    }

    fn standard<'a>(header: impl Fn(&str) -> Option<&'a str>) -> Result<SignedHeaders, SignatureError> {
        let required = |name, expected| header(name).ok_or(SignatureError::Header { name, expected });
        // The name of the signature header determines which set of names the request uses.
        let [id_name, timestamp_name, signature_name] =
            [STANDARD, SVIX].into_iter().find(|[.., name]| header(name).is_some()).unwrap_or(STANDARD);
        let id = required(id_name, "the ID of the message")?;
        let malformed = SignatureError::Header { name: timestamp_name, expected: "seconds since 1970" };
        let at: u64 = header(timestamp_name).and_then(|at| at.parse().ok()).ok_or(malformed)?;
        let signatures = signature::parse_header(required(signature_name, "v1,<Base64>")?);
        Ok(SignedHeaders { prefix: format!("{id}.{at}."), at, signatures })
    }
}

/// A provider's signature scheme and secrets.
///
/// Pass several secrets during a rotation: a request is accepted if any of its signatures matches any secret.
/// Signatures are compared in constant time. Whitespace around a secret is ignored. Signatures of a version other than
/// `v1`, such as `v1a`, are skipped.
#[derive(Clone)]
pub struct Signatures {
    scheme: Scheme,
    keys: Vec<Vec<u8>>,
    tolerance: Duration,
}

impl fmt::Debug for Signatures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Signatures").field("scheme", &self.scheme).finish_non_exhaustive()
    }
}

impl Signatures {
    /// Uses Stripe's scheme: a `Stripe-Signature` header with `t=` and any number of `v1=` entries. Each secret is an
    /// endpoint's signing secret, which starts with `whsec_`.
    ///
    /// # Errors
    /// Returns an error if there is no secret, or one is malformed.
    pub fn stripe(secrets: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Signatures, WebhookError> {
        Signatures::new(Scheme::Stripe, secrets, |secret| match secret.strip_prefix("whsec_") {
            // Unlike in Standard Webhooks, the HMAC key is the whole secret, including its prefix.
            Some(rest) if rest.len() >= 16 && rest.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(secret.into()),
            _ => Err(WebhookError::Key(
                "must be the signing secret of a Stripe endpoint, not an API key: `whsec_` and 16 or more characters",
            )),
        })
    }

    /// Uses the symmetric scheme of [Standard Webhooks](https://www.standardwebhooks.com): the headers `webhook-id`,
    /// `webhook-timestamp` and `webhook-signature`, or their `svix-` equivalents. Each secret is 16 to 64 bytes in
    /// Base64; the prefix `whsec_` and the padding are optional.
    ///
    /// # Errors
    /// Returns an error if there is no secret, or one is malformed.
    pub fn standard(secrets: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Signatures, WebhookError> {
        Signatures::new(Scheme::Standard, secrets, signature::key)
    }

    /// Uses the scheme of Adyen's standard webhooks, in their JSON format. Each item in the body must have a valid
    /// `hmacSignature`. Each secret is an HMAC key in hexadecimal.
    ///
    /// Adyen signs only `pspReference`, `originalReference`, `merchantAccountCode`, `merchantReference`, `amount`,
    /// `eventCode` and `success`, so do not rely on other fields. It signs no time, so the tolerance has no effect.
    ///
    #[doc = include_str!("docs/adyen.md")]
    ///
    /// # Errors
    /// Returns an error if there is no secret, or one is malformed.
    pub fn adyen(secrets: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Signatures, WebhookError> {
        Signatures::new(Scheme::Adyen, secrets, |secret| match hex::decode(secret) {
            Ok(key) if key.len() >= 16 => Ok(key),
            _ => Err(WebhookError::Key("must be an HMAC key of Adyen, not an API key: 32 or more hexadecimal digits")),
        })
    }

    fn new(
        scheme: Scheme,
        secrets: impl IntoIterator<Item = impl AsRef<str>>,
        key: impl Fn(&str) -> Result<Vec<u8>, WebhookError>,
    ) -> Result<Signatures, WebhookError> {
        // A secret that was read from a file may end with a line break.
        let keys = secrets.into_iter().map(|secret| key(secret.as_ref().trim())).collect::<Result<Vec<_>, _>>()?;
        if keys.is_empty() {
            return Err(WebhookError::Key("is missing: at least one is required"));
        }
        Ok(Signatures { scheme, keys, tolerance: TOLERANCE })
    }

    /// Sets how far a signature's timestamp may be in the past or in the future. The default is [`TOLERANCE`].
    #[must_use]
    pub fn tolerance(self, tolerance: Duration) -> Signatures {
        Signatures { tolerance, ..self }
    }

    /// Verifies a request. `header` looks up a header by its lower-case name. `body` must be the raw bytes as they
    /// arrived.
    ///
    /// # Errors
    /// Returns an error if a header or Adyen's body is malformed, no signature matches, or the timestamp is outside the
    /// tolerance.
    pub fn check<'a>(
        &self,
        header: impl Fn(&str) -> Option<&'a str>,
        body: &[u8],
        now: SystemTime,
    ) -> Result<(), SignatureError> {
        let signed = match self.scheme {
            Scheme::Adyen => return adyen::check(&self.keys, body),
            Scheme::Stripe => SignedHeaders::stripe(header)?,
            Scheme::Standard => SignedHeaders::standard(header)?,
        };
        if !self.keys.iter().any(|key| matches_any(&mac(key, &signed.prefix, body), &signed.signatures)) {
            return Err(SignatureError::Mismatch);
        }
        if epoch_seconds(now).abs_diff(signed.at) > self.tolerance.as_secs() {
            return Err(SignatureError::Time(self.tolerance));
        }
        Ok(())
    }

    /// Returns the headers with which the provider would send `body`, with one signature for each secret. Use it to
    /// simulate the provider in tests. Stripe's scheme ignores `id`. Adyen's has no headers, and needs
    /// [`sign_body`](Self::sign_body).
    pub fn sign(&self, id: &str, body: &[u8], now: SystemTime) -> Vec<(&'static str, String)> {
        let at = epoch_seconds(now);
        let keys = self.keys.iter();
        match self.scheme {
            Scheme::Stripe => {
                let signed = keys.map(|key| hex::encode(mac(key, &format!("{at}."), body).finalize().into_bytes()));
                vec![(STRIPE, format!("t={at},v1={}", signed.collect::<Vec<String>>().join(",v1=")))]
            }
            Scheme::Standard => signature::headers(keys, id, at, body),
            Scheme::Adyen => Vec::new(),
        }
    }

    /// Returns `body` as the provider would send it, for tests. Adyen's scheme signs each item with the first secret.
    /// The other schemes leave the body unchanged.
    pub fn sign_body(&self, body: &[u8]) -> Vec<u8> {
        let signed = match (self.scheme, self.keys.first()) {
            (Scheme::Adyen, Some(key)) => adyen::sign(key, body),
            _ => None,
        };
        signed.unwrap_or_else(|| body.to_vec())
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const SECRET: &str = "whsec_plJ3nmyCDGBKInavdOK15jsl";
    const OTHER: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    const AT: u64 = 1_731_705_121;
    const BODY: &[u8] = br#"{"id":"evt_1","object":"event"}"#;
    /// Computed by Stripe's library for Python, version 17.2.0.
    const SIGNED: &str = "7ecf4116779eec8b81b5217cb950431c01fbb61dfe4e0ffde3a4457dcc57af7d";

    fn at(seconds: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)
    }

    #[test]
    fn stripe_signatures_are_verified() {
        let stripe = Signatures::stripe([OTHER, &format!("{SECRET}\n")]).unwrap();
        let checked = |header: &str, now| stripe.check(|name| (name == STRIPE).then_some(header), BODY, at(now));
        let plain = format!("t={AT},v1={SIGNED}");
        assert_eq!(Signatures::stripe([SECRET]).unwrap().sign("", BODY, at(AT)), [(STRIPE, plain.clone())]);
        assert_eq!(checked(&format!("v0=00,t={AT},v1=zz,v1={},v1={SIGNED}", "0".repeat(64)), AT), Ok(()));
        for now in [AT - 300, AT + 300] {
            assert_eq!(checked(&plain, now), Ok(()));
        }
        for now in [AT - 301, AT + 301] {
            assert_eq!(checked(&plain, now), Err(SignatureError::Time(TOLERANCE)));
        }
        for header in [
            format!("t={AT},v0={SIGNED}"),
            format!("t={AT},v1={}", &SIGNED[..32]),
            format!("t={AT},v1="),
            format!("t={},v1={SIGNED}", AT + 1),
            // A second timestamp must not refresh an old signature.
            format!("t={},{plain}", AT + 1),
        ] {
            assert_eq!(checked(&header, AT), Err(SignatureError::Mismatch), "{header}");
        }
        for header in ["", "t=", "t=-1", "t=99999999999999999999999", "\u{1f980}"] {
            assert!(matches!(checked(header, AT), Err(SignatureError::Header { name: STRIPE, .. })), "{header}");
        }
    }

    #[test]
    fn standard_webhooks_signatures_are_verified() {
        let body = br#"{"event_type":"ping","data":{"success":true}}"#;
        let header = |name: &str| match name {
            "webhook-id" => Some("msg_loFOjxBNrRLzqYUf"),
            "webhook-timestamp" => Some("1731705121"),
            "webhook-signature" => Some("v1a,AAAA v1,AAAA v1,rAvfW3dJ/X/qxhsaXPOyyCGmRKsaKWcsNccKXlIktD0="),
            _ => None,
        };
        let standard = Signatures::standard([OTHER, SECRET]).unwrap();
        assert_eq!(standard.check(header, body, at(AT)), Ok(()));
        assert_eq!(standard.check(header, b"{}", at(AT)), Err(SignatureError::Mismatch));
        for missing in ["webhook-id", "webhook-timestamp", "webhook-signature"] {
            let checked = standard.check(|name| header(name).filter(|_| name != missing), body, at(AT));
            assert!(checked.unwrap_err().to_string().contains(missing));
        }
        let minute = Duration::from_secs(60);
        assert_eq!(standard.tolerance(minute).check(header, body, at(AT + 61)), Err(SignatureError::Time(minute)));
    }

    #[test]
    fn svix_headers_are_accepted_but_not_mixed_with_others() {
        let standard = Signatures::standard([SECRET]).unwrap();
        let signed = standard.sign("msg_1", BODY, at(AT));
        let checked = |names: [&str; 3]| {
            let header = |name: &str| Some(signed[names.iter().position(|known| *known == name)?].1.as_str());
            standard.check(header, BODY, at(AT)).map_err(|error| error.to_string())
        };
        assert_eq!(checked(["svix-id", "svix-timestamp", "svix-signature"]), Ok(()));
        assert!(checked(["webhook-id", "svix-timestamp", "svix-signature"]).unwrap_err().contains("`svix-id`"));
        assert!(checked(["svix-id", "svix-timestamp", "webhook-signature"]).unwrap_err().contains("`webhook-id`"));
    }

    #[test]
    fn invalid_secrets_are_rejected_and_debug_hides_valid_ones() {
        for secrets in [&[][..], &[""], &["whsec_"], &["an API key, by mistake"], &[SECRET, ""]] {
            assert!(Signatures::stripe(secrets).is_err() && Signatures::standard(secrets).is_err(), "{secrets:?}");
        }
        assert_eq!(format!("{:?}", Signatures::stripe([SECRET]).unwrap()), "Signatures { scheme: Stripe, .. }");
    }
}
