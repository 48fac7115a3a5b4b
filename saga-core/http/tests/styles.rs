//! Steps that call the `provider` in each of its styles. Each `Mistake` changes how they do it.

use crate::provider::{Provider, router};
use saga_core::http::{Class, HttpContext, HttpFailure, Method, Remote, SendStep, StatusCode, segment};
use saga_core::simulate::{Explore, World, explore};
use saga_core::time::seconds;
use saga_core::{CheckResult, Saga, SagaType, Start, StepCx, StepError, StepOutput, UndoCx, saga, step};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{LazyLock, Mutex};

pub(crate) const URL: &str = "https://provider.test/v1";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    /// A key header, forms, and a refund that needs the charge's ID.
    Stripe,
    /// The service takes effect and then replays a stored 500.
    StoredError,
    /// Stripe's style through `send_step`.
    Reqwest,
    /// Each function first requests a token, and the step looks for an earlier charge.
    Token,
    /// The result is a code in a `200 OK`, and the step has no output.
    Adyen,
    /// The key is in the body. The output is the whole response, in which a replay differs.
    BodyKey,
    /// `202 Accepted`, followed by polling.
    Polling,
    GraphQl,
    JsonRpc,
    /// `PUT` with the client's own ID. `DELETE` answers 404, and the check reads only the status.
    Put,
    /// `POST`, and `PATCH` if the object exists.
    Upsert,
    /// The service ignores keys, so the step relies on its check.
    NoKeys,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mistake {
    None,
    EveryErrorIsARefusal,
    TimeoutIsTransient,
    StatusIsTransient(u16),
    ThrottlingIsASuccess,
    UndoSwallowsErrors,
    UndoSwallowsStatus(u16),
    UndoDoesNothing,
    UndoMissesItsTarget,
    KeyIsNotSent,
    KeyChanges,
    ServiceIgnoresKeys,
    BodyChanges,
    UrlChanges,
    CheckNeverFinds,
    CheckAlwaysFinds,
    CheckSwallowsErrors,
}

pub(crate) struct Api {
    remote: Remote,
    style: Style,
    mistake: Mistake,
    rpc_id: AtomicU32,
}

type Reply = Result<Value, HttpFailure>;

fn has_status(failure: &HttpFailure, status: u16) -> bool {
    failure.status().is_some_and(|actual| actual == status)
}

impl Api {
    pub(crate) fn new(url: &str, style: Style, mistake: Mistake) -> Api {
        let remote = match (style, mistake) {
            (Style::BodyKey | Style::GraphQl | Style::JsonRpc, _) | (_, Mistake::KeyIsNotSent) => {
                Remote::builder(url).no_key_header()
            }
            _ => Remote::builder(url),
        };
        Api { remote: remote.build().unwrap(), style, mistake, rpc_id: AtomicU32::default() }
    }

    async fn send(&self, cx: &impl HttpContext, method: Method, path: &str, fields: Value) -> Reply {
        static CLIENT: LazyLock<reqwest::Client> = LazyLock::new(reqwest::Client::new);
        let mut request = self.remote.request(method.clone(), path);
        if self.style == Style::Reqwest && method == Method::POST {
            let request = CLIENT.post(format!("{}{path}", self.remote.base_url()));
            return request.body(fields.to_string()).send_step(cx).await?.json();
        } else if self.style == Style::Token {
            let grant: Value = self.remote.post("/token").read_only().send(cx).await?.json()?;
            request = request.bearer(&grant["token"]);
        }
        if let Some(key) = fields["key"].as_str().filter(|_| self.mistake == Mistake::KeyChanges) {
            request = request.header("idempotency-key", key);
        }
        let request = match self.style {
            _ if method == Method::GET => request.query(&fields),
            Style::Stripe => request.form(&fields),
            _ => request.json(&fields),
        };
        request.send(cx).await?.json()
    }

    async fn call(&self, cx: &impl HttpContext, path: &str, operation: &str, arguments: Value) -> Reply {
        let id = self.rpc_id.fetch_add(1, Ordering::Relaxed);
        let (path, body, result) = match self.style {
            Style::GraphQl => {
                (format!("/graphql{path}"), json!({ "query": operation, "variables": arguments }), "data")
            }
            _ => {
                let body = json!({ "jsonrpc": "2.0", "id": id, "method": operation, "params": arguments });
                (format!("/rpc{path}"), body, "result")
            }
        };
        let request = self.remote.post(path).json(&body);
        let request = if operation == "stock" { request.read_only() } else { request };
        Ok(request.send(cx).await?.json::<Value>()?[result].take())
    }

