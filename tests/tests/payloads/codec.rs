//! Payload codecs: values round-trip exactly and are unreadable in the store, encoding may be nondeterministic, and a
//! wrong key loses no data.

use crate::fixtures::{Decision, FakeRemote, RemoteError, approval, settings};
use saga_core::store::{MemoryStore, Page, Refused, Store};
use saga_core::{
    Client, ClientError, CodecError, Engine, PayloadCodec, PayloadError, RunId, RunOutcome, Saga, StepCx, StepError,
    saga, step,
};
use saga_faults::{person, wait_until};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

/// A toy cipher that behaves like a real one: it uses a new nonce each time, and rejects data that was encrypted with
/// another key.
pub struct Cipher {
    key: u8,
    nonce: AtomicU8,
}

pub fn cipher(key: u8) -> Cipher {
    Cipher { key, nonce: AtomicU8::new(key) }
}

impl PayloadCodec for Cipher {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        let nonce = self.nonce.fetch_add(1, Ordering::SeqCst);
        let pad = self.key ^ nonce;
        Ok([nonce, self.key ^ 0xa5].into_iter().chain(plain.iter().map(|byte| byte ^ pad ^ 0x80)).collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        match coded {
            [nonce, tag, rest @ ..] if *tag == self.key ^ 0xa5 => {
                Ok(rest.iter().map(|byte| byte ^ self.key ^ nonce ^ 0x80).collect())
            }
            _ => Err("encrypted with another key".into()),
        }
    }
}

async fn engine(store: &Arc<MemoryStore>, remote: &FakeRemote, codec: impl PayloadCodec) -> Engine<FakeRemote> {
    let builder = Engine::builder(store.clone(), remote.clone()).saga::<approval>().saga::<echo>();
    builder.settings(settings()).codec(codec).start().await.unwrap()
}

async fn stored(store: &MemoryStore, run: RunId) -> String {
    let mut text = String::new();
    for entry in store.journal(run, 0, 1_000).await.unwrap() {
        text.push_str(&String::from_utf8(entry.body).unwrap());
    }
    text
}

#[step(read_only, idempotent)]
pub async fn repeat(cx: &StepCx<FakeRemote>, text: &str, number: u64) -> Result<(String, u64), RemoteError> {
    let _ = cx;
    Ok((text.to_owned(), number))
}

#[saga(version = 1, owner = "editors")]
pub async fn echo(cx: &mut Saga, text: String) -> Result<(String, u64), StepError<RemoteError>> {
    let uuid = saga_core::new_uuid(cx).await;
    saga_core::sleep(cx, Duration::from_millis(1_200)).await;
    let _ = uuid;
    Ok(repeat(cx, &text, u64::MAX).await?.into_inner())
}

