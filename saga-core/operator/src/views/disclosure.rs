//! Decides which values of a run a reader sees although its saga redacts something, and masks the secrets in them.
//!
//! A *secret* is a string or a number in a redacted value. The *starter* is the caller whose API key started the run.
//!
//! For example, a step redacts a card number. The run's result could quote that number, so it is hidden too, unless
//! the saga reveals it or the reader has sent every secret. Even then, copies of the secrets in it are masked.

use super::history::readable;
use crate::client::if_readable;
use crate::rules::family::Member;
use crate::{Operator, OperatorClient, json};
use saga_engine::ClientError;
use saga_engine::client::step_view::{MASK, inputs};
use saga_model::definition::{Revealed, StoredDefinition, Values};
use saga_model::journal::{CallState, Run};
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_model::shape::JsonShape;
use saga_store::audit::ActorKind;
use serde_json::Value;
use serde_json::value::RawValue;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// A secret with this many bytes is masked wherever it occurs. A shorter one would often occur by chance.
const LONG_SECRET: usize = 8;

/// A shorter secret is masked if it has at least this many bytes and a digit, and is a whole word of a string.
const SHORT_SECRET: usize = 3;

/// The number of earlier turns that are searched for the one that published a state.
const MAX_EARLIER_TURNS: usize = 32;

/// The values of one run that one reader sees. The default is none.
#[derive(Default)]
pub(super) struct Disclosure {
    pub(super) revealed: Revealed,
    /// The strings and numbers that are or may be secret, longest first.
    secrets: Vec<String>,
    /// The field and variant names of the result and the answers. Callers need them to parse those values.
    names: BTreeSet<String>,
}

impl Disclosure {
    /// Returns the text of a value without its secrets, or a placeholder.
    pub(super) fn text(&self, is_revealed: bool, value: &Payload) -> String {
        if is_revealed { self.mask(&readable(value)) } else { MASK.to_owned() }
    }

    /// Masks the copies of secrets. For example, a provider's error can quote the card number that it has declined.
    pub(super) fn mask(&self, json: &str) -> String {
        if self.secrets.is_empty() {
            return json.to_owned();
        }
        json::replace_scalars(json, |scalar| {
            let text = unquoted(scalar);
            if self.names.contains(&text) {
                return None;
            }
            let is_string = scalar.starts_with('"');
            let mut masked = text.clone();
            for secret in self.secrets.iter().filter(|secret| text.contains(*secret)) {
                let is_masked_as_word = secret.len() >= SHORT_SECRET && secret.contains(char::is_numeric);
                if secret.len() >= LONG_SECRET {
                    masked = masked.replace(secret, MASK);
                } else if is_string && is_masked_as_word {
                    masked = mask_word(&masked, secret);
                }
            }
            if masked == text { None } else { Some(Value::from(masked).to_string()) }
        })
    }
}

/// Masks `word` wherever it is not a part of a longer word.
fn mask_word(text: &str, word: &str) -> String {
    let is_in_word = |character: char| character.is_alphanumeric() || matches!(character, '-' | '_');
    let mut masked = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(word) {
        let end = start + word.len();
        let is_whole_word = !text[..start].ends_with(is_in_word) && !text[end..].starts_with(is_in_word);
        if is_whole_word {
            masked.extend([&text[copied..start], MASK]);
            copied = end;
        }
    }
    masked + &text[copied..]
}

impl Operator {
    /// Returns what this operator sees of a run with this definition. If a secret cannot be read, it cannot be masked,
    /// so nothing is revealed.
    pub(super) async fn disclosure(
        &self,
        run: RunId,
        definition: Option<&StoredDefinition>,
    ) -> Result<Disclosure, ClientError> {
        let Some(definition) = definition else { return Ok(Disclosure::default()) };
        if !definition.redacts {
            let revealed = Revealed { result: true, answers: true, published_state: true, parameters: Vec::new() };
            return Ok(Disclosure { revealed, ..Disclosure::default() });
        }
        Ok(if_readable(self.despite_redaction(run).await)?.flatten().unwrap_or_default())
    }