    async fn create(&self, cx: &StepCx<Api>) -> Reply {
        let (key, attempt) = (cx.key(), cx.attempt());
        let mut fields = json!({ "reference": key, "key": key });
        match self.mistake {
            Mistake::KeyIsNotSent => fields = json!({ "reference": "order" }),
            Mistake::KeyChanges => fields["key"] = json!(format!("{key}-{attempt}")),
            Mistake::BodyChanges => fields["sent_at"] = json!(attempt),
            _ => {}
        }
        let query = if self.mistake == Mistake::UrlChanges { format!("?nonce={attempt}") } else { String::new() };
        let send = async |method, path: &str| self.send(cx, method, &format!("{path}{query}"), fields.clone()).await;
        let thing = format!("/things/{}", segment(key));
        match self.style {
            Style::Stripe | Style::Reqwest => send(Method::POST, "/charges").await,
            Style::StoredError => send(Method::POST, "/failing-charges").await,
            Style::Token => match self.find(cx, fields["reference"].as_str().unwrap()).await? {
                Some(charge) => Ok(charge),
                None => send(Method::POST, "/charges").await,
            },
            Style::Adyen => send(Method::POST, "/payments").await.and_then(result_code),
            Style::BodyKey => send(Method::POST, "/orders").await,
            Style::Polling => {
                let job = format!("/jobs/{}", send(Method::POST, "/jobs").await?["job"]);
                while self.send(cx, Method::GET, &job, json!({})).await?["done"] == false {
                    tokio::time::sleep(seconds(20)).await;
                }
                Ok(Value::Null)
            }
            Style::GraphQl | Style::JsonRpc => {
                if self.call(cx, "", "stock", json!({ "reference": "" })).await?["in_stock"] != true {
                    return Err(HttpFailure::refused("sold out"));
                }
                self.call(cx, &query, "create", fields.clone()).await.map(|_| Value::Null)
            }
            Style::Put => send(Method::PUT, &thing).await,
            Style::Upsert => match send(Method::POST, "/things").await {
                Err(failure) if failure.status() == Some(StatusCode::CONFLICT) => send(Method::PATCH, &thing).await,
                result => result,
            },
            Style::NoKeys => send(Method::POST, "/letters").await,
        }
    }

    async fn find(&self, cx: &impl HttpContext, reference: &str) -> Result<Option<Value>, HttpFailure> {
        let fields = json!({ "reference": reference });
        let id = match self.style {
            Style::GraphQl | Style::JsonRpc => self.call(cx, "", "find", fields).await?["found"].clone(),
            Style::Put => {
                let found = self.remote.get(format!("/things/{}", segment(reference))).send_optional(cx).await?;
                return Ok(found.map(|_| Value::Null));
            }
            _ => self.send(cx, Method::GET, "/charges", fields).await?["data"][0].clone(),
        };
        Ok((!id.is_null()).then(|| json!({ "id": id })))
    }

    async fn remove(&self, cx: &UndoCx<Api>, reference: &str) -> Reply {
        let fields = json!({ "reference": reference });
        match self.style {
            Style::Stripe | Style::StoredError | Style::Reqwest => match self.find(cx, reference).await? {
                Some(found) => {
                    self.send(cx, Method::POST, "/refunds", json!({ "charge": found["id"].to_string() })).await
                }
                None => Ok(Value::Null),
            },
            Style::Adyen | Style::Token => self.send(cx, Method::POST, "/cancels", fields).await.and_then(result_code),
            Style::GraphQl | Style::JsonRpc => self.call(cx, "", "remove", fields).await,
            _ => {
                let request = self.remote.delete(format!("/things/{}", segment(reference)));
                request.send_optional(cx).await.map(|_| Value::Null)
            }
        }
    }
}

fn result_code(response: Value) -> Reply {
    if response["resultCode"] == "Refused" { Err(HttpFailure::refused("declined")) } else { Ok(Value::Null) }
}

