//! The OpenAPI document. An operation whose path names a saga or a signal appears once for each that is registered,
//! with the schema of its value.

use crate::bodies::scalars::PlainDecision;
use crate::handlers;
use crate::large_integers::HEADER;
use crate::limits::{MAX_BODY, MAX_KEY, MAX_QUERY};
use crate::operation::{KEY_HEADER, Operation};
use crate::problem::{self, Kind, Problem};
use axum::http::{Method, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use saga_core::operator::Operator;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

pub(crate) const PATH: &str = "/v1/openapi.json";

/// The characters that must be encoded in a path segment.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The schemas of the values that the registered sagas take.
#[derive(Default)]
struct Registered {
    /// The input of the version that a start uses by default.
    inputs: BTreeMap<String, Value>,
    /// The input of each version of the sagas that have several.
    versions: BTreeMap<(String, u32), Value>,
    /// The distinct schemas of each signal across all sagas, by the path segment of the operation that sends it.
    signals: BTreeMap<(&'static str, String), Vec<Value>>,
    /// The distinct schemas of each output, error and answer across all versions, by the name of their component.
    results: BTreeMap<String, Vec<Value>>,
}

fn push_distinct(schemas: &mut Vec<Value>, schema: Value) {
    if !schemas.contains(&schema) {
        schemas.push(schema);
    }
}

fn any_of(schemas: &[Value]) -> Value {
    if let [only] = schemas { only.clone() } else { json!({ "anyOf": schemas }) }
}

impl Registered {
    async fn read(operator: &Operator) -> Result<Registered, Problem> {
        let definitions = operator.definitions().await?;
        let mut found = Registered::default();
        for definition in definitions.iter().map(|(row, _)| &row.definition) {
            let saga = &definition.saga;
            let version = definition.version;
            let input = operator.input_schema(definition).await?;
            if operator.definition_to_start(saga, None).await?.as_ref() == Some(definition) {
                found.inputs.insert(saga.clone(), input.clone());
            }
            let is_other = |other: &saga_core::store::DefinitionRow| other.saga == *saga && other.version != version;
            let has_other_versions = definitions.iter().any(|(row, _)| is_other(&row.definition));
            if has_other_versions
                && operator.definition_to_start(saga, Some(version)).await?.as_ref() == Some(definition)
            {
                found.versions.insert((saga.clone(), version), input);
            }
            for (name, schema) in operator.result_schemas(definition).await? {
                push_distinct(found.results.entry(type_name(&name)).or_default(), schema);
            }
            let notes = operator.signal_notes(definition).await?;
            for (name, schema) in operator.signal_schemas(definition).await? {
                let notes = notes.get(&name).cloned().unwrap_or_default();
                let mut segments = Vec::new();
                // A signal that needs two people cannot be sent directly, but only as the answer to a review.
                if !notes.two_people {
                    segments.push(if notes.is_request { "/requests/" } else { "/signals/" });
                }
                if notes.is_asked || notes.two_people {
                    segments.push("/answers/");
                }
                for segment in segments {
                    push_distinct(found.signals.entry((segment, name.clone())).or_default(), schema.clone());
                }
            }
        }
        Ok(found)
    }

    /// Returns the forms in which an operation is documented.
    fn variants(&self, operation: &Operation) -> Vec<Variant> {
        let path = operation.path;
        let variant = |parameter: &str, name: &str, field: &'static str, schema: Value| Variant {
            path: path.replace(parameter, &utf8_percent_encode(name, RESERVED).to_string()),
            name: name.to_owned(),
            value: Some((field, schema)),
        };
        if path.contains("{version}") {
            let of_version = |((saga, version), input): (&(String, u32), &Value)| {
                let Variant { path, name, value } = variant("{saga}", saga, "input", input.clone());
                Variant {
                    path: path.replace("{version}", &version.to_string()),
                    name: format!("{name} v{version}"),
                    value,
                }
            };
            self.versions.iter().map(of_version).collect()
        } else if path.contains("{saga}") {
            self.inputs.iter().map(|(saga, input)| variant("{saga}", saga, "input", input.clone())).collect()
        } else if path.contains("{signal}") {
            let signals = self.signals.iter().filter(|((segment, _), _)| path.contains(segment));
            signals.map(|((_, name), schemas)| variant("{signal}", name, "value", any_of(schemas))).collect()
        } else {
            vec![Variant { path: path.to_owned(), name: String::new(), value: None }]
        }
    }
}

/// An operation for one saga or signal.
struct Variant {
    path: String,
    /// The name of the saga or the signal, if any.
    name: String,
    /// The field of the body that holds its value, and the schema of that value.
    value: Option<(&'static str, Value)>,
}

/// Builds the document. `base` is the path at which the API is mounted.
pub(crate) async fn document(operator: &Operator, base: &str, rate: NonZeroU32) -> Result<Value, Problem> {
    let registered = Registered::read(operator).await?;
    let settings =
        SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut schemas = settings.for_serialize().into_generator();
    let mut paths = Map::new();
    let mut ids = BTreeSet::new();
    for operation in handlers::operations() {
        for variant in registered.variants(&operation) {
            let mut id = identifier(&format!("{} {}", operation.id, variant.name));
            // Different names, such as `ship-order` and `ship_order`, can have the same identifier.
            while !ids.insert(id.clone()) {
                id.push('2');
            }
            let described = describe(&operation, &variant, id, &mut schemas);
            let method = operation.method.as_str().to_lowercase();
            let path_item = paths.entry(variant.path).or_insert_with(|| json!({}));
            path_item[method] = described;
        }
    }
    // Not the bare value: openapi-python-client fails on a component that is a union of nested objects.
    let payload = |value| json!({ "type": "object", "properties": { "value": value }, "required": ["value"] });
    let mut components = schemas.take_definitions(true);
    components.extend(registered.results.iter().map(|(name, schemas)| (name.clone(), payload(any_of(schemas)))));
    let description = format!(
        "Starts and steers the runs of typed sagas. Each caller may send {rate} requests per second, and twice as many at \
         once. A body may have {MAX_BODY} bytes, and a query string {MAX_QUERY}. Runs outside the caller's tenants and \
         owners look as if they did not exist. JavaScript clients should send `{HEADER}: string`, to exchange large \
         integers as strings."
    );
    Ok(json!({
        "openapi": "3.1.0",
        "info": { "title": "Sagas", "version": env!("CARGO_PKG_VERSION"), "description": description },
        "servers": [{ "url": if base.is_empty() { "/" } else { base } }],
        "security": [{ "token": [] }],
        "paths": paths,
        "components": {
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
            "schemas": components,
        },
    }))
}

/// Converts a name to `snake_case` ASCII.
fn identifier(name: &str) -> String {
    let mut words = String::new();
    for (character, previous) in name.chars().zip([' '].into_iter().chain(name.chars())) {
        if character.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            words.push(' ');
        }
        words.push(if character.is_ascii_alphanumeric() { character.to_ascii_lowercase() } else { ' ' });
    }
    Vec::from_iter(words.split_whitespace()).join("_")
}

/// Converts a name to `PascalCase` ASCII.
fn type_name(name: &str) -> String {
    let words = identifier(name);
    words
        .split('_')
        .filter_map(|word| word.split_at_checked(1))
        .map(|(first, rest)| first.to_uppercase() + rest)
        .collect()
}

fn describe(operation: &Operation, variant: &Variant, id: String, schemas: &mut SchemaGenerator) -> Value {
    let is_action = operation.method == Method::POST;
    let names = variant.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
    let mut parameters: Vec<Value> = names.map(|name| path_parameter(name, schemas)).collect();
    let is_about_reviews = operation.path.contains("review") || operation.path.contains("answers");
    let tag = if is_about_reviews { "reviews" } else { "runs" };
    let mut described = json!({
        "operationId": id,
        "summary": operation.summary,
        "tags": [tag],
        "responses": responses(is_action, schemas),
    });
    described["responses"]["200"] = json!({ "description": "Success", "content": { "application/json": { "schema": (operation.output)(schemas) } } });
    if is_action {
        let mut body = operation.input.clone();
        if let Some((field, schema)) = &variant.value {
            body["properties"][field] = schema.clone();
        }
        described["requestBody"] = json!({ "required": true, "content": { "application/json": { "schema": body } } });
        parameters.push(json!({
            "name": KEY_HEADER,
            "in": "header",
            "description": "A unique text such as a UUID. Repeating an accepted request with the same key, path and body \
                            within 24 hours has no further effect.",
            "schema": { "type": "string", "pattern": "^[!-~]+$", "minLength": 1, "maxLength": MAX_KEY },
        }));
    } else {
        let is_required =
            |name: &str| operation.input["required"].as_array().is_some_and(|names| names.contains(&name.into()));
        for (name, schema) in operation.input["properties"].as_object().into_iter().flatten() {
            let description = &schema["description"];
            parameters.push(json!({ "name": name, "in": "query", "required": is_required(name), "description": description, "schema": schema }));
        }
    }
    described["parameters"] = parameters.into();
    described
}

fn path_parameter(name: &str, schemas: &mut SchemaGenerator) -> Value {
    let (description, schema) = match name {
        "review" => {
            ("The number of the review within its run", json!({ "type": "integer", "minimum": 0, "maximum": u32::MAX }))
        }
        "decision" => ("A decision that the review offers", PlainDecision::json_schema(schemas).to_value()),
        "request" => ("The ID of the request", json!({ "type": "string", "format": "uuid" })),
        _ => ("The ID of the run", json!({ "type": "string", "format": "uuid" })),
    };
    json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema })
}

/// Describes the problems of an operation, by status.
fn responses(is_action: bool, schemas: &mut SchemaGenerator) -> Value {
    let only_of_actions = [408, 409, 413, 415, 422];
    let mut kinds: BTreeMap<u16, Vec<String>> = BTreeMap::new();
    for kind in Kind::ALL.iter().filter(|kind| kind.status != StatusCode::METHOD_NOT_ALLOWED) {
        let status = kind.status.as_u16();
        if is_action || !only_of_actions.contains(&status) {
            kinds.entry(status).or_default().push(format!("`{}`: {}.", kind.uri(), kind.title));
        }
    }
    let content = json!({ problem::CONTENT_TYPE: { "schema": schemas.subschema_for::<Problem>() } });
    let response = |(status, kinds): (u16, Vec<String>)| {
        (status.to_string(), json!({ "description": kinds.join(" "), "content": content }))
    };
    Value::Object(kinds.into_iter().map(response).collect())
}
