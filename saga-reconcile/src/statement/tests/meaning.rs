//! Tests of columns that change the meaning of a line, and of provider exports. All files are synthetic.

use super::{SAMPLE, Settings, bookings, keyed, read};
use crate::booking::Fallback;
use crate::error::Error;
use crate::finding::PassedOverAs;
use crate::role::Role;
use crate::setting::Setting;

/// Builds a statement with the extra columns `names`, and a line of 10 EUR for each item of `values`.
fn with_columns(names: &str, values: &[&str]) -> String {
    let lines: String = values.iter().map(|values| format!("2026-03-01,{{a}},10,EUR,{values}\n")).collect();
    format!("date,key,amount,currency,{names}\n{lines}")
}

#[test]
fn statuses_types_and_directions_are_recognized_by_name() {
    let (paid, unbooked, refund) = ("a 10.00 EUR", "a 10.00 EUR unbooked", "a -10.00 EUR");
    let cases: [(&str, &[&str], &[&str]); 12] = [
        ("Status", &["Paid", "Failed", "Refunded"], &[paid, unbooked, "a 10.00 EUR refunded"]),
        ("State", &["COMPLETED", "DECLINED", "REVERTED", "PENDING"], &[paid, unbooked, unbooked, unbooked]),
        ("Buchungsstatus", &["Umsatz gebucht", "Umsatz vorgemerkt"], &[paid, unbooked]),
        ("event_status", &["capture_succeeded", "authorization_succeeded"], &[paid, unbooked]),
        ("Captured", &["true", "false"], &[paid, unbooked]),
        ("Amount Refunded", &["0.00", "4.00"], &[paid, "a 10.00 EUR refunded"]),
        ("Type", &["Authorised", "SentForSettle", "Settled", "Refunded"], &[unbooked, unbooked, paid, refund]),
        ("Type", &["charge", "refund_failure"], &[paid, "a 10.00 EUR returned"]),
        ("D/C", &["C", "D"], &[paid, refund]),
        ("Direction", &["IN", "OUT"], &[paid, refund]),
        ("Transaction Type", &["credit", "debit"], &[paid, refund]),
        ("State,Card funding,Fee,Net", &["CA,debit,0.30,9.70"], &[paid]),
    ];
    for (names, values, expected) in cases {
        assert_eq!(bookings(&with_columns(names, values), &[]), expected.join(", "), "{names}: {values:?}");
    }
}

#[test]
fn values_do_not_give_a_column_its_meaning() {
    let paid = "a 10.00 EUR";
    for (name, values, role, second_line) in [
        ("Kartentyp", ["CREDIT", "DEBIT"], "direction", "a -10.00 EUR"),
        ("Type de carte", ["Crédit", "Débit"], "direction", "a -10.00 EUR"),
        ("Product", ["IN", "OUT"], "direction", "a -10.00 EUR"),
        ("Versand", ["abgeschlossen", "offen"], "status", "a 10.00 EUR unbooked"),
    ] {
        let text = with_columns(name, &values);
        let Err(Error::Ambiguous(question)) = read(keyed(&text), &[]) else { panic!("{name} was guessed") };
        let answers = [format!("{name}={role}"), format!("{name}=ignore")];
        assert_eq!(Vec::from_iter(question.choices.into_iter().map(|(answer, _)| answer)), answers);
        assert_eq!(bookings(&text, &[(Setting::Column, &answers[0])]), format!("{paid}, {second_line}"));
        assert_eq!(bookings(&text, &[(Setting::Column, &answers[1])]), format!("{paid}, {paid}"));
    }
}

#[test]
fn an_unknown_column_needs_an_answer_only_if_it_would_change_a_line() {
    let text = |lines: &str| format!("date,key,amount EUR,x\n{}", lines.replace('#', "\n2026-03-01,"));
    assert_eq!(bookings(&text("#{a},10,CREDIT#{a}:undo,-10,DEBIT"), &[]), "a 10.00 EUR, a -10.00 EUR");
    assert_eq!(bookings(&text("#{a},10,paid"), &[]), "a 10.00 EUR");
    for (lines, answer) in [("#{a}:undo,10,CREDIT", "x=direction"), ("#{a},10,Umsatz#{a},10,Auszahlung", "x=type")] {
        let error = read(keyed(&text(lines)), &[]).unwrap_err();
        assert!(matches!(&error, Error::Ambiguous(question) if question.choices[0].0 == answer), "{lines}: {error}");
    }
}

