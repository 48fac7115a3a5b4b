//! Runs `saga reconcile` against a SQLite store that a real worker has filled.

mod accounts;
mod batches;
mod holds;
mod line_types;
mod mutations;
mod nightly;

use saga_core::store::Page;
use saga_core::{Engine, Saga, StepCx, StepError, Timestamp, UndoCx, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError, wait_until};
use saga_programs::skip_without;
use saga_sqlite::SqliteStore;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

#[step(compensable(undo = refund), idempotent(key), unknown = review, amount(value = cents, currency = "EUR"))]
pub async fn charge(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("charge", cx.key(), 1).await
}
pub async fn refund(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("refund", cx.undo_key(), -1).await.map(drop)
}

#[step(compensable(undo = release), idempotent(key), unknown = review)]
pub async fn reserve(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("reserve", cx.key(), 1).await
}
pub async fn release(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("release", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, StepError<RemoteError>> {
    let _charged = charge(cx, cents).await?;
    Ok(reserve(cx).await?.into_inner())
}

/// A store with orders, and the effect key of each order's charge.
struct Shop {
    folder: tempfile::TempDir,
    engine: Engine<FakeRemote>,
    remote: FakeRemote,
    keys: BTreeMap<String, String>,
    started: Timestamp,
}

impl Shop {
    async fn new() -> Shop {
        let (folder, remote) = (tempfile::tempdir().unwrap(), FakeRemote::default());
        let store = Arc::new(SqliteStore::open(folder.path().join("shop.db")).unwrap());
        let engine = Engine::builder(store, remote.clone()).saga::<order>().start().await.unwrap();
        let started = engine.store().now().await.unwrap();
        Shop { folder, engine, remote, keys: BTreeMap::new(), started }
    }

    /// Runs an order until it ends or opens a review.
    async fn order(&mut self, name: &str, tenant: &str, cents: u64, fault: Option<(&'static str, Act)>) {
        let doubt = matches!(fault, Some((_, Act::LoseReply)));
        if let Some((step, act)) = fault {
            self.remote.script(step, &[act]);
        }
        let run = self.engine.start(order(cents)).key(name).tenant(tenant).await.unwrap();
        if doubt {
            wait_until!(!self.engine.store().reviews(true, Page::first(9)).await.unwrap().is_empty());
        } else {
            drop(run.outcome().await);
        }
        self.keys.insert(name.to_owned(), self.remote.keys("charge").pop().unwrap());
    }

    /// Returns the date `days` after the first order. Statements cover the next day too, in case a test spans midnight.
    fn day(&self, days: i64) -> String {
        Timestamp(self.started.0 + days * 86_400_000_000).to_string()[..10].to_owned()
    }

    /// Writes a statement, replacing `{name}` with an order's effect key and `{0}` with the date of the orders.
    fn statement(&self, text: &str) {
        let days = (-3..=3).map(|days| (days.to_string(), self.day(days)));
        let named = self.keys.clone().into_iter().chain(days);
        let text = named.fold(text.to_owned(), |text, (name, value)| text.replace(&format!("{{{name}}}"), &value));
        std::fs::write(self.folder.path().join("statement.csv"), text).unwrap();
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.folder.path()).env("SAGA_STORE", "shop.db").env("SAGA_ACTOR", "anna");
        command
    }

    fn saga(&self, arguments: &[&str]) -> (i32, String, String) {
        let output = self.command(env!("CARGO_BIN_EXE_saga")).args(arguments).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    fn reconcile(&self, more: &[&str]) -> (i32, String, String) {
        self.saga(&[&["reconcile", "--step", "charge", "statement.csv"], more].concat())
    }

    fn json(&self, more: &[&str]) -> (i32, Value) {
        let (code, printed, stderr) = self.reconcile(&[more, &["--output", "json"]].concat());
        (code, serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error}: {printed} {stderr}")))
    }

    async fn open_reviews(&self) -> usize {
        self.engine.store().reviews(true, Page::first(99)).await.unwrap().len()
    }
}

/// Returns each finding's kind and key. The key is the run's, or the statement line's if there is no run.
fn findings(found: &Value) -> Vec<String> {
    let about = |one: &Value| one["effect"]["run_key"].as_str().or(one["key"].as_str()).unwrap().to_owned();
    let findings = found["findings"].as_array().unwrap().iter();
    findings.map(|one| format!("{} {}", one["kind"].as_str().unwrap(), about(one))).collect()
}

const UNKNOWN_KEY: &str = "0199aaaa-0000-7000-8000-000000000001:0:charge";

async fn shop_with_every_difference() -> Shop {
    let mut shop = Shop::new().await;
    for (name, cents) in [("good", 125_050), ("missing", 2_000), ("short", 3_000), ("double", 4_000)] {
        shop.order(name, "north", cents, None).await;
    }
    shop.order("refunded", "north", 5_000, Some(("reserve", Act::Refuse))).await;
    shop.order("kept", "north", 6_000, Some(("reserve", Act::Refuse))).await;
    shop.order("declined", "north", 7_000, Some(("charge", Act::Refuse))).await;
    shop.order("doubt", "north", 8_000, Some(("charge", Act::LoseReply))).await;
    shop.statement(&format!(
        "date,key,amount,currency\n{{0}},{{good}},1250.50,EUR\n{{0}},{{short}},29.99,EUR\n{{0}},{{double}},40,EUR\n\
         {{0}},{{refunded}},50,EUR\n{{0}},{{kept}},60,EUR\n{{0}},{{doubt}},80,EUR\n{{1}},{{double}},40,EUR\n\
         {{1}},{{refunded}}:undo,-50,EUR\n{{1}},{UNKNOWN_KEY},9,USD\n{{1}},rent \u{1b}[2J,-0.30,EUR\n"
    ));
    shop
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_difference_is_found_and_the_totals_are_exact() {
    let shop = shop_with_every_difference().await;
    let (code, found) = shop.json(&[]);
    let unknown = format!("of_no_run {UNKNOWN_KEY}");
    let expected = ["only_there kept", "only_here missing", "amount_differs short", "twice double", "in_doubt doubt"];
    assert_eq!(findings(&found), [&expected[..], &[&unknown, "of_no_run rent \u{1b}[2J"]].concat());
    assert_eq!(
        (code, &found["agrees"], &found["lines"], &found["agreeing"]),
        (4, &json!(false), &json!(10), &json!(2))
    );
    assert_eq!(found["findings"][3]["lines"], json!([4, 8]));
    let euros = json!({"statement": 150_019, "journals": 134_050, "difference": 15_969, "in_doubt": 8_000});
    assert_eq!((&found["totals"]["EUR"], &found["totals"]["USD"]["difference"]), (&euros, &json!(900)));

    let (code, text, stderr) = shop.reconcile(&["--limit", "1"]);
    assert!(code == 4 && stderr.contains("journals: 7") && stderr.contains("opens reviews for 4"), "{stderr}");
    assert!(text.contains("the statement has 29.99 EUR; the journal has 30.00 EUR"), "{text}");
    assert!(text.contains("of no run (2, the first 1") && !text.contains("rent") && text.contains("159.69"), "{text}");
    let (_, text, _) = shop.reconcile(&[]);
    assert!(text.contains("rent \\u{1b}[2J") && !text.contains('\u{1b}'), "{text}");
    let (_, lines, _) = shop.reconcile(&["--output", "jsonl"]);
    let types: Vec<Value> =
        lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["type"].take()).collect();
    assert_eq!((types.len(), &types[0], &types[7]), (8, &json!("finding"), &json!("summary")));
    let (code, table, _) = shop.reconcile(&["--output", "csv"]);
    assert_eq!((code, table.lines().count()), (4, 1 + types.iter().filter(|kind| *kind == "finding").count()));
    assert!(table.contains(r#""short",3,"29.99 EUR","30.00 EUR""#) && !table.contains('\u{1b}'), "{table}");
    assert!(
        table.contains(&format!(r#""{}",29.99,"EUR",30.00,"EUR""#, shop.day(0))) && table.contains(",-0.30,"),
        "{table}"
    );
    assert_eq!(shop.open_reviews().await, 1, "only the unknown outcome has a review");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_line_of_no_run_shows_its_order_in_every_format() {
    let shop = Shop::new().await;
    for (names, cells, expected) in [
        ("id,email,order_id", "pay_1,ann@example.com,A-17", "order_id: A-17"),
        ("id,Kunde,Bestellnummer", "pay_1,Ann,A-17", "Bestellnummer: A-17"),
        ("id,ticket", "pay_1,=A-17", "id: pay_1, ticket: =A-17"),
    ] {
        shop.statement(&format!("date,reference,amount EUR,{names}\n{{0}},{UNKNOWN_KEY},55,{cells}"));
        assert_eq!(shop.json(&[]).1["findings"][0]["reference"], expected);
        let (_, text, _) = shop.reconcile(&[]);
        assert!(text.contains(&format!("{UNKNOWN_KEY}\n    {expected}\n")), "{text}");
        let (_, table, _) = shop.reconcile(&["--output", "csv"]);
        assert!(table.trim_end().ends_with(&format!(",\"{expected}\"")), "{table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn opening_reviews_needs_permission_and_confirmation_and_is_idempotent() {
    let shop = shop_with_every_difference().await;
    let open = |more: &[&str]| shop.reconcile(&[&["--open-reviews", "--reason", "March"], more].concat());
    let (code, text, _) = open(&["--dry-run"]);
    assert!(code == 4 && text.contains("would open reviews for 4"), "{text}");
    assert_eq!(open(&["--dry-run", "--role", "viewer"]).0, 3);
    let (code, _, stderr) = open(&[]);
    assert!(code == 2 && stderr.contains("--yes"), "{stderr}");
    assert_eq!(shop.saga(&["audit", "list", "--action", "dispute", "--output", "jsonl"]).1, "");

    let (code, _, stderr) = open(&["--role", "viewer", "--as", "vera"]);
    assert!(code == 3 && stderr.contains("as viewer you may not"), "{stderr}");
    let (_, record, _) = shop.saga(&["audit", "list", "--action", "dispute", "--output", "jsonl"]);
    assert!(record.lines().count() == 1 && record.contains("vera") && record.contains("you may not"), "{record}");
    let (code, _, stderr) = shop.reconcile(&["--open-reviews", "--yes"]);
    assert!(code == 3 && stderr.contains("--reason"), "{stderr}");
    assert_eq!(shop.open_reviews().await, 1);

    let (code, text, _) = open(&["--yes", "--role", "operator"]);
    assert!(code == 4 && text.contains("Reviews opened: 4."), "{text}");
    let again = || shop.json(&["--open-reviews", "--reason", "March", "--yes"]).1["reviews"].take();
    assert_eq!(again(), json!({"opened": 0, "already": 4, "refused": null}));
    assert_eq!(shop.open_reviews().await, 5);
    let (_, review, stderr) = shop.saga(&["review", "show", "short", "--tenant", "north"]);
    assert!(review.contains("29.99 EUR") && review.contains("statement.csv, line 3"), "{review} {stderr}");
    let (_, in_doubt, _) = shop.saga(&["review", "show", "doubt", "--tenant", "north"]);
    assert_eq!(in_doubt.matches("statement.csv, line 7").count(), 1, "{in_doubt}");

    let (code, _, stderr) = shop
        .saga(&["review", "resolve", "short", "--tenant", "north", "--with", "undone", "--reason", "paid", "--yes"]);
    assert_eq!(code, 0, "{stderr}");
    wait_until!(shop.open_reviews().await == 4);
    assert_eq!(again()["opened"], 0, "a decided review stays decided");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bank_export_agrees_and_lists_each_skipped_line() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 125_050, None).await;
    shop.order("b", "north", 1_000, Some(("reserve", Act::Refuse))).await;
    shop.order("c", "south", 700, None).await;
    shop.order("d", "south", 800, None).await;
    let reserved = &shop.remote.keys("reserve")[0];
    shop.statement(&format!(
        "Kontoauszug\r\n\r\nBuchungstag;Verwendungszweck;Betrag (EUR)\r\n{{0}};Auftrag {{a}} danke;1.250,50\r\n{{0}};{{b}};10,00\r\n\
         {{1}};Erstattung {{b}};-10,00\r\n{{1}};{{c}};7,00\r\n{{1}};{reserved};1,00\r\n;Summe;1.258,50\r\n"
    ));
    let (code, text, stderr) = shop.reconcile(&["--tenant", "north"]);
    assert!(code == 0 && text.ends_with("agrees with the journals to the cent.\n"), "{text} {stderr}");
    for line in ["line 1, above the header", "line 7, of another tenant", "line 8, of another step", "line 9, a total"]
    {
        assert!(text.contains(line), "{line}: {text}");
    }
    assert_eq!(shop.json(&["--tenant", "north"]).1["totals"]["EUR"]["statement"], 125_050);
    assert_eq!(findings(&shop.json(&[]).1), ["only_here d"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_period_determines_which_effects_need_a_line() {
    let mut shop = Shop::new().await;
    shop.order("late", "north", 100, None).await;
    shop.order("missing", "north", 200, None).await;
    shop.order("refunded", "north", 300, Some(("reserve", Act::Refuse))).await;
    shop.statement("date,key,amount,currency\n{2},{late},1,EUR\n{3},{refunded}:undo,-3,EUR\n");
    let (code, found) = shop.json(&[]);
    assert_eq!((code, &found["totals"]["EUR"]["journals"]), (0, &json!(-200)), "{found}");
    assert_eq!(findings(&shop.json(&["--from", &shop.day(0)]).1), ["only_here missing", "amount_differs refunded"]);

    shop.statement("date,key,amount,currency\n{-1},{refunded},3,EUR\n");
    let (_, found) = shop.json(&["--open-reviews", "--reason", "March", "--yes"]);
    assert_eq!((findings(&found), shop.open_reviews().await), (vec!["undone_later refunded".to_owned()], 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_beyond_one_page_are_all_counted() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 1, None).await;
    let unknown_lines: String =
        (0..1_500).map(|call| format!("{{0}},{},0.10\n", UNKNOWN_KEY.replace(":0:", &format!(":{call}:")))).collect();
    shop.statement(&format!(
        "date,key,amount\n{}{unknown_lines}{}",
        "{0},{a},0.01\n".repeat(1_200),
        "{1},,0.10\n".repeat(1_100)
    ));
    let (_, found) = shop.json(&["--currency", "eur"]);
    assert_eq!(found["counts"], json!({"twice": 1, "of_no_run": 2_600}));
    assert_eq!((findings(&found).len(), &found["totals"]["EUR"]["statement"]), (2_601, &json!(27_200)));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_terminal_an_ambiguity_fails_and_names_its_flag() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 125_000, None).await;
    shop.statement("date;key;amount\n03/04/2020;{a};1.250\n");
    let mut flags = Vec::new();
    for (flag, value) in [("--date-order", "dmy"), ("--currency", "EUR"), ("--decimal", "comma")] {
        let (code, printed, stderr) = shop.reconcile(&flags);
        assert!(
            code == 2 && printed.is_empty() && stderr.contains(flag) && stderr.contains("line 2"),
            "{flag}: {stderr}"
        );
        flags.extend([flag, value]);
    }
    assert_eq!(shop.reconcile(&[&flags[..], &["--save-profile", "bank.json"]].concat()).0, 0);
    assert_eq!(shop.reconcile(&["--profile", "bank.json"]).0, 0);
    assert_eq!(shop.reconcile(&["--profile", "bank.json", "--currency", "USD"]).0, 4, "a flag overrides the profile");
    let (code, _, stderr) = shop.reconcile(&["--profile", "statement.csv"]);
    assert!(code == 2 && stderr.contains("expected a JSON object"), "{stderr}");
    let (code, _, stderr) = shop.saga(&["reconcile", "--step", "chrage", "statement.csv"]);
    assert!(code == 2 && stderr.contains("there are: charge, reserve"), "{stderr}");
    let (code, _, stderr) = shop.saga(&["reconcile", "--step", "charge", "nothing.csv"]);
    assert!(code == 2 && stderr.contains("nothing.csv"), "{stderr}");
}

/// Uses util-linux's `script` to give the command a terminal.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn in_a_terminal_an_ambiguity_is_prompted_for() {
    skip_without!(Script);
    let mut shop = Shop::new().await;
    shop.order("a", "north", 125_000, None).await;
    shop.statement("date;key;amount\n03/04/2020;{a};1.250\n");
    let mut command = shop.command("script");
    command.args(["-qec", "\"$SAGA\" reconcile --step charge statement.csv", "/dev/null"]);
    command.env("SAGA", env!("CARGO_BIN_EXE_saga")).env("SHELL", "/bin/sh");
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut keyboard = child.stdin.take().unwrap();
    keyboard.write_all(b"perhaps\nMDY\neur\ncomma\n").unwrap();
    let ended = tokio::task::spawn_blocking(|| child.wait_with_output().unwrap());
    let output = tokio::time::timeout(Duration::from_secs(300), ended).await.unwrap().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("2020-03-04 to 2020-03-04"), "{text}");
    assert!(text.contains("dmy  2020-04-03") && text.contains("Next time, add: --decimal comma"), "{text}");
}
