//! Known values of status, type and direction columns. Ambiguous values are left without a meaning.

use super::text::{has_any, is_listed, normalize};
use crate::meaning::Meaning;

pub(super) const BOOKED: &str = "paid|paidout|captured|settled|confirmed|succeeded|success|successful|complete|completed|booked|posted|cleared|processed|approved|executed|\
                      done|ok|won|book|acsc|gebucht|abgeschlossen|bezahlt|ausgeführt|erfolgreich|terminé|payé|réussi|effectué|completato|\
                      completata|approvato|pagato|completado|pagado|voltooid|geboekt|betaald";
pub(super) const FAILED: &str = "failed|failure|rjct|declined|denied|refused|rejected|cancelled|canceled|void|voided|expired|error|blocked|\
                      reverted|abandoned|unpaid|unsuccessful|fehlgeschlagen|abgelehnt|storniert|abgebrochen|refusé|annulé|échoué|\
                      rifiutato|annullato|fallito|rechazado|cancelado|fallido|mislukt|geweigerd|geannuleerd";
const PENDING: &str = "pending|pdng|processing|open|created|initiated|scheduled|uncaptured|incomplete|unclaimed|held|hold|progress|\
                       requires|information|memo|vorgemerkt|ausstehend|offen|attente|sospeso|pendiente";
const AUTHORIZED: &str =
    "authorized|authorised|authorization|authorisation|preauthorization|autorisierung|autorisation";
const REFUNDED: &str = "refunded|erstattet|zurückerstattet|remboursé|rimborsato|rimborsata|reembolsado|terugbetaald";
const REVERSED: &str = "reversed|returned|disputed|chargeback|charged|lost|zurückgebucht";
const PARTLY: &str = "partial|partially|partly|teilweise|partiellement|parzialmente|parcialmente";
/// Words that add nothing to a status.
const FILLERS: &str = "payment|transaction|transfer|charge|capture|settlement|method|action|confirmation|in|on|en|back|out|umsatz|zahlung|pagamento|entrata";

const REFUND: &str = "refund|refunded|refunds|chargeback|dispute|*erstattung|rückzahlung|remboursement|rimborso|reembolso|\
                      devolución|terugbetaling";
const REVERSAL: &str = "reversal|reversed|return|returned|storno|stornierung|rückbuchung|rueckbuchung|rücküberweisung|\
                        rueckueberweisung|rücklastschrift|ruecklastschrift|retoure|retour|\
                        rückbelastung|rueckbelastung|rückgabe|rueckgabe|rejet|impayé|annulation";
const FEE: &str = "fee|fees|cost|costs|commission|interest|*gebühr|*gebühren|*gebuehr|*gebuehren|*entgelt|*entgelte|entgeltabschluss|\
                   abschluss|kontoabrechnung|zinsen|frais|commissione|comisión|kosten|bijdrage|rente|commissioni|kontoführung";
const INTEREST: &str = "interest|zinsen|habenzinsen|rente";
const PAYOUT: &str = "payout|payouts|withdrawal|topup|auszahlung";
const INTERNAL: &str = "conversion|exchange|neutral|reserve|reserved|hold|währungsumrechnung|conversione";
const PAYMENT: &str = "payment|charge|sale|purchase|transfer|deposit|credit|debit|card|*zahlung|gutschrift|*lastschrift|\
                       *überweisung|*ueberweisung|paiement|pagamento|pago|betaling";

const DIRECTIONS: [(&str, &str); 9] = [
    ("c|k", "d"),
    ("h", "s"),
    ("cr", "dr|db"),
    ("crdt", "dbit"),
    ("credit|crédit|crédito|accredito", "debit|débit|débito|debet|addebito|cargo"),
    ("haben|gutschrift|eingang", "soll|belastung|ausgang"),
    ("bij", "af"),
    ("in|incoming|inbound", "out|outgoing|outbound"),
    ("+", "-"),
];

