//! Whether the body of a step sends its key, or only reads it.
//!
//! Follows the value of `cx.key()` through variables to a call, a request's field or an unknown macro: whatever it is given to may send it. What only
//! looks at it, converts it, logs it or returns it sends nothing. What cannot be read is believed.

use super::anew::Anew;
use super::macros::{LOGS, PRINTS, is_macro};
use crate::messages;
use crate::model::{mentions, names};
use proc_macro2::{Span, TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::HashSet;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Block, Expr, ExprAssign, ExprCall, ExprLet, ExprMethodCall, Ident, Local, Macro, Pat, Token};

/// Functions that send nothing: their value still holds what they were given.
const HOLDS: &[&str] = &["Ok", "Err", "Some", "from", "identity", "drop", "forget", "type_name_of_val"];

/// Methods of a text that give it in another form.
const CONVERTS: &[&str] = &[
    "as_bytes",
    "as_ref",
    "as_str",
    "borrow",
    "bytes",
    "chars",
    "clone",
    "get",
    "into",
    "into_bytes",
    "into_owned",
    "into_string",
    "to_ascii_lowercase",
    "to_lowercase",
    "to_owned",
    "to_string",
    "to_uppercase",
    "to_vec",
    "trim",
];

/// Methods that put something into what they are called on.
const COLLECTS: &[&str] = &["append", "extend", "header", "headers", "insert", "push", "push_back", "push_str"];

/// Methods of a text that only look at it.
const LOOKS: &[&str] = &["cmp", "contains", "ends_with", "eq", "is_empty", "len", "ne", "partial_cmp", "starts_with"];

/// Macros whose value holds what they were given.
const MACROS_THAT_HOLD: &[&str] = &["dbg", "format", "format_args", "json", "vec"];

/// What is another one each time in a step, apart from times and random values.
const OF_THE_ATTEMPT: &[&str] = &["attempt", "fence", "time_left"];

/// What a body does with the key of its context.
#[derive(Debug, Clone, Copy)]
pub(super) enum Key {
    /// It may send it.
    Sent,
    /// It does not.
    NotSent,
    /// It says so in so many words, `let _ = cx.key();`, or only counts its letters, as steps do that stand for others in a test.
    ThrownAway(Span),
    /// It sends another one with each attempt.
    WithTheAttempt(Span),
    /// It sends it on one path, and sends something else without it here.
    OnOnePath(Span),
}

/// What a body does with the key of `context`.
pub(super) fn of(body: &TokenStream, context: &Ident) -> Key {
    let uses_the_environment = mentions(body.clone(), "env");
    let Ok(body) = syn::parse2::<Block>(body.clone()) else { return Key::Sent };
    let has_another_effect = uses_the_environment || awaits_an_answer(&body);
    let mut finder = Finder::new(context, has_another_effect);
    // A variable may be given on before the place that fills it, in a loop.
    loop {
        let known = finder.holders.len();
        finder.context = context.to_string();
        finder.visit_block(&body);
        if finder.sent {
            return finder.doubtful.unwrap_or(Key::Sent);
        }
        if finder.holders.len() == known {
            let gives = matches!(body.stmts.last(), Some(syn::Stmt::Expr(last, None)) if finder.holds(last));
            if gives && !has_another_effect && !calls_something(&body) {
                return Key::Sent;
            }
            return finder.thrown_away.map_or(Key::NotSent, Key::ThrownAway);
        }
    }
}

/// Whether a body gives the key as it is to anything that may send it, or its whole context.
pub(super) fn is_sent_as_it_is(body: &Block, context: &Ident) -> bool {
    let mut finder = Finder::new(context, true);
    finder.visit_block(body);
    finder.as_it_is
}

fn sleeps(wait: &syn::ExprAwait) -> bool {
    matches!(&*wait.base, Expr::Call(call) if matches!(&*call.func, Expr::Path(path)
        if path.path.segments.last().is_some_and(|last| last.ident == "sleep")))
}

/// Whether a body waits for anything but time.
fn awaits_an_answer(body: &Block) -> bool {
    struct Finder(bool);
    impl Visit<'_> for Finder {
        fn visit_expr_await(&mut self, wait: &syn::ExprAwait) {
            self.0 |= !sleeps(wait);
            visit::visit_expr_await(self, wait);
        }
    }
    let mut finder = Finder(false);
    finder.visit_block(body);
    finder.0
}