#[test]
fn an_unused_column_is_checked_beyond_the_sample() {
    let values = [vec![""; SAMPLE + 9], vec!["declined"]].concat();
    let error = read(keyed(&with_columns("note", &values)), &[]).unwrap_err();
    assert!(matches!(&error, Error::Ambiguous(ambiguity) if ambiguity.choices[0].0 == "note=status"), "{error}");
    assert!(bookings(&with_columns("note", &values), &[(Setting::Column, "note=status")]).ends_with("unbooked"));
}

#[test]
fn a_positive_undo_in_a_signed_file_is_a_returned_refund() {
    let last = |lines: &str| bookings(&format!("date;key;amount EUR\n2026-03-01;{{a}};5\n{lines}"), &[]);
    assert!(last("2026-03-01;{b}:undo;9").ends_with("b -9.00 EUR"));
    assert!(last("2026-03-01;{b}:undo;+9").ends_with("b 9.00 EUR returned"));
    assert!(last("2026-03-01;{b}:undo;-9\n2026-03-02;{b}:undo;9").ends_with("b 9.00 EUR returned"));
}

#[test]
fn times_are_converted_to_the_zone_of_the_period() {
    for (names, values) in [
        ("Created (UTC)", "2026-03-26 05:22"),
        ("created_utc", "2026-03-26 05:22:00"),
        ("Date (Europe/Berlin)", "26.03.2026 06:22"),
        ("Date (GMT+1)", "26.03.2026 06:22"),
        ("Date", "2026/03/26 07:22:00 +0200"),
        ("Date", "2026-03-26T05:22:00.5Z"),
        ("Date", "3/26/2026 1:22 AM EDT"),
        ("Date;Time;TimeZone", "26/03/2026;06:22:00;CET"),
        ("Date", "1774502520"),
    ] {
        let text = keyed(&format!("{names};key\n{values};{{a}}"));
        let statement = read(text, &[(Setting::TimeZone, "America/Los_Angeles")]).unwrap();
        assert_eq!(statement.layout().from, "2026-03-25", "{names}: {values}");
    }
}

#[test]
fn each_currency_has_its_own_minor_unit() {
    let usd: Settings<'_> = &[(Setting::Currency, "USD")];
    for (name, amount, expected) in [
        ("Amount (KWD)", "1234.567", "1234.567 KWD"),
        ("amount_thb", "7.5", "7.50 THB"),
        ("Amount", "R$ 1.234,50", "1234.50 BRL"),
        ("Amount", "₩1500", "1500 KRW"),
        ("Amount", "$3", "3.00 USD"),
    ] {
        assert_eq!(bookings(&format!("date;key;{name}\n2026-03-01;{{a}};{amount}"), usd), format!("a {expected}"));
    }
    let error = read(keyed("date;key;amount\n2026-03-01;{a};$3"), &[(Setting::Currency, "EUR")]).unwrap_err();
    assert!(error.to_string().contains("`$` is not a symbol of EUR"), "{error}");
}