/// Returns the meaning of a status. All of its words must be known, and must not contradict each other.
pub(super) fn status(cell: &str) -> Option<Meaning> {
    let text = normalize(cell);
    let count = |list| text.split(' ').filter(|word| is_listed(list, word)).count();
    let lists = [BOOKED, FAILED, PENDING, AUTHORIZED, REFUNDED, REVERSED, PARTLY, FILLERS];
    if text.strip_prefix("not ").is_some_and(|rest| is_listed(BOOKED, rest.trim_start_matches("yet "))) {
        return Some(Meaning::Pending);
    }
    if text == "partial refund" {
        return Some(Meaning::PartlyRefunded);
    }
    if !text.split(' ').all(|word| lists.iter().any(|list| is_listed(list, word))) || text == "charged" {
        return None;
    }
    // The numbers of words from each list. `authorized` alone means pending, but `authorization failed` means failed.
    Some(match [FAILED, PENDING, AUTHORIZED, REFUNDED, REVERSED, PARTLY].map(count) {
        [1, 0, _, 0, 0, 0] => Meaning::Failed,
        [0, (1..), _, 0, 0, 0] | [0, 0, (1..), 0, 0, 0] => Meaning::Pending,
        [0, 0, 0, 1, 0, 0] => Meaning::Refunded,
        [0, 0, 0, 1, 0, 1] => Meaning::PartlyRefunded,
        [0, 0, 0, 0, (1..), 0] => Meaning::Reversed,
        [0, 0, 0, 0, 0, 0] if count(BOOKED) > 0 || text == "pagamento in entrata" => Meaning::Booked,
        _ => return None,
    })
}

/// Whether a status or a type says that the money is on hold, as `Authorised` does, but not `Authorization pending`.
pub(super) fn is_authorization(cell: &str) -> bool {
    let text = normalize(cell);
    let is_granted = has_any(AUTHORIZED, &text) && !has_any(PENDING, &text);
    is_granted || is_listed("uncaptured|requires capture|held|hold|on hold", &text)
}

fn is_false(cell: &str) -> bool {
    is_listed("false|no|n|nein|falsch|non|0", &cell.to_lowercase())
}

/// Whether the cell is a placeholder for "no value".
pub(super) fn is_unset(cell: &str) -> bool {
    is_false(cell)
        || is_listed("none|null|n a|na", &normalize(cell))
        || cell.chars().all(|character| "0-.,".contains(character))
}

/// Whether the type is a payment request, which may or may not have been paid.
pub(super) fn is_request(cell: &str) -> bool {
    has_any("request", &normalize(cell))
}

/// Returns the meaning of `true` or `false` in a column whose name is a status, such as `Captured` or `Refunded`.
pub(super) fn flag(name: &str, cell: &str) -> Option<Meaning> {
    let cell = cell.to_lowercase();
    let is_set = is_listed("true|yes|y|ja|wahr|oui|1", &cell);
    if !is_set && !is_false(&cell) {
        return None;
    }
    let name = normalize(name);
    Some(match (status(name.strip_prefix("is ").unwrap_or(&name))?, is_set) {
        (Meaning::Booked, false) => Meaning::Pending,
        (Meaning::Pending, true) if has_any(AUTHORIZED, &name) => Meaning::Booked,
        (Meaning::Booked, true) | (_, false) => Meaning::Booked,
        (meaning, true) => meaning,
    })
}

