//! Decides which values of a run a reader sees although its saga redacts something, and masks the secrets in them.
//!
//! A *secret* is a string or a number in a redacted value. The *starter* is the caller whose API key started the run.

use super::history::readable;
use crate::client::if_readable;
use crate::rules::family::Member;
use crate::{Operator, OperatorClient, json};
use saga_engine::ClientError;
use saga_engine::client::step_view::{MASK, inputs};
use saga_model::definition::{Revealed, StoredDefinition};
use saga_model::journal::CallState;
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
            let masked =
                self.secrets.iter().filter(|secret| text.contains(*secret)).fold(text.clone(), |text, secret| {
                    match secret.len() {
                        LONG_SECRET.. => text.replace(secret, MASK),
                        SHORT_SECRET.. if scalar.starts_with('"') && secret.contains(char::is_numeric) => {
                            mask_word(&text, secret)
                        }
                        _ => text,
                    }
                });
            (masked != text).then(|| Value::from(masked).to_string())
        })
    }
}

fn mask_word(text: &str, word: &str) -> String {
    let is_in_word = |character: char| character.is_alphanumeric() || matches!(character, '-' | '_');
    let (mut masked, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(word) {
        if !text[..start].ends_with(is_in_word) && !text[start + word.len()..].starts_with(is_in_word) {
            masked.extend([&text[copied..start], MASK]);
            copied = start + word.len();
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
        let (whole, caller) = (self.client.unrestricted(), &self.principal.actor);
        let mut revealed = whole.values_of(run).await?.revealed;
        let is_starter = caller.kind == ActorKind::Key
            && whole.accepted_records(run, "start").await?.iter().any(|start| start.deed.actor.id == caller.id);
        if !self.principal.payloads || (revealed.is_empty() && !is_starter) {
            return Ok(None);
        }
        let own = whole.member(run).await?;
        let mut found = Secrets::default();
        if !found.add_tree(whole, &own).await? || !found.add_ancestors(whole, &own).await? {
            return Ok(None);
        }
        revealed.published_state &= found.add_earlier_turns(whole, &own).await?;
        // A result can encode a secret in ways that no mask finds. That is harmless if the reader has sent the secret.
        let sent: BTreeSet<String> = leaves(&own.run.inputs.text()).collect();
        if is_starter && !found.has_output && found.texts.is_subset(&sent) && found.signalled.is_subset(&sent) {
            (revealed.result, revealed.answers) = (true, true);
        }
        if is_starter {
            found.visible.extend(sent);
        }
        // A value can be secret without having reached its step, for example if the body rejects a card number.
        let suspects = found.hidden.difference(&found.visible);
        let shapes = own.values.results.iter().flat_map(|all| all.answers.values().chain([&all.output, &all.error]));
        let names: BTreeSet<String> = shapes.flat_map(JsonShape::names).cloned().collect();
        // A tag can also be part of a field name that the shape does not know.
        let mut secrets =
            Vec::from_iter(found.texts.iter().chain(suspects).filter(|text| !names.contains(*text)).cloned());
        secrets.sort_by_key(|secret| Reverse(secret.len()));
        Ok(Some(Disclosure { revealed, secrets, names }))
    }
}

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
    /// Adds a run with its input and its descendants. Returns `false` if one cannot be read.
    async fn add_tree(&mut self, client: &OperatorClient, top: &Member) -> Result<bool, ClientError> {
        let (Some(definition), Some(input)) = (&top.definition, plain(&top.run.inputs)) else { return Ok(false) };
        self.hidden.extend(leaves(input));
        self.add_visible(&top.run.inputs, |name| top.values.revealed.parameters.iter().any(|shown| shown == name));
        let redacts =
            |call| top.run.step(call).and_then(|step| definition.step(&step.step)).is_none_or(|child| child.masked);
        let descendants = client.descendants(&top.run, redacts).await?;
        let mut tree = descendants.members.iter().map(|(_, member)| member).chain([top]);
        Ok(descendants.unknown.is_empty() && tree.all(|member| self.add(member).is_some()))
    }

    /// Adds the stored ancestors, whose secrets can be in a revealed parameter. Returns `false` if one cannot be read.
    async fn add_ancestors(&mut self, client: &OperatorClient, own: &Member) -> Result<bool, ClientError> {
        let (ancestors, mut theirs) = (client.ancestors(&own.run).await?, Secrets::default());
        if let Some(unknown) = ancestors.unknown
            && client.store.run(unknown).await?.is_some()
        {
            return Ok(false);
        }
        for parent in ancestors.runs {
            if theirs.add(&client.member_of(parent).await?).is_none() {
                return Ok(false);
            }
        }
        self.texts.extend(theirs.texts);
        Ok(true)
    }

    /// Adds the previous turn, and all turns since the state was published. Returns whether the state's turn was read.
    async fn add_earlier_turns(&mut self, client: &OperatorClient, own: &Member) -> Result<bool, ClientError> {
        let mut has_publisher = own.run.shown.is_some() || own.run.published_state().is_none();
        let mut previous = own.run.previous_turn;
        for _ in 0..MAX_EARLIER_TURNS {
            let Some(id) = previous else { break };
            let Some(turn) = if_readable(client.member(id).await)? else { break };
            let is_read = self.add_tree(client, &turn).await?;
            has_publisher |= is_read && turn.run.shown.is_some();
            previous = turn.run.previous_turn.filter(|_| is_read && !has_publisher);
        }
        Ok(has_publisher)
    }

    fn add_visible(&mut self, parameters: &Payload, shows: impl Fn(&str) -> bool) {
        for (_, value) in inputs(parameters, shows).iter().filter(|(_, value)| value != MASK) {
            self.visible.extend(leaves(value));
        }
    }

    /// Adds the redacted values of a run. Returns `None` if one cannot be read.
    fn add(&mut self, Member { run, definition, values }: &Member) -> Option<()> {
        let definition = definition.as_ref()?;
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
            let names = &promise.redacted;
            self.add_fields(&step.inputs, names)?;
            if let Some(output) = step.output().filter(|_| names.iter().any(|name| name == "output")) {
                self.texts.extend(leaves(plain(output)?));
                self.has_output = true;
            }
        }
        // The body can return a secret before it has reached its step.
        let names = Vec::from_iter(definition.steps.iter().flat_map(|step| step.redacted.clone()));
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
        signals.chain([&run.inputs]).try_for_each(|value| self.add_fields(value, &names))
    }

    /// Adds the fields with these names, at any depth.
    fn add_fields(&mut self, value: &Payload, names: &[String]) -> Option<()> {
        let json = if names.is_empty() { "" } else { plain(value)? };
        let named = json::scalars(json).filter(|(_, key)| names.contains(&unquoted(key)));
        for rest in named.filter_map(|key| after_key(json, key)) {
            self.texts
                .extend(leaves(serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>().next()?.ok()?.get()));
        }
        Some(())
    }
}

fn plain(value: &Payload) -> Option<&str> {
    std::str::from_utf8(value.plain().ok()?).ok()
}

/// Returns the text that starts with the value of a key, or `None` if the scalar is not a key.
fn after_key<'a>(json: &'a str, (start, scalar): (usize, &str)) -> Option<&'a str> {
    json[start + scalar.len()..].trim_start().strip_prefix(':')
}

/// Returns the strings and numbers of a value, without its field names. A key with several digits is data.
fn leaves(json: &str) -> impl Iterator<Item = String> {
    let is_data = |key: &str| key.bytes().filter(u8::is_ascii_digit).count() > SHORT_SECRET;
    json::scalars(json)
        .filter(move |scalar| after_key(json, *scalar).is_none() || is_data(scalar.1))
        .map(|(_, scalar)| unquoted(scalar))
}

fn unquoted(scalar: &str) -> String {
    serde_json::from_str(scalar).unwrap_or_else(|_| scalar.to_owned())
}
