//! Tests Adyen's signatures, with the key and the signature of the example in the tests of Adyen's library for Ruby.

use saga_webhook::{SignatureError, Signatures};
use serde_json::{Value, json};
use std::time::SystemTime;

const KEY: &str = "44782DEF547AAA06C910C43932B1EB0C71FC68D9D0C057550C48EC2ACF6BA056";
const OTHER_KEY: &str = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

fn example() -> Value {
    json!({
        "pspReference": "7914073381342284",
        "merchantAccountCode": "TestMerchant",
        "merchantReference": "TestPayment-1407325143704",
        "amount": { "value": 1130, "currency": "EUR" },
        "eventCode": "AUTHORISATION",
        "success": "true",
        "additionalData": { "hmacSignature": "coqCmt/IZ4E3CzPvMY8zTjQVL5hYJUiBRg8UU+iCWo0=" },
    })
}

fn body(items: &[Value]) -> Vec<u8> {
    let items = Vec::from_iter(items.iter().map(|item| json!({ "NotificationRequestItem": item })));
    json!({ "live": "false", "notificationItems": items }).to_string().into_bytes()
}

fn check(keys: &[&str], body: &[u8]) -> Result<(), SignatureError> {
    Signatures::adyen(keys).unwrap().check(|_| None, body, SystemTime::now())
}

fn example_with(field: &str, value: Value) -> Value {
    let mut item = example();
    item[field] = value;
    item
}

#[test]
fn adyens_example_is_accepted_only_with_its_key() {
    assert_eq!(check(&[OTHER_KEY, KEY], &body(&[example()])), Ok(()));
    assert_eq!(check(&[OTHER_KEY], &body(&[example()])), Err(SignatureError::Mismatch));
}

#[test]
fn signing_reproduces_adyens_example() {
    let unsigned = body(&[example_with("additionalData", json!({}))]);
    assert_eq!(Signatures::adyen([KEY, OTHER_KEY]).unwrap().sign_body(&unsigned), body(&[example()]));
}

#[test]
fn a_change_to_a_signed_field_of_any_item_is_rejected() {
    for (field, value) in [
        ("pspReference", json!("1")),
        ("originalReference", json!("1")),
        ("merchantAccountCode", json!("Other")),
        ("merchantReference", json!("other")),
        ("amount", json!({ "value": 1, "currency": "EUR" })),
        ("amount", json!({ "value": 1130, "currency": "USD" })),
        ("eventCode", json!("REFUND_FAILED")),
        ("success", json!("false")),
        ("additionalData", json!({ "hmacSignature": "" })),
        ("additionalData", json!({ "hmacSignature": "not Base64" })),
    ] {
        let items = [example(), example_with(field, value)];
        assert_eq!(check(&[KEY], &body(&items)), Err(SignatureError::Mismatch), "{field}");
    }
}

#[test]
fn a_body_without_signed_items_is_rejected() {
    let unsigned = example_with("additionalData", json!({}));
    let nested = example_with("originalReference", json!(["1"]));
    for body in [b"<xml/>".to_vec(), b"[]".to_vec(), body(&[]), body(&[json!(1)]), body(&[unsigned]), body(&[nested])] {
        assert_eq!(check(&[KEY], &body), Err(SignatureError::Body), "{}", String::from_utf8_lossy(&body));
    }
}

#[test]
fn a_malformed_key_is_rejected() {
    for keys in [&[][..], &[""], &["00ff"], &["an API key, by mistake"], &[KEY, &KEY[1..]]] {
        assert!(Signatures::adyen(keys).is_err(), "{keys:?}");
    }
}
