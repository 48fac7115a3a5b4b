//! The lints on how a step, an undo or a check uses its idempotency key.

use crate::source::{File, TEST_FILE};
use std::rc::Rc;

fn expansion(properties: &str, body: &str, companion: &str) -> String {
    let step = format!(
        "#[step({properties})] async fn pay(cx: &StepCx<Bank>, id: u64) -> Result<(), No> {{ {body}; Ok(()) }}"
    );
    TEST_FILE.set(Some(Rc::new(File::new(format!("{step} {companion}")))));
    let expansion = super::expand(&step).to_string();
    TEST_FILE.set(None);
    expansion
}

fn verdict_in(expansion: &str) -> &'static str {
    let verdicts = [
        "never sends",
        "key is not sent",
        "from attempt to",
        "without the key",
        "truncated key",
        "hashed key",
        "another form",
        "compile_error",
    ];
    verdicts.into_iter().find(|verdict| expansion.contains(verdict)).unwrap_or("accepted")
}

fn verdict(idempotency: &str, body: &str) -> &'static str {
    verdict_in(&expansion(&format!("irreversible, {idempotency}"), body, ""))
}

#[track_caller]
fn assert_steps(expected: &str, bodies: &[&str]) {
    let verdicts = bodies.iter().map(|body| (verdict("idempotent(key)", body), body));
    let wrong: Vec<_> = verdicts.filter(|(verdict, _)| *verdict != expected).collect();
    assert!(wrong.is_empty(), "expected {expected}: {wrong:#?}");
}

fn with_undo(step: &str, undo: &str) -> String {
    let undo = format!("async fn refund(cx: &UndoCx<Bank>, id: u64) -> Result<(), No> {{ {undo}; Ok(()) }}");
    expansion("compensable(undo = refund), idempotent(key)", step, &undo)
}

fn with_check(step: &str, check: &str) -> String {
    let check = format!("async fn look(cx: &StepCx<Bank>, id: u64) -> Result<CheckResult<()>, No> {{ {check} }}");
    expansion("irreversible, not_idempotent, verifiable(check = look)", step, &check)
}

/// Each pair is the body of a step, and that of its undo or its check.
#[track_caller]
fn assert_companions(expected: &str, pairs: &[(&str, &str)]) {
    let verdicts = pairs.iter().flat_map(|pair| {
        [with_undo, with_check].map(|expand| (verdict_in(&expand(pair.0, pair.1)), format!("{pair:?}")))
    });
    let wrong: Vec<_> = verdicts.filter(|(verdict, _)| *verdict != expected).collect();
    assert!(wrong.is_empty(), "expected {expected}: {wrong:#?}");
}

#[test]
fn every_form_gets_the_same_verdict() {
    for (body, expected) in [
        ("send(KEY).await", "accepted"),
        ("let key = KEY; cx.env().send(&key).await", "accepted"),
        ("info!(\"{}\", KEY); send(id).await", "never sends"),
        ("let _ = KEY; send(id).await", "key is not sent"),
        ("send(format!(\"{}{}\", KEY, cx.attempt())).await", "from attempt to"),
        ("match id { 0 => send(KEY).await, _ => send(id).await }", "without the key"),
        ("send(&KEY[..20]).await", "truncated key"),
        ("let mut key = KEY.to_owned(); key.truncate(20); send(key).await", "truncated key"),
        ("let key = &KEY[..20]; cx.env().post().header(NAME, key).send().await", "truncated key"),
        ("send(&format!(\"{:.20}\", KEY)).await", "truncated key"),
        ("send(format!(\"{:x}\", Sha256::digest(KEY))).await", "hashed key"),
        ("send(&KEY[..]).await", "accepted"),
        ("send(format!(\"{:.2} {}\", id, KEY)).await", "accepted"),
        ("info!(\"{}\", &KEY[..8]); send(KEY).await", "accepted"),
        ("let key = send(KEY).await; note(&key[..8])", "accepted"),
        ("send(Sha256::digest(KEY)).await", "hashed key"),
        ("send(Uuid::new_v5(&SPACE, KEY.as_bytes())).await", "hashed key"),
        ("send(KEY, Sha256::digest(KEY)).await", "accepted"),
    ] {
        for key in ["cx.key()", "cx.key_in(KeyForm::Short)", "cx.key_in(FORM)"] {
            assert_eq!(verdict("idempotent(key)", &body.replace("KEY", key)), expected, "{key}: {body}");
        }
    }
}

#[test]
fn a_truncated_key_is_found_in_a_step_with_a_check() {
    assert_eq!(verdict("not_idempotent, verifiable(check = look)", "send(&cx.key()[..32]).await"), "truncated key");
}

