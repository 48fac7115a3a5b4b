//! A mock of an OpenTelemetry collector, which keeps the spans that it receives.

use axum::{Json, Router, routing::post};
use serde_json::Value;
use std::sync::{Arc, Mutex};
use tokio::net::TcpListener;

pub(crate) struct Collector {
    pub(crate) url: String,
    received: Arc<Mutex<Vec<Value>>>,
}

impl Collector {
    pub(crate) async fn start() -> Collector {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let collector =
            Collector { url: format!("http://{}", listener.local_addr().unwrap()), received: Arc::default() };
        let received = collector.received.clone();
        let keep = async move |Json(batch): Json<Value>| {
            let spans = batch["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap();
            received.lock().unwrap().extend_from_slice(spans);
        };
        tokio::spawn(axum::serve(listener, Router::new().route("/v1/traces", post(keep))).into_future());
        collector
    }

    pub(crate) fn spans(&self) -> Spans {
        Spans(self.received.lock().unwrap().clone())
    }
}

/// Returns the environment variables of a process that exports to this collector only, or to none.
pub(crate) fn settings(collector: Option<&Collector>) -> [(&'static str, &str); 3] {
    [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.map_or("", |collector| &collector.url)),
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", ""),
        ("NO_PROXY", "127.0.0.1"),
    ]
}

/// Spans in the JSON form of OTLP, in the order in which they ended.
pub(crate) struct Spans(pub(crate) Vec<Value>);

impl Spans {
    /// Returns the names of a span and its ancestors, such as `step charge < run order`.
    pub(crate) fn path(&self, span: &Value) -> String {
        let parent = |span: &&Value| self.0.iter().find(|parent| parent["spanId"] == span["parentSpanId"]);
        let names = std::iter::successors(Some(span), parent).map(|span| span["name"].as_str().unwrap());
        names.collect::<Vec<_>>().join(" < ")
    }

    /// Returns the path of each attempt.
    pub(crate) fn attempts(&self) -> Vec<String> {
        self.0.iter().map(|span| self.path(span)).filter(|path| path.starts_with("attempt")).collect()
    }
}