/// Returns the meaning of a type, which is often a phrase that also has unknown words.
pub(super) fn kind(cell: &str) -> Option<Meaning> {
    let text = normalize(cell);
    let has = |list| has_any(list, &text);
    // `Chargeback fee` is a fee, but `Chargeback and fee` is a chargeback.
    let is_joined = cell.contains(['+', '&']) || has("and|with|plus|of|und|mit|inkl|zzgl|shipping");
    let is_combined = is_joined && (has(REFUND) || has(REVERSAL));
    let is_void = has("void|voided");
    Some(match text.as_str() {
        _ if has(FEE) && !is_combined && !has("payment|paiement|pagamento|incl|including") => Meaning::Fee,
        // A dispute hold takes the money from the account until it is released, so treat it as a reversal.
        _ if has("hold") && has("dispute|chargeback") => Meaning::Reversal,
        _ if has(INTERNAL) && !has(REFUND) => Meaning::Internal,
        _ if is_void && has(AUTHORIZED) && !has(PAYMENT) => Meaning::Release,
        "payment release" | "payment review release" => Meaning::Internal,
        "standard transfer" | "instant transfer" => Meaning::Payout,
        _ if text.starts_with("sent for") || text == "received" || has("pending") => Meaning::Pending,
        _ if is_request(cell) => return None,
        // Stripe uses this type to reverse a payment that has failed.
        "payment failure refund" => Meaning::Refund,
        _ if has(REFUND) && (has(REVERSAL) || has(FAILED) || has("won")) => Meaning::RefundReturned,
        _ if has(REFUND) => Meaning::Refund,
        _ if has(REVERSAL) => Meaning::Reversal,
        _ if is_void && text.split(' ').filter(|word| is_listed(FAILED, word)).count() == 1 => Meaning::Void,
        _ if has(FAILED) => Meaning::Failure,
        _ if has(AUTHORIZED) && !has(PAYMENT) => Meaning::Pending,
        _ if has(PAYOUT) => Meaning::Payout,
        _ if has("settled|settlement") => Meaning::Settled,
        _ if has("capture|captured") => Meaning::Captured,
        _ if has(PAYMENT) || has(BOOKED) => Meaning::Booked,
        _ => return None,
    })
}

pub(super) fn mentions_refund(cell: &str) -> bool {
    has_any(REFUND, &normalize(cell))
}

/// Whether the last word means a refund: `Fee refund` is a refund, but `Refund fee` is a fee.
pub(super) fn ends_with_refund(cell: &str) -> bool {
    normalize(cell).rsplit(' ').next().is_some_and(|word| is_listed(REFUND, word))
}

/// Detects a fee or a payout from the free text of a line. The keyword must be near the start of the text. A credit
/// counts only if it is interest.
pub(super) fn from_free_text<'a>(cells: impl Iterator<Item = &'a str>, is_debit: bool) -> Option<Meaning> {
    let texts: Vec<String> = cells.map(normalize).collect();
    let is_for_customer = |text: &String| {
        let mut before_fee = text.split(' ').take_while(|word| !is_listed(FEE, word));
        [REFUND, REVERSAL, "back|zurück|customer|client|kunde|kunden|klant"].iter().any(|list| has_any(list, text))
            || before_fee.any(|word| is_listed("incl*|inkl*|zzgl", word))
    };
    if texts.iter().any(is_for_customer) {
        return None;
    }
    texts.iter().find_map(|text| {
        let starts_with = |list| text.split(' ').take(3).any(|word| is_listed(list, word));
        let fee_phrases = ["wise charges for", "service charge", "bank charge"];
        if !is_debit {
            if is_listed(INTEREST, text) { Some(Meaning::Fee) } else { None }
        } else if starts_with(FEE) || fee_phrases.iter().any(|prefix| text.starts_with(prefix)) {
            Some(Meaning::Fee)
        } else if starts_with("payout|payouts|auszahlung") || text.contains("to bank account") {
            Some(Meaning::Payout)
        } else {
            None
        }
    })
}

/// Parses a direction as [`Meaning::Credit`] or [`Meaning::Debit`].
pub(super) fn direction(cell: &str) -> Option<Meaning> {
    let word = cell.trim_end_matches('.').to_lowercase();
    DIRECTIONS.iter().find_map(|(credit, debit)| match (is_listed(credit, &word), is_listed(debit, &word)) {
        (true, _) => Some(Meaning::Credit),
        (false, true) => Some(Meaning::Debit),
        (false, false) => None,
    })
}
