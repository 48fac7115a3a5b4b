//! A redacted input, a codec that encrypts payloads, and a key rotation while a run is open.

use book_snippets::{ApiError, Shop, settings};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    CodecError, Engine, PayloadCodec, RunOutcome, Saga, StepCx, StepError, saga, step,
    store::{MemoryStore, Store},
    time::millis,
};

// ANCHOR: redact
#[step(no_undo, not_idempotent, redact(code))]
pub async fn send_voucher(cx: &StepCx<Shop>, to: &str, code: &str) -> Result<(), ApiError> {
    cx.env().mail.send(to, &format!("Your voucher: {code}")).await
}
// ANCHOR_END: redact

#[saga(version = 1, owner = "shop")]
pub async fn gift(cx: &mut Saga, to: String, code: String) -> Result<(), StepError<ApiError>> {
    send_voucher(cx, &to, &code).await?;
    Ok(())
}

/// A placeholder for an authenticated cipher. It is not secure.
mod cipher {
    pub(crate) type Key = u8;

    pub(crate) fn encrypt(key: Key, plain: &[u8]) -> Vec<u8> {
        plain.iter().map(|byte| byte ^ key).chain([key]).collect()
    }

    pub(crate) fn decrypt(key: Key, ciphertext: &[u8]) -> Option<Vec<u8>> {
        let (last, ciphertext) = ciphertext.split_last()?;
        (*last == key).then(|| ciphertext.iter().map(|byte| byte ^ key).collect())
    }
}

// ANCHOR: codec
struct Vault {
    keys: BTreeMap<u8, cipher::Key>, // by key ID
    newest: u8,
}

impl PayloadCodec for Vault {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        let key = self.keys.get(&self.newest).ok_or("the newest key is missing")?;
        let mut encoded = vec![self.newest]; // the key ID comes first, which allows rotation
        encoded.extend(cipher::encrypt(*key, plain));
        Ok(encoded)
    }

    fn decode(&self, encoded: &[u8]) -> Result<Vec<u8>, CodecError> {
        let (id, ciphertext) = encoded.split_first().ok_or("the payload is empty")?;
        let key = self.keys.get(id).ok_or_else(|| format!("unknown key {id}"))?;
        cipher::decrypt(*key, ciphertext).ok_or_else(|| "wrong key or corrupted payload".into())
    }
}
// ANCHOR_END: codec

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
#[error("nothing went wrong")]
pub struct Never;

#[saga(version = 1, owner = "editors")]
pub async fn keep(cx: &mut Saga, text: String) -> Result<String, Never> {
    typed_sagas::sleep(cx, millis(1_200)).await;
    Ok(text)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let vault = Vault { keys: BTreeMap::from([(1, 0x5a)]), newest: 1 };
    let engine = Engine::builder(store.clone(), ()).saga::<keep>().codec(vault).settings(settings());
    let engine = engine.start().await?;
    let run = engine.start(keep("a secret".to_owned())).await?;
    let stored = store.journal(run.id(), 0, 1).await?.remove(0).body;
    assert!(!String::from_utf8(stored)?.contains("secret"));
    assert!(engine.stop(millis(100)).await);

    let vault = Vault { keys: BTreeMap::from([(1, 0x5a), (2, 0xc3)]), newest: 2 };
    let engine = Engine::builder(store, ()).saga::<keep>().codec(vault).settings(settings()).start().await?;
    let run = engine.run::<keep>(run.id()).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed("a secret".to_owned()));
    Ok(())
}

#[test]
fn payloads_are_encrypted_and_survive_a_key_rotation() -> Result<(), Box<dyn Error>> {
    main()
}

#[tokio::test]
async fn a_redacted_input_is_hidden_but_stored() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(MemoryStore::new());
    let engine = Engine::builder(store.clone(), Shop::default()).saga::<gift>().settings(settings()).start().await?;
    let run = engine.start(gift("ada@example.com".to_owned(), "GIFT-1234".to_owned())).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    let shown = format!("{:?}", run.steps().await?);
    assert!(shown.contains("ada@example.com") && !shown.contains("GIFT-1234"), "{shown}");
    assert!(String::from_utf8(store.journal(run.id(), 0, 1).await?.remove(0).body)?.contains("GIFT-1234"));
    Ok(())
}
