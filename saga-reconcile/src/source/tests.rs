//! Tests that each format is parsed into the right rows, or rejected with the cause.

use super::*;
use std::io::{Cursor, Write};

fn open(path: &Path) -> Result<Vec<Source>, Error> {
    Source::open(path, &Options::new("charge"), &|_| false)
}

fn rows_of(path: &Path) -> Result<Vec<String>, String> {
    let mut rows = Vec::new();
    for source in open(path).map_err(|error| error.to_string())? {
        let read = source.each(&mut |row| {
            rows.push(format!("{}|{}", row.line, row.cells.join("|")));
            Ok(ControlFlow::Continue(()))
        });
        read.map_err(|error| error.to_string())?;
    }
    Ok(rows)
}

fn rows(bytes: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    rows_of(file.path())
}

#[track_caller]
fn assert_rejected(bytes: impl AsRef<[u8]>, expected: &str) {
    let error = rows(bytes).map(|rows| rows.len()).expect_err(expected);
    assert!(error.contains(expected), "expected `{expected}`: {error}");
}

const HEADER: &str = "0|Date|Amount|Currency|Status|Type|Reference|Text|Original amount|Original currency";

const CAMT: &str = r#"<?xml version="1.0" encoding="ISO-8859-15"?>
<Document><BkToCstmrStmt><Stmt>
<Bal><Tp><CdOrPrtry><Cd>OPBD</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">10</Amt><CdtDbtInd>DBIT</CdtDbtInd></Bal>
<Bal><Tp><CdOrPrtry><Cd>CLBD</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">8.50</Amt><CdtDbtInd>CRDT</CdtDbtInd></Bal>
<Ntry><Amt Ccy="EUR">20.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-03-14</Dt></BookgDt><NtryDtls>
<TxDtls><Refs><EndToEndId>e-1</EndToEndId></Refs><Amt Ccy="EUR">25</Amt><RmtInf><Ustrd>ab</Ustrd><Ustrd>c &amp; €</Ustrd></RmtInf></TxDtls>
<TxDtls><Refs><EndToEndId>NOTPROVIDED</EndToEndId><TxId>t-2</TxId></Refs><CdtDbtInd>DBIT</CdtDbtInd>
<AmtDtls><InstdAmt><Amt Ccy="USD">6</Amt></InstdAmt><TxAmt><Amt Ccy="EUR">5</Amt></TxAmt></AmtDtls></TxDtls></NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">1.50</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><BookgDt><DtTm>2026-03-15T00:30:00+01:00</DtTm></BookgDt>
<BkTxCd><Domn><Fmly><SubFmlyCd>CHRG</SubFmlyCd></Fmly></Domn></BkTxCd><AddtlNtryInf>March</AddtlNtryInf></Ntry>
<Ntry><Amt Ccy="EUR">7</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>PDNG</Sts><ValDt><Dt>2026-03-16</Dt></ValDt></Ntry>
</Stmt></BkToCstmrStmt></Document>"#;

const MT940: &str = "{1:F01BANK}{2:O940BANK}{4:\n:20:A\n:25:1/2\n:60F:D251230EUR10,\n:61:2512310102CR25,NTRFNONREF//b-1\n\
    :86:166?00CREDIT?20EREF+e-?211?22SVWZ+ab?2\n3c?32Ann?60d\n:61:2601021231RC5,NTRFr-2\n:86:at 10\n:20:30\n:62F:C260102EUR10,\n-}\n\
    :20:B\n:60F:C260102EUR10,\n:61:260230D1,5NCHGNONREF\n:61:260301RD2,NTRFEREF\n:86:/EREF/e-3/REMI/x\n:62F:C260301EUR10,5";

