//! camt entries that several files report, and batches whose details are in another file.

use super::{Act, Shop, findings};

/// Returns an entry of the orders' day. Each transaction has a text and an amount; without any, it is a batch total.
fn entry(reference: &str, total: i32, transactions: &[(&str, u32)]) -> String {
    let details = transactions.iter().map(|(text, amount)| {
        format!("<TxDtls><Amt Ccy='EUR'>{amount}</Amt><RmtInf><Ustrd>{text}</Ustrd></RmtInf></TxDtls>")
    });
    let details =
        if transactions.is_empty() { "<Btch><NbOfTxs>2</NbOfTxs></Btch>".into() } else { String::from_iter(details) };
    let (side, total) = (if total < 0 { "DBIT" } else { "CRDT" }, total.abs());
    format!(
        "<Ntry><Amt Ccy='EUR'>{total}</Amt><CdtDbtInd>{side}</CdtDbtInd><BookgDt><Dt>{{0}}</Dt></BookgDt>\
         <AcctSvcrRef>{reference}</AcctSvcrRef><NtryDtls>{details}</NtryDtls></Ntry>"
    )
}

fn camt(message: &str, part: &str, entries: &[&str]) -> String {
    let body = format!("<Acct><Id><IBAN>DE01</IBAN></Id></Acct>{}", entries.concat());
    format!("<Document><{message}><{part}>{body}</{part}></{message}></Document>")
}

fn statement(entries: &[&str]) -> String {
    camt("BkToCstmrStmt", "Stmt", entries)
}

fn notification(entries: &[&str]) -> String {
    camt("BkToCstmrDbtCdtNtfctn", "Ntfctn", entries)
}

async fn shop() -> Shop {
    let mut shop = Shop::new().await;
    for name in ["order-a", "order-b"] {
        shop.order(name, "north", 3_000, None).await;
    }
    shop
}

/// Returns the sorted findings, which must not depend on the order of the files.
fn compare(shop: &Shop, files: &[String]) -> Vec<String> {
    let [forward, backward] = [Vec::from_iter(files), Vec::from_iter(files.iter().rev())].map(|files| {
        let names = &["1.xml", "2.xml"][..files.len() - 1];
        for (name, text) in names.iter().zip(&files[1..]) {
            shop.statement(text);
            std::fs::rename(shop.folder.path().join("statement.csv"), shop.folder.path().join(name)).unwrap();
        }
        shop.statement(files[0]);
        let mut found = findings(&shop.json(&[names, &["--to", &shop.day(1)]].concat()).1);
        found.sort();
        found
    });
    assert_eq!(forward, backward, "{files:?}");
    forward
}

