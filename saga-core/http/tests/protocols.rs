//! The errors that gRPC, GraphQL and JSON-RPC return with `200 OK`, under the default settings.

use crate::server::{Server, class_and_code, response};
use axum::Router;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use saga_core::http::{HeaderMap, HttpFailure, Remote, StatusCode};
use saga_core::store::MemoryStore;
use saga_core::testing::TestCx;
use saga_core::{Engine, OutcomeOrReview, PlainFailure, Saga, StepCx, saga, step};
use std::sync::Arc;

#[tokio::test]
async fn a_grpc_status_is_read_from_headers_and_trailers() {
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for (code, expected) in [
        (0, "true"),
        (5, "false"),
        (3, "Refused grpc_3"),
        (12, "Unknown grpc_12"),
        (14, "Unknown grpc_14"),
        (16, "Transient grpc_16"),
    ] {
        let field = format!("grpc-status: {code}\r\n");
        let trailer =
            format!("HTTP/1.1 200 OK\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n0\r\n{field}\r\n");
        for raw in [response(200, &field, ""), trailer] {
            let url = Server::start(&[&raw, &raw]).await.url;
            for remote in [Remote::new(&url), Remote::builder(&url).client(client.clone()).build()] {
                let result = remote.unwrap().post("/").send_optional(&TestCx::new(()).undo_cx::<()>()).await;
                let found = result.map_or_else(|failure| class_and_code(&failure), |found| found.is_some().to_string());
                assert_eq!(found, expected, "{raw}");
            }
        }
    }
}

#[test]
fn grpc_web_has_its_status_in_the_last_frame() {
    let class = |content_type: &str, body: &[u8]| {
        let headers = HeaderMap::from_iter([(http::header::CONTENT_TYPE, content_type.parse().unwrap())]);
        HttpFailure::from_response(StatusCode::OK, &headers, body).as_ref().map(class_and_code)
    };
    let message: &[u8] = b"\0\0\0\0\x02ok";
    for (last, expected) in [
        (&b"\x80\0\0\0\x0fgrpc-status:0\r\n"[..], None),
        (b"\x80\0\0\0\x10grpc-status: 9\r\n", Some("Refused grpc_9")),
        (b"\x80\0\0\0\x10grpc", Some("Unknown grpc_2")),
        (b"", Some("Unknown grpc_2")),
    ] {
        assert_eq!(class("application/grpc-web+proto", &[message, last].concat()).as_deref(), expected);
        let text = BASE64_STANDARD.encode(message) + &BASE64_STANDARD.encode(last);
        assert_eq!(class("application/grpc-web-text", text.as_bytes()).as_deref(), expected);
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn mutate(cx: &StepCx<Remote>, reads_body: bool) -> Result<(), HttpFailure> {
    let response = cx.env().post("/").send(cx).await?;
    if reads_body { response.text().map(drop) } else { Ok(()) }
}

#[saga(version = 1, owner = "support")]
async fn mutation(cx: &mut Saga, reads_body: bool) -> Result<(), PlainFailure> {
    mutate(cx, reads_body).await?;
    Ok(())
}

#[tokio::test]
async fn an_error_in_a_body_that_nobody_reads_is_unknown() {
    for (body, reads_body, expects_review) in [
        (r#"{"errors":[{"message":"slow down"}]}"#, false, true),
        (r#"{"data":{"pay":null},"errors":[{"message":"failed"}]}"#, false, true),
        (r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32603}}"#, false, true),
        (r#"{"errors":[{"message":"already paid"}]}"#, true, false),
        (r#"{"data":{"pay":1},"errors":[]}"#, false, false),
        (r#"{"id":7,"errors":[{"message":"a field of another API"}]}"#, false, false),
    ] {
        let remote = Remote::builder("https://api.test").service(Router::new().fallback(async move || body)).build();
        let engine =
            Engine::builder(Arc::new(MemoryStore::new()), remote.unwrap()).saga::<mutation>().start().await.unwrap();
        let end = engine.start(mutation(reads_body)).await.unwrap().outcome_or_review().await.unwrap();
        assert_eq!(matches!(end, OutcomeOrReview::Review(_)), expects_review, "{body}");
    }
}