const OFX: &str = "OFXHEADER:100\n\n<OFX><CCSTMTRS><CURDEF>USD\n\
    <STMTTRN><TRNTYPE>CREDIT<DTPOSTED>20260314233000.000[-5:EST]<TRNAMT>+25.00<REFNUM>r-1<NAME>A&B<MEMO>x &lt; y\n\
    <ORIGCURRENCY><CURRATE>1.1<CURSYM>EUR</ORIGCURRENCY></STMTTRN>\n\
    <STMTTRN><TRNTYPE>FEE</TRNTYPE><DTPOSTED>20260315</DTPOSTED><TRNAMT>-1,50</TRNAMT><MEMO/><CURRENCY><CURSYM>EUR</CURSYM></CURRENCY></STMTTRN>\n\
    <STMTTRNP><DTTRAN>20260316120000[+5.5]<TRNAMT>7</STMTTRNP></CCSTMTRS></OFX>";

#[test]
fn camt_is_read_in_every_encoding_and_with_namespace_prefixes() {
    let expected = [
        HEADER,
        "6|2026-03-14|25|EUR|booked||e-1|abc & €",
        "7|2026-03-14|-5|EUR|booked|||t-2|6|USD",
        "9|2026-03-15T00:30:00+01:00|-1.5|EUR|booked|fee||March",
        "11|2026-03-16|7|EUR|pending|||",
    ];
    let prefixed = CAMT.replace('<', "<c:").replace("<c:/", "</c:").replace("<c:?", "<?");
    for bytes in [
        format!("\u{feff}{}", prefixed.replace('\n', "\r\n")).into_bytes(),
        encoding_rs::ISO_8859_15.encode(CAMT).0.into_owned(),
        CAMT.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ] {
        assert_eq!(rows(bytes).unwrap(), expected);
    }
    assert_eq!(rows(format!("{CAMT}\n{CAMT}")).unwrap().len(), 9);
}

#[test]
fn mt940_handles_wrapped_text_reversals_and_year_ends() {
    let expected = [
        HEADER,
        "5|2026-01-02|25|EUR|booked||e-1|EREF+e-1 SVWZ+abcd CREDIT Ann b-1",
        "8|2025-12-31|-5|EUR|booked|reversal|r-2|at 10:20:30",
        "15|2026-02-28|-1.5|EUR|booked|fee||",
        "16|2026-03-01|2|EUR|booked|reversal|e-3|/EREF/e-3/REMI/x",
    ];
    assert_eq!(rows(MT940).unwrap(), expected);
}

#[test]
fn ofx_is_read_with_and_without_end_tags() {
    let expected = [
        HEADER,
        "4|2026-03-14T23:30:00-05:00|25|USD|booked||r-1|A&B x < y",
        "6|2026-03-15|-1.5|EUR|booked|fee||",
        "7|2026-03-16T12:00:00+05:30|7|USD|pending|||",
    ];
    assert_eq!(rows(OFX).unwrap(), expected);
    assert_eq!(
        rows(OFX.replace("OFXHEADER:100", "<?xml version=\"1.0\"?><?OFX OFXHEADER=\"200\"?>")).unwrap(),
        expected
    );
}

#[test]
fn a_truncated_bank_file_is_rejected() {
    let first = &MT940[..MT940.find("10,\n-}").unwrap() + 2];
    for (text, from) in [(CAMT, 1), (first, first.find(":25:").unwrap() + 4), (OFX, 10)] {
        for end in (from..text.len()).filter(|end| text.is_char_boundary(*end)) {
            assert!(rows(&text[..end]).is_err(), "{}", &text[..end]);
        }
    }
}