async fn create(cx: &StepCx<Api>) -> Reply {
    let failure = match cx.env().create(cx).await {
        Ok(output) => return Ok(output),
        Err(failure) => failure,
    };
    Err(match cx.env().mistake {
        Mistake::EveryErrorIsARefusal => failure.with_class(Class::Refused),
        Mistake::TimeoutIsTransient if failure.to_string().contains("timed out") => {
            failure.with_class(Class::Transient)
        }
        Mistake::StatusIsTransient(status) if has_status(&failure, status) => failure.with_class(Class::Transient),
        Mistake::ThrottlingIsASuccess if has_status(&failure, 429) => return Ok(Value::Null),
        _ => failure,
    })
}

async fn find(cx: &StepCx<Api>) -> Result<CheckResult<Value>, HttpFailure> {
    let api = cx.env();
    Ok(match (api.find(cx, cx.effect_key()).await, api.mistake) {
        (_, Mistake::KeyIsNotSent) => CheckResult::CannotTell,
        (Ok(_), Mistake::CheckNeverFinds) | (Err(_), Mistake::CheckSwallowsErrors) => CheckResult::NotApplied,
        (Ok(_), Mistake::CheckAlwaysFinds) => CheckResult::Applied(Value::Null),
        (found, _) => found?.map_or(CheckResult::NotApplied, CheckResult::Applied),
    })
}

async fn remove(cx: &UndoCx<Api>, _made: StepOutput<'_, Value>) -> Result<(), HttpFailure> {
    let api = cx.env();
    let reference = match api.mistake {
        Mistake::UndoDoesNothing => return Ok(()),
        Mistake::UndoMissesItsTarget => cx.undo_key(),
        _ => cx.effect_key(),
    };
    match (api.remove(cx, reference).await, api.mistake) {
        (Err(_), Mistake::UndoSwallowsErrors) => Ok(()),
        (Err(failure), Mistake::UndoSwallowsStatus(status)) if has_status(&failure, status) => Ok(()),
        (result, _) => result.map(drop),
    }
}

#[step(compensable(undo = remove), verifiable(check = find, settle = "10s"), idempotent(key), retry(max_attempts = 2), timeout = "30s")]
pub(crate) async fn keyed(cx: &StepCx<Api>) -> Result<Value, HttpFailure> {
    create(cx).await
}

#[step(compensable(undo = remove), verifiable(check = find, settle = "10s"), idempotent, retry(max_attempts = 2))]
async fn natural(cx: &StepCx<Api>) -> Result<Value, HttpFailure> {
    create(cx).await
}

#[step(compensable(undo = remove), verifiable(check = find, settle = "10s"), not_idempotent, retry(max_attempts = 2))]
async fn unrepeatable(cx: &StepCx<Api>) -> Result<Value, HttpFailure> {
    create(cx).await
}

/// Always unwinds, so that a single fault can hit the undo.
#[saga(version = 1, owner = "support")]
pub(crate) async fn regret(cx: &mut Saga, contract: u8) -> Result<(), StepError<HttpFailure>> {
    if contract == 0 {
        keyed(cx).await?;
    } else if contract == 1 {
        natural(cx).await?;
    } else {
        unrepeatable(cx).await?;
    }
    Err(StepError::Failed(HttpFailure::refused("no longer wanted")))
}

pub(crate) fn provider(world: &World) -> std::sync::Arc<Mutex<Provider>> {
    world.state()
}

pub(crate) fn simulate_saga<S: SagaType>(
    start: impl Fn() -> Start<S> + Send + Sync + 'static,
    style: Style,
    mistake: Mistake,
) -> Explore<S, Api> {
    explore(start).environment(move |_| Api::new(URL, style, mistake)).mock(URL, move |world| {
        provider(world).lock().unwrap().ignores_keys = mistake == Mistake::ServiceIgnoresKeys;
        router(provider(world))
    })
}

pub(crate) fn simulate(style: Style, mistake: Mistake) -> Explore<regret, Api> {
    let contract = match style {
        Style::Put | Style::Upsert => 1,
        Style::NoKeys => 2,
        _ => 0,
    };
    simulate_saga(move || regret(contract), style, mistake)
}
