//! Reads ISO 20022 camt.052, camt.053 and camt.054. Verifies that the transactions of a batch add up to their entry,
//! and that the entries add up to the change in the balance.

use super::booking::{
    Amount, Booking, Period, Status, Stop, check_balance, check_size, invalid, is_given, truncated, unexpected,
};
use super::markup::{MAX_DEPTH, Markup, Tag, Token, too_deep};
use super::row::{CamtEntry, Visit};
use std::io::Read;

const STATEMENTS: [&str; 3] = ["Stmt", "Rpt", "Ntfctn"];

/// An element without children.
struct Leaf {
    line: u64,
    text: String,
    currency: String,
}

impl Leaf {
    fn amount(&self) -> Result<Amount, Stop> {
        let text = self.text.trim();
        // XML has no decimal comma, so `1,250` could only be a grouped number.
        let amount = if text.contains(',') { None } else { Amount::parse(text.strip_prefix('+').unwrap_or(text)) };
        amount.ok_or_else(|| unexpected(self.line, "an amount such as 1250.50", text))
    }

    fn is_debit(&self) -> Result<bool, Stop> {
        match self.text.trim() {
            "CRDT" => Ok(false),
            "DBIT" => Ok(true),
            other => Err(unexpected(self.line, "`CRDT` or `DBIT`", other)),
        }
    }

    fn date(&self) -> Result<String, Stop> {
        let text = self.text.trim();
        let day = || Some(text.get(..10)?.parse::<jiff::civil::Date>().ok()?.to_string());
        let instant = text.parse::<jiff::Timestamp>().ok().map(|_| text.to_owned());
        instant.or_else(day).ok_or_else(|| unexpected(self.line, "a date such as 2026-03-14", text))
    }

    fn count(&self) -> Result<u64, Stop> {
        self.text.trim().parse().map_err(|_| unexpected(self.line, "a count", &self.text))
    }
}

/// The fields that an entry, a transaction within it, and a balance have in common.
#[derive(Default)]
struct Item {
    line: u64,
    /// Amounts with their currencies, the preferred one first.
    amounts: [Option<(Amount, String)>; 4],
    is_debit: Option<bool>,
    is_fee: Option<bool>,
    reference: String,
    remittance: String,
    texts: Vec<String>,
    /// The `texts` that the bank assigned to identify the item.
    bank_ids: Vec<String>,
    bank_reference: Option<String>,
    size: usize,
}

impl Item {
    fn read_field(&mut self, path: &[&str], leaf: Leaf) -> Result<(), Stop> {
        let rank = match path {
            ["Amt"] => Some(0),
            ["AmtDtls", kind, "Amt"] => {
                ["TxAmt", "CntrValAmt", "InstdAmt"].iter().position(|name| name == kind).map(|at| at + 1)
            }
            _ => None,
        };
        if let Some(rank) = rank {
            return match self.amounts[rank].replace((leaf.amount()?, leaf.currency)) {
                None => Ok(()),
                Some(_) => Err(invalid(leaf.line, "duplicate `Amt` element")),
            };
        }
        if matches!(path, ["NtryRef" | "AcctSvcrRef"] | ["Refs", "AcctSvcrRef"]) && is_given(&leaf.text) {
            self.bank_ids.push(leaf.text.clone());
            if path != ["NtryRef"] {
                self.bank_reference = Some(leaf.text.trim().to_owned());
            }
        }
        let size = leaf.text.len() + 1;
        match path {
            ["CdtDbtInd"] => self.is_debit = Some(leaf.is_debit()?),
            ["BkTxCd", "Domn", "Fmly", "SubFmlyCd"] => {
                self.is_fee =
                    Some(["CHRG", "FEES", "COMM", "COMT", "COME", "COMI", "INTR", "ACCC"].contains(&leaf.text.trim()));
            }
            ["Refs", "EndToEndId"] => self.reference = leaf.text,
            [.., "Ustrd" | "AddtlRmtInf"] => self.remittance.push_str(&leaf.text),
            ["Refs", "Prtry", "Tp"] => {}
            ["Refs", ..]
            | ["RmtInf", .., "Ref" | "Nb"]
            | ["NtryRef" | "AcctSvcrRef" | "AddtlNtryInf" | "AddtlTxInf"]
            | ["RtrInf", "AddtlInf"]
            | ["NtryDtls", "Btch", "MsgId" | "PmtInfId"] => self.texts.push(leaf.text),
            _ => return Ok(()),
        }
        self.size += size;
        check_size(self.line, self.size)
    }

