//! Parses the properties of an attribute, and checks against `table` that each is allowed, unique and well formed.
//! Parsing continues after an error, so that all errors are reported.

use super::constants::{Constant, LONGEST_NAME};
use super::duration;
use crate::constant::Number;
use crate::errors::Errors;
use crate::messages;
use crate::messages::WrongDuration as Wrong;
use crate::syntax::{as_path, is_capitalized, last_ident};
use crate::table::{self, Place, Property, Takes};
use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::{Expr, ExprCall, Ident, Lit, LitStr, Pat, Path, Token};

/// The parsed properties of an attribute, or of a nested group such as `retry(..)`.
pub(crate) struct Settings {
    /// The library's name in the user's crate.
    library: &'static str,
    given: Vec<Setting>,
    /// Properties that were given but failed to parse. They are not also reported as missing.
    invalid: Vec<String>,
}

struct Setting {
    /// The name from the table. Comparing this string is cheaper than converting the `Ident`.
    property: &'static str,
    name: Ident,
    value: Value,
}

pub(crate) enum Value {
    Nothing,
    Micros(u64),
    Text(LitStr),
    Number(u32),
    Factor(f64),
    Switch(bool),
    Path(Path),
    /// A function, and the names of its arguments.
    Call(Path, Vec<Ident>),
    Inside(Settings),
    Paths(Vec<Path>),
    Requirements(Vec<Vec<Path>>),
    Keeps(Vec<Keep>),
    Names(Vec<Ident>),
    Start(Box<StartCall>),
    Labels(Vec<Label>),
    Amount(u64),
    Expression(Box<Expr>),
    Named(Box<Key>),
    Constant(Box<Constant>),
}