#[test]
fn an_inconsistent_or_oversized_bank_file_is_rejected() {
    let huge = "x".repeat(2 << 20);
    for (text, old, new, expected) in [
        (CAMT, ">25<", ">26<", "add up to 21, but its entry has 20"),
        (CAMT, ">1.50<", ">1.51<", "closing balance 8.5"),
        (CAMT, ">1.50<", ">1,50<", "expected an amount"),
        (CAMT, "<CdtDbtInd>CRDT</CdtDbtInd><Sts>PDNG", "<Sts>PDNG", "no `CdtDbtInd`"),
        (CAMT, "<Document>", "<!DOCTYPE d [<!ENTITY a \"b\">]><Document>", "DOCTYPE"),
        (CAMT, "March", &huge, "1 MiB"),
        (CAMT, "March", &"<a>".repeat(100), "64 deep"),
        (MT940, ":61:260230D1,5NCHGNONREF\n", "", "closing balance 10.5"),
        (MT940, ":62F:C260301", ":62M:C260301", "`:62M:`"),
        (MT940, ":25:1/2", ":25:1/2\n:34F:EUR0,", "MT942"),
        (MT940, "at 10", &huge, "1 MiB"),
        (OFX, "<REFNUM>", "<CORRECTFITID>", "CORRECTFITID"),
        (OFX, "+25.00", "1,025.00", "expected an amount"),
        (OFX, "</ORIGCURRENCY></STMTTRN>", "", "`</STMTTRN>`"),
        (OFX, "A&B", &huge, "1 MiB"),
    ] {
        assert_rejected(text.replace(old, new), expected);
    }
}

fn zip(parts: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, text) in parts {
        zip.start_file(*name, options).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

#[test]
fn unsupported_formats_are_named_in_the_error() {
    for (text, name) in [
        ("01,A,B\n02,B\n03,1/", "BAI2"),
        ("\u{feff} [\n {\"a\": 1}]", "JSON"),
        ("<!DOCTYPE html>\n<html>", "HTML"),
        ("<orders/>", "XML"),
        ("!Type:Bank\n", "QIF"),
    ] {
        assert_rejected(text, name);
    }
    assert_rejected(zip(&[("mimetype", ""), ("content.xml", "")]), "ods");
    for (part, name) in
        [("xl/workbook.bin", "xlsb"), ("word/a", "docx"), ("Index/Document.iwa", "Numbers"), ("a.csv", "zip")]
    {
        assert_rejected(zip(&[(part, "")]), name);
    }
}

#[test]
fn an_oversized_workbook_is_rejected_before_loading() {
    let pieces = format!("<sst><si>{}</si></sst>", format!("<r><t>{}</t></r>", "x".repeat(1_000)).repeat(1_100));
    for (part, text, expected) in [
        ("xl/sharedStrings.xml", pieces, "1 MiB for a cell"),
        ("xl/styles.xml", format!("<a><b><name val=\"{}\"/></b></a>", "x".repeat(2_000)), "1 KiB for a style"),
        ("xl/workbook.xml", "<sheet/>".repeat(1_001), "1,000 sheets"),
    ] {
        assert_rejected(zip(&[("_rels/.rels", ""), (part, &text)]), expected);
    }
    let mut bomb = zip(&[("_rels/.rels", "")]);
    let directory = bomb.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap();
    bomb[directory + 24..directory + 28].copy_from_slice(&(400_u32 << 20).to_le_bytes());
    assert_rejected(bomb, "100 times its file size");
}

#[test]
fn a_row_has_at_most_1000_filled_columns() {
    assert!(rows(format!("{}{}", "a,".repeat(1_000), ",".repeat(20_000))).is_ok());
    assert_rejected("a,".repeat(1_001), "1,000 columns");
    let mut book = rust_xlsxwriter::Workbook::new();
    book.add_worksheet().write(0, 1_000, "a").unwrap();
    assert_rejected(book.save_to_buffer().unwrap(), "1,000 columns");
}

#[test]
fn a_date_cell_keeps_its_time_of_day() {
    let (mut book, format) =
        (rust_xlsxwriter::Workbook::new(), rust_xlsxwriter::Format::new().set_num_format("yyyy-mm-dd"));
    for time in ["2026-03-14T09:30:00", "2026-03-14"] {
        let time = rust_xlsxwriter::ExcelDateTime::parse_from_str(time).unwrap();
        book.add_worksheet().write_with_format(0, 0, &time, &format).unwrap();
    }
    assert_eq!(rows(book.save_to_buffer().unwrap()).unwrap(), ["1|2026-03-14 09:30:00", "1|2026-03-14"]);
}