/// Whether a body calls anything that could send a request. One that does not, and gives its key, stands for a step that is still to be written.
fn calls_something(body: &Block) -> bool {
    struct Finder(bool);
    impl Visit<'_> for Finder {
        fn visit_expr_call(&mut self, call: &ExprCall) {
            let makes = matches!(&*call.func, Expr::Path(path) if path.path.segments.last().is_some_and(|last| {
                HOLDS.iter().any(|name| last.ident == name) || last.ident.to_string().starts_with(char::is_uppercase)
            }));
            self.0 |= !makes;
            visit::visit_expr_call(self, call);
        }
        fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
            self.0 |= !is_own_key(&call.method) && !CONVERTS.iter().chain(LOOKS).any(|name| call.method == name);
            visit::visit_expr_method_call(self, call);
        }
    }
    let mut finder = Finder(false);
    finder.visit_block(body);
    finder.0
}

struct Finder {
    context: String,
    anew: Anew,
    /// Variables that the body has filled itself: what is put into one is sent when that is.
    made_here: HashSet<String>,
    /// Variables that are the key itself, and not what was made of it.
    whole: HashSet<String>,
    /// Variables that hold the key, or the context as a whole.
    holders: HashSet<String>,
    prints_are_logs: bool,
    sent: bool,
    as_it_is: bool,
    thrown_away: Option<Span>,
    /// What is wrong with it where it is sent.
    doubtful: Option<Key>,
}

impl Finder {
    fn new(context: &Ident, prints_are_logs: bool) -> Finder {
        Finder {
            context: context.to_string(),
            holders: HashSet::new(),
            whole: HashSet::new(),
            anew: Anew::default(),
            made_here: HashSet::new(),
            prints_are_logs,
            sent: false,
            as_it_is: false,
            thrown_away: None,
            doubtful: None,
        }
    }

    /// One of these paths is taken: where one sends the key, each that awaits something should.
    fn paths<'a>(&mut self, paths: impl Iterator<Item = &'a Expr>) {
        let paths: Vec<TokenStream> = paths.map(ToTokens::to_token_stream).collect();
        let (with, without): (Vec<&TokenStream>, Vec<&TokenStream>) = paths
            .iter()
            .filter(|path| mentions((*path).clone(), "await"))
            .partition(|path| self.names((*path).clone()));
        if let (false, Some(path)) = (with.is_empty(), without.first()) {
            self.doubtful.get_or_insert(Key::OnOnePath(path.span()));
        }
    }

    /// Whether the value of an expression holds the key.
    fn holds(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.is_holder(name)),
            Expr::MethodCall(call) if self.is_context(&call.receiver) => is_key(&call.method),
            Expr::MethodCall(call) => {
                !LOOKS.iter().any(|name| call.method == name)
                    && (self.holds(&call.receiver) || call.args.iter().any(|argument| self.holds(argument)))
            }
            Expr::Call(call) => call.args.iter().any(|argument| self.holds(argument)),
            Expr::Binary(binary) if matches!(binary.op, BinOp::Add(_)) => {
                self.holds(&binary.left) || self.holds(&binary.right)
            }
            Expr::Binary(_) => false,
            Expr::Macro(call) => is_macro(&call.mac, MACROS_THAT_HOLD) && self.names(call.mac.tokens.clone()),
            Expr::Array(array) => array.elems.iter().any(|part| self.holds(part)),
            Expr::Tuple(tuple) => tuple.elems.iter().any(|part| self.holds(part)),
            Expr::Struct(literal) => {
                literal.fields.iter().any(|field| self.holds(&field.expr))
                    || literal.rest.as_ref().is_some_and(|rest| self.holds(rest))
            }
            Expr::Await(inner) => self.holds(&inner.base),
            Expr::Cast(inner) => self.holds(&inner.expr),
            Expr::Field(inner) => !self.is_context(&inner.base) && self.holds(&inner.base),
            Expr::Group(inner) => self.holds(&inner.expr),
            Expr::Index(inner) => self.holds(&inner.expr),
            Expr::Paren(inner) => self.holds(&inner.expr),
            Expr::Reference(inner) => self.holds(&inner.expr),
            Expr::Try(inner) => self.holds(&inner.expr),
            Expr::Unary(inner) => self.holds(&inner.expr),
            // A block, a branch or a closure: wherever it stands in there, it may be its value.
            Expr::Async(_) | Expr::Block(_) | Expr::Closure(_) | Expr::If(_) | Expr::Match(_) | Expr::Unsafe(_) => {
                self.names(ToTokens::to_token_stream(expr))
            }
            _ => false,
        }
    }

    /// Whether an expression is the key itself, or its bytes.
    fn is_the_key(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Path(path) => path.path.get_ident().is_some_and(|name| self.whole.contains(&name.to_string())),
            Expr::MethodCall(call) if self.is_context(&call.receiver) => is_key(&call.method),
            Expr::MethodCall(call) => {
                CONVERTS.iter().any(|name| call.method == name) && self.is_the_key(&call.receiver)
            }
            Expr::Reference(inner) => self.is_the_key(&inner.expr),
            _ => false,
        }
    }

    fn is_context(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Path(path) if path.path.is_ident(&self.context))
    }

    fn is_holder(&self, name: &Ident) -> bool {
        *name == self.context || self.holders.contains(&name.to_string())
    }

    /// Whether tokens name the key: by `cx.key()`, by a variable that holds it, or between the braces of a text to be formatted.
    fn names(&self, tokens: TokenStream) -> bool {
        let trees: Vec<TokenTree> = tokens.into_iter().collect();
        trees.iter().enumerate().any(|(index, tree)| match tree {
            TokenTree::Group(group) => self.names(group.stream()),
            TokenTree::Ident(name) if *name == self.context => match (trees.get(index + 1), trees.get(index + 2)) {
                (Some(TokenTree::Punct(dot)), Some(TokenTree::Ident(method))) if dot.as_char() == '.' => is_key(method),
                _ => true,
            },
            TokenTree::Ident(name) => self.is_holder(name),
            TokenTree::Literal(text) => {
                let text = text.to_string();
                let named = |holder: &String| [":", "}"].iter().any(|end| text.contains(&format!("{{{holder}{end}")));
                self.holders.iter().any(named)
            }
            TokenTree::Punct(_) => false,
        })
    }

    fn store(&mut self, place: &Expr, value: &Expr) {
        match place {
            _ if !self.holds(value) => {}
            Expr::Path(path) => self.holders.extend(path.path.get_ident().map(ToString::to_string)),
            Expr::Infer(_) => {}
            // A field of a request, or a place that is borrowed from one.
            _ => self.sent = true,
        }
    }

    /// Remembers the variables that a pattern binds to what holds the key.
    fn bind(&mut self, pat: &Pat) {
        self.holders.extend(names(pat));
    }
}