impl Value {
    /// Generates the value of a literal or a constant.
    pub(crate) fn code(&self) -> Option<TokenStream> {
        Some(match self {
            Value::Micros(micros) => quote!(::core::time::Duration::from_micros(#micros)),
            Value::Text(text) => text.to_token_stream(),
            Value::Number(number) => number.to_token_stream(),
            Value::Factor(factor) => factor.to_token_stream(),
            Value::Switch(on) => on.to_token_stream(),
            Value::Amount(amount) => amount.to_token_stream(),
            Value::Constant(constant) => constant.to_token_stream(),
            _ => return None,
        })
    }
}

/// The `name = value` of `once(..)` or `exclusive(..)`, and the properties after it.
pub(crate) struct Key {
    pub(crate) name: Ident,
    pub(crate) value: Expr,
    /// Whether only an input was written, which then also names the key.
    pub(crate) is_shorthand: bool,
    pub(crate) settings: Settings,
}

/// `step`, or `step if a | b`.
pub(crate) struct Keep {
    pub(crate) step: Path,
    pub(crate) conditions: Vec<Path>,
}

impl Keep {
    fn parse(input: ParseStream<'_>) -> syn::Result<Keep> {
        let step = input.parse()?;
        let has_condition = input.parse::<Option<Token![if]>>()?.is_some();
        Ok(Keep { step, conditions: if has_condition { alternatives(input)? } else { Vec::new() } })
    }
}

/// Parses `a | b`.
fn alternatives(input: ParseStream<'_>) -> syn::Result<Vec<Path>> {
    Ok(Punctuated::<Path, Token![|]>::parse_separated_nonempty(input)?.into_iter().collect())
}

/// `name: Type = value`.
pub(crate) struct Label {
    pub(crate) name: Ident,
    pub(crate) ty: syn::Type,
    pub(crate) value: Expr,
}

impl Label {
    fn parse(input: ParseStream<'_>) -> syn::Result<Label> {
        let name = input.parse()?;
        input.parse::<Token![:]>()?;
        let ty = input.parse()?;
        input.parse::<Token![=]>()?;
        Ok(Label { name, ty, value: input.parse()? })
    }
}

/// A call of another saga in an attribute.
pub(crate) struct StartCall {
    /// The parameters of the enclosing closure, if there is one: the reason, and optionally the error.
    pub(crate) parameters: Vec<Pat>,
    pub(crate) saga: Path,
    pub(crate) call: ExprCall,
}

impl StartCall {
    fn of(expr: Expr) -> Option<StartCall> {
        let (parameters, call) = match expr {
            Expr::Closure(closure) if matches!(closure.inputs.len(), 1 | 2) => {
                (closure.inputs.into_iter().collect(), *closure.body)
            }
            call => (Vec::new(), call),
        };
        let Expr::Call(call) = call else { return None };
        let Expr::Path(saga) = &*call.func else { return None };
        Some(StartCall { parameters, saga: saga.path.clone(), call })
    }
}

macro_rules! getters {
    ($($name:ident: $variant:ident -> $of:ty;)*) => {$(
        pub(crate) fn $name(&self, name: &str) -> Option<&$of> {
            match self.value(name) {
                Some(Value::$variant(value)) => Some(value),
                _ => None,
            }
        }
    )*};
}

impl Default for Settings {
    fn default() -> Settings {
        Settings { library: "saga_core", given: Vec::new(), invalid: Vec::new() }
    }
}

impl Settings {
    /// Returns the name of a step, saga or part in the store.
    pub(crate) fn item_name(&self, function: &Ident) -> String {
        self.text("name").map_or_else(|| function.unraw().to_string(), LitStr::value)
    }

    pub(crate) fn with_library(self, library: &'static str) -> Settings {
        Settings { library, ..self }
    }

    /// Returns the library's name in the user's crate. `crate = ..` takes precedence over it.
    pub(crate) fn library(&self) -> &'static str {
        self.library
    }

    /// Returns the property's name token, if it was given.
    pub(crate) fn get(&self, name: &str) -> Option<&Ident> {
        self.given.iter().find(|setting| setting.property == name).map(|setting| &setting.name)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Returns the current name and the value of each property, in source order.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&'static str, &Value)> {
        self.given.iter().map(|setting| (setting.property, &setting.value))
    }

    /// Removes the properties that `keeps` rejects, and returns their name tokens.
    pub(crate) fn retain(&mut self, keeps: impl Fn(&str) -> bool) -> Vec<Ident> {
        self.given.extract_if(.., |setting| !keeps(setting.property)).map(|setting| setting.name).collect()
    }

    /// Returns the token `name` in `group(name ..)`.
    pub(crate) fn get_inside(&self, group: &str, name: &str) -> Option<&Ident> {
        self.inside(group)?.get(name)
    }

    /// Returns whether the property was given but failed to parse.
    pub(crate) fn mentioned(&self, name: &str) -> bool {
        self.invalid.iter().any(|invalid| invalid == name)
    }

    /// Returns whether any property failed to parse.
    pub(crate) fn has_unread(&self) -> bool {
        !self.invalid.is_empty()
    }

    fn value(&self, name: &str) -> Option<&Value> {
        self.given.iter().find(|setting| setting.property == name).map(|setting| &setting.value)
    }

    /// Generates the value of a property that takes a literal or a constant.
    pub(crate) fn code(&self, name: &str) -> Option<TokenStream> {
        self.value(name)?.code()
    }

    /// Returns a whole number, or a duration in microseconds.
    pub(crate) fn number(&self, name: &str) -> Option<Number> {
        match self.value(name)? {
            Value::Micros(micros) => Some(Number::Now(*micros)),
            Value::Number(number) => Some(Number::Now(u64::from(*number))),
            Value::Constant(constant) => Some(constant.number()),
            _ => None,
        }
    }

    pub(crate) fn path(&self, name: &str) -> Option<&Path> {
        match self.value(name)? {
            Value::Path(path) | Value::Call(path, _) => Some(path),
            _ => None,
        }
    }

    /// Returns the `a, b` of `name = function(a, b)`.
    pub(crate) fn arguments(&self, name: &str) -> Option<&[Ident]> {
        match self.value(name)? {
            Value::Call(_, arguments) => Some(arguments),
            _ => None,
        }
    }

    getters! {
        text: Text -> LitStr;
        constant: Constant -> Constant;
        inside: Inside -> Settings;
        paths: Paths -> Vec<Path>;
        requirements: Requirements -> Vec<Vec<Path>>;
        keeps: Keeps -> Vec<Keep>;
        names: Names -> Vec<Ident>;
        start: Start -> StartCall;
        labels: Labels -> Vec<Label>;
        expression: Expression -> Expr;
        named: Named -> Key;
    }
}

pub(crate) fn read(place: Place, tokens: TokenStream, errors: &mut Errors) -> Settings {
    let mut settings = Settings::default();
    for entry in split(tokens) {
        let name = entry.first().map(ToString::to_string).unwrap_or_default();
        let parser = |input: ParseStream<'_>| setting(place, input, errors);
        match parser.parse2(entry.into_iter().collect()) {
            Ok(setting) => match settings.get(setting.property) {
                Some(earlier) => {
                    errors.at(&setting.name, messages::duplicate(&setting.name, earlier, setting.property))
                }
                None => settings.given.push(setting),
            },
            Err(error) => {
                errors.push(error);
                // A misspelled `versoin = 1` also marks `version`, so that it is not reported as missing too.
                settings.invalid.extend(table::meant(place, &name).map(str::to_owned));
                settings.invalid.push(name);
            }
        }
    }
    settings
}

/// Splits the properties at top-level commas, so that an error in one does not affect the others. Commas between
/// closure parameters are skipped.
fn split(tokens: TokenStream) -> Vec<Vec<TokenTree>> {
    let mut entries: Vec<Vec<TokenTree>> = vec![Vec::new()];
    let mut between_bars = false;
    for tree in tokens {
        match &tree {
            TokenTree::Punct(comma) if comma.as_char() == ',' && !between_bars => {
                entries.push(Vec::new());
                continue;
            }
            TokenTree::Punct(bar) if bar.as_char() == '|' => {
                between_bars = !between_bars && may_start_a_closure(entries.last().and_then(|entry| entry.last()));
            }
            _ => {}
        }
        if let Some(entry) = entries.last_mut() {
            entry.push(tree);
        }
    }
    entries.retain(|entry| !entry.is_empty());
    entries
}

/// Returns whether a `|` after this token opens the parameters of a closure. After an operand, it is an operator.
fn may_start_a_closure(previous: Option<&TokenTree>) -> bool {
    match previous {
        Some(TokenTree::Ident(word)) => word == "move" || word == "async",
        Some(TokenTree::Punct(mark)) => {
            let is_first_of_two_bars = mark.as_char() == '|' && mark.spacing() == proc_macro2::Spacing::Joint;
            mark.as_char() != '?' && !is_first_of_two_bars
        }
        Some(TokenTree::Literal(_) | TokenTree::Group(_)) => false,
        None => true,
    }
}

fn setting(place: Place, input: ParseStream<'_>, errors: &mut Errors) -> syn::Result<Setting> {
    let Ok(name) = input.call(Ident::parse_any) else {
        return Err(syn::Error::new(input.span(), messages::not_a_property(place)));
    };
    let Some(property) = table::find(place, &name.to_string()) else {
        let _: TokenStream = input.parse()?;
        return Err(syn::Error::new(name.span(), messages::unknown_property(place, &name.to_string())));
    };
    let error = || syn::Error::new(name.span(), messages::wrong_form(property));
    value(property, input, errors, &error).map(|value| Setting { property: property.name, name: name.clone(), value })
}

/// Builds the error for a value that does not have the form of its property.
type WrongForm<'a> = &'a dyn Fn() -> syn::Error;

fn value(property: &Property, input: ParseStream<'_>, errors: &mut Errors, error: WrongForm<'_>) -> syn::Result<Value> {
    let value = match property.takes {
        Takes::Nothing => Value::Nothing,
        Takes::MaybeInside(_) if input.is_empty() => Value::Nothing,
        Takes::Switch if input.is_empty() => Value::Switch(true),
        Takes::Inside(Place::Retry) if input.peek(Token![=]) => {
            Value::Path(after_equals(input, Path::parse_mod_style, error)?)
        }
        Takes::Start => {
            let expr = after_equals(input, |input| input.parse(), error)?;
            Value::Start(Box::new(StartCall::of(expr).ok_or_else(error)?))
        }
        Takes::QuotedOrInside(_, place) if !input.peek(Token![=]) => {
            Value::Inside(read(place, in_parentheses(input, error)?, errors))
        }
        Takes::Expression => Value::Expression(after_equals(input, |input| input.parse(), error)?),
        Takes::Named(place) => {
            let parser = |input: ParseStream<'_>| key(place, input, errors, error);
            Value::Named(parser.parse2(in_parentheses(input, error)?).map_err(|_| error())?)
        }
        Takes::Inside(place) | Takes::MaybeInside(place) => {
            Value::Inside(read(place, in_parentheses(input, error)?, errors))
        }
        Takes::Paths => Value::Paths(list(input, Path::parse, error)?),
        Takes::Requirements => Value::Requirements(list(input, alternatives, error)?),
        Takes::Keeps => Value::Keeps(list(input, Keep::parse, error)?),
        Takes::Labels => Value::Labels(list(input, Label::parse, error)?),
        Takes::Names => Value::Names(list(input, Ident::parse, error)?),
        Takes::Path => Value::Path(after_equals(input, Path::parse_mod_style, error)?),
        Takes::TypeName => {
            let name = after_equals(input, Ident::parse, error)?;
            if !is_capitalized(&name) {
                return Err(error());
            }
            Value::Path(name.into())
        }
        Takes::Function => function(property, input, error)?,
        Takes::Word(words) => {
            let given = after_equals(input, Ident::parse_any, error)?;
            if words.iter().all(|word| given != word) {
                return Err(syn::Error::new(given.span(), messages::wrong_form(property)));
            }
            // A property with only one possible word, such as `unknown = review`, needs no value.
            if words.len() > 1 { Value::Path(given.into()) } else { Value::Nothing }
        }
        Takes::Duration
        | Takes::MaybeNoTime
        | Takes::Text
        | Takes::Template
        | Takes::QuotedOrInside(..)
        | Takes::Amount
        | Takes::Number
        | Takes::Factor
        | Takes::Switch => scalar(property, input, errors, error)?,
    };
    if input.is_empty() { Ok(value) } else { Err(error()) }
}

/// Parses `= path` or `= path(a, b)`.
fn function(property: &Property, input: ParseStream<'_>, error: WrongForm<'_>) -> syn::Result<Value> {
    let path = after_equals(input, Path::parse_mod_style, error)?;
    if !input.peek(syn::token::Paren) {
        return Ok(Value::Path(path));
    }
    let arguments: proc_macro2::Group = input.parse()?;
    let names = Punctuated::<Ident, Token![,]>::parse_terminated
        .parse2(arguments.stream())
        .map_err(|cause| syn::Error::new(cause.span(), messages::argument_not_a_name(property.name)))?;
    Ok(Value::Call(path, names.into_iter().collect()))
}

/// Parses the content of `once(..)` or `exclusive(..)`. `place` gives the properties that may follow the key, if any.
fn key(
    place: Option<Place>,
    input: ParseStream<'_>,
    errors: &mut Errors,
    error: WrongForm<'_>,
) -> syn::Result<Box<Key>> {
    let name: Ident = input.parse()?;
    let is_shorthand = input.parse::<Option<Token![=]>>()?.is_none();
    let value: Expr = if is_shorthand { syn::parse_quote!(#name) } else { input.parse()? };
    // In `once(ttl = "1d")`, the key is missing. But an input may be called `ttl` too, so only a value that uses no
    // input shows this mistake.
    let is_fixed = matches!(value, Expr::Lit(_)) || as_path(&value).and_then(last_ident).is_some_and(is_capitalized);
    let settings = match place {
        Some(place) if is_fixed && table::find(place, &name.to_string()).is_some() => return Err(error()),
        Some(place) if input.peek(Token![,]) => read(place, input.parse()?, errors),
        _ => Settings::default(),
    };
    Ok(Box::new(Key { name, value, is_shorthand, settings }))
}

/// Parses a comma-separated list in parentheses.
fn list<T>(
    input: ParseStream<'_>,
    parse: fn(ParseStream<'_>) -> syn::Result<T>,
    error: WrongForm<'_>,
) -> syn::Result<Vec<T>> {
    let parser = |input: ParseStream<'_>| input.parse_terminated(parse, Token![,]);
    Ok(parser.parse2(in_parentheses(input, error)?).map_err(|_| error())?.into_iter().collect())
}

fn in_parentheses(input: ParseStream<'_>, error: WrongForm<'_>) -> syn::Result<TokenStream> {
    match input.parse::<proc_macro2::Group>() {
        Ok(group) if group.delimiter() == proc_macro2::Delimiter::Parenthesis && !group.stream().is_empty() => {
            Ok(group.stream())
        }
        _ => Err(error()),
    }
}

/// Parses `= value`. An error points at the value, or at the property if the value is missing.
fn after_equals<T>(
    input: ParseStream<'_>,
    parse: impl FnOnce(ParseStream<'_>) -> syn::Result<T>,
    error: WrongForm<'_>,
) -> syn::Result<T> {
    input.parse::<Token![=]>().map_err(|_| error())?;
    let at: Span = input.span();
    let missing = input.is_empty();
    parse(input).map_err(|_| if missing { error() } else { syn::Error::new(at, error()) })
}

/// Parses `= literal` or `= CONSTANT`. The derives use it too.
pub(crate) fn scalar(
    property: &Property,
    input: ParseStream<'_>,
    errors: &mut Errors,
    error: WrongForm<'_>,
) -> syn::Result<Value> {
    let ahead = input.fork();
    let starts_with_literal = after_equals(&ahead, <Lit as Parse>::parse, error).is_ok();
    let ends_there = ahead.is_empty() || ahead.peek(Token![,]);
    if starts_with_literal && ends_there {
        return literal_value(property, after_equals(input, <Lit as Parse>::parse, error)?);
    }
    let constant = |input: ParseStream<'_>| match input.parse()? {
        Expr::Lit(_) => Err(error()),
        expression => Constant::read(property, expression, errors).ok_or_else(error),
    };
    Ok(Value::Constant(Box::new(after_equals(input, constant, error)?)))
}

fn literal_value(property: &Property, literal: Lit) -> syn::Result<Value> {
    let value = match (property.takes, &literal) {
        (Takes::Duration | Takes::MaybeNoTime, Lit::Str(text)) => match duration::micros(&text.value()) {
            Err(Wrong::Zero) if property.takes == Takes::MaybeNoTime => Ok(Value::Micros(0)),
            micros => micros.map(Value::Micros).map_err(|error| messages::duration(&text.value(), &error)),
        },
        (Takes::QuotedOrInside(only, _), Lit::Str(text)) if text.value() == only => Ok(Value::Nothing),
        (Takes::Text, Lit::Str(text)) if text.value().trim().is_empty() => Err(messages::empty_text(property.name)),
        (Takes::Text, Lit::Str(text))
            if text.value().len() > LONGEST_NAME || text.value().chars().any(char::is_control) =>
        {
            Err(messages::no_name(property.name, LONGEST_NAME))
        }
        (Takes::Text | Takes::Template, Lit::Str(text)) => Ok(Value::Text(text.clone())),
        (Takes::Number, Lit::Int(number)) => match number.base10_parse::<u32>() {
            Ok(number) if number > 0 => Ok(Value::Number(number)),
            _ => Err(messages::not_positive(property.name)),
        },
        (Takes::Factor, Lit::Float(_) | Lit::Int(_)) => {
            let factor = match &literal {
                Lit::Float(number) => number.base10_parse::<f64>().ok(),
                Lit::Int(number) => number.base10_parse::<u32>().ok().map(f64::from),
                _ => None,
            };
            factor.filter(|factor| (1.0..=1000.0).contains(factor)).map(Value::Factor).ok_or_else(messages::bad_factor)
        }
        (Takes::Amount, Lit::Int(number)) => {
            number.base10_parse().map(Value::Amount).map_err(|_| messages::wrong_form(property))
        }
        (Takes::Switch, Lit::Bool(on)) => Ok(Value::Switch(on.value)),
        _ => Err(messages::wrong_form(property)),
    };
    value.map_err(|message| syn::Error::new(literal.span(), message))
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_bars_of_a_closure_hide_a_comma() {
        for value in ["a | b", "f(a) | 1", "a || b", "|a, b| a | b", "move |a, b| a", "|| a"] {
            assert_eq!(super::split(format!("first = {value}, second").parse().unwrap()).len(), 2, "{value}");
        }
    }
}