#[test]
fn the_exports_of_four_providers_need_no_setting() {
    for (profile, text, expected) in [
        (
            "Stripe payments",
            "id,Created date (UTC),Amount,Amount Refunded,Currency,Captured,Status,Fee,Disputed Amount,Dispute Status,k (metadata)\n\
             ch_1,2026-03-01 10:00,8.00,0.00,eur,true,Paid,0.40,,,{a}\nch_2,2026-03-01 10:00,9.00,0.00,eur,true,Paid,0.40,9.00,lost,{b}",
            "a 8.00 EUR, b 9.00 EUR refunded",
        ),
        (
            "Stripe balance report",
            "balance_transaction_id,created_utc,available_on_utc,currency,gross,fee,net,reporting_category,description\n\
             t1,2026-03-01 10:00:00,2026-03-04 00:00:00,usd,8.00,0.50,7.50,charge,{a}\n\
             t2,2026-03-01 11:00:00,2026-03-04 00:00:00,usd,-7.50,0.00,-7.50,payout,",
            "a 8.00 USD",
        ),
        (
            "PayPal settlement or transaction report",
            "RH,2026/03/02 02:00:00 -0800,A\nCH,Transaction ID,Invoice ID,Transaction Event Code,Transaction Initiation Date,\
             Transaction Debit or Credit,Gross Transaction Amount,Gross Transaction Currency,Fee Debit or Credit,Transactional Status\n\
             SB,1,{a},T0006,2026/03/01 01:00:00 -0800,CR,15000,JPY,DR,S\nSB,2,{a},T0200,2026/03/01 01:00:00 -0800,DR,15000,JPY,,S\n\
             SB,3,{b},T0006,2026/03/01 01:00:00 -0800,CR,250,USD,DR,D\nSF,JPY,15000,0,0,0,CR,0,CR,0,CR,0",
            "a 150 JPY, b 2.50 USD unbooked",
        ),
        (
            "PayPal activity",
            "Date,Time,TimeZone,Type,Status,Currency,Gross,Fee,Net,Transaction ID,Invoice Number,Balance Impact\n\
             03/14/2026,01:00:00,PDT,General Authorization,Completed,USD,8.00,0.00,8.00,X1,{a},Memo\n\
             03/14/2026,01:05:00,PDT,Express Checkout Payment,Completed,USD,8.00,-0.50,7.50,X2,{a},Credit\n\
             03/14/2026,02:00:00,PDT,General Withdrawal,Completed,USD,-7.50,0.00,-7.50,X3,,Debit",
            "a 8.00 USD unbooked, a 8.00 USD",
        ),
        (
            "Adyen settlement details",
            "Psp Reference,Merchant Reference,Creation Date,TimeZone,Type,Gross Currency,Gross Debit (GC),Gross Credit (GC),\
             Net Currency,Net Debit (NC),Net Credit (NC)\n1,{a},2026-03-01 10:00:00,CET,Settled,GBP,,8.00,EUR,,9.10\n\
             1,{a},2026-03-01 11:00:00,CET,Chargeback,GBP,8.00,,EUR,16.60,\n,,2026-03-01 12:00:00,CET,Fee,,,,EUR,0.30,",
            "a 8.00 GBP, a -8.00 GBP",
        ),
        (
            "Wise transfers",
            "ID,Status,Direction,Created on,Source amount (after fees),Source currency,Target amount (after fees),Target currency,Reference\n\
             T1,COMPLETED,OUT,2026-03-01 10:00:00,8.00,EUR,300.0,THB,{a}\nT2,CANCELLED,OUT,2026-03-01 10:00:00,9.00,EUR,9.00,EUR,{b}",
            "a 300.00 THB, b 9.00 EUR unbooked",
        ),
        (
            "Wise statement",
            "TransferWise ID,Date,Amount,Currency,Payment Reference\nT1,02-03-2026,-8.00,EUR,{a}",
            "a 8.00 EUR",
        ),
    ] {
        assert_eq!(bookings(text, &[]), expected, "{profile}");
        assert_eq!(read(keyed(text), &[]).unwrap().layout().profile.as_deref(), Some(profile));
    }
    let error = read(keyed("date,key\n2026-03-01,{a}"), &[(Setting::Provider, "adyen")]).unwrap_err();
    assert!(error.to_string().contains("Adyen settlement details"), "{error}");
}

#[test]
fn a_debit_is_a_fee_only_if_its_text_is_about_nothing_else() {
    let fallback = |text: &str| {
        let statement = read(keyed(&format!("date;text;amount EUR\n2026-03-01;{{a}};9\n2026-03-01;{text};-4")), &[]);
        statement.unwrap().spill.bookings_after(0).unwrap().remove(1).1.fallback
    };
    for text in ["Monthly account fee", "Kosten betaalrekening inclusief 1 betaalpas"] {
        assert!(matches!(fallback(text), Fallback::PassOver(PassedOverAs::Fee, _)), "{text}");
    }
    for text in [
        "Chargeback fee and order 17",
        "Rücklastschrift, Entgelt",
        "Order 17 was sent back without a fee",
        "17 incl. fee",
        "Shipping costs back",
        "Auszahlung an Kunde",
    ] {
        assert_eq!(fallback(text), Fallback::Report, "{text}");
    }
    let text = keyed("date;text;payee;amount EUR\n2026-03-01;{a};Ann;9\n2026-03-01;order 17;Fee Schneider;-4");
    assert_eq!(read(text, &[]).unwrap().spill.bookings_after(0).unwrap()[1].1.fallback, Fallback::Report);
}

#[test]
fn fees_and_payouts_are_totalled_and_every_column_is_listed() {
    let text = "date,key,amount,currency,type,shop\n2026-03-01,{a},10,EUR,charge,x\n2026-03-01,,-0.25,EUR,fee,x\n\
                2026-03-01,,-0.50,EUR,fee,x\n2026-03-02,,-9.25,EUR,payout,x\n2026-03-02,{a},0,EUR,charge,x";
    let statement = read(keyed(text), &[]).unwrap();
    let total = |reason| statement.spill.passed_over_totals[&reason]["EUR"];
    assert_eq!((statement.contents.bookings, total(PassedOverAs::Fee), total(PassedOverAs::Payout)), (1, -75, -925));
    let roles: Vec<_> = statement.layout().columns.iter().map(|column| column.role).collect();
    let used = [Role::Date, Role::Key, Role::Amount, Role::Currency, Role::Type].map(Some);
    assert_eq!(roles, [&used[..], &[None]].concat());
}