const BOTH: &[(&str, u32)] = &[("{order-a}", 30), ("{order-b}", 30)];

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_in_several_files_counts_once() {
    let shop = shop().await;
    let (total, batch, unreferenced) = (entry("B1", 60, &[]), entry("B1", 60, BOTH), entry("", 60, BOTH));
    let (a, b) = (entry("A", 30, &BOTH[..1]), entry("B", 30, &BOTH[1..]));
    let by_run_key = entry("B1", 60, &[("order-a", 30), ("order-b", 30)]);
    for files in [
        vec![statement(&[&total]), notification(&[&batch])],
        vec![statement(&[&batch]), notification(&[&batch])],
        vec![statement(&[&total]), notification(&[&by_run_key])],
        vec![statement(&[&total]), notification(&[&unreferenced])],
        vec![statement(&[&unreferenced]), notification(&[&unreferenced])],
        vec![camt("BkToCstmrAcctRpt", "Rpt", &[&total]), statement(&[&batch]), notification(&[&batch])],
        vec![statement(&[&a, &entry("B", 30, &[("transfer", 30)])]), notification(&[&b]), notification(&[&a])],
        vec![statement(&[&a]), statement(&[&a, &b])],
        // This bank reuses its references.
        vec![statement(&[&a]), statement(&[&entry("A", 30, &BOTH[1..])])],
    ] {
        assert_eq!(compare(&shop, &files), [""; 0], "{files:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_was_booked_twice_is_still_found() {
    let shop = shop().await;
    let (batch, unreferenced) = (entry("B1", 60, BOTH), entry("NOTPROVIDED", 60, BOTH));
    for files in [
        [statement(&[&batch]), notification(&[&entry("B2", 60, BOTH)])],
        [statement(&[&batch]), notification(&[&batch]).replace("DE01", "DE02")],
        [statement(&[&batch]), notification(&[&batch]).replace("{0}", "{1}")],
        [statement(&[&batch, &batch]), notification(&[&batch])],
        [notification(&[&unreferenced]), notification(&[&unreferenced])],
    ] {
        assert_eq!(compare(&shop, &files), ["twice order-a", "twice order-b"], "{files:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_line_that_may_be_in_a_batch_total_opens_no_review() {
    let mut shop = shop().await;
    shop.order("undone", "north", 500, Some(("reserve", Act::Refuse))).await;
    let listed = entry("A", 35, &[("{order-a}", 30), ("{undone}", 5)]);
    let (credits, debits) = (entry("B1", 60, &[]), entry("B1", -10, &[]));
    let refers_to_details = "<AddtlInfInd><MsgNmId>camt.054.001.08</MsgNmId></AddtlInfInd><NtryDtls>";
    let unexplained = ["of_no_run B1", "only_here order-b", "only_there undone"];
    let has_payment = ["maybe_in_batch order-b", "of_no_run B1", "only_there undone"];
    for (total, expected) in [
        (credits.clone(), has_payment),
        (credits.replace("</Btch>", "</Btch><TxDtls><Amt Ccy='EUR'>60</Amt></TxDtls>"), has_payment),
        (entry("B1", 60, &[("", 60)]).replace("<NtryDtls>", refers_to_details), has_payment),
        (debits.clone(), ["maybe_in_batch undone", "of_no_run B1", "only_here order-b"]),
        (entry("B1", -11, &[]), unexplained),
        (entry("B1", 29, &[]), unexplained),
        (credits.replace("{0}", "{-3}"), unexplained),
    ] {
        assert_eq!(compare(&shop, &[statement(&[&listed, &total])]), expected, "{total}");
    }
    shop.statement(&statement(&[&listed, &credits, &debits]));
    let (code, printed, _) =
        shop.reconcile(&["--other-lines", "ignore", "--open-reviews", "--reason", "daily", "--yes"]);
    assert!(code == 4 && printed.contains("pass the camt.054 of the batch `B1`"), "{code}: {printed}");
    assert_eq!(shop.open_reviews().await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_without_keys_may_omit_the_bank_references() {
    let shop = shop().await;
    let (plain, b) = (entry("", 30, &[("order-a", 30)]), entry("B", 30, &BOTH[1..]));
    let in_transaction = plain.replace("<TxDtls>", "<TxDtls><Refs><AcctSvcrRef>T1</AcctSvcrRef></Refs>");
    for referenced in [entry("A1", 30, &[("order-a", 30)]), in_transaction] {
        assert_eq!(compare(&shop, &[statement(&[&referenced, &b]), notification(&[&plain])]), [""; 0], "{referenced}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn any_finding_that_a_copy_could_cause_warns_against_moving_money() {
    let mut shop = shop().await;
    shop.order("undone", "north", 500, Some(("reserve", Act::Refuse))).await;
    let (paid, refunded) = (entry("", 5, &[("{undone}", 5)]), entry("", -5, &[("{undone}:undo", 5)]));
    let (a, b) = (entry("", 30, &BOTH[..1]), entry("", 30, &BOTH[1..]));
    let all = format!("{a}{b}{paid}{refunded}");
    for (again, finding) in [(&a, "twice order-a"), (&paid, "only_there undone"), (&refunded, "amount_differs undone")]
    {
        assert_eq!(compare(&shop, &[notification(&[&all]), notification(&[again])]), [finding]);
        assert!(shop.json(&["1.xml"]).1.to_string().contains("move no money"), "{finding}");
        shop.statement(&statement(&[&all, again]));
        assert!(!shop.json(&[]).1.to_string().contains("move no money"), "{finding}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_another_format_splits_counts_once() {
    let shop = shop().await;
    let (total, batch) = (entry("B1", 60, &[]), entry("B1", 60, BOTH));
    for [first, second] in [["A", "B"], ["B1", "B1"], ["", ""]] {
        let (a, b) = (entry(first, 30, &BOTH[..1]), entry(second, 30, &[("order-b", 30)]));
        for whole in [&batch, &total] {
            let files = [statement(&[whole]), notification(&[&a]), notification(&[&b])];
            assert_eq!(compare(&shop, &files), [""; 0], "{files:?}");
        }
    }
    let (a, b) = (entry("A", 30, &BOTH[..1]), entry("B", 30, &BOTH[1..]));
    for (booked, notified, expected) in [
        (batch.clone(), a.clone(), "twice order-a"),
        (batch.clone(), format!("{a}{b}{a}"), "twice order-a"),
        (format!("{total}{a}{b}"), format!("{a}{b}"), "of_no_run B1"),
        (total.repeat(2), format!("{a}{b}"), "of_no_run B1"),
        (total.replace(">2<", ">3<"), format!("{a}{b}"), "of_no_run B1"),
    ] {
        assert_eq!(compare(&shop, &[statement(&[&booked]), notification(&[&notified])]), [expected], "{booked}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_may_have_only_a_value_date_or_an_account_number() {
    let shop = shop().await;
    let batch = entry("B1", 60, BOTH).replace("<NtryDtls>", "<ValDt><Dt>{1}</Dt></ValDt><NtryDtls>");
    let fee = entry("F", -2, &[("", 2)])
        .replace("<NtryDtls>", "<BkTxCd><Domn><Fmly><SubFmlyCd>CHRG</SubFmlyCd></Fmly></Domn></BkTxCd><NtryDtls>");
    let [booked, notified] =
        [statement, notification].map(|file| file(&[&batch, &fee]).replace("DE01", "DE0100123456"));
    for notified in [
        notified.replacen("<BookgDt><Dt>{0}</Dt></BookgDt>", "", 1),
        notified.replace("<IBAN>DE0100123456</IBAN>", "<Othr><Id>123456</Id></Othr>"),
    ] {
        assert_eq!(compare(&shop, &[booked.clone(), notified]), [""; 0]);
        let (_, found) = shop.json(&["1.xml"]);
        assert!(found["passed_over_totals"]["fee"]["EUR"] == -200 && found["lines_passed_over"] == 4, "{found}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_about_different_payments_are_not_copies() {
    let shop = shop().await;
    let line = |text| entry("B1", 30, &[(text, 30)]);
    for [a, b] in [["order-a", "order-b"], ["{order-a}", "Thanks for order-b"]] {
        assert_eq!(compare(&shop, &[statement(&[&line(a)]), notification(&[&line(b)])]), [""; 0], "{a}");
    }
    let b = entry("B", 30, &BOTH[1..]);
    let numbered =
        |id| line("order-a").replace("<TxDtls>", &format!("<TxDtls><Refs><AcctSvcrRef>{id}</AcctSvcrRef></Refs>"));
    for (other, expected) in [
        (entry("B1", 30, &[]), "of_no_run B1"),
        (line("order-99"), "of_no_run order-99 B1"),
        (numbered("T2"), "twice order-a"),
    ] {
        assert_eq!(compare(&shop, &[statement(&[&numbered("T1"), &b]), notification(&[&other])]), [expected]);
    }
    let [first, second] = ["A1", "A2"].map(|reference| notification(&[&entry(reference, 30, &BOTH[..1])]));
    assert_eq!(compare(&shop, &[statement(&[&entry("", 30, &BOTH[..1]), &b]), first, second]), ["twice order-a"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_batch_is_named_but_prevents_no_review() {
    let shop = shop().await;
    let booked = statement(&[&entry("A", 30, &BOTH[..1]), &entry("B1", 9_000, &[])]);
    shop.statement(&booked);
    let (_, printed, _) = shop.reconcile(&["--to", &shop.day(1), "--open-reviews", "--reason", "daily", "--yes"]);
    assert!(printed.contains("pass the camt.054 of the batch `B1`"), "{printed}");
    assert_eq!(shop.open_reviews().await, 1);
    let details = notification(&[&entry("B1", 9_000, &[BOTH[1], ("rent", 8_970)])]);
    assert_eq!(compare(&shop, &[booked, details]), ["of_no_run rent"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reused_bank_reference_drops_no_line() {
    let mut shop = shop().await;
    let files = ["order-a", "order-b"].map(|name| notification(&[&entry("B1", 30, &[(name, 30)])]));
    assert_eq!(compare(&shop, &files), [""; 0]);
    for name in ["order-c", "order-d", "order-e"] {
        shop.order(name, "north", 2_000, None).await;
    }
    let two = entry("B1", 60, BOTH);
    let three = entry("B1", 60, &[("{order-c}", 20), ("{order-d}", 20), ("{order-e}", 20)]);
    for first in [notification(&[&two]), statement(&[&two])] {
        assert_eq!(compare(&shop, &[first, notification(&[&three])]), [""; 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_excuses_only_what_it_can_contain() {
    let mut shop = shop().await;
    shop.order("order-c", "north", 3_000, None).await;
    let (listed, enough, half) = (entry("A", 30, &BOTH[..1]), entry("B1", 60, &[]), entry("B2", 30, &[]));
    let late = enough.replace("{0}", &shop.day(30));
    for (totals, kind) in [
        (enough.clone(), "maybe_in_batch"),
        (half.repeat(2), "maybe_in_batch"),
        (enough.clone() + entry("B3", 9_000, &[]).as_str(), "maybe_in_batch"),
        (half.clone() + entry("B3", 9_000, &[]).as_str(), "only_here"),
        (entry("B1", 70, &[]).replace(">2<", ">3<"), "maybe_in_batch"),
        (entry("B1", 70, &[]), "only_here"),
        (entry("B1", 59, &[]), "only_here"),
        (enough.replace("EUR", "USD"), "only_here"),
        (format!("{half}{late}"), "only_here"),
        (late, "only_here"),
    ] {
        let mut found = compare(&shop, &[statement(&[&listed, &totals])]);
        found.retain(|finding| !finding.starts_with("of_no_run"));
        assert_eq!(found, [format!("{kind} order-b"), format!("{kind} order-c")], "{totals}");
    }
}
