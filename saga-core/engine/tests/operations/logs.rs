//! Failures, undos and the reasons for which runs end are logged once each.

use saga_core::store::MemoryStore;
use saga_core::time::{days, minutes, seconds};
use saga_core::{Engine, PlainFailure, Saga, StepCx, StepError, child, saga, sleep, step};
use std::io::Write;
use std::sync::{Arc, Mutex};

type Failed = StepError<PlainFailure>;

#[step(compensable(undo = release), idempotent, timeout = "10s", retry(max_attempts = 9))]
pub async fn reserve(cx: &StepCx) -> Result<(), PlainFailure> {
    match cx.attempt() {
        1 => Err(PlainFailure::transient("busy\n INFO run ended\u{1b}[0m")),
        2 => std::future::pending().await,
        3 => panic!("out of range"),
        _ => Ok(()),
    }
}

pub async fn release(cx: &StepCx, _made: Option<&()>) -> Result<(), PlainFailure> {
    if cx.attempt() == 1 { Err(PlainFailure::transient("locked")) } else { Ok(()) }
}

#[step(read_only, idempotent)]
pub async fn quote(_cx: &StepCx) -> Result<(), PlainFailure> {
    Err(PlainFailure::refused("sold out"))
}

#[step(read_only, idempotent, redact(card))]
pub async fn verify(_cx: &StepCx, card: &str) -> Result<(), PlainFailure> {
    Err(PlainFailure::refused(format!("{card} is blocked")))
}

#[step(read_only, idempotent, timeout = "1h")]
pub async fn hang_once(cx: &StepCx) -> Result<(), PlainFailure> {
    if cx.attempt() == 1 { std::future::pending().await } else { Ok(()) }
}

