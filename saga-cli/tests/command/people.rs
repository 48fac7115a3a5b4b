//! People answer, send, start, pause and go back.

use super::shop::Shop;
use saga_core::journal::Discrepancy;
use saga_core::operator::{OperatorClient, Principal, Role};
use saga_core::store::Store;
use saga_core::store::audit::{Actor, ActorKind};
use saga_faults::wait_until;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_is_checked_before_it_is_sent_and_recorded_with_who_and_why() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    shop.sell("a", 500).await;
    saga.tells(0, "review list --review-reason answer_wanted", &["credit-desk", "May the goods go out?"]);
    saga.tells(
        0,
        "review show a",
        &["asks        May the goods", "`saga run answer`", "--field Hold.days=..", "For how long."],
    );
    for (flags, code, words) in [
        ("--yes", 2, "the value is empty, and has to be one of Ship, Hold"),
        ("--value Maybe --field Hold.days=1", 2, "the value has to be one of Ship, Hold"),
        ("--field Hold.days=300", 2, "`Hold.days` has to be a whole number from 0 to 255"),
        ("--field Hold.days=1 --field Hold.nose=x", 2, "the field `Hold.nose` is not part of this value"),
        ("--value Ship --field Hold.days=1", 2, "the field `Hold.days` is not part of this value"),
        ("--field Hold.days=1 --field Hold.days=2", 2, "given twice"),
        (r#"--json {"Hold":{}} --yes"#, 3, "days` is missing"),
        (r#"--json {"Hold":{}} --dry-run"#, 3, "days` is missing"),
        ("--value Ship", 2, "add `--yes`"),
        ("--value ship --dry-run", 0, "with \"Ship\""),
    ] {
        saga.tells(code, &format!("run answer a --reason x {flags}"), &[words]);
    }
    saga.tells(3, "run answer a --value Ship --yes", &["say why"]);
    assert_eq!(shop.open_reviews().await, 1, "nothing was sent");

    let answer = "run answer a --field Hold.days=3 --field Hold.note=a=b --reason unpaid --yes";
    saga.says(0, answer);
    assert_eq!(shop.result("a").await, r#""Ida: Hold { days: 3, note: Some(\"a=b\") }""#);
    saga.tells(0, "run journal a", &["anna answers: unpaid"]);
    saga.tells(3, "--as bert run answer a --value Ship --reason x", &["decided already", "by anna"]);
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_asks_field_by_field_and_again_after_a_mistake() {
    use std::io::Write;
    use std::process::{Command, Stdio};

    let shop = Shop::open().await;
    let typed = |line: &str, keys: &str| {
        // `script` gives the command a terminal.
        let mut script = Command::new("script");
        script.args(["--quiet", "--return", "--command", &format!("\"$SAGA\" {line}"), "/dev/null"]);
        script.env("SAGA", env!("CARGO_BIN_EXE_saga")).env("SAGA_STORE", &shop.saga.store).env("SAGA_ACTOR", "anna");
        let mut script = script.env("SHELL", "/bin/sh").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keyboard = script.stdin.take().unwrap();
        // The end of input stops a command that asks for more than this.
        keyboard.write_all(format!("{keys}\u{4}").as_bytes()).unwrap();
        let output = script.wait_with_output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    let (code, said) = typed("run start sale --key a", "Ida\n12,50\n1250\nby phone\nyes\n");
    assert!(code == 0 && said.contains("This has to be a whole number"), "{said}");
    wait_until!(shop.open_reviews().await == 1);

    for keys in ["2\n", "1\nfine\nno\n"] {
        let (code, said) = typed("run answer a", keys);
        assert!(code == 3 && said.contains("so nothing was done"), "{said}");
    }
    let (code, said) = typed("run answer a", "3\nhold\n\n7\n\nunpaid\nyes\n");
    for words in ["May the goods go out?", "2  Hold  Keep them.", "This has to be one of Ship, Hold", "For how long."] {
        assert!(code == 0 && said.contains(words), "{words}: {said}");
    }
    assert_eq!(shop.result("a").await, "\"Ida: Hold { days: 7, note: None }\"");
    assert_eq!(shop.saga.column("audit list", "/deed/why"), ["by phone", "unpaid"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn any_saga_starts_from_its_input_and_gets_any_signal() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    let start = "run start sale --field customer=Jo --field cents=70 --key a --tenant acme --reason x";
    saga.tells(3, "run start sail --reason x --yes", &["there are: complaint v1, sale v1"]);
    saga.tells(2, "run start sale --field customer=Jo --reason x --yes", &["`cents` is empty"]);
    saga.tells(0, &format!("{start} --dry-run"), &["sale v1 for the tenant `acme`"]);
    assert_eq!(saga.data("run list --all"), json!([]));
    let run = saga.data(&format!("{start} --yes"))["run"].as_str().unwrap().to_owned();
    for flag in ["--yes", "--dry-run"] {
        saga.tells(3, &format!("{start} {flag}"), &[&run]);
    }

    saga.tells(3, &format!("run send {run} --tenant globex --value Ship --reason x --yes"), &["does not belong"]);
    saga.tells(3, "run send acme/a Verdikt --value Ship --reason x --yes", &["no signal of that name", "Verdict"]);
    saga.tells(3, "run send acme/a Verdict --json 7 --reason x --yes", &["the signal"]);
    saga.says(0, "run send acme/a --value Ship --reason x --dry-run");
    assert_eq!(saga.data("run send a --tenant acme --value Ship --reason paid --yes")["answer"], "done");
    wait_until!(saga.data("run show acme/a --payloads")["result"] == "\"Jo: Ship\"");
    assert_eq!(
        (shop.open_reviews().await, saga.data("run show acme/a")["status"]["unconsumed_signals"].as_u64()),
        (0, Some(0))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_for_two_people_waits_in_the_list_of_the_second() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    saga.says(0, "run start complaint --key c --reason x --yes");
    wait_until!(shop.open_reviews().await == 1);
    saga.tells(3, "run send c --field cents=900 --reason x --yes", &["needs two people"]);
    assert_eq!(saga.data("run answer c --field cents=900 --reason sorry --yes")["answer"], "proposed");
    assert_eq!(saga.data("review list --to-approve"), json!([]));
    saga.tells(0, "--as carl review list --to-approve", &["Goodwill: answer", "sorry", "saga review approve "]);
    saga.tells(3, "review approve c --yes", &["a second person"]);
    saga.tells(3, "--as \u{ff21}NNA review approve c --dry-run", &["you proposed it"]);
    assert_eq!(saga.data("--as ANNA review list --to-approve"), json!([]));
    saga.tells(2, "--as carl review approve c", &[r#"answer with {"cents":900}"#]);
    saga.says(0, "--as carl review approve c --yes");
    assert_eq!(shop.result("c").await, "900");
    assert_eq!(saga.data("--as carl review list --to-approve"), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_run_takes_its_signal_only_after_it_is_resumed() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    shop.sell("a", 500).await;
    saga.says(0, "run pause a --reason fraud --dry-run");
    saga.tells(3, "run resume a --dry-run", &["not paused"]);
    saga.says(0, "run pause a --reason fraud");
    saga.tells(3, "run pause a --reason fraud", &["paused already"]);
    saga.says(0, "run send a --value Ship --reason x --yes");
    wait_until!(saga.says(0, "run list").contains("fraud"));
    wait_until!(shop.store.find("", "a").await.unwrap().is_some_and(|run| run.due.is_none() && run.worker.is_none()));
    saga.says(0, "run resume a");
    assert_eq!(shop.result("a").await, "\"Ida: Ship\"");
    let kinds = saga.column("run journal a", "/kind");
    let place = |kind: &str| kinds.iter().position(|known| known == kind).unwrap_or_else(|| panic!("{kinds:?}"));
    assert!(place("paused") < place("resumed") && place("resumed") < place("ended"), "{kinds:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn going_back_shows_its_undos_and_needs_a_second_person_above_a_sum() {
    let shop = Shop::open().await;
    let (saga, bank) = (&shop.saga, &shop.bank);
    shop.sell("small", 10_000).await;
    shop.sell("large", 10_001).await;
    saga.tells(3, "run back small --to ship --reason x --yes", &["no step `ship`", "0 charge"]);
    saga.tells(2, "run back small --to charge --reason x", &["0 charge: is undone", "under new keys", "--yes"]);
    assert_eq!(saga.data("run back small --to 0 --reason x --dry-run")["two_people"], false);
    assert_eq!(saga.data("run back small --to charge --reason card --yes")["answer"], "done");
    wait_until!(bank.made("charge") == 3);
    assert_eq!(bank.count("pay_back"), 1);
    saga.tells(0, "run journal small", &["anna takes the run back to call 0: card"]);

    let back = "run back large --to charge --reason card";
    saga.tells(0, &format!("{back} --yes"), &["proposed"]);
    saga.tells(3, &format!("--as eve --role viewer {back} --withdraw"), &["as viewer"]);
    saga.says(0, &format!("--as carl {back} --withdraw"));
    saga.tells(3, &format!("{back} --withdraw"), &["nobody proposes"]);
    assert_eq!(saga.data("--as carl review list --to-approve"), json!([]));
    saga.tells(0, &format!("{back} --yes"), &["proposed"]);
    saga.tells(3, &format!("{back} --yes"), &["you proposed it"]);
    saga.tells(3, &format!("{back} --dry-run"), &["you proposed it"]);
    saga.tells(3, &format!("--as bert --role operator {back} --yes"), &["takes the role approver"]);
    assert_eq!(saga.column("--as carl review list --to-approve", "/kind"), ["way_back"]);
    assert_eq!(saga.data("--as carl review list --to-approve --saga complaint"), json!([]));
    saga.tells(2, &format!("--as carl {back}"), &["anna proposed this"]);
    assert_eq!(bank.count("pay_back"), 1);
    saga.says(0, &format!("--as carl {back} --yes"));
    wait_until!(bank.made("charge") == 4);
    assert_eq!(bank.count("pay_back"), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_discrepancy_is_corrected_beside_an_open_question_and_keeps_its_run_from_the_archive() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    let actor = Actor { id: "bert".to_owned(), name: "Bert".to_owned(), kind: ActorKind::Person };
    let bert = Principal { actor, role: Role::Operator, payloads: false, origin: "a test".to_owned() };
    let bert = OperatorClient::new(shop.store.clone()).operator(bert);
    for key in ["open", "ended"] {
        shop.sell(key, 500).await;
        let effect = bert.effect(shop.bank.keys("charge").last().unwrap()).await.unwrap().unwrap();
        assert!(bert.dispute(&effect, Discrepancy::OnlyHere, "not in the statement", "x").await.unwrap().is_accepted());
    }
    saga.says(0, "run answer ended --value Ship --reason x --yes");
    shop.result("ended").await;
    saga.tells(0, "review show ended", &["differs     not in the statement", "corrected     The discrepancy is"]);
    let archived = saga.data(&format!("store archive --ended-for 0s --to {} --reason x --yes", shop.path("old")));
    assert_eq!(
        archived,
        json!({"archived": 0, "kept_for_blobs": 0, "kept_for_reviews": 1, "kept_for_codec": 0, "files": []})
    );

    saga.tells(0, "review resolve open --with corrected --reason booked --yes", &["carried out: mark corrected"]);
    assert_eq!(saga.column("review list --review-reason discrepancy", "/key"), ["ended"]);
    assert_eq!(saga.column("review list --review-reason answer_wanted", "/key"), ["open"]);
    saga.tells(3, "review resolve open --with corrected --reason booked --yes", &["is for a discrepancy"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_viewer_is_refused_by_each_action_and_the_try_is_in_the_audit_records() {
    let shop = Shop::open().await;
    shop.sell("a", 500).await;
    let archive = format!("store archive --ended-for 0s --to {}", shop.path("old"));
    for (line, action) in [
        ("run answer a --value Ship", "answer"),
        ("run send a --value Ship", "send"),
        ("run start complaint", "start"),
        ("run pause a", "pause_run"),
        ("run resume a", "resume_run"),
        ("run back a --to charge", "go_back"),
        ("run journal --open", "export"),
        (&archive, "archive"),
    ] {
        for flags in ["", " --yes", " --dry-run"] {
            shop.saga.tells(3, &format!("--as vera --role viewer {line} --reason x{flags}"), &["takes the role"]);
        }
        let refusals = shop.saga.column(&format!("audit list --by vera --action {action}"), "/refused");
        assert!(
            refusals.len() == 2 && refusals.iter().all(|why| why.contains("takes the role")),
            "{line}: {refusals:?}"
        );
    }
    assert_eq!(shop.store.find("", "a").await.unwrap().unwrap().inbox_last, 0);
    assert!(shop.saga.column("run list --all", "/key") == ["a"] && !shop.folder.path().join("old").exists());
}
