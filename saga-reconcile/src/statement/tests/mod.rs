//! Tests with whole files as banks and spreadsheets export them. Each is parsed, reported as ambiguous, or rejected.

mod meaning;

use super::table::SAMPLE;
use super::*;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

const A: &str = "0199aaaa-0000-7000-8000-00000000000a:0:charge";
const B: &str = "0199aaaa-0000-7000-8000-00000000000b:0:charge";

type Settings<'a> = &'a [(Setting, &'a str)];

fn keyed(text: &str) -> String {
    text.replace("{a}", A).replace("{b}", B)
}

fn read(bytes: impl AsRef<[u8]>, settings: Settings<'_>) -> Result<Statement, Error> {
    let (mut options, file) = (Options::new("charge"), tempfile::NamedTempFile::new().unwrap());
    settings.iter().for_each(|(setting, value)| options.set(*setting, value).unwrap());
    std::fs::write(&file, bytes).unwrap();
    Statement::read(file.path(), &options, |_| ())
}

/// Formats the period and the bookings.
fn summary(statement: &Statement) -> String {
    let bookings = statement.spill.bookings_after(0).unwrap().into_iter().map(|(_, booking)| {
        let (sign, note) = match statement.movement(&booking, booking.has_undo_key()).unwrap() {
            Movement::Refund if !booking.is_negative() => (-1, ""),
            Movement::Return => (1, " returned"),
            Movement::PaymentAttempt => (1, " unbooked"),
            _ if booking.later_status.is_some() || booking.refunded.is_some() => (1, " refunded"),
            _ => (1, ""),
        };
        let amount = booking.amount.as_ref().map(|amount| amount.times(sign).to_string()).unwrap_or_default();
        format!(", {} {amount}{note}", booking.text().replace(A, "a").replace(B, "b"))
    });
    format!("{} {}{}", statement.layout().from, statement.layout().to, bookings.collect::<String>())
}

/// Parses a statement, and formats its bookings without the period.
fn bookings(text: &str, settings: Settings<'_>) -> String {
    let statement = read(keyed(text), settings).unwrap_or_else(|error| panic!("{text}: {error}"));
    summary(&statement).split_once(", ").map(|(_, bookings)| bookings.to_owned()).unwrap_or_default()
}

/// If the period came only from the lines, a missing booking on the first or last day would just shorten the period,
/// and go unnoticed.
#[test]
fn the_period_includes_the_days_that_a_bank_file_declares() {
    let ofx = |start: &str, end: &str| {
        format!(
            "OFXHEADER:100\n\n<OFX><STMTRS><CURDEF>EUR<BANKTRANLIST><DTSTART>{start}<DTEND>{end}\n\
             <STMTTRN><DTPOSTED>20260314<TRNAMT>5<MEMO>{A}</STMTTRN></BANKTRANLIST></STMTRS></OFX>"
        )
    };
    let camt = |declared: &str| {
        format!(
            "<Document><BkToCstmrStmt><Stmt>{declared}<Ntry><Amt Ccy='EUR'>5</Amt><CdtDbtInd>CRDT</CdtDbtInd>\
             <BookgDt><Dt>2026-03-14</Dt></BookgDt><AddtlNtryInf>{A}</AddtlNtryInf></Ntry></Stmt></BkToCstmrStmt></Document>"
        )
    };
    let range = |from, to| camt(&format!("<FrToDt><FrDtTm>{from}</FrDtTm><ToDtTm>{to}</ToDtTm></FrToDt>"));
    let balance = |kind| camt(&format!("<Bal><Tp><Cd>{kind}</Cd></Tp><Dt><Dt>2026-03-31</Dt></Dt></Bal>"));
    for (text, first, last) in [
        (ofx("20260301", "20260401"), 1, 31),
        (ofx("20260301000000.000[-5:EST]", "20260331235959[-5:EST]"), 1, 31),
        (ofx("20260301120000", "20260331120000"), 2, 30),
        (ofx("", "soon"), 14, 14),
        (range("2026-03-01T00:00:00-05:00", "2026-03-31T23:59:59.999-05:00"), 1, 31),
        (range("2026-03-14T08:00:00Z", "2026-03-14T12:00:00Z"), 14, 14),
        (balance("CLBD"), 14, 31),
        (balance("FWAV"), 14, 14),
        (format!(":20:A\n:60F:C260228EUR0,\n:61:260314C5,NTRFNONREF\n:86:{A}\n:62F:C260331EUR5,"), 14, 31),
    ] {
        let statement = read(&text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(summary(&statement), format!("2026-03-{first:02} 2026-03-{last}, a 5.00 EUR"), "{text}");
    }
}

const EXPECTED: &str = "2026-03-01 2026-03-14, a 1250.50 EUR, b 12.00 EUR, b -12.00 EUR";

#[test]
fn every_form_of_one_statement_gives_the_same_bookings() {
    for text in [
        "date,key,amount,currency\n2026-03-01,{a},1250.50,EUR\n2026-03-02,{b},12,EUR\n2026-03-14,{b}:undo,12,eur",
        "sep=;\rKonto;4711\rSaldo;28.02.2026;9,00\r\rBuchungstag;Valuta;Text;Betrag (\u{20ac})\r01.03.2026;02.03.2026;Nr. {a};1.250,50\r\
         ;;;\r02.03.2026;03.03.2026;\"{b}; danke\";12,00\r14.03.2026;15.03.2026;{b};12,00-\r14.03.2026;;Endsaldo;1.259,50\r",
        "1 Mar 2026\t{a}\t\u{20ac}1,250.50\tx\n2 Mar 2026\t{b}\t\u{20ac}12\tx\n14 Mar 2026\t{b}\t(\u{20ac}12.00)\tx\n",
        "Date|Memo|Amount EUR\n3/1/2026|{a}|1,250.50\nDate|Memo|Amount EUR\n3/2/2026|{b}|12\n3/14/2026|{b}|-12\n||1,250.50\nPage 1 of 1\n",
        "Datum;Zweck;Umsatz;Soll/Haben;W\u{e4}hrung\n01.03.2026;{a};1250,5;H;EUR\n02.03.2026;{b};12;H;EUR\n14.03.2026;{b};12;S;EUR\n",
        "created,key,amount_cents,currency\n1772323200,{a},125050,eur\n1772409600,{b},1200,eur\n1773480000,{b},-1200,eur\n",
    ] {
        let settings: Settings<'_> = if text.starts_with('1') { &[(Setting::AmountColumn, "3")] } else { &[] };
        let statement = read(keyed(text), settings).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(summary(&statement), EXPECTED, "{text}");
        let filled = text.split(['\r', '\n']).filter(|line| !line.trim_matches(';').is_empty()).count() as u64;
        let header = u64::from(statement.layout().header_line.is_some());
        assert_eq!(
            statement.contents.bookings + statement.spill.passed_over + header,
            filled,
            "every line is accounted for: {text}"
        );
    }
}

#[test]
fn every_encoding_gives_the_same_bookings() {
    let text = keyed(
        "Datum;Schl\u{fc}ssel;Betrag\r\n01.03.2026;{a};1250,50 \u{20ac}\r\n02.03.2026;{b};12 \u{20ac}\r\n14.03.2026;{b};-12 \u{20ac}\r\n",
    );
    let with_bom = format!("\u{feff}{text}");
    let wide = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    for (bytes, encoding) in [
        (text.clone().into_bytes(), "UTF-8"),
        (with_bom.clone().into_bytes(), "UTF-8"),
        (wide(&text, u16::to_le_bytes), "UTF-16LE"),
        (wide(&with_bom, u16::to_le_bytes), "UTF-16LE"),
        (wide(&text, u16::to_be_bytes), "UTF-16BE"),
        (wide(&with_bom, u16::to_be_bytes), "UTF-16BE"),
        (encoding_rs::WINDOWS_1252.encode(&text).0.into_owned(), "windows-1252"),
    ] {
        let statement = read(bytes, &[]).unwrap();
        assert_eq!((summary(&statement).as_str(), statement.layout().encoding.as_deref()), (EXPECTED, Some(encoding)));
        assert_eq!(statement.layout().key_column, "Schl\u{fc}ssel");
    }
}

#[test]
fn each_ambiguity_names_the_setting_that_resolves_it() {
    let day = "2026-03-01 2026-03-01";
    for (text, setting, answer, bookings) in [
        ("date;key;amount\n2026-03-01;{a};1.250 EUR", Setting::Decimal, "comma", "a 1250.00 EUR"),
        ("date;key;amount\n03/01/2026;{a};1 EUR", Setting::DateOrder, "mdy", "a 1.00 EUR"),
        ("date;key;amount\n2026-03-01;{a};$1", Setting::Currency, "usd", "a 1.00 USD"),
        ("date;key;amount\n2026-03-01;{a};-1 EUR", Setting::Sign, "negative", "a 1.00 EUR"),
        ("date;key;parent;amount\n2026-03-01;{a};{b};1 EUR", Setting::KeyColumn, "PARENT", "b 1.00 EUR"),
        ("date;ours;amount\n2026-03-01;old-7;1 EUR", Setting::KeyColumn, "2", "old-7 1.00 EUR"),
        ("date;key;net;fee\n2026-03-01;{a};1 EUR;2 EUR", Setting::AmountColumn, "net", "a 1.00 EUR"),
        ("made;paid;key;amount\n2026-02-27;2026-03-01;{a};1 EUR", Setting::DateColumn, "paid", "a 1.00 EUR"),
        ("date;key;amount;one;two\n2026-03-01;{a};1;EUR;JPY", Setting::CurrencyColumn, "two", "a 1 JPY"),
        ("date;key;amount;status\n2026-03-01;{a};1 EUR;Issued", Setting::Meaning, "issued=booked", "a 1.00 EUR"),
        (
            "date;key;amount;status\n2026-03-01;{a};1 EUR;barely paid",
            Setting::Meaning,
            "Barely Paid=failed",
            "a 1.00 EUR unbooked",
        ),
        (
            "date;key;amount;status\n2026-03-01;{a};1 EUR;refund_failed",
            Setting::Meaning,
            "refund_failed=booked",
            "a 1.00 EUR",
        ),
        ("date;key;amount;kind\n2026-03-01;{a};1 EUR;Erstattung", Setting::Column, "kind=type", "a -1.00 EUR"),
        ("date;key;amount;x\n2026-03-01;{a};1 EUR;D", Setting::Column, "x=ignore", "a 1.00 EUR"),
        ("date;key;amount;x\n2026-03-01;{a};1 EUR;0.40 EUR", Setting::Column, "x=refund", "a 1.00 EUR refunded"),
        ("date;key;amount;x\n2026-03-01;{a}:undo;0 EUR;0.40 EUR", Setting::Column, "x=refund", "a -0.40 EUR"),
        ("date;key;amount;currency;x\n2026-03-01;{a};1;EUR;THB", Setting::Column, "x=ignore", "a 1.00 EUR"),
        ("date;key;amount;voided at\n2026-03-01;{a};1 EUR;10:00", Setting::Column, "4=ignore", "a 1.00 EUR"),
        ("date;key;amount;d/c\n2026-03-01;{a};-1 EUR;C", Setting::DirectionColumn, "d/c", "a 1.00 EUR"),
        ("date;key;amount\n2026-02-28 23:00 CST;{a};1 EUR", Setting::DateZone, "America/Chicago", "a 1.00 EUR"),
    ] {
        let result = read(keyed(text), &[]).map(|statement| summary(&statement));
        assert!(
            matches!(&result, Err(Error::Ambiguous(ambiguity)) if ambiguity.setting == setting),
            "{text}: {result:?}"
        );
        assert_eq!(summary(&read(keyed(text), &[(setting, answer)]).unwrap()), format!("{day}, {bookings}"), "{text}");
    }
    assert!(matches!(read(A, &[]), Err(Error::Ambiguous(ambiguity)) if ambiguity.setting == Setting::From));
    let keys_only = read(A, &[(Setting::From, "2026-03-01"), (Setting::To, "2026-03-01")]).unwrap();
    assert_eq!(summary(&keys_only), format!("{day}, a "));
}

#[test]
fn the_last_line_of_a_long_file_disambiguates_the_first() {
    let text = format!("date;key;amount\n{}13/03/2026;{{b}};0,50 EUR", "01/03/2026;{a};1.250 EUR\n".repeat(2 * SAMPLE));
    let statement = read(keyed(&text), &[]).unwrap();
    assert!(summary(&statement).starts_with("2026-03-01 2026-03-13, a 1250.00 EUR"));
}

#[test]
fn an_invalid_booking_fails_with_its_line_number() {
    for (line, expected) in [
        ("2026-03-01,{b},n/a,EUR,x", "`n/a` in column `amount` is not an amount"),
        ("2026-03-01,{b},,EUR,x", "has no amount"),
        ("2026-03-01,fee,#REF!,EUR,x", "is not an amount"),
        ("2026-03-01,{b},0.125,EUR,x", "too many decimals; `EUR` is read with 2"),
        ("2026-02-30,{b},1,EUR,x", "is not a date"),
        ("2026-03-01,{b},12,50,EUR,x", "the line has 6 cells"),
        ("2026-03-01,{b},12,50,EUR", "`50` is not a currency"),
        ("2026-03-01,{b},12 USD,EUR,x", "two currencies"),
        ("2026-03-01,{a} {b},1,EUR,x", "several effect keys"),
        ("2026-03-01,{b},1,EUR,\"x\r\n2026-03-01,{a},1,EUR,x", "is never closed"),
        ("2026-03-01,{b},1,EUR,\"x\r\n2026-03-01,{a},1,EUR,x\"", "encloses the next lines"),
        (&format!("2026-03-01,{{b}},1,EUR,\"{}", "x".repeat(2 << 20)), "longer than 1 MiB"),
    ] {
        let text =
            format!("date,key,amount,currency,name\r\n\r\n2026-03-01,{{a}},1,EUR,\"two\r\nlines\"\r\n{line}\r\n");
        let settings = [(Setting::KeyColumn, "key"), (Setting::DateColumn, "date")];
        let error = read(keyed(&text), &settings).unwrap_err().to_string();
        assert!(error.starts_with("line 5: ") && error.contains(expected), "{expected}: {error}");
    }
    for (bytes, expected) in
        [(&b"\n \n"[..], "empty"), (b"%PDF-1.7", "a PDF"), (b"PK\x03\x04cut", "as an xlsx workbook")]
    {
        assert!(read(bytes, &[]).unwrap_err().to_string().contains(expected), "{expected}");
    }
}

#[test]
fn the_period_begins_at_midnight_of_its_time_zone() {
    let statement = read(keyed("date,key\n2026-03-29,{a}"), &[(Setting::TimeZone, "Europe/Berlin")]).unwrap();
    let period = [statement.scope.period.start, statement.scope.period.end].map(|instant| instant.to_string());
    assert_eq!(period, ["2026-03-28T23:00:00.000000Z", "2026-03-29T22:00:00.000000Z"]);
}

#[test]
fn workbooks_with_typed_cells_and_several_sheets_are_read() {
    let mut book = Workbook::new();
    book.add_worksheet();
    let sheet = book.add_worksheet().set_name("March").unwrap();
    sheet.write(0, 1, "Statement").unwrap().write_row(2, 1, ["Date", "Purpose", "Amount (EUR)"]).unwrap();
    // These amounts have floating-point noise, as computed sums do.
    for (row, day, key, amount) in
        [(3, 1, A, 1_250.500_000_000_000_2), (4, 2, B, 11.999_999_999_999_998), (6, 14, B, -12.0)]
    {
        let (day, format) = (ExcelDateTime::from_ymd(2026, 3, day).unwrap(), Format::new().set_num_format("mm/dd/yy"));
        sheet
            .write_with_format(row, 1, &day, &format)
            .unwrap()
            .write(row, 2, key)
            .unwrap()
            .write(row, 3, amount)
            .unwrap();
    }
    sheet.write(7, 1, "Total").unwrap().write(7, 3, 1_250.5).unwrap();
    let statement = read(book.save_to_buffer().unwrap(), &[(Setting::Decimal, "comma")]).unwrap();
    assert_eq!((summary(&statement).as_str(), statement.spill.passed_over), (EXPECTED, 2));

    book.add_worksheet().write(0, 0, "Notes").unwrap();
    assert_eq!(summary(&read(book.save_to_buffer().unwrap(), &[]).unwrap()), EXPECTED, "only one sheet has keys");
    book.add_worksheet().write(0, 0, A).unwrap();
    let bytes = book.save_to_buffer().unwrap();
    assert_eq!(
        summary(&read(&bytes, &[]).unwrap()),
        format!("{EXPECTED}, a "),
        "all sheets with keys are one statement"
    );
    assert_eq!(summary(&read(&bytes, &[(Setting::Sheet, "march")]).unwrap()), EXPECTED);
}