    fn amount_in(&self, currency: &str) -> Option<Amount> {
        self.amounts.iter().flatten().find(|(_, code)| code == currency).map(|(amount, _)| *amount)
    }
}

#[derive(Default)]
struct Entry {
    item: Item,
    number: i64,
    account: String,
    /// Whether the entry has a `Btch` element, or refers to a camt.054.
    mentions_batch: bool,
    /// Whether the entry has no enclosing statement element. Only such an entry may omit `CdtDbtInd`.
    is_fragment: bool,
    status: Status,
    is_reversal: bool,
    booking_date: Option<String>,
    value_date: Option<String>,
    /// The number of transactions that the entry's batches declare.
    declared: u64,
    transactions: u64,
    /// The latest `TxDtls`. It is held back until we know whether it is the only one.
    latest: Option<Item>,
    sum: Amount,
}

impl Entry {
    fn read_field(&mut self, path: &[&str], leaf: Leaf) -> Result<(), Stop> {
        match path {
            // In later camt versions, `Sts` is empty and a child element has the code.
            ["Sts"] if leaf.text.trim().is_empty() => {}
            ["Sts"] | ["Sts", _] => {
                self.status = match leaf.text.trim() {
                    "BOOK" => Status::Booked,
                    "PDNG" | "FUTR" => Status::Pending,
                    "INFO" => Status::Information,
                    other => return Err(unexpected(leaf.line, "the status `BOOK`, `PDNG`, `FUTR` or `INFO`", other)),
                }
            }
            ["RvslInd"] => self.is_reversal = matches!(leaf.text.trim(), "true" | "1"),
            ["BookgDt", _] => self.booking_date = Some(leaf.date()?),
            // An invalid value date is ignored, because some banks use dates such as 30 February.
            ["ValDt", _] => self.value_date = leaf.date().ok(),
            ["NtryDtls", "Btch", "NbOfTxs"] => self.declared = self.declared.saturating_add(leaf.count()?),
            ["NtryDtls", "Btch"] => self.mentions_batch = true,
            ["AddtlInfInd", "MsgNmId"] => self.mentions_batch |= leaf.text.contains("054"),
            _ => self.item.read_field(path, leaf)?,
        }
        Ok(())
    }

    /// Returns the amount, the currency and whether the entry is a debit. A reversal needs no special case: its
    /// direction already states how it affects the account.
    fn total(&self) -> Result<(Amount, String, bool), Stop> {
        let missing = |name: &str| invalid(self.item.line, format!("the entry has no `{name}`"));
        let (amount, currency) = self.item.amounts[0].clone().ok_or_else(|| missing("Amt"))?;
        let is_debit = match self.item.is_debit {
            Some(is_debit) => is_debit,
            None if self.is_fragment => false,
            None => return Err(missing("CdtDbtInd")),
        };
        Ok((amount.negated_if(is_debit), currency, is_debit))
    }

    /// Returns the amount before a currency conversion. The entry's own amounts count only if it has at most one
    /// transaction.
    fn original_amount(&self, part: &Item, currency: &str) -> Option<(Amount, String)> {
        let foreign_amount =
            |item: &Item| item.amounts.iter().rev().flatten().find(|(_, code)| code != currency).cloned();
        match foreign_amount(part) {
            None if self.transactions <= 1 => foreign_amount(&self.item),
            found => found,
        }
    }

