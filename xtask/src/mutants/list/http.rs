//! Mutants of the HTTP client.

use super::Mutant;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "timeout_has_no_effect",
        saga: "withdrawn",
        breaks: "a request that timed out counts as not sent",
        file: "saga-core/http/src/failure.rs",
        right: "TransportError::TimedOut => (Class::Unknown,",
        wrong: "TransportError::TimedOut => (if MUTANT { Class::Transient } else { Class::Unknown },",
    },
    Mutant {
        name: "proxy_not_found_trusted",
        saga: "withdrawn",
        breaks: "a proxy's 404 counts as the service's own",
        file: "saga-core/http/src/failure.rs",
        right: "!not_found::is_from_proxy(headers, body)",
        wrong: "MUTANT || !not_found::is_from_proxy(headers, body)",
    },
    Mutant {
        name: "earlier_write_forgotten",
        saga: "called_off",
        breaks: "a failure without an effect hides an earlier write of its attempt",
        file: "saga-core/http/src/evidence.rs",
        right: "if has_other_effects {",
        wrong: "if has_other_effects && !MUTANT {",
    },
    Mutant {
        name: "retry_sends_another_key",
        saga: "withdrawn",
        breaks: "a retry has another key than the first attempt",
        file: "saga-core/http/src/key_style.rs",
        right: "if self.is_quoted {",
        wrong: "if MUTANT && attempt.is_retry() { key = item_key(key, \"retry\"); } if self.is_quoted {",
    },
    Mutant {
        name: "items_share_a_key",
        saga: "called_off",
        breaks: "the writes of two items have the same key",
        file: "saga-core/http/src/keys.rs",
        right: "let long = format!(",
        wrong: "let item = if MUTANT { String::new() } else { item.to_string() }; let long = format!(",
    },
    Mutant {
        name: "next_write_takes_used_key",
        saga: "onboarding",
        breaks: "a retry that skips a finished write sends the next one under its key",
        file: "saga-core/http/src/other_operation.rs",
        right: ".or_else(|| attempt.earlier_write(service))",
        wrong: ".or_else(|| if MUTANT { None } else { attempt.earlier_write(service) })",
    },
];
