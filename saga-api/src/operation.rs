//! An operation: a handler together with its documentation. Both come from the handler's types.

use crate::call::Call;
use crate::limits::{BODY_TIMEOUT, MAX_BODY, MAX_KEY};
use crate::problem::{Kind, Problem};
use crate::{large_integers, query_string};
use axum::extract::{FromRequestParts, Path, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get, post};
use saga_core::operator::{IdempotencyKey, Operator};
use saga_operator::json::Integers;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) const KEY_HEADER: &str = "Idempotency-Key";

pub(crate) struct Operation {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    /// The name of the function in generated clients.
    pub(crate) id: &'static str,
    pub(crate) summary: &'static str,
    /// The schema of the query parameters of a GET, or of the body of a POST.
    pub(crate) input: Value,
    pub(crate) output: fn(&mut SchemaGenerator) -> Schema,
    pub(crate) route: MethodRouter,
}

/// The names of an operation: its path, its ID and its summary.
type Names = (&'static str, &'static str, &'static str);

impl Operation {
    pub(crate) fn get<Q, R, F>((path, id, summary): Names, handler: fn(Call, Q) -> F) -> Operation
    where
        Q: DeserializeOwned + JsonSchema + Send + 'static,
        R: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<R, Problem>> + Send + 'static,
    {
        let input = without_nulls(schema_of::<Q>());
        let parameters = Arc::new(input["properties"].as_object().cloned().unwrap_or_default());
        let route = get(async move |mut parts: Parts| {
            let query = query_string::parse(parts.uri.query().unwrap_or_default(), &parameters)?;
            let output = handler(call(&mut parts, None).await?, query).await?;
            Ok::<_, Problem>(json(&output, large_integers::notation(&parts.headers)?))
        });
        Operation { method: Method::GET, path, id, summary, input, output: SchemaGenerator::subschema_for::<R>, route }
    }

    pub(crate) fn post<B, R, F>((path, id, summary): Names, handler: fn(Call, B) -> F) -> Operation
    where
        B: DeserializeOwned + JsonSchema + Send + 'static,
        R: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<R, Problem>> + Send + 'static,
    {
        let route = post(async move |request: Request| {
            let (mut parts, bytes) = read_body(request).await?;
            let body = parse_body(&bytes)?;
            let request = [parts.uri.path().as_bytes(), b" ", &without_context(&bytes)].concat();
            let key = idempotency_key(&parts.headers)?.map(|key| IdempotencyKey::new(key, &request));
            let output = handler(call(&mut parts, key).await?, body).await?;
            Ok::<_, Problem>(json(&output, large_integers::notation(&parts.headers)?))
        });
        let input = schema_of::<B>();
        let output = SchemaGenerator::subschema_for::<R>;
        Operation { method: Method::POST, path, id, summary, input, output, route }
    }
}

pub(crate) fn json(value: &impl Serialize, integers: Integers) -> Response {
    let quote = |body: String| if integers == Integers::Quoted { large_integers::quote(&body) } else { body };
    match serde_json::to_string(value).map(quote) {
        Ok(body) => ([(header::CONTENT_TYPE, "application/json")], body).into_response(),
        Err(error) => Problem::new(Kind::INTERNAL, error).into_response(),
    }
}

async fn call(parts: &mut Parts, key: Option<IdempotencyKey>) -> Result<Call, Problem> {
    let Path(path) =
        Path::from_request_parts(parts, &()).await.map_err(|rejection| Problem::new(Kind::NOT_FOUND, rejection))?;
    let operator = parts.extensions.remove::<Operator>();
    Ok(Call { operator: operator.ok_or_else(|| Problem::new(Kind::UNAUTHENTICATED, "no caller"))?, path, key })
}

async fn read_body(request: Request) -> Result<(Parts, axum::body::Bytes), Problem> {
    let (parts, body) = request.into_parts();
    // An action takes no query parameters. A client that sends `?dry_run=true` must not get a real action.
    query_string::parse::<Value>(parts.uri.query().unwrap_or_default(), &Map::new())?;
    let text = |name| parts.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let media_type = text(header::CONTENT_TYPE).split(';').next().unwrap_or_default().trim();
    // A form on another site cannot send this type, which protects applications that authenticate by cookie.
    if !media_type.eq_ignore_ascii_case("application/json") {
        return Err(Problem::new(Kind::WRONG_MEDIA_TYPE, "expected the header `Content-Type: application/json`"));
    }
    let too_large = || Problem::new(Kind::TOO_LARGE, format!("the limit for a body is {MAX_BODY} bytes"));
    if text(header::CONTENT_LENGTH).parse::<usize>().is_ok_and(|length| length > MAX_BODY) {
        return Err(too_large());
    }
    let read = tokio::time::timeout(BODY_TIMEOUT, axum::body::to_bytes(body, MAX_BODY)).await;
    let late = |_| Problem::new(Kind::TIMEOUT, format!("the limit is {} seconds", BODY_TIMEOUT.as_secs()));
    let bytes = read.map_err(late)?.map_err(|_| too_large())?;
    // serde would also fill a struct from an array, by position.
    if !bytes.trim_ascii_start().starts_with(b"{") {
        return Err(Problem::new(Kind::MALFORMED, "the body must be a JSON object"));
    }
    Ok((parts, bytes))
}

fn parse_body<B: DeserializeOwned>(bytes: &[u8]) -> Result<B, Problem> {
    let malformed = |error: &serde_json::Error| Problem::new(Kind::MALFORMED, format!("the body: {error}"));
    let mut deserializer = serde_json::Deserializer::from_slice(bytes);
    let body =
        serde_path_to_error::deserialize(&mut deserializer).map_err(|error| match error.path().iter().next() {
            _ if !error.inner().is_data() => malformed(error.inner()),
            Some(field) => Problem::new(Kind::INVALID, format!("`{field}`: {}", error.inner())),
            None => Problem::new(Kind::INVALID, format!("the body: {}", error.inner())),
        })?;
    deserializer.end().map(|()| body).map_err(|error| malformed(&error))
}

/// Returns the part of a body that identifies its request. The retry of a start may have another request ID.
fn without_context(body: &[u8]) -> Vec<u8> {
    let mut fields: BTreeMap<String, &RawValue> = serde_json::from_slice(body).unwrap_or_default();
    match fields.remove("context") {
        Some(_) => serde_json::to_vec(&fields).unwrap_or_else(|_| body.to_vec()),
        None => body.to_vec(),
    }
}

fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, Problem> {
    let is_valid = |key: &&str| (1..=MAX_KEY).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic());
    match Vec::from_iter(headers.get_all(KEY_HEADER))[..] {
        [] => Ok(None),
        [key] if let Some(key) = key.to_str().ok().filter(is_valid) => Ok(Some(key)),
        _ => {
            let detail =
                format!("expected one `{KEY_HEADER}` of 1 to {MAX_KEY} visible ASCII characters, such as a UUID");
            Err(Problem::new(Kind::MALFORMED, detail))
        }
    }
}

/// Returns the self-contained schema of an input.
fn schema_of<T: JsonSchema>() -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
    T::json_schema(&mut settings.into_generator()).to_value()
}

/// Removes `null` from the types of optional parameters, because a query string cannot express it.
fn without_nulls(mut schema: Value) -> Value {
    for parameter in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut) {
        if let Some(first) = parameter["type"].get(0).cloned() {
            parameter["type"] = first;
        }
        if let Some(choices) = parameter.get_mut("enum").and_then(Value::as_array_mut) {
            choices.retain(|choice| !choice.is_null());
        }
    }
    schema
}