    fn booking(&self, part: Item, amount: Amount, currency: String, is_batch_total: bool) -> Booking {
        let is_fee = part.is_fee.or(self.item.is_fee).unwrap_or(false);
        let date = self.booking_date.clone().or_else(|| self.value_date.clone()).unwrap_or_default();
        let original = self.original_amount(&part, &currency);
        let payer_text = format!("{} {}", part.reference, part.remittance);
        let texts = std::iter::once(part.remittance).chain(part.texts).collect();
        let day = |date: &String| date.chars().take(10).collect();
        let entry = if self.status == Status::Booked {
            Some(CamtEntry {
                number: self.number,
                account: self.account.clone(),
                currency: currency.clone(),
                day: self.booking_date.as_ref().map(day),
                value_day: self.value_date.as_ref().map(day),
                row_amount: amount.0,
                payer_text,
                transaction_reference: part.bank_reference,
                reference: self.item.bank_reference.clone(),
                batch_size: if self.declared > 1 { Some(self.declared) } else { None },
                bank_ids: part.bank_ids,
                is_batch_total,
            })
        } else {
            None
        };
        Booking {
            entry,
            line: part.line,
            date,
            amount,
            currency,
            status: self.status,
            is_fee,
            is_reversal: self.is_reversal,
            original,
            reference: part.reference,
            texts,
        }
    }

    /// Emits the latest transaction as a part of a batch.
    fn emit_part(&mut self, visit: Visit<'_>) -> Result<(), Stop> {
        let Some(part) = self.latest.take() else { return Ok(()) };
        let (_, currency, is_debit) = self.total()?;
        let missing = || invalid(part.line, "this transaction of a batch has no amount in the currency of its entry");
        let amount = part.amount_in(&currency).ok_or_else(missing)?.negated_if(part.is_debit.unwrap_or(is_debit));
        self.sum.add(amount);
        self.booking(part, amount, currency, false).emit(visit)
    }

    /// Emits the last row, and returns the amount that was booked.
    fn finish(mut self, visit: Visit<'_>) -> Result<Amount, Stop> {
        let (amount, currency, _) = self.total()?;
        // Some banks describe a whole batch in one `TxDtls`, which repeats the entry's amount.
        let only_amount = self.latest.as_ref().and_then(|part| part.amount_in(&currency));
        let is_itemized = only_amount.is_some_and(|part| Some(part) != self.item.amount_in(&currency));
        let is_part_of_declared_batch = self.declared > 1 && is_itemized;
        if self.transactions > 1 || is_part_of_declared_batch {
            self.emit_part(visit)?;
            if self.sum != amount {
                let reason =
                    format!("the transactions of this batch add up to {}, but its entry has {amount}", self.sum);
                return Err(invalid(self.item.line, reason));
            }
        } else {
            let mut part = self.latest.take().unwrap_or_default();
            part.bank_ids.append(&mut self.item.bank_ids);
            let lacks_details = part.remittance.is_empty() && !is_given(&part.reference);
            let is_undeclared_batch = self.mentions_batch && lacks_details;
            let is_batch_total = self.declared > 1 || is_undeclared_batch;
            let mut booking = Booking { line: self.item.line, ..self.booking(part, amount, currency, is_batch_total) };
            booking.texts.push(self.item.remittance);
            booking.texts.extend(self.item.texts);
            if !is_given(&booking.reference) {
                booking.reference = self.item.reference;
            }
            booking.emit(visit)?;
        }
        Ok(if self.status == Status::Booked { amount } else { Amount::default() })
    }
}

#[derive(Default)]
struct Statement {
    account: String,
    opening: Option<Amount>,
    closing: Option<Amount>,
    /// The type and the fields of the balance that is being read.
    balance: (String, Item),
    balance_day: Option<jiff::civil::Date>,
    declared: Option<u64>,
    entries: u64,
    sum: Amount,
}

