//! The formats of providers' requests and errors.

use crate::server::{Server, response};
use axum::Router;
use saga_core::Failure;
use saga_core::http::{Class, HeaderMap, HttpFailure, Remote, StatusCode};
use saga_core::testing::TestCx;
use serde_json::{Value, json};

#[tokio::test]
async fn json_can_start_with_a_byte_order_mark() {
    let conflict = "\u{feff}{\"errorCode\":\"704\",\"message\":\"in progress\"}";
    let remote = Server::start(&[response(200, "", "\u{feff}7"), response(422, "", conflict)]).await.remote();
    let cx = TestCx::new(()).step_cx::<()>();
    assert_eq!(remote.get("/").send(&cx).await.unwrap().json(), Ok(7));
    let failure = remote.get("/").send(&cx).await.unwrap_err();
    assert_eq!((failure.class(), failure.json::<Value>().is_some()), (Class::Unknown, true));
    assert!(failure.to_string().ends_with(": in progress"), "{failure}");
}

#[tokio::test]
async fn nested_fields_are_encoded_with_brackets() {
    let echo = Router::new().fallback(async |uri: http::Uri, body: String| format!("{} {body}", uri.query().unwrap()));
    let remote = Remote::builder("https://pay.test").service(echo).build().unwrap();
    let form = json!({ "amount": 5, "items": [{ "id": "a&b" }], "metadata": { "key": true, "note": null } });
    let request = remote.post("/").query(&[("expand", ["x", "y"])]).form(&form);
    let response = request.send(&TestCx::new(()).step_cx::<()>()).await.unwrap();
    let sent = response.text().unwrap().replace("%5B", "[").replace("%5D", "]");
    assert_eq!(sent, "expand[0]=x&expand[1]=y amount=5&items[0][id]=a%26b&metadata[key]=true");
}

#[tokio::test]
async fn a_request_that_cannot_be_built_is_not_the_services_refusal() {
    let remote = Remote::builder("https://pay.test").service(Router::new()).build().unwrap();
    let failure = remote.post("/").form(&5).send(&TestCx::new(()).step_cx::<()>()).await.unwrap_err();
    assert_eq!((failure.class(), failure.is_refusal()), (Class::Refused, false));
    assert!(failure.to_string().contains("expected a struct, a map or a list of pairs"), "{failure}");
}

#[test]
fn throttling_and_expired_credentials_with_status_400_are_transient() {
    for (header, body, expected) in [
        ("", r#"{"__type":"ThrottlingException"}"#, (Class::Transient, false)),
        (
            "",
            r#"{"__type":"com.amazonaws.dynamodb#ProvisionedThroughputExceededException"}"#,
            (Class::Transient, false),
        ),
        ("", "<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>", (Class::Transient, false)),
        ("ThrottlingException:details", "{}", (Class::Transient, false)),
        ("", r#"{"__type":"TransactionInProgressException"}"#, (Class::Unknown, false)),
        ("", r#"{"__type":"ValidationException"}"#, (Class::Refused, false)),
        ("", r#"{"error":"invalid_grant"}"#, (Class::Transient, true)),
        ("", r#"{"error":"invalid_client"}"#, (Class::Transient, true)),
        ("", r#"{"error":"invalid_request"}"#, (Class::Refused, false)),
    ] {
        let mut headers = HeaderMap::new();
        if !header.is_empty() {
            headers.insert("x-amzn-errortype", header.parse().unwrap());
        }
        let failure = HttpFailure::from_response(StatusCode::BAD_REQUEST, &headers, body.as_bytes()).unwrap();
        assert_eq!((failure.class(), failure.is_unauthorized()), expected, "{header}{body}");
    }
}
