//! The commands that answer, signal, start, pause and rewind runs, and the roles that they require.

use super::payout;
use super::shop::Shop;
use saga_core::Engine;
use saga_core::journal::Discrepancy;
use saga_core::operator::{OperatorClient, Principal, Role};
use saga_core::store::Store;
use saga_core::store::audit::{Actor, ActorKind};
use saga_faults::{Act, wait_until};
use saga_programs::skip_without;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_is_validated_and_recorded_with_actor_and_reason() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    shop.sell("a", 500).await;
    saga.expect_output(0, "review list --review-reason answer_wanted", &["credit-team", "May the goods go out?"]);
    saga.expect_output(
        0,
        "review show a",
        &["asks        May the goods", "`saga run answer`", "--field Hold.days=..", "For how long."],
    );
    for (flags, code, fragment) in [
        ("--yes", 2, "the value is empty, but must be one of Ship, Hold"),
        ("--value Maybe --field Hold.days=1", 2, "the value must be one of Ship, Hold"),
        ("--field Hold.days=300", 2, "`Hold.days` must be a whole number from 0 to 255"),
        ("--field Hold.days=1 --field Hold.nose=x", 2, "the field `Hold.nose` is not part of this value"),
        ("--value Ship --field Hold.days=1", 2, "the field `Hold.days` is not part of this value"),
        ("--field Hold.days=1 --field Hold.days=2", 2, "given twice"),
        (r#"--json {"Hold":{}} --yes"#, 3, "days` is missing"),
        (r#"--json {"Hold":{}} --dry-run"#, 3, "days` is missing"),
        ("--value Ship", 2, "add `--yes`"),
        ("--value ship --dry-run", 0, "with \"Ship\""),
    ] {
        saga.expect_output(code, &format!("run answer a --reason x {flags}"), &[fragment]);
    }
    saga.expect_output(3, "run answer a --value Ship --yes", &["say why"]);
    assert_eq!(shop.open_reviews().await, 1, "nothing was sent");

    let answer = "run answer a --field Hold.days=3 --field Hold.note=a=b --reason unpaid --yes";
    saga.expect_exit(0, answer);
    assert_eq!(shop.result("a").await, r#""Ida: Hold { days: 3, note: Some(\"a=b\") }""#);
    saga.expect_output(0, "run journal a", &["anna answers: unpaid"]);
    saga.expect_output(3, "--as bert run answer a --value Ship --reason x", &["decided already", "by anna"]);
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_prompts_for_each_field_and_repeats_after_mistakes() {
    skip_without!(Script);
    use std::io::Write;
    use std::process::{Command, Stdio};

    let shop = Shop::open().await;
    let run_in_terminal = |line: &str, keys: &str| {
        // `script` gives the command a terminal.
        let mut script = Command::new("script");
        script.args(["--quiet", "--return", "--command", &format!("\"$SAGA\" {line}"), "/dev/null"]);
        script.env("SAGA", env!("CARGO_BIN_EXE_saga")).env("SAGA_STORE", &shop.saga.store).env("SAGA_ACTOR", "anna");
        let mut script = script.env("SHELL", "/bin/sh").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keyboard = script.stdin.take().unwrap();
        // End the input, so that an unexpected prompt fails instead of hanging.
        keyboard.write_all(format!("{keys}\u{4}").as_bytes()).unwrap();
        let output = script.wait_with_output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    let (code, output) = run_in_terminal("run start sale --key a", "Ida\n12,50\n1250\nby phone\nyes\n");
    assert!(code == 0 && output.contains("This must be a whole number"), "{output}");
    wait_until!(shop.open_reviews().await == 1);

    for keys in ["2\n", "1\nfine\nno\n"] {
        let (code, output) = run_in_terminal("run answer a", keys);
        assert!(code == 3 && output.contains("so nothing was done"), "{output}");
    }
    let (code, output) = run_in_terminal("run answer a", "3\nhold\n\n7\n\nunpaid\nyes\n");
    for fragment in ["May the goods go out?", "2  Hold  Keep them.", "This must be one of Ship, Hold", "For how long."]
    {
        assert!(code == 0 && output.contains(fragment), "{fragment}: {output}");
    }
    assert_eq!(shop.result("a").await, "\"Ida: Hold { days: 7, note: None }\"");
    assert_eq!(shop.saga.column("audit list", "/deed/why"), ["by phone", "unpaid"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn run_start_and_run_send_validate_their_values() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    let start = "run start sale --field customer=Jo --field cents=70 --key a --tenant acme --reason x";
    saga.expect_output(3, "run start sail --reason x --yes", &["there are: complaint v1, sale v1"]);
    saga.expect_output(2, "run start sale --field customer=Jo --reason x --yes", &["`cents` is empty"]);
    saga.expect_output(0, &format!("{start} --dry-run"), &["sale v1 for the tenant `acme`"]);
    assert_eq!(saga.json_line("run list --all"), json!([]));
    let run = saga.json_line(&format!("{start} --yes"))["run"].as_str().unwrap().to_owned();
    for flag in ["--yes", "--dry-run"] {
        saga.expect_output(3, &format!("{start} {flag}"), &[&run]);
    }

    saga.expect_output(
        3,
        &format!("run send {run} --tenant globex --value Ship --reason x --yes"),
        &["does not belong"],
    );
    saga.expect_output(
        3,
        "run send acme/a Verdikt --value Ship --reason x --yes",
        &["no signal of that name", "Verdict"],
    );
    saga.expect_output(3, "run send acme/a Verdict --json 7 --reason x --yes", &["the signal"]);
    saga.expect_exit(0, "run send acme/a --value Ship --reason x --dry-run");
    assert_eq!(saga.json_line("run send a --tenant acme --value Ship --reason paid --yes")["answer"], "done");
    wait_until!(saga.json_line("run show acme/a --payloads")["result"] == "\"Jo: Ship\"");
    assert_eq!(
        (shop.open_reviews().await, saga.json_line("run show acme/a")["status"]["unconsumed_signals"].as_u64()),
        (0, Some(0))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_two_person_answer_is_listed_for_the_approver() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    saga.expect_exit(0, "run start complaint --key c --reason x --yes");
    wait_until!(shop.open_reviews().await == 1);
    saga.expect_output(3, "run send c --field cents=900 --reason x --yes", &["needs two people"]);
    assert_eq!(saga.json_line("run answer c --field cents=900 --reason sorry --yes")["answer"], "proposed");
    assert_eq!(saga.json_line("review list --to-approve"), json!([]));
    saga.expect_output(0, "--as carl review list --to-approve", &["Goodwill: answer", "sorry", "saga review approve "]);
    saga.expect_output(3, "review approve c --yes", &["a second person"]);
    saga.expect_output(3, "--as \u{ff21}NNA review approve c --dry-run", &["you proposed it"]);
    assert_eq!(saga.json_line("--as ANNA review list --to-approve"), json!([]));
    saga.expect_output(2, "--as carl review approve c", &[r#"answer with {"cents":900}"#]);
    saga.expect_exit(0, "--as carl review approve c --yes");
    assert_eq!(shop.result("c").await, "900");
    assert_eq!(saga.json_line("--as carl review list --to-approve"), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_run_consumes_its_signal_only_after_resuming() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    shop.sell("a", 500).await;
    saga.expect_exit(0, "run pause a --reason fraud --dry-run");
    saga.expect_output(3, "run resume a --dry-run", &["not paused"]);
    saga.expect_exit(0, "run pause a --reason fraud");
    saga.expect_output(3, "run pause a --reason fraud", &["paused already"]);
    saga.expect_exit(0, "run send a --value Ship --reason x --yes");
    wait_until!(saga.expect_exit(0, "run list").contains("fraud"));
    wait_until!(shop.store.find("", "a").await.unwrap().is_some_and(|run| run.due.is_none() && run.worker.is_none()));
    saga.expect_exit(0, "run resume a");
    assert_eq!(shop.result("a").await, "\"Ida: Ship\"");
    let kinds = saga.column("run journal a", "/kind");
    let position = |kind: &str| kinds.iter().position(|known| known == kind).unwrap_or_else(|| panic!("{kinds:?}"));
    assert!(position("paused") < position("resumed") && position("resumed") < position("ended"), "{kinds:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewind_shows_its_undos_and_large_amounts_need_approval() {
    let shop = Shop::open().await;
    let (saga, bank) = (&shop.saga, &shop.bank);
    shop.sell("small", 10_000).await;
    shop.sell("large", 10_001).await;
    saga.expect_output(3, "run rewind small --to ship --reason x --yes", &["no step `ship`", "0 charge"]);
    saga.expect_output(
        2,
        "run rewind small --to charge --reason x",
        &["0 charge, 100.00 EUR, is undone", "under new keys", "--yes"],
    );
    assert_eq!(saga.json_line("run rewind small --to 0 --reason x --dry-run")["two_people"], false);
    assert_eq!(saga.json_line("run rewind small --to charge --reason card --yes")["answer"], "done");
    wait_until!(bank.made("charge") == 3);
    assert_eq!(bank.count("pay_back"), 1);
    saga.expect_output(0, "run journal small", &["anna went back to "]);

    let back = "run rewind large --to charge --reason card";
    saga.expect_output(0, &format!("{back} --yes"), &["proposed"]);
    saga.expect_output(3, &format!("--as eve --role viewer {back} --withdraw"), &["as viewer"]);
    saga.expect_exit(0, &format!("--as carl {back} --withdraw"));
    saga.expect_output(3, &format!("{back} --withdraw"), &["nobody has proposed"]);
    assert_eq!(saga.json_line("--as carl review list --to-approve"), json!([]));
    saga.expect_output(3, &format!("--as carl {back} --approve --yes"), &["nobody has proposed"]);
    saga.expect_output(0, &format!("{back} --propose --yes"), &["proposed"]);
    saga.expect_output(3, &format!("--as carl {back} --propose --yes"), &["anna has already proposed"]);
    saga.expect_output(3, &format!("{back} --yes"), &["you proposed it"]);
    saga.expect_output(3, &format!("{back} --dry-run"), &["you proposed it"]);
    saga.expect_output(3, &format!("--as bert --role operator {back} --yes"), &["takes the role approver"]);
    assert_eq!(saga.column("--as carl review list --to-approve", "/kind"), ["way_back"]);
    assert_eq!(saga.json_line("--as carl review list --to-approve --saga complaint"), json!([]));
    saga.expect_output(2, &format!("--as carl {back}"), &["anna proposed this"]);
    assert_eq!(bank.count("pay_back"), 1);
    saga.expect_output(0, &format!("--as carl {back} --yes"), &["warning: this approves a proposal: anna"]);
    wait_until!(bank.made("charge") == 4);
    assert_eq!(bank.count("pay_back"), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_discrepancy_blocks_archiving_and_is_corrected_independently() {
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
    saga.expect_exit(0, "run answer ended --value Ship --reason x --yes");
    shop.result("ended").await;
    saga.expect_output(
        0,
        "review show ended",
        &["differs     not in the statement", "mark-corrected    The discrepancy is"],
    );
    let archived = saga.json_line(&format!("store archive --ended-for 0s --to {} --reason x --yes", shop.path("old")));
    assert_eq!(
        archived,
        json!({"archived": 0, "kept_for_blobs": 0, "kept_for_reviews": 1, "kept_for_codec": 0, "files": []})
    );

    saga.expect_output(
        0,
        "review resolve open --with corrected --reason booked --yes",
        &["carried out: mark corrected"],
    );
    assert_eq!(saga.column("review list --review-reason discrepancy", "/key"), ["ended"]);
    assert_eq!(saga.column("review list --review-reason answer_wanted", "/key"), ["open"]);
    saga.expect_output(
        3,
        "review resolve open --with corrected --reason booked --yes",
        &["applies only to a discrepancy"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn every_action_refuses_a_viewer_and_audits_the_attempt() {
    let shop = Shop::open().await;
    shop.sell("a", 500).await;
    let archive = format!("store archive --ended-for 0s --to {}", shop.path("old"));
    for (line, action) in [
        ("run answer a --value Ship", "answer"),
        ("run send a --value Ship", "send"),
        ("run start complaint", "start"),
        ("run pause a", "pause_run"),
        ("run resume a", "resume_run"),
        ("run rewind a --to charge", "go_back"),
        ("run journal --open", "export"),
        (&archive, "archive"),
    ] {
        for flags in ["", " --yes", " --dry-run"] {
            shop.saga.expect_output(
                3,
                &format!("--as vera --role viewer {line} --reason x{flags}"),
                &["takes the role"],
            );
        }
        let refusals = shop.saga.column(&format!("audit list --by vera --action {action}"), "/refused");
        assert!(
            refusals.len() == 2 && refusals.iter().all(|refusal| refusal.contains("takes the role")),
            "{line}: {refusals:?}"
        );
    }
    assert_eq!(shop.store.find("", "a").await.unwrap().unwrap().inbox_last, 0);
    assert!(shop.saga.column("run list --all", "/key") == ["a"] && !shop.folder.path().join("old").exists());
}

/// Takes the subcommands from `--help`, so that a new one is covered.
#[tokio::test(flavor = "multi_thread")]
async fn run_commands_that_take_a_reason_refuse_a_viewer() {
    let shop = Shop::open().await;
    shop.sell("a", 500).await;
    let help = shop.saga.expect_exit(0, "run --help");
    let listed = help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).filter(|name| !name.is_empty());
    let takes_only_a_run_and_a_reason = |name: &&str| {
        let help = shop.saga.expect_exit(0, &format!("run help {name}"));
        help.contains(&format!("run {name} [OPTIONS] <RUN>\n")) && help.contains("--reason")
    };
    let names: Vec<&str> = names.filter(takes_only_a_run_and_a_reason).collect();
    assert!(["cancel", "pause", "resume"].iter().all(|name| names.contains(name)), "{names:?}");
    for name in names {
        shop.saga.expect_exit(3, &format!("--as vera --role viewer run {name} a --reason x --yes"));
    }
    let records = shop.saga.column("audit list --by vera", "/refused");
    assert!(records.len() >= 3 && records.iter().all(|refusal| refusal.contains("takes the role")), "{records:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_cancel_prompt_mentions_later_effects() {
    let shop = Shop::open().await;
    shop.sell("a", 500).await;
    shop.saga.expect_output(
        2,
        "run cancel a --reason x",
        &["0 charge, 5.00 EUR, is undone", "in the meantime are undone too"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_escalation_needs_an_owner() {
    let shop = Shop::open().await;
    shop.sell("a", 500).await;
    for command in [&["review", "escalate", "a"][..], &["batch", "start", "escalate", "--run", "a"]] {
        for (owner, flag) in [("", "--yes"), (" ", "--yes"), ("\u{200b}", "--yes"), ("", "--dry-run")] {
            let (code, _, stderr) = shop.saga.run(&[command, &["--to", owner, "--reason", "x", flag]].concat());
            assert!(code == 3 && stderr.contains("an owner is required"), "{command:?} {owner:?}: {code} {stderr}");
        }
    }
    assert_eq!(shop.saga.column("review list", "/owner"), ["credit-team"]);
    assert_eq!(shop.saga.json_line("batch list"), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_exits_like_the_real_command() {
    let shop = Shop::open().await;
    shop.bank.script("transfer", &[Act::LoseReply]);
    let engine = Engine::builder(shop.store.clone(), shop.bank.clone()).saga::<payout>().start().await.unwrap();
    engine.start(payout(500)).key("a").await.unwrap();
    wait_until!(shop.open_reviews().await == 1);
    let message = "00000000-0000-7000-8000-000000000001";
    for (code, line) in [
        (3, format!("outbox retry {message}")),
        (3, format!("outbox skip {message} --reason x")),
        (3, "batch start cancel --saga unknown --reason x".to_owned()),
        (3, format!("run pause a --reason {}", "x".repeat(9_000))),
        (4, "batch start abandon --run a --reason x".to_owned()),
        // The previous batch has left a proposal, so the only run of this batch is refused.
        (3, "batch start abandon --run a --reason x".to_owned()),
    ] {
        for flag in ["--dry-run", "--yes"] {
            shop.saga.expect_exit(code, &format!("{line} {flag}"));
        }
    }
    let refusals = shop.saga.column("audit list --action pause_run", "/refused");
    assert!(refusals.len() == 1 && refusals[0].contains("the reason"), "{refusals:?}");
}
