//! A mock that offers the same operations in the styles of many real APIs.

use axum::Router;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::IntoResponse;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

#[derive(Debug, Default)]
pub(crate) struct Provider {
    /// The reference of each object that was created, or `None` once it is removed. Its index is its ID.
    objects: Vec<Option<String>>,
    ids_by_key: BTreeMap<String, usize>,
    refunds_by_key: BTreeMap<String, usize>,
    removed: Vec<String>,
    requests: usize,
    polls: usize,
    pub(crate) ignores_keys: bool,
    pub(crate) rejects_undos: bool,
}

pub(crate) fn router(provider: Arc<Mutex<Provider>>) -> Router {
    Router::new().fallback(async move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| {
        let form = if body.is_empty() { uri.query().unwrap_or("").as_bytes() } else { &body };
        let form = || json!(serde_urlencoded::from_bytes::<BTreeMap<String, String>>(form).unwrap());
        let fields = serde_json::from_slice(&body).unwrap_or_else(|_| form());
        let key = headers.get("idempotency-key").map(|key| key.to_str().unwrap());
        let path = percent_encoding::percent_decode_str(uri.path()).decode_utf8_lossy();
        let path: Vec<_> = path.split('/').skip(2).collect();
        let (status, body) = provider.lock().unwrap().answer(method.as_str(), &path, key, &fields);
        (StatusCode::from_u16(status).unwrap(), axum::Json(body)).into_response()
    })
}

impl Provider {
    pub(crate) fn count(&self) -> usize {
        self.objects.iter().flatten().count()
    }

    fn answer(&mut self, method: &str, path: &[&str], key: Option<&str>, fields: &Value) -> (u16, Value) {
        self.requests += 1;
        let (request, reference) = (self.requests, fields["reference"].as_str().unwrap_or(""));
        let not_found = (404, json!({ "message": "not found" }));
        match (method, path) {
            ("POST", ["token"]) => (200, json!({ "token": format!("token-{request}") })),
            ("POST", ["charges"]) => (200, json!({ "id": self.create(key, reference) })),
            ("POST", ["failing-charges"]) => (500, json!({ "error": { "charge": self.create(key, reference) } })),
            ("POST", ["letters"]) => (201, json!({ "id": self.create(None, reference) })),
            ("GET", ["charges"]) => (200, json!({ "data": Vec::from_iter(self.find(reference)) })),
            ("POST", ["refunds"]) => self.refund(key, fields["charge"].as_str().unwrap().parse().unwrap()),
            ("POST", ["payments"]) => {
                let id = self.create(key, reference);
                (200, json!({ "pspReference": format!("psp{id}"), "resultCode": "Authorised" }))
            }
            ("POST", ["cancels"]) if self.rejects_undos => (200, json!({ "resultCode": "Refused" })),
            ("POST", ["cancels"]) => (200, json!({ "resultCode": "Received", "found": self.remove(reference) })),
            ("PUT", ["things", id]) if self.removed.iter().any(|removed| removed == id) => (410, Value::Null),
            ("PUT", ["things", id]) => (200, json!({ "id": self.create(Some(id), id), "version": request })),
            ("POST", ["things"]) if self.find(reference).is_some() => (409, json!({ "message": "exists" })),
            ("POST", ["things"]) => (201, json!({ "id": self.create(Some(reference), reference) })),
            ("GET" | "PATCH", ["things", id]) => self.find(id).map_or(not_found, |id| (200, json!({ "id": id }))),
            ("DELETE", ["things", id]) if self.remove(id) => (200, Value::Null),
            ("POST", ["orders"]) => {
                let known = self.objects.len();
                let id = self.create(fields["key"].as_str(), reference);
                let order = json!({ "order_id": id, "status": if id < known { "open" } else { "new" } });
                (200, json!({ "order": order, "replayed": id < known, "request_id": request }))
            }
            ("POST", ["jobs"]) => (202, json!({ "job": self.create(key, reference) })),
            ("GET", ["jobs", id]) => {
                self.polls += 1;
                (200, json!({ "id": id, "done": self.polls > 1 }))
            }
            ("POST", ["graphql"]) => (200, json!({ "data": self.call(&fields["query"], &fields["variables"]) })),
            ("POST", ["rpc"]) => {
                let result = self.call(&fields["method"], &fields["params"]);
                (200, json!({ "jsonrpc": "2.0", "id": fields["id"], "result": result }))
            }
            _ => not_found,
        }
    }

    fn call(&mut self, operation: &Value, arguments: &Value) -> Value {
        let reference = arguments["reference"].as_str().unwrap();
        match operation.as_str().unwrap() {
            "stock" => json!({ "in_stock": true }),
            "create" => json!({ "create": { "id": self.create(arguments["key"].as_str(), reference) } }),
            "find" => json!({ "found": self.find(reference) }),
            _ => json!({ "removed": self.remove(reference) }),
        }
    }

    fn create(&mut self, key: Option<&str>, reference: &str) -> usize {
        let new = self.objects.len();
        let key = key.filter(|_| !self.ignores_keys);
        let id = key.map_or(new, |key| *self.ids_by_key.entry(key.to_owned()).or_insert(new));
        self.objects.extend((id == new).then(|| Some(reference.to_owned())));
        id
    }

    fn find(&self, reference: &str) -> Option<usize> {
        self.objects.iter().position(|object| object.as_deref() == Some(reference))
    }

    fn remove(&mut self, reference: &str) -> bool {
        self.removed.push(reference.to_owned());
        self.find(reference).map(|id| self.objects[id] = None).is_some()
    }

    fn refund(&mut self, key: Option<&str>, charge: usize) -> (u16, Value) {
        if let Some(id) = key.and_then(|key| self.refunds_by_key.get(key)) {
            return (200, json!({ "id": id }));
        }
        if self.objects.get_mut(charge).and_then(Option::take).is_none() {
            return (400, json!({ "error": { "message": "nothing to refund" } }));
        }
        self.refunds_by_key.extend(key.map(|key| (key.to_owned(), self.requests)));
        (200, json!({ "id": self.requests }))
    }
}