impl Statement {
    fn close(&mut self, path: &[&str], leaf: Leaf, period: &mut Period) -> Result<(), Stop> {
        match path {
            ["Acct", "Id", "IBAN"] | ["Acct", "Id", "Othr", "Id"] => {
                self.account = leaf.text.split_whitespace().collect::<String>().to_uppercase();
            }
            ["Bal", "Tp", "CdOrPrtry", "Cd"] | ["Bal", "Tp", "Cd"] => self.balance.0 = leaf.text,
            ["Bal", field @ ("Amt" | "CdtDbtInd")] => self.balance.1.read_field(&[*field], leaf)?,
            ["Bal", "Dt", _] => self.balance_day = leaf.text.trim().get(..10).and_then(|day| day.parse().ok()),
            ["FrToDt", "FrDtTm"] => period.starts(&leaf.text),
            ["FrToDt", "ToDtTm"] => period.ends(&leaf.text),
            ["Bal"] => {
                let day = self.balance_day.take();
                let (kind, item) = std::mem::take(&mut self.balance);
                let amount = item.amounts[0].as_ref().map(|(amount, _)| amount.negated_if(item.is_debit == Some(true)));
                // The types are: opening booked, previously closed booked, and closing booked.
                match kind.trim() {
                    "OPBD" => self.opening = amount,
                    "PRCD" => self.opening = self.opening.or(amount),
                    "CLBD" => {
                        self.closing = amount;
                        period.closes(day);
                    }
                    _ => {}
                }
            }
            ["TxsSummry", "TtlNtries", "NbOfNtries"] => self.declared = Some(leaf.count()?),
            [] => {
                let Statement { opening, closing, declared, entries, sum, .. } = std::mem::take(self);
                if let (Some(opening), Some(closing)) = (opening, closing) {
                    check_balance(leaf.line, opening, sum, closing)?;
                } else if let Some(declared) = declared.filter(|declared| *declared > entries) {
                    let reason =
                        format!("the statement declares {declared} entries but has {entries}: download it again");
                    return Err(invalid(leaf.line, reason));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn read(text: impl Read, visit: Visit<'_>, period: &mut Period) -> Result<(), Stop> {
    let mut markup = Markup::new(text, false);
    let mut open = Vec::<String>::new();
    let mut statement = Statement::default();
    let mut entry = None::<Entry>;
    let mut currency = String::new();
    let mut number = 0;
    loop {
        let Token { text, tag, line } = markup.next()?;
        match tag {
            Tag::Open(..) if open.len() == MAX_DEPTH => return Err(too_deep(line)),
            Tag::Open(name, code) => {
                match (name.as_str(), &mut entry) {
                    ("Ntry", Some(_)) => return Err(truncated(line, "`</Ntry>`")),
                    ("Ntry", None) => {
                        let is_fragment = !open.iter().any(|name| STATEMENTS.contains(&name.as_str()));
                        number += 1;
                        let item = Item { line, ..Item::default() };
                        let account = statement.account.clone();
                        entry = Some(Entry { item, number, account, is_fragment, ..Entry::default() });
                    }
                    ("TxDtls", Some(entry)) => {
                        entry.emit_part(visit)?;
                        entry.transactions += 1;
                        entry.latest = Some(Item { line, ..Item::default() });
                    }
                    _ => {}
                }
                currency = code.unwrap_or_default();
                open.push(name);
            }
            Tag::Close(_) => {
                let path: Vec<&str> = open.iter().map(String::as_str).collect();
                let below =
                    |names: &[&str]| path.iter().position(|name| names.contains(name)).map(|at| &path[at + 1..]);
                let leaf = Leaf { line, text, currency: std::mem::take(&mut currency) };
                let ends_entry = path.last() == Some(&"Ntry");
                if ends_entry && let Some(entry) = entry.take() {
                    statement.entries += 1;
                    statement.sum.add(entry.finish(visit)?);
                } else if let Some(entry) = &mut entry {
                    match (below(&["TxDtls"]), &mut entry.latest) {
                        (Some(path), Some(part)) => part.read_field(path, leaf)?,
                        _ => entry.read_field(below(&["Ntry"]).unwrap_or_default(), leaf)?,
                    }
                } else if let Some(path) = below(&STATEMENTS) {
                    statement.close(path, leaf, period)?;
                }
                open.pop();
            }
            Tag::End if open.is_empty() => return Ok(()),
            Tag::End => return Err(truncated(line, "the end of the document")),
        }
    }
}