    /// Collects the secrets of a run whose saga redacts something. Returns `None` if nothing may be revealed.
    async fn despite_redaction(&self, run: RunId) -> Result<Option<Disclosure>, ClientError> {
        let whole = self.client.unrestricted();
        let caller = &self.principal.actor;
        let mut revealed = whole.values_of(run).await?.revealed;
        let is_starter = caller.kind == ActorKind::Key
            && whole.accepted_records(run, "start").await?.iter().any(|start| start.deed.actor.id == caller.id);
        let may_reveal_something = is_starter || !revealed.is_empty();
        if !self.principal.payloads || !may_reveal_something {
            return Ok(None);
        }

        let member = whole.member(run).await?;
        let mut found = Secrets::default();
        let is_family_read = found.add_tree(whole, &member).await? && found.add_ancestors(whole, &member).await?;
        if !is_family_read {
            return Ok(None);
        }
        let is_publisher_read = found.add_earlier_turns(whole, &member).await?;
        revealed.published_state &= is_publisher_read;

        if is_starter {
            let sent: BTreeSet<String> = leaves(&member.run.inputs.text()).collect();
            // A result can encode a secret in ways that no mask finds. That is harmless if the reader has sent it.
            if found.are_all_in(&sent) {
                revealed.result = true;
                revealed.answers = true;
            }
            found.visible.extend(sent);
        }
        let names = names_in_results(&member);
        let secrets = found.texts_to_mask(&names);
        Ok(Some(Disclosure { revealed, secrets, names }))
    }
}

/// Returns the field and variant names of a run's answers, its output and its error.
fn names_in_results(member: &Member) -> BTreeSet<String> {
    let results = member.values.results.iter();
    let shapes = results.flat_map(|results| results.answers.values().chain([&results.output, &results.error]));
    shapes.flat_map(JsonShape::names).cloned().collect()
}

/// The strings and numbers found in a run and its relatives, by what is known about their secrecy.
#[derive(Default)]
struct Secrets {
    /// The strings and numbers that are known to be secret.
    texts: BTreeSet<String>,
    /// Whether a step has returned a secret.
    has_output: bool,
    /// The strings and numbers in signals. Each may be a secret that has not reached its step.
    signalled: BTreeSet<String>,
    /// The strings and numbers in the values that are hidden because they may hold a secret, such as inputs and signals.
    hidden: BTreeSet<String>,
    /// The strings and numbers that the reader sees anyway.
    visible: BTreeSet<String>,
}

impl Secrets {
    /// Returns whether the starter knows every secret, because all of them are among the values that it has `sent`.
    fn are_all_in(&self, sent: &BTreeSet<String>) -> bool {
        if self.has_output {
            return false;
        }
        self.texts.is_subset(sent) && self.signalled.is_subset(sent)
    }

    /// Returns the known and the possible secrets, longest first, except for the field and variant `names`.
    fn texts_to_mask(&self, names: &BTreeSet<String>) -> Vec<String> {
        // A value can be secret without having reached its step, for example if the body rejects a card number.
        let suspects = self.hidden.difference(&self.visible);
        // A variant's tag is never masked, because it can also be part of a field name that the shape does not know.
        let mut secrets =
            Vec::from_iter(self.texts.iter().chain(suspects).filter(|text| !names.contains(*text)).cloned());
        secrets.sort_by_key(|secret| Reverse(secret.len()));
        secrets
    }

    /// Adds a run with its input and its descendants. Returns `false` if one cannot be read.
    async fn add_tree(&mut self, client: &OperatorClient, top: &Member) -> Result<bool, ClientError> {
        let (Some(definition), Some(input)) = (&top.definition, plain(&top.run.inputs)) else { return Ok(false) };
        self.hidden.extend(leaves(input));
        self.add_visible(&top.run.inputs, |name| top.values.revealed.parameters.iter().any(|shown| shown == name));
        let may_redact = |call| {
            let child = top.run.step(call).and_then(|step| definition.step(&step.step));
            child.is_none_or(|child| child.masked)
        };
        let descendants = client.descendants(&top.run, may_redact).await?;
        let mut tree = descendants.members.iter().map(|(_, member)| member).chain([top]);
        Ok(descendants.unknown.is_empty() && tree.all(|member| self.add(member).is_some()))
    }

    /// Adds the stored ancestors, whose secrets can be in a revealed parameter. Returns `false` if one cannot be read.
    async fn add_ancestors(&mut self, client: &OperatorClient, member: &Member) -> Result<bool, ClientError> {
        let ancestors = client.ancestors(&member.run).await?;
        if let Some(unknown) = ancestors.unknown
            && client.store.run(unknown).await?.is_some()
        {
            return Ok(false);
        }
        let mut inherited = Secrets::default();
        for parent in ancestors.runs {
            if inherited.add(&client.member_of(parent).await?).is_none() {
                return Ok(false);
            }
        }
        self.texts.extend(inherited.texts);
        Ok(true)
    }

    /// Adds the secrets of an endless saga's earlier turns: always the previous turn, and then further ones back to the
    /// *publisher*, the turn that has published the current state. That state can quote a secret of its publisher.
    ///
    /// Returns whether the publisher was read, or there is no published state.
    async fn add_earlier_turns(&mut self, client: &OperatorClient, member: &Member) -> Result<bool, ClientError> {
        let mut is_publisher_read = member.run.shown.is_some() || member.run.published_state().is_none();
        let mut previous = member.run.previous_turn;
        for _ in 0..MAX_EARLIER_TURNS {
            let Some(id) = previous else { break };
            let Some(turn) = if_readable(client.member(id).await)? else { break };
            if !self.add_tree(client, &turn).await? {
                break;
            }
            is_publisher_read |= turn.run.shown.is_some();
            if is_publisher_read {
                break;
            }
            previous = turn.run.previous_turn;
        }
        Ok(is_publisher_read)
    }