/// In the step itself, both are the same.
fn is_key(method: &Ident) -> bool {
    is_own_key(method) || method == "effect_key" || method == "effect_key_in"
}

fn is_own_key(method: &Ident) -> bool {
    method == "key" || method == "key_in"
}

/// What a `transactional` function awaits beside its transaction, or does to files and processes.
pub(super) fn beside_a_transaction(body: &Block, transaction: &str) -> Option<Span> {
    struct Finder<'a>(&'a str, Option<Span>);
    impl Visit<'_> for Finder<'_> {
        fn visit_expr_await(&mut self, wait: &syn::ExprAwait) {
            if !sleeps(wait)
                && !mentions(wait.base.to_token_stream(), self.0)
                && matches!(&*wait.base, Expr::Call(_) | Expr::MethodCall(_))
            {
                self.1.get_or_insert(wait.base.span());
            }
            visit::visit_expr_await(self, wait);
        }
        fn visit_expr_call(&mut self, call: &ExprCall) {
            if crate::source::called(call).is_some_and(|found| *found == messages::WORK) {
                self.1.get_or_insert(call.func.span());
            }
            visit::visit_expr_call(self, call);
        }
    }
    let mut finder = Finder(transaction, None);
    finder.visit_block(body);
    finder.1
}

impl Visit<'_> for Finder {
    fn visit_local(&mut self, local: &Local) {
        visit::visit_local(self, local);
        let Some(init) = &local.init else { return };
        // `let cx = cx.env();`: from here on, the name is something else.
        if names(&local.pat).contains(&self.context) && !self.is_context(&init.expr) {
            self.context.clear();
        }
        if self.holds(&init.expr) {
            self.bind(&local.pat);
        } else {
            // A name that is bound again holds what it is bound to.
            names(&local.pat).iter().for_each(|name| _ = self.holders.remove(name));
            names(&local.pat).iter().for_each(|name| _ = self.whole.remove(name));
        }
        let text = init.expr.to_token_stream().to_string();
        if !mentions(init.expr.to_token_stream(), &self.context)
            && !["lock", "write", "borrow", "mut"].iter().any(|word| text.contains(word))
        {
            self.made_here.extend(names(&local.pat));
        }
        if self.anew.is_in(&init.expr.to_token_stream(), OF_THE_ATTEMPT) && !self.holds(&init.expr) {
            self.anew.learn(&local.pat);
        }
        if self.is_the_key(&init.expr) {
            self.whole.extend(names(&local.pat));
        }
        if let (Pat::Wild(_), Expr::MethodCall(call)) = (&local.pat, &*init.expr)
            && self.is_context(&call.receiver)
            && is_own_key(&call.method)
        {
            self.thrown_away = Some(call.method.span());
        }
    }

    fn visit_expr_let(&mut self, condition: &ExprLet) {
        visit::visit_expr_let(self, condition);
        if self.holds(&condition.expr) {
            self.bind(&condition.pat);
        }
    }

    fn visit_expr_match(&mut self, choice: &syn::ExprMatch) {
        if self.holds(&choice.expr) {
            choice.arms.iter().for_each(|arm| self.bind(&arm.pat));
        }
        visit::visit_expr_match(self, choice);
        if !self.holds(&choice.expr) {
            self.paths(choice.arms.iter().map(|arm| &*arm.body));
        }
    }

    fn visit_expr_for_loop(&mut self, cycle: &syn::ExprForLoop) {
        if self.holds(&cycle.expr) {
            self.bind(&cycle.pat);
        }
        visit::visit_expr_for_loop(self, cycle);
    }

    fn visit_expr_assign(&mut self, assign: &ExprAssign) {
        visit::visit_expr_assign(self, assign);
        self.store(&assign.left, &assign.right);
    }

    fn visit_expr_binary(&mut self, binary: &syn::ExprBinary) {
        visit::visit_expr_binary(self, binary);
        if matches!(binary.op, BinOp::AddAssign(_)) {
            self.store(&binary.left, &binary.right);
        }
    }

    fn visit_expr_call(&mut self, call: &ExprCall) {
        let holds = match &*call.func {
            Expr::Path(function) => {
                function.path.segments.last().is_some_and(|last| HOLDS.iter().any(|name| last.ident == name))
            }
            _ => false,
        };
        self.sent |= !holds && call.args.iter().any(|argument| self.holds(argument));
        self.as_it_is |= call.args.iter().any(|argument| self.is_the_key(argument) || self.is_context(argument));
        visit::visit_expr_call(self, call);
    }

    fn visit_expr_method_call(&mut self, call: &ExprMethodCall) {
        let plain = |names: &[&str]| names.iter().any(|name| call.method == name);
        let receives = !self.is_context(&call.receiver) && self.holds(&call.receiver);
        if receives && call.method == "len" {
            self.thrown_away = Some(call.method.span());
        }
        let given = call.args.iter().any(|argument| self.holds(argument));
        if let Expr::Array(parts) = &*call.receiver
            && (call.method == "join" || call.method == "concat")
            && receives
            && self.anew.is_in(&parts.to_token_stream(), OF_THE_ATTEMPT)
        {
            self.doubtful.get_or_insert(Key::WithTheAttempt(parts.span()));
        }
        if given && ["RandomState", "random"].iter().any(|word| mentions(call.receiver.to_token_stream(), word)) {
            self.doubtful.get_or_insert(Key::WithTheAttempt(call.method.span()));
        }
        let collects = match &*call.receiver {
            Expr::Path(path) if given && plain(COLLECTS) => {
                path.path.get_ident().filter(|name| self.made_here.contains(&name.to_string()))
            }
            _ => None,
        };
        if let Some(name) = collects {
            self.holders.insert(name.to_string());
            self.thrown_away.get_or_insert(call.method.span());
        } else {
            self.sent |= !plain(LOOKS) && (given || receives && !plain(CONVERTS));
        }
        self.as_it_is |= call.args.iter().any(|argument| self.is_the_key(argument) || self.is_context(argument));
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_struct(&mut self, made: &syn::ExprStruct) {
        self.as_it_is |= made.fields.iter().any(|field| self.is_the_key(&field.expr));
        visit::visit_expr_struct(self, made);
    }

    fn visit_macro(&mut self, mac: &Macro) {
        self.as_it_is |= !is_macro(mac, &["format"]) && self.names(mac.tokens.clone());
        if is_macro(mac, &["format"]) && self.names(mac.tokens.clone()) && self.anew.is_in(&mac.tokens, OF_THE_ATTEMPT)
        {
            self.doubtful.get_or_insert(Key::WithTheAttempt(mac.path.span()));
        }
        // What a text is made of may send it: `format!("{}", send(cx.key()))`.
        let parts = mac.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
        parts.iter().flatten().for_each(|part| self.visit_expr(part));
        let logs = is_macro(mac, LOGS) || self.prints_are_logs && is_macro(mac, PRINTS);
        self.sent |= !logs && !is_macro(mac, MACROS_THAT_HOLD) && self.names(mac.tokens.clone());
    }

    fn visit_item(&mut self, _: &syn::Item) {}
}