#[saga(version = 1, owner = "support")]
pub async fn order(cx: &mut Saga) -> Result<(), Failed> {
    let _reserved = reserve(cx).await?;
    sleep(cx, days(1)).await;
    quote(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn payment(cx: &mut Saga, card: String) -> Result<(), Failed> {
    verify(cx, &card).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn checkout(cx: &mut Saga, card: String) -> Result<(), StepError<Failed>> {
    child(cx, payment(card)).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn seating(cx: &mut Saga) -> Result<(), Failed> {
    let _reserved = reserve(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn seated_checkout(cx: &mut Saga, card: String) -> Result<(), Failed> {
    child(cx, seating()).await.map_err(|_| StepError::Failed(PlainFailure::refused("no seat")))?;
    verify(cx, &card).await?;
    Ok(())
}

#[saga(version = 1, owner = "support", deadline = "2h")]
pub async fn slow(cx: &mut Saga, length: u32) -> Result<(), Failed> {
    hang_once(cx).await?;
    sleep(cx, days(length)).await;
    Ok(())
}

#[derive(Clone, Default)]
pub struct Log(Arc<Mutex<Vec<u8>>>);

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Log {
    pub fn record() -> (Log, tracing::subscriber::DefaultGuard) {
        let log = Log::default();
        let writer = log.clone();
        let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(move || writer.clone()).finish();
        // With only one subscriber, tracing lets a test on another thread disable a log statement for this one too.
        std::mem::forget(tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new()));
        (log, tracing::subscriber::set_default(subscriber))
    }

    pub fn count(&self, message: &str) -> usize {
        String::from_utf8_lossy(&self.0.lock().unwrap()).matches(message).count()
    }

    /// Asserts that the engine logged exactly one line for each element, with all of the element's fragments.
    #[track_caller]
    fn assert(&self, expected: &[&[&str]]) {
        let text = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
        let lines: Vec<&str> = text.lines().map(|line| line.rsplit_once("saga_core::").unwrap().1).collect();
        assert_eq!(lines.len(), expected.len(), "{lines:#?}");
        for (line, fragments) in lines.iter().zip(expected) {
            assert!(line.contains("run="), "{line}");
            assert!(fragments.iter().all(|fragment| line.contains(fragment)), "{fragments:?} in {lines:#?}");
        }
        assert!(!text.contains("4242-4242") && !text.contains('\u{1b}'), "{text}");
    }
}

async fn start(store: &MemoryStore) -> Engine {
    let builder = Engine::builder(Arc::new(store.clone()), ()).defaults(saga_core::Defaults::V0);
    let builder = builder.saga::<order>().saga::<slow>();
    builder.saga::<payment>().saga::<checkout>().saga::<seating>().saga::<seated_checkout>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn failures_and_undos_are_logged_once_across_a_replay() {
    let ((log, _guard), store) = (Log::record(), MemoryStore::new());
    let first = start(&store).await;
    let run = first.start(order()).await.unwrap();
    tokio::time::sleep(minutes(10)).await;
    first.stop(seconds(1)).await;
    let _second = start(&store).await;
    let _ = run.outcome().await.unwrap();
    log.assert(&[
        &[
            "attempt failed",
            r#"saga="order" step="reserve" call=0 phase="forward" attempt=1 class="transient""#,
            r#"reason="busy  INFO run ended [0m" next="retry" retry_in_ms="#,
        ],
        &[r#"attempt=2 class="unknown" code="timed_out" reason="no answer within 10s" next="retry""#],
        &[r#"attempt=3 class="unknown" code="panicked" reason="the step panicked: out of range""#],
        &[r#"step="quote""#, r#"class="refused""#, r#"reason="sold out" next="fail""#],
        &["run is unwinding", r#"cause="refused" reason="sold out""#],
        &[r#"phase="undo" attempt=1"#, r#"reason="locked" next="retry""#],
        &["undo completed", r#"step="reserve" call=0 attempt=2 cause="refused" reason="sold out""#],
        &["run ended", r#"state="refused" cause="refused" reason="sold out""#],
    ]);
}

#[tokio::test(start_paused = true)]
async fn errors_that_may_quote_a_redacted_input_are_withheld() {
    let (log, _guard) = Log::record();
    let engine = start(&MemoryStore::new()).await;
    let run = engine.start(checkout("4242-4242".to_owned())).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let (hidden, parent) = (r#"reason="[redacted]""#, &format!("parent={}", run.id()));
    log.assert(&[
        &["attempt failed", hidden],
        &["run is unwinding", parent, hidden],
        &["run ended", parent, hidden],
        &["run is unwinding", r#"saga="checkout""#, hidden],
        &["run ended", r#"saga="checkout""#, hidden],
    ]);
}

#[tokio::test(start_paused = true)]
async fn a_recalled_child_does_not_log_its_parents_error() {
    let (log, _guard) = Log::record();
    let engine = start(&MemoryStore::new()).await;
    let run = engine.start(seated_checkout("4242-4242".to_owned())).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let text = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    assert!(text.contains(&format!("cancelled by its parent (run {})", run.id())), "{text}");
    assert!(!text.contains("4242-4242"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_attempt_and_a_deadline_are_logged() {
    let ((log, _guard), store) = (Log::record(), MemoryStore::new());
    let first = start(&store).await;
    let run = first.start(slow(1)).await.unwrap();
    tokio::time::sleep(seconds(1)).await;
    first.stop(seconds(1)).await;
    let _second = start(&store).await;
    let _ = run.outcome().await.unwrap();
    let deadline = r#"cause="deadline""#;
    log.assert(&[&[r#"attempt=1 class="unknown" code="interrupted""#], &[deadline], &["run ended", deadline]]);
}

#[tokio::test(start_paused = true)]
async fn a_lost_worker_and_a_cancel_are_logged() {
    let ((log, _guard), store) = (Log::record(), MemoryStore::new());
    let first = start(&store).await;
    let run = first.start(slow(1)).await.unwrap();
    tokio::time::sleep(seconds(1)).await;
    drop(first);
    let _second = start(&store).await;
    tokio::time::sleep(minutes(10)).await;
    let _ = run.cancel("anna", "ordered twice").await.unwrap();
    let _ = run.outcome().await.unwrap();
    let cancelled = r#"cause="cancelled" reason="cancelled by anna: ordered twice""#;
    log.assert(&[
        &["took over a run"],
        &[r#"attempt=1 class="unknown" code="worker_lost""#, r#"next="retry""#],
        &["run is unwinding", cancelled],
        &["run ended", cancelled],
    ]);
}

#[step(read_only, idempotent)]
pub async fn authorize_card(_cx: &StepCx) -> Result<(), PlainFailure> {
    tracing::info!(target: "shop::payments", cents = 4_999, "the card was authorized");
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn place_order(cx: &mut Saga) -> Result<(), Failed> {
    authorize_card(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_line_of_a_step_is_short_and_has_each_field_once() {
    let (log, _guard) = Log::record();
    let builder = Engine::builder(Arc::new(MemoryStore::new()), ()).defaults(saga_core::Defaults::V1);
    let engine = builder.saga::<place_order>().start().await.unwrap();
    let plain = engine.start(place_order()).key("order-10042").await.unwrap();
    let _ = plain.outcome().await.unwrap();
    let with_context = engine.start(place_order()).tenant("acme").context("user", "anna").await.unwrap();
    let _ = with_context.outcome().await.unwrap();

    let text = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    let lines = Vec::from_iter(text.lines().filter(|line| line.contains("was authorized")));
    let run = format!(r#"run{{run={} saga="place_order" version=1 key="order-10042"}}"#, plain.id());
    let spans = format!(r#"{run}:step{{step="authorize_card" call=0}}:attempt{{attempt=1}}: shop::payments"#);
    assert!(lines[0].contains(&spans) && lines[0].len() < 250, "{}: {}", lines[0].len(), lines[0]);
    assert!(lines[1].contains(r#"version=1 tenant="acme" context={"user":"anna"}}:step"#), "{}", lines[1]);
}
