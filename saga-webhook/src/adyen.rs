//! The signatures of Adyen's standard webhooks. Each item in the body has its own, over some of its fields.

use crate::SignatureError;
use crate::signature::{mac, matches_any};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hmac::Mac;
use serde_json::Value;

const ITEMS: &str = "notificationItems";
const ITEM: &str = "NotificationRequestItem";

/// The signed fields of an item, in order.
const SIGNED: [&str; 8] = [
    "/pspReference",
    "/originalReference",
    "/merchantAccountCode",
    "/merchantReference",
    "/amount/value",
    "/amount/currency",
    "/eventCode",
    "/success",
];

/// Succeeds if the body has items, and one of the keys has signed each of them.
pub(crate) fn check(keys: &[Vec<u8>], body: &[u8]) -> Result<(), SignatureError> {
    let body: Value = serde_json::from_slice(body).map_err(|_| SignatureError::Body)?;
    let items = body[ITEMS].as_array().filter(|items| !items.is_empty()).ok_or(SignatureError::Body)?;
    for item in items.iter().map(|wrapper| &wrapper[ITEM]) {
        let text = signed_text(item).ok_or(SignatureError::Body)?;
        let given = item["additionalData"]["hmacSignature"].as_str().ok_or(SignatureError::Body)?;
        let given = [BASE64.decode(given).map_err(|_| SignatureError::Mismatch)?];
        if !keys.iter().any(|key| matches_any(&mac(key, &text, &[]), &given)) {
            return Err(SignatureError::Mismatch);
        }
    }
    Ok(())
}

/// Returns the body with a signature in each item, or `None` if it is malformed.
pub(crate) fn sign(key: &[u8], body: &[u8]) -> Option<Vec<u8>> {
    let mut body: Value = serde_json::from_slice(body).ok()?;
    for wrapper in body.get_mut(ITEMS)?.as_array_mut()? {
        let item = wrapper.get_mut(ITEM)?;
        let signature = BASE64.encode(mac(key, &signed_text(item)?, &[]).finalize().into_bytes());
        let data = item.as_object_mut()?.entry("additionalData").or_insert(Value::Object(Default::default()));
        data.as_object_mut()?.insert("hmacSignature".to_owned(), signature.into());
    }
    Some(body.to_string().into_bytes())
}

/// Joins the signed fields with colons. A missing field is empty, and colons inside a field are not escaped.
fn signed_text(item: &Value) -> Option<String> {
    let mut fields = Vec::new();
    for pointer in SIGNED {
        fields.push(match item.pointer(pointer) {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.clone(),
            Some(scalar @ (Value::Number(_) | Value::Bool(_))) => scalar.to_string(),
            Some(Value::Array(_) | Value::Object(_)) => return None,
        });
    }
    Some(fields.join(":"))
}
