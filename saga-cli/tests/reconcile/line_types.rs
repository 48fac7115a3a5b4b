//! Lines whose meaning depends on their type, their section or neighbouring lines.

use super::{Shop, findings};
use saga_faults::Act;

const AGREES: i32 = 0;
const AMBIGUOUS: i32 = 2;
const DIFFERS: i32 = 4;

/// Creates a store in which `{a}` is a payment of 30 EUR, and `{u}` an undone payment of 45 EUR.
async fn shop() -> Shop {
    let mut shop = Shop::new().await;
    shop.order("order-1", "north", 3_000, None).await;
    shop.order("u", "north", 4_500, Some(("reserve", Act::Refuse))).await;
    shop.keys.insert("a".to_owned(), shop.keys["order-1"].clone());
    shop
}

fn assert_exits(shop: &Shop, cases: impl IntoIterator<Item = (String, i32)>) {
    let mut wrong = Vec::new();
    for (text, expected) in cases {
        shop.statement(&text);
        let (code, printed, stderr) = shop.reconcile(&["--to", &shop.day(1)]);
        wrong
            .extend((code != expected).then(|| format!("{text}\nexit {code}, expected {expected}: {printed}{stderr}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Returns a statement with payment `{a}` plus `lines`. Lines have the form `key,amount,type`, separated by `;`.
fn statement_with_types(lines: &str) -> String {
    let lines: String = lines.split(';').map(|line| format!("\n{{0}},{line}")).collect();
    format!("date,key,amount EUR,type\n{{0}},{{a}},30.00,payment{lines}")
}

#[tokio::test(flavor = "multi_thread")]
async fn fees_neither_cause_nor_hide_a_difference() {
    let shop = shop().await;
    let cases = [
        ("{a},-15.00,Chargeback fee", AGREES),
        ("{a},0.40,Fee refund", AGREES),
        ("{a},30.00,Application fee", AMBIGUOUS),
        ("{a},-10.00,Membership fee refund", AMBIGUOUS),
        ("{a},-33.00,Rücklastschrift inkl. Gebühren", DIFFERS),
        ("{a},-33.00,Chargeback + fee", DIFFERS),
        ("{a},-30.00,Exchange refund", DIFFERS),
        ("{a},-30.00,Chargeback hold", DIFFERS),
        ("{a},-30.00,Dispute hold;{a},30.00,Release of dispute hold", AGREES),
        ("{a},-29.00,Payment hold;{a},29.00,Payment release", AGREES),
        ("Refund to Erna,-30.00,Withdrawal", DIFFERS),
        ("{u},45.00,Withdrawal", AMBIGUOUS),
        ("{u},45.00,Payment request", AMBIGUOUS),
        ("{u},45.00,Funds release;,-1.00,fee;{a},-5.00,Refund;{a},5.00,Refund failure", DIFFERS),
        ("{a},-10.00,Refund shipping cost", DIFFERS),
    ];
    assert_exits(&shop, cases.map(|(lines, code)| (statement_with_types(lines), code)));
    shop.statement(&statement_with_types("{a},30.00,Application fee"));
    assert_eq!(findings(&shop.json(&["--meaning", "Application fee=booked"]).1), ["twice order-1"]);
    assert_eq!(shop.json(&["--meaning", "Application fee=fee"]).1["passed_over_totals"]["fee"]["EUR"], 3_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_stages_of_a_payment_count_once() {
    let cases = [
        ("{a},30.00,Void", DIFFERS),
        ("{a},0.00,Void", DIFFERS),
        ("{a},-30.00,Void of authorized payment", DIFFERS),
        ("{u},45.00,Sale;{u},45.00,Void declined", DIFFERS),
        ("{u},45.00,Authorization;{u},45.00,Void;{u},45.00,Sale", DIFFERS),
        ("{a},-5.00,Void of Authorization", AGREES),
        ("{u},45.00,Sale;{u},45.00,Void", AGREES),
        ("{u},45.00,Authorization;{u}:undo,45.00,Void", AGREES),
        ("{u},45.00,Authorization;{u},-45.00,Void", AGREES),
        ("{u},90.00,Capture;{u},45.00,Settled;{u},-45.00,Refund", DIFFERS),
    ];
    let listed_twice = "date,key,amount EUR,amount refunded\n{0},{a},30,0\n{0},{u},45,45\n{0},{u},-45,";
    let more = [(listed_twice.to_owned(), AGREES), (format!("{listed_twice}\n{{0}},{{u}},-45,"), DIFFERS)];
    assert_exits(&shop().await, cases.map(|(lines, code)| (statement_with_types(lines), code)).into_iter().chain(more));
}

#[tokio::test(flavor = "multi_thread")]
async fn titles_and_ignored_columns_cannot_hide_a_failure() {
    let below = |title: &str| format!("date,key,amount EUR\n{{0}},{{u}},45\n{{0}},{{u}},-45\n{title}\n{{0}},{{a}},30");
    let beside = |name: &str, value: &str| format!("date,key,amount EUR,{name}\n{{0}},{{a}},30,{value}");
    let cases = [
        (below("Page 2"), AGREES),
        (below("Pending transactions"), DIFFERS),
        (below("Declined card payments, May (1)\nAcme Ltd\nPage 2"), DIFFERS),
        (below("Pending transactions\nPosted transactions, May 2021"), AGREES),
        (below("Payments & Refunds"), AGREES),
        (format!("Refunds: 1\nPending,0.00\n{}", below("")), AGREES),
        (below("Pending transactions are not included"), AGREES),
        (below("Refunds\ndate,key,amount EUR"), DIFFERS),
        (below("date,key,amount USD"), AMBIGUOUS),
        (beside("Error code,Failure reason,Error,Refund status", "0,-,No error,Not refunded"), AGREES),
        (beside("Salutation,Return URL,Captured", "Dr.,https://shop.example/return,1"), AGREES),
        ("date,key,amount EUR,original amount,original currency\n{0},{a},20,30,EUR".to_owned(), DIFFERS),
        (beside("Failure code", "insufficient_funds"), AMBIGUOUS),
        (beside("Refund status", "succeeded"), AMBIGUOUS),
        (beside("Response code", "05"), AMBIGUOUS),
        (beside("Status,Settlement status", "Approved,Not settled"), AMBIGUOUS),
        (beside("Status", "Paid\n{0},{u},45,"), AMBIGUOUS),
        ("date,text,amount EUR\n{0},PENDING {a},30".to_owned(), DIFFERS),
        (beside("TxSts", "RJCT"), DIFFERS),
    ];
    assert_exits(&shop().await, cases);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lines_of_providers_need_no_flag() {
    let wise =
        |lines: &str| format!("TransferWise ID,Date,Amount,Currency,Description,Payment Reference,Total fees\n{lines}");
    let adyen = |line: &str| {
        format!(
            "Psp Reference,Merchant Reference,Booking Date,Payment Currency,Record Type,Captured (PC),Original Amount\n\
             1,{{a}},{{0}},EUR,Settled,-30.00,30.00\n1,{{a}},{{0}},EUR,{line}"
        )
    };
    let stripe =
        "id,Created (UTC),Amount,Amount Refunded,Currency,Status,o (metadata)\nch_1,{0},30.00,0,eur,Paid,Ref:order-1";
    let cases = [
        (wise("T-1,{0},-30.50,EUR,Sent,{a},0.50\nBALANCE-2,{0},-9.00,EUR,Converted,,0.10"), AGREES),
        (wise("T-1,{0},-30.40,EUR,Sent,{a},0.50"), DIFFERS),
        (wise("T-1,{0},-30.00,EUR,Gesendet,{a},0.50\nT-1,{0},-0.50,EUR,Wise-Tarif: T-1,,0"), AGREES),
        (adyen("SettleCost,,30.00"), AGREES),
        (adyen("Refused,,30.00"), AGREES),
        (adyen("SentForRefund,-30.00,30.00"), DIFFERS),
        (adyen("Chargeback,,30.00"), DIFFERS),
        (stripe.to_owned(), AGREES),
    ];
    assert_exits(&shop().await, cases);
}

#[tokio::test(flavor = "multi_thread")]
async fn bank_formats_account_for_reversals_and_currency_conversion() {
    let camt = |amount: &str, more: &str| {
        format!(
            "<Document><BkToCstmrStmt><Stmt><Ntry>{amount}<CdtDbtInd>CRDT</CdtDbtInd><BookgDt><Dt>{{0}}</Dt></BookgDt>{more}\
             <AddtlNtryInf>{{a}}</AddtlNtryInf></Ntry></Stmt></BkToCstmrStmt></Document>"
        )
    };
    let (euros, dollars) = ("<Amt Ccy='EUR'>30</Amt>", "<Amt Ccy='USD'>35</Amt>");
    let shop = shop().await;
    let day = shop.day(0).replace('-', "");
    let mt940 =
        format!(":20:A\n:60F:C{0}USD0,\n:61:{0}C35,NTRFNONREF\n/OCMT/EUR30,/\n:86:{{a}}\n:62F:C{0}USD35,", &day[2..]);
    let ofx = format!(
        "OFXHEADER:100\n\n<OFX><CURDEF>EUR<STMTTRN><TRNTYPE>DEBIT<DTPOSTED>{day}<TRNAMT>30<MEMO>{{a}}</STMTTRN></OFX>"
    );
    let cases = [
        (camt(euros, ""), AGREES),
        (camt(euros, "<RvslInd>true</RvslInd>"), DIFFERS),
        (camt(dollars, ""), DIFFERS),
        (camt(dollars, &format!("<AmtDtls><InstdAmt>{euros}</InstdAmt></AmtDtls>")), AGREES),
        (mt940, AGREES),
        (ofx, AMBIGUOUS),
    ];
    assert_exits(&shop, cases);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_key_column_is_detected_from_truncated_keys_and_earlier_files() {
    let shop = shop().await;
    shop.statement(&format!("date,ref,note,amount EUR\n{{0}},{},x,30", &shop.keys["a"][..35]));
    std::fs::write(shop.folder.path().join("fees.csv"), format!("date,ref,note,amount EUR\n{},,Fee,-1", shop.day(1)))
        .unwrap();
    let (code, printed, stderr) = shop.reconcile(&["fees.csv"]);
    assert_eq!(code, AGREES, "{printed}{stderr}");
}
