//! Files that must not stop a job without a terminal: days without sales, footer records and edited profiles.

use super::{Shop, findings};

async fn shop() -> Shop {
    let mut shop = Shop::new().await;
    shop.order("order-a", "north", 3_000, None).await;
    shop
}

#[tokio::test(flavor = "multi_thread")]
async fn a_day_without_sales_is_compared_without_a_question() {
    let shop = shop().await;
    for text in [
        "Date,Reference,Amount,Currency\n",
        "Date,Order,Gross,Amount,Currency\nNo transactions\nTotal,,0.00,0.00,EUR\n",
        "CH,Invoice,Date,Amount,Currency\nSF,EUR,0,0\nSC,0\n",
        "Date,Reference,Amount,Currency\n99,0,0.00,EUR\n",
        "Kind,Date,Reference,Amount,Currency\nT,0,0,0.00\n",
        "Date,Reference,Amount,Currency\n{-3},Rent,-40.00,EUR\n{-2},Power,-5.00,EUR\n9,2,-4500\n",
        "Date,Payee,Reference,Amount,Currency\n{-2},Landlord,Office rent,-40.00,EUR\n",
        ":20:A\n:60F:C200115EUR100,\n:61:200115D40,NTRFNONREF\n:86:Office rent\n:62F:C200115EUR60,\n",
        ":20:A\n:60F:C200115EUR100,\n:62F:C200115EUR100,\n",
    ] {
        shop.statement(text);
        let until = |day| shop.json(&["--other-lines", "ignore", "--from", &shop.day(-2), "--to", &shop.day(day)]);
        assert_eq!(until(-2).0, 0, "{text}");
        assert_eq!(findings(&until(1).1), ["only_here order-a"], "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_question_remains_if_its_answer_can_matter() {
    let shop = shop().await;
    for (text, flag, answer) in [
        ("Date,Reference,Amount\n{0},order-a,-30 EUR\n", "--sign", "negative"),
        ("Date,Order,Description,Amount\n{0},order-a,Lamp,30 EUR\n", "--key-column", "Order"),
    ] {
        shop.statement(text);
        let (code, _, error) = shop.reconcile(&[]);
        assert!(code == 2 && error.contains(&format!("{flag} {answer}")), "{text}: {error}");
        assert_eq!(shop.reconcile(&[flag, answer]).0, 0, "{text}");
    }
    shop.statement("error,please log in\n");
    assert_eq!(shop.reconcile(&["--from", &shop.day(-2), "--to", &shop.day(-2)]).0, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn footer_records_are_listed_and_bookings_are_not_taken_for_them() {
    let shop = shop().await;
    let table = |rest| format!("Kind,Reference,Date,Amount,Currency\nSB,{{order-a}},{{0}},30,EUR\n{rest}\n");
    for footer in ["SF,EUR,CR,30,1", "T,1,{0},30", "99,1,,30,", "TRAILER,1,30,0,CR,30,1", "Record count,1,x,1"] {
        shop.statement(&table(footer));
        let (code, found) = shop.json(&[]);
        assert_eq!((code, found["passed_over"][0]["why"].as_str()), (0, Some("total")), "{footer}: {found}");
    }
    for (booking, expected) in [("T,{order-a},,30,EUR", 4), ("T,other,{0},30,EUR", 4), ("SB,other,CR,30,EUR", 2)] {
        shop.statement(&table(booking));
        assert_eq!(shop.reconcile(&[]).0, expected, "{booking}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_profile_may_have_numbers_and_be_in_utf16() {
    let shop = shop().await;
    shop.statement("Date,Order,Amount\n{0},order-a,30 EUR\n");
    let with_profile = |bytes: &[u8]| {
        std::fs::write(shop.folder.path().join("bank.json"), bytes).unwrap();
        shop.reconcile(&["--profile", "bank.json"])
    };
    let profile = "\u{feff}{\"key-column\": 2, \"booked-within\": 7}\r\n";
    assert_eq!(with_profile(profile.as_bytes()).0, 0);
    assert_eq!(with_profile(&Vec::from_iter(profile.encode_utf16().flat_map(u16::to_le_bytes))).0, 0);
    assert!(with_profile(br#"{"sign": null}"#).2.contains("`sign`: expected a string, a number"));
}