    /// Adds the values of the parameters that `shows` accepts to `visible`.
    fn add_visible(&mut self, parameters: &Payload, shows: impl Fn(&str) -> bool) {
        for (_, value) in inputs(parameters, shows).iter().filter(|(_, value)| value != MASK) {
            self.visible.extend(leaves(value));
        }
    }

    /// Adds the redacted values of a run. Returns `None` if one cannot be read.
    fn add(&mut self, Member { run, definition, values }: &Member) -> Option<()> {
        let definition = definition.as_ref()?;
        self.add_steps(run, definition)?;
        self.add_signals_and_input(run, definition, values)
    }

    fn add_steps(&mut self, run: &Run, definition: &StoredDefinition) -> Option<()> {
        for (call, step) in run.steps() {
            let promise = definition.step(&step.step)?;
            self.add_visible(&step.inputs, |name| promise.shows(name));
            let output = step.output().and_then(plain).into_iter().flat_map(leaves);
            if promise.shows("output") {
                self.visible.extend(output);
            } else if run.is_rewound(call) {
                // A rewound child is no longer a descendant, but an earlier answer can quote its output.
                self.hidden.extend(output);
            }
            self.add_fields(&step.inputs, &promise.redacted)?;
            let redacts_output = promise.redacted.iter().any(|name| name == "output");
            if redacts_output && let Some(output) = step.output() {
                self.texts.extend(leaves(plain(output)?));
                self.has_output = true;
            }
        }
        Some(())
    }

    /// The body can return a secret before it has reached its step. So a field of a signal or of the input counts as a
    /// secret if any step of the saga redacts that name.
    fn add_signals_and_input(&mut self, run: &Run, definition: &StoredDefinition, values: &Values) -> Option<()> {
        let redacted = Vec::from_iter(definition.steps.iter().flat_map(|step| step.redacted.clone()));
        let signals = run.calls.iter().filter_map(|call| match call {
            CallState::Wait(wait) => wait.ended.as_ref()?.as_ref(),
            _ => None,
        });
        let shapes = values.signals.iter().flat_map(|shapes| shapes.values());
        let declared: BTreeSet<String> = shapes.flat_map(JsonShape::names).cloned().collect();
        for signal in signals.clone() {
            self.hidden.extend(leaves(plain(signal)?).filter(|text| !declared.contains(text)));
            let texts = json::scalars(plain(signal)?).map(|(_, scalar)| unquoted(scalar));
            self.signalled.extend(texts.filter(|text| !text.is_empty() && !declared.contains(text)));
        }
        signals.chain([&run.inputs]).try_for_each(|value| self.add_fields(value, &redacted))
    }

    /// Adds the values of the fields with these names, at any depth. Returns `None` if one cannot be read.
    fn add_fields(&mut self, value: &Payload, names: &[String]) -> Option<()> {
        if names.is_empty() {
            return Some(());
        }
        let json = plain(value)?;
        let keys = json::scalars(json).filter(|(_, key)| names.contains(&unquoted(key)));
        for rest in keys.filter_map(|key| after_key(json, key)) {
            // The field's value is the first JSON value in the rest of the text.
            let field = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>().next()?.ok()?;
            self.texts.extend(leaves(field.get()));
        }
        Some(())
    }
}

/// Returns the JSON text of a payload, or `None` if it cannot be read here.
fn plain(value: &Payload) -> Option<&str> {
    std::str::from_utf8(value.plain().ok()?).ok()
}

/// Returns the text that starts with the value of a key, or `None` if the scalar is not a key.
fn after_key<'a>(json: &'a str, (start, scalar): (usize, &str)) -> Option<&'a str> {
    json[start + scalar.len()..].trim_start().strip_prefix(':')
}

/// Returns the strings and numbers of a value, without its field names. A key with more than three digits is
/// included, because it is probably data, as in a map by account number.
fn leaves(json: &str) -> impl Iterator<Item = String> {
    let is_data = |key: &str| key.bytes().filter(u8::is_ascii_digit).count() > SHORT_SECRET;
    json::scalars(json)
        .filter(move |scalar| after_key(json, *scalar).is_none() || is_data(scalar.1))
        .map(|(_, scalar)| unquoted(scalar))
}

fn unquoted(scalar: &str) -> String {
    serde_json::from_str(scalar).unwrap_or_else(|_| scalar.to_owned())
}