#[test]
fn a_shortened_key_is_found_in_an_undo_and_a_check() {
    assert_companions("truncated key", &[("send(cx.key()).await", "find(&cx.effect_key()[..32]).await")]);
    assert_companions("hashed key", &[("send(cx.key()).await", "find(sha256(cx.effect_key())).await")]);
}

#[test]
fn a_truncated_key_that_is_not_sent_is_accepted() {
    let undos = [
        r#"let tag = &cx.effect_key()[..8]; info!("{tag}"); find(id).await"#,
        "find(id).await.map_err(|_| No { reference: cx.effect_key()[..8].to_owned() })",
        "let key = &cx.effect_key()[..8]; for key in names { find(key, id).await?; }",
        "{ let key = &cx.effect_key()[..8]; } find(key, id).await",
        "let mut key = cx.effect_key().to_owned(); find(&key).await?; key.truncate(8); note(&key).await",
        "find(&cx.effect_key()[..8], cx, env).await",
    ];
    assert_companions("accepted", &undos.map(|undo| ("send(cx.key()).await", undo)));
}

#[test]
fn the_companions_of_a_step_that_may_hash_its_key_are_not_compared_with_it() {
    let step = "let key = cx.key(); key.hash(&mut hasher); send(hasher.finish()).await";
    let undo = "async fn refund(cx: &UndoCx<Bank>) -> Result<(), No> { find(hashed(cx.effect_key())).await }";
    let properties = "compensable(undo = refund), idempotent(key), allow(hashed_key)";
    assert_eq!(verdict_in(&expansion(properties, step, undo)), "accepted");
}