#[tokio::test]
async fn payloads_are_stored_encoded_and_round_trip_exactly() {
    let (store, remote) = (Arc::new(MemoryStore::new()), FakeRemote::default());
    let text = "secret \u{0}\u{1F980} \"quoted\" \\u0000".to_owned();
    let first = engine(&store, &remote, cipher(7)).await;
    let run = first.start(echo(text.clone())).await.unwrap().id();
    let other = first.start(approval("secret".to_owned())).await.unwrap();
    other.send(Decision::Approve).await.unwrap();
    assert_eq!(other.outcome().await.unwrap(), RunOutcome::Completed(7));
    // A new engine finishes the run, so it has to decode the whole journal.
    first.stop(Duration::ZERO).await;
    let second = engine(&store, &remote, cipher(7)).await;
    let handle = second.run::<echo>(run).await.unwrap();
    assert_eq!(handle.outcome().await.unwrap(), RunOutcome::Completed((text.clone(), u64::MAX)));
    let shown = handle.steps().await.unwrap().remove(0);
    assert_eq!(shown.inputs[1].1, concat!(r#""secret \u0000"#, "\u{1F980}", r#" \"quoted\" \\u0000""#));
    for run in [run, other.id()] {
        let stored = stored(&store, run).await;
        assert!(stored.contains("\"coded\":"), "{stored}");
        for field in ["inputs", "output", "value", "payload"] {
            assert!(!stored.contains(&format!("\"{field}\":\"")), "{field} in plain: {stored}");
        }
        for plain in ["secret", "Approve", "18446744073709551615", "\"7\"", "\\\"what\\\""] {
            assert!(!stored.contains(plain), "{plain} in {stored}");
        }
    }
}

#[tokio::test]
async fn a_signal_in_the_inbox_is_encoded() {
    let (store, remote) = (Arc::new(MemoryStore::new()), FakeRemote::default());
    let client = Client::new(store.clone()).with_codec(cipher(7));
    let run = client.start(approval("secret".to_owned())).await.unwrap();
    run.send(Decision::Approve).await.unwrap();
    let item = store.inbox(run.id(), 0, 9).await.unwrap().remove(0);
    let text = String::from_utf8(item.body).unwrap();
    assert!(text.contains("coded") && !text.contains("Approve"), "{text}");
    let _engine = engine(&store, &remote, cipher(7)).await;
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
}

#[tokio::test]
async fn starts_are_idempotent_despite_nondeterministic_encoding() {
    let (store, remote) = (Arc::new(MemoryStore::new()), FakeRemote::default());
    let before = Client::new(store.clone()).start(approval("old".to_owned())).key("before").await.unwrap();
    let engine = engine(&store, &remote, cipher(7)).await;
    let client = Client::new(store.clone()).with_codec(cipher(7));
    let run = engine.start(approval("a".to_owned())).key("k").await.unwrap().id();
    assert_eq!(engine.start(approval("a".to_owned())).key("k").await.unwrap().id(), run);
    assert_eq!(client.start(approval("a".to_owned())).key("k").await.unwrap().id(), run);
    assert_eq!(client.start(approval("old".to_owned())).key("before").await.unwrap().id(), before.id());
    for (key, other) in [("k", "b"), ("before", "new")] {
        for error in [
            engine.start(approval(other.to_owned())).key(key).await.unwrap_err(),
            client.start(approval(other.to_owned())).key(key).await.unwrap_err(),
        ] {
            assert!(matches!(error, ClientError::Refused(Refused::KeyTaken { other: "input", .. })), "{error}");
        }
    }
    let error = client.start(echo("a".to_owned())).key("k").await.unwrap_err();
    assert!(matches!(error, ClientError::Refused(Refused::KeyTaken { other: "saga", .. })), "{error}");
}

#[tokio::test]
async fn a_wrong_key_quarantines_the_run_and_loses_nothing() {
    let (store, remote) = (Arc::new(MemoryStore::new()), FakeRemote::default());
    let client = Client::new(store.clone()).with_codec(cipher(7));
    let run = client.start(approval("secret".to_owned())).key("k").await.unwrap();
    let wrong = engine(&store, &remote, cipher(9)).await;
    wait_until!(!store.quarantined(Page::first(9)).await.unwrap().is_empty());
    let reason = run.status().await.unwrap().why.unwrap();
    let cause = "entry 1 (`started`): a stored payload cannot be decoded: encrypted with another key";
    assert_eq!(reason, format!("set aside: {cause}"));
    let error = wrong.inspect(run.id()).await.unwrap_err();
    assert!(matches!(error, ClientError::Payload(PayloadError::Undecodable { .. })), "{error}");
    let error = wrong.start(approval("secret".to_owned())).key("k").await.unwrap_err();
    assert!(matches!(error, ClientError::Payload(PayloadError::Undecodable { .. })), "{error}");
    let error = Client::new(store.clone()).inspect(run.id()).await.unwrap_err().to_string();
    assert!(error.ends_with("it was written with a codec, and none is set here"), "{error}");
    assert!(remote.sent().is_empty());
    wrong.stop(Duration::ZERO).await;
    let _right = engine(&store, &remote, cipher(7)).await;
    run.send(Decision::Approve).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
    assert!(store.reviews(true, Page::first(9)).await.unwrap().is_empty());
}

/// A codec whose output length is a function of the input length. `None` makes the encoding fail.
struct Scale(fn(usize) -> Option<usize>);

impl PayloadCodec for Scale {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(vec![0; (self.0)(plain.len()).ok_or("no key to encode with")?])
    }

    fn decode(&self, _coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        Err("a start reads nothing back".into())
    }
}

#[tokio::test]
async fn the_size_limit_applies_after_encoding() {
    let store = Arc::new(MemoryStore::new());
    let start = |text: usize, codec| {
        let client = Client::new(store.clone()).with_codec(Scale(codec));
        async move { client.start(approval("x".repeat(text))).await }
    };
    let large = start(3 << 20, |length| Some(length / 10)).await.unwrap();
    let first = store.journal(large.id(), 0, 1).await.unwrap().remove(0);
    assert!(first.body.len() < 1 << 20);
    let error = start(600 << 10, |length| Some(length * 2)).await.unwrap_err();
    assert!(matches!(error, ClientError::Inputs(_)) && error.to_string().contains("the limit is 1048576"), "{error}");
    let error = start(1, |_| None).await.unwrap_err().to_string();
    assert_eq!(error, "the saga cannot be started: the input cannot be encoded: no key to encode with");
}

#[tokio::test]
async fn an_operator_without_the_codec_cannot_store_plaintext() {
    use saga_core::operator::{OperatorClient, Role};
    let (store, remote) = (Arc::new(MemoryStore::new()), FakeRemote::default());
    let engine = engine(&store, &remote, cipher(7)).await;
    let run = engine.start(approval("secret".to_owned())).await.unwrap().id();
    let admin = person("ada", Role::Admin);
    let again = async |client: OperatorClient| {
        client.operator(admin.clone()).start_again(run, r#"{"what":"secret"}"#, None, "a typo").await.unwrap()
    };
    let refused = again(OperatorClient::new(store.clone())).await.unwrap_err();
    assert!(refused.to_string().contains("the codec is not set here"), "{refused}");
    let restarted = again(OperatorClient::new(store.clone()).with_codec(cipher(7))).await.unwrap();
    assert!(!stored(&store, restarted).await.contains("secret"));
    let page = OperatorClient::new(store.clone()).operator(admin.clone()).run(run, false).await.unwrap();
    assert!(page.broken.is_none() && page.inputs.unwrap().contains("encoded"), "the page loads without the codec");
}