#[test]
fn a_truncated_key_in_a_description_is_accepted() {
    assert_steps(
        "accepted",
        &[
            r#"let note = format!("Order {}", &cx.key()[..8]); send(cx.key(), &note).await"#,
            r#"send(format!("Order {:.8}", cx.key()), cx.key()).await"#,
            r#"let mut note = format!("{id} {}", cx.key()); note.truncate(140); send(&note, cx.key()).await"#,
            r#"let tag = &cx.key()[..8]; eprintln!("{tag}"); send(cx.key()).await"#,
            r#"send(json!({"description": &cx.key()[..8], "idempotency_key": cx.key()})).await"#,
            r#"client.header("Idempotency-Key", cx.key()).query(&cx.key()[..8]).send().await"#,
            "post(&cx.key()[..8], cx.key()).await",
            "send(cx.key(), &cx.key()[..8]).await",
            r#"send(format!("{}/{}", &cx.key()[..2], cx.key())).await"#,
            r#"let text = "hello"; send(text, cx.key(), &cx.key()[..8]).await"#,
            "count(cx.key().split(':').next()); send(cx.key()).await",
            r#"let url = format!("https://x/{}", cx.key()); send(&url).await; let _host = &url[..9]"#,
            r#"send(cx.key()).await.map_err(|_| No { reference: cx.key()[..8].to_owned() })?"#,
        ],
    );
    let line = r#"let run = cx.key().split(':').next().unwrap(); let line = format!("{id} {run}\n"); write(line)"#;
    assert_eq!(verdict_in(&expansion("read_only, idempotent", line, "")), "accepted");
    assert_companions(
        "accepted",
        &[
            ("send(cx.key()).await", r#"find(cx.effect_key(), &format!("Refund {:.8}", cx.effect_key())).await"#),
            ("send(cx.key()).await", r#"find(id, &format!("Refund {:.8}", cx.effect_key())).await"#),
        ],
    );
}

#[test]
fn other_values_may_be_truncated() {
    assert_steps(
        "accepted",
        &[
            "let key = cx.key(); send(key).await?; for key in names { send(&key[..3]).await?; }",
            "let key = cx.key(); send(names.iter().map(|key| &key[..3]), key).await",
            "let key = cx.key(); send(key).await; if let Some(key) = name { other(&key[..3]) }",
            "let key = cx.key(); send(key).await; match name { Some(key) => other(&key[..3]), None => {} }",
            "let (key, name) = (cx.key(), name()); send(&name[..3], key).await",
            "let request = Pay { key: cx.key(), name }; send(&request.name[..3], &request).await",
            r#"for page in 0..3 { let mut query = format!("key={}&", cx.key()); query.pop(); send(query).await?; }"#,
            "let keys = [cx.key(), other()]; send(keys[0]).await",
            r#"let body = json!({"key": cx.key()}); send(&body["key"]).await"#,
        ],
    );
}

#[test]
fn truncation_that_removes_nothing_is_accepted() {
    assert_steps(
        "accepted",
        &[
            "let mut k = cx.key_in(KeyForm::Short); k.truncate(35); send(&k).await",
            "let mut k = cx.key_in(SHORT); k.truncate(SEPA); send(&k).await",
            "let max = 36; let k = cx.key_in(KeyForm::Uuid); send(&k[..k.len().min(max)]).await",
            "let mut k = cx.key_in(SHORT); while k.len() > 35 { k.pop(); } send(&k).await",
            r#"let mut k = "o-".to_owned() + &cx.key_in(SHORT); k.truncate(35); send(&k).await"#,
            r#"send(["o", &cx.key_in(SHORT)].join("-").chars().take(34)).await"#,
            r#"let mut text = format!("{} {id}", cx.key_in(SHORT)); text.truncate(140); send(&text).await"#,
            r#"send(&format!("{:.255}", cx.key())).await"#,
            "send(cx.key_in(SHORT).split(':').next()).await",
            r#"send(format!("{}?a", cx.key()).split('?').next()).await"#,
            r#"send(cx.key().split(':').collect::<Vec<_>>().join("-")).await"#,
            r#"let (run, rest) = cx.key().split_once(':').unwrap(); send(format!("{run}-{rest}")).await"#,
            r#"let mut k = format!("{},", cx.key()); k.pop(); send(&k).await"#,
        ],
    );
}

#[test]
fn a_signature_beside_the_key_is_accepted() {
    assert_steps(
        "accepted",
        &[
            r#"let body = format!("k={}", cx.key()); let sig = sha256(&body); send(&(body + "&x"), &sig).await"#,
            r#"let body = json!({"k": cx.key()}).to_string(); send(sha256(&body), body).await"#,
            "send(cx, sha256(cx.key())).await",
        ],
    );
}

#[test]
fn forms_that_may_agree_are_accepted() {
    assert_companions(
        "accepted",
        &[
            ("send(&cx.key_in(LONG)).await", "find(cx.effect_key()).await"),
            ("send(&cx.key_in(SHORT)).await", "find(cx.effect_key_in(KeyForm::Short)).await"),
            ("send(&cx.key_in(FORM)).await", "find(cx.effect_key_in(FORM)).await"),
            ("send(&cx.key_in(cx.env().form)).await", "find(cx.effect_key()).await"),
            ("send(cx.key_in(SHORT), cx).await", "find(cx.effect_key()).await"),
            (r#"send(json!({"key": cx.key_in(SHORT), "metadata": cx.key()})).await"#, "find(cx.effect_key()).await"),
            ("send(cx.key(), cx.key_in(SHORT)).await", "find(cx.effect_key_in(SHORT)).await"),
            ("send(cx.key_in(SHORT)).await", r#"find(id, format!("Refund of {}", cx.effect_key())).await"#),
            ("send(cx.key_in(SHORT)).await", r#"find(id, json!({"metadata": {"key": cx.effect_key()}})).await"#),
            ("use other::FORM; send(cx.key_in(FORM)).await", "find(cx.effect_key()).await"),
        ],
    );
}

#[test]
fn a_key_appended_to_a_string_is_sent_with_it() {
    let body = r#"let mut id = String::from("o-"); id += cx.key(); cx.env().pay(&id).await?"#;
    assert_eq!(verdict("idempotent(key)", body), "accepted");
}

#[test]
fn a_key_stays_unchanged_however_it_is_bound() {
    assert_companions(
        "accepted",
        &[
            "let (key, n) = (cx.key().to_owned(), 1); run(move || send(&key, n)).await",
            "let (n, (key, m)): (u8, (String, u8)) = (1, (cx.key().into(), 2)); send(&key).await",
            "let [key, name] = [cx.key(), \"a\"]; send(key, name).await",
            "let key = String::from(cx.key()); send(&(key)).await",
            "let key: Arc<str> = Arc::from(cx.key()); send(&*key).await",
        ]
        .map(|step| (step, "find(cx.effect_key()).await")),
    );
    let changed = "let (key, whole) = (cx.key().replace(':', \"-\"), 1); send(&key, whole).await";
    assert_companions("another form", &[(changed, "find(cx.effect_key()).await")]);
}

#[test]
fn names_do_not_change_the_verdict() {
    for (body, expected) in [
        ("let NAME = &cx.key()[..8]; send(cx.key(), NAME).await", "accepted"),
        ("send(Pay { NAME: &cx.key()[..8], other: cx.key() }).await", "accepted"),
        ("send(NAME(cx.key(), 32)).await", "accepted"),
        (r#"send(format!("{}{}{}", cx.key(), NAME, order.NAME())).await"#, "accepted"),
        ("let mut list = vec![NAME]; list.push(cx.key()); send(id).await", "key is not sent"),
    ] {
        for name in ["qx", "reference", "note", "truncated", "now", "attempt", "random", "next_page", "blocked"] {
            assert_eq!(verdict("idempotent(key)", &body.replace("NAME", name)), expected, "{name}: {body}");
        }
    }
}
