//! The grammar of a random family of sagas.
//!
//! Each family compiles by construction: [`Context`] tracks what the order rules allow. Each family is also correct, so
//! any finding is a bug in the engine or the simulator. Two rules in particular keep it correct:
//!
//! - An error from a part or from concurrent branches always ends the body or an `undo_on_error!` block.
//! - All runs acquire their `exclusive` keys in the same order.
//!
//! The exceptions are duplicate `once` keys and leftover effects, which the engine must stop with a review.

use crate::random::Random;
use crate::source::{Family, Function, Kind, Lines, Versions};
use crate::steps::{CAPTURE, CHARGE, Class, DEBIT, DELIVER, HOLD, ORDINARY, Step, Takes};

/// Once a family has this many statements, only steps and waits are added. A random schedule rarely reaches the end of
/// a longer family.
const STATEMENT_BUDGET: usize = 11;

/// The facts that the order rules depend on at one point in a body.
#[derive(Clone, Copy, Default)]
struct Context {
    past_pivot: bool,
    /// Whether this point is in a branch that can lose a race, in this run or an ancestor.
    can_lose: bool,
    /// Whether this run and all its ancestors have a deadline. A step that declares `expires_after` requires one.
    has_deadline: bool,
    in_part: bool,
    in_loop: bool,
    /// Whether the two versions of the saga may differ here.
    may_differ: bool,
    /// The depth of this run in its family. The root has depth 0.
    generation: usize,
    /// The index of the first evidence in scope that may be moved. A loop or a race can move only evidence that it
    /// created.
    movable_from: usize,
    /// The index of the first evidence in scope that no other branch can borrow.
    owned_from: usize,
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Root,
    Child,
    Detached,
    AfterUndo,
}

struct Evidence {
    variable: String,
    step: usize,
    was_borrowed: bool,
    is_moved: bool,
}

struct Body {
    lines: Lines,
    depth: usize,
    versions: Versions,
    has_two_versions: bool,
    evidence: Vec<Evidence>,
    /// Whether the current branch has a call that is undone if the branch loses its race. Such a branch may not show
    /// state or answer a request.
    has_undo: bool,
}

impl Body {
    fn new(has_two_versions: bool) -> Body {
        let versions = Versions::Both;
        Body { lines: Vec::new(), depth: 1, versions, has_two_versions, evidence: Vec::new(), has_undo: false }
    }

    fn line(&mut self, line: &str) {
        self.line_of(self.versions, line);
    }

    fn line_of(&mut self, versions: Versions, line: &str) {
        self.lines.push((versions, "    ".repeat(self.depth) + line));
    }

    /// Writes the inside of a pair of braces.
    fn scope(&mut self, write: impl FnOnce(&mut Body)) {
        let outside = self.evidence.len();
        self.depth += 1;
        write(self);
        self.depth -= 1;
        self.evidence.truncate(outside);
    }

    /// Returns the context inside a block that runs more than once, or that may lose a race.
    fn isolated(&self, context: Context) -> Context {
        Context { movable_from: self.evidence.len(), owned_from: self.evidence.len(), ..context }
    }

    fn can_move(&self, index: usize, context: Context) -> bool {
        index >= context.owned_from || index >= context.movable_from && !self.evidence[index].was_borrowed
    }

    fn may_respond(&self, context: Context) -> bool {
        !context.can_lose || !self.has_undo && !context.in_loop
    }
}

struct Writer<'a> {
    random: Random,
    pool: &'a [Step],
    functions: Vec<Function>,
    statements: usize,
    names: usize,
    has_deploy: bool,
    /// Whether the deploy adds `ask` to a signal, as opposed to removing it.
    adds_ask: bool,
}

pub(crate) fn family(mut random: Random, pool: &[Step]) -> Family<'_> {
    let (has_deploy, adds_ask, has_pivot) = (random.one_in(3), random.one_in(2), random.one_in(2));
    let mut writer = Writer { random, pool, functions: Vec::new(), statements: 0, names: 0, has_deploy, adds_ask };
    writer.saga(Role::Root, Context::default(), has_pivot);
    Family { functions: writer.functions, pool }
}

impl Writer<'_> {
    fn name(&mut self, prefix: &str) -> String {
        self.names += 1;
        format!("{prefix}_{}", self.names)
    }

    fn duration(&mut self) -> &'static str {
        self.random.pick(&["seconds(5)", "minutes(10)", "hours(5)", "days(1)"])
    }

    /// Writes a saga that is started at `caller`. Returns its name, and whether it has two versions.
    fn saga(&mut self, role: Role, caller: Context, has_pivot: bool) -> (String, bool) {
        let name = match role {
            Role::Root => "root".to_owned(),
            Role::Child => self.name("child"),
            Role::Detached => self.name("detached"),
            Role::AfterUndo => self.name("apology"),
        };
        let has_two_versions = self.has_deploy && self.random.below(4) < if role == Role::Root { 3 } else { 2 };
        let since = |random: &mut Random| match has_two_versions && random.one_in(2) {
            true => Versions::New,
            false => Versions::Both,
        };
        let deadline = self.random.one_in(2).then(|| since(&mut self.random));
        let context = Context {
            can_lose: role == Role::Child && caller.can_lose,
            has_deadline: deadline == Some(Versions::Both) && (role != Role::Child || caller.has_deadline),
            may_differ: has_two_versions,
            generation: if role == Role::Root { 0 } else { caller.generation + 1 },
            ..Context::default()
        };

        let (mut properties, mut body) = (Lines::new(), Body::new(has_two_versions));
        let length = self.random.pick(&["30h", "10d"]);
        properties.extend(deadline.map(|versions| (versions, format!("deadline = \"{length}\""))));
        if self.random.one_in(3) {
            // Only the root may have a second key, so that no two runs take two keys in opposite order.
            let key =
                if role == Role::Root && self.random.one_in(3) { "exclusive(turn)" } else { "exclusive(account)" };
            properties.push((since(&mut self.random), key.to_owned()));
        }
        if self.random.one_in(3) {
            properties.push((since(&mut self.random), "labels(customer: u64 = account)".to_owned()));
        }
        if context.generation < 2 && self.random.one_in(7) {
            let start = self.start(&body, Role::AfterUndo, context, false);
            properties.push((Versions::Both, format!("after_undo = {start}")));
        }

        let count = if role == Role::Root { 2 + self.random.below(3) } else { 1 + self.random.below(2) };
        let mut context = self.sequence(&mut body, context, count, has_pivot);
        let is_endless = matches!(role, Role::Root | Role::Detached) && self.random.one_in(4);
        if is_endless {
            self.wait(&mut body, context);
        }
        if has_two_versions && self.random.one_in(2) {
            // Runs that are open during the deploy also make these new calls. A child must not gain a pivot, because
            // its parent relies on being able to undo it.
            body.versions = Versions::New;
            let gains_pivot = role == Role::Root && !has_pivot && self.random.one_in(2);
            context = self.sequence(&mut body, Context { may_differ: false, ..context }, 1, gains_pivot);
            body.versions = Versions::Both;
        }
        if is_endless {
            body.line("if turn < 3 {");
            body.line(&format!("    return continue_as_new(cx, {name}(account, turn + 1)).await;"));
            body.line("}");
        }
        let fails = !context.past_pivot && self.random.one_in(if role == Role::Root { 4 } else { 16 });
        body.line(if fails { "Err(Refusal::No)" } else { "Ok(())" });
        let kind = Kind::Saga { has_two_versions };
        self.functions.push(Function { name: name.clone(), kind, properties, body: body.lines });
        (name, has_two_versions)
    }

    /// Writes a saga, and returns the expression that starts it.
    fn start(&mut self, body: &Body, role: Role, context: Context, has_pivot: bool) -> String {
        let (name, has_two_versions) = self.saga(role, context, has_pivot);
        // A caller that the deploy does not change keeps calling the old version.
        let module = if has_two_versions && !body.has_two_versions { "v1::" } else { "" };
        format!("{module}{name}(account, 1)")
    }

    /// Writes `count` statements. With `has_pivot`, adds a pivot and the statements after it. Returns the context at
    /// the end.
    fn sequence(&mut self, body: &mut Body, context: Context, count: usize, has_pivot: bool) -> Context {
        for _ in 0..count {
            self.statement(body, context);
        }
        if !has_pivot {
            return context;
        }
        match self.random.below(7) {
            0 if context.generation < 2 => {
                let start = self.start(body, Role::Child, context, true);
                body.line(&format!("child(cx, {start}).await?;"));
            }
            1 if !context.in_part => self.part(body, context, true),
            2 | 3 => self.parallel_pivots(body, context),
            _ => {
                let (call, _) = self.call(body, context, |step| step.class == Class::Irreversible);
                body.line(&format!("{call}?;"));
            }
        }
        let after = Context { past_pivot: true, ..context };
        for _ in 0..self.random.below(3) {
            self.statement(body, after);
        }
        after
    }

    fn block(&mut self, body: &mut Body, context: Context) {
        let count = 1 + usize::from(self.statements < STATEMENT_BUDGET && self.random.one_in(2));
        body.scope(|body| _ = self.sequence(body, context, count, false));
    }

    fn statement(&mut self, body: &mut Body, context: Context) {
        self.statements += 1;
        if !context.past_pivot && !context.can_lose {
            self.related_steps(body);
        }
        if context.may_differ && self.random.one_in(4) {
            return self.change(body, context);
        }
        let may_nest = self.statements < STATEMENT_BUDGET && body.depth < 3;
        let may_start = may_nest && context.generation < 2;
        match self.random.below(32) {
            0..3 => self.wait(body, context),
            3 if body.may_respond(context) => self.request(body, context),
            4 if body.may_respond(context) && !context.in_part => {
                body.line(&format!("publish_state::<u64>(cx, {}).await;", self.statements));
            }
            5 | 6 if !context.past_pivot => self.undo(body, context),
            7 | 8 if may_nest => self.join(body, context),
            9 | 10 if may_nest => self.all(body, context),
            11..14 if may_nest => self.first(body, context),
            14 | 15 if may_nest && !context.in_part => self.part(body, context, false),
            16..21 if may_start => {
                let start = self.start(body, Role::Child, context, false);
                body.has_undo = true;
                self.fallible(body, context, &format!("child(cx, {start}).await"));
            }
            21 | 22 if may_start && !context.can_lose => {
                // The starting run may still be undone before its pivot, but a detached run is not undone with it. The
                // detached run may therefore have a pivot only if the starting run is past its own.
                let has_pivot = context.past_pivot && self.random.one_in(2);
                let start = self.start(body, Role::Detached, context, has_pivot);
                body.line(&format!("start_detached(cx, {start}).await;"));
            }
            23 if may_nest && !context.in_loop => {
                body.line("for _ in 0..2 {");
                self.block(body, Context { in_loop: true, ..body.isolated(context) });
                body.line("}");
            }
            24 if may_nest => {
                let (signal, duration) = (self.signal(), self.duration());
                body.line(&format!("if {signal}.within({duration}).await.is_some() {{"));
                self.block(body, context);
                body.line("}");
            }
            25 | 26 if may_nest => self.undo_on_error(body, context),
            _ => self.step(body, context),
        }
    }

    /// Sometimes writes calls that leave an effect over, depending on a value that the compiler cannot see.
    fn related_steps(&self, body: &mut Body) {
        let mut random = self.random.fork();
        let [hold, capture, charge, debit, deliver] =
            [HOLD, CAPTURE, CHARGE, DEBIT, DELIVER].map(|index| &self.pool[index].name);
        let held = format!("let held = {hold}(cx, 600).await.ok();");
        let variant = random.below(20);
        let (first, second) = match variant {
            0 => (held, format!("{capture}(cx, 5_000, held)")),
            1 => (held, "undo(cx, held)".to_owned()),
            2 => (
                format!("if {charge}(cx, 600).await.is_err() {{ {debit}(cx, 600).await?; }}"),
                format!("{deliver}(cx, 5_000)"),
            ),
            _ => return,
        };
        body.line(&first);
        let condition = random.pick(&["turn == 1", "turn > 1"]);
        let condition = if variant < 2 { &format!("let Some(held) = held.filter(|_| {condition})") } else { condition };
        body.line(&format!("if {condition} {{ {second}.await?; }}"));
    }

    /// Writes a difference between the two versions.
    fn change(&mut self, body: &mut Body, context: Context) {
        let inside = Context { may_differ: false, ..context };
        match self.random.below(5) {
            0..3 => {
                body.versions = Versions::New;
                body.line("if since(cx, 2).await {");
                self.block(body, inside);
                body.line("}");
                body.versions = Versions::Both;
            }
            3 => {
                body.line_of(Versions::Old, "{");
                body.line_of(Versions::New, "if !since(cx, 2).await {");
                self.block(body, inside);
                body.line("}");
            }
            _ => {
                let modules = if self.adds_ask { ["unasked", "asked"] } else { ["asked", "unasked"] };
                for (versions, module) in [Versions::Old, Versions::New].into_iter().zip(modules) {
                    let wait = format!("let _ = signal::<{module}::Consent>(cx).any().within(days(1)).await;");
                    body.line_of(versions, &wait);
                }
            }
        }
    }

    /// Chooses a step that may be called here. Returns the awaited call, and the index of the step.
    fn call(&mut self, body: &mut Body, context: Context, wanted: impl Fn(&Step) -> bool) -> (String, usize) {
        let find_evidence = |body: &Body, takes: Takes| {
            (0..body.evidence.len()).rev().find(|&index| {
                let Evidence { step, is_moved, .. } = body.evidence[index];
                !is_moved
                    && (takes == Takes::Borrowed(step)
                        || takes == Takes::Consumed(step) && body.can_move(index, context))
            })
        };
        let is_allowed = |step: &Step| {
            let has_evidence =
                step.takes.is_none_or(|takes| !context.past_pivot || find_evidence(body, takes).is_some());
            has_evidence && !(context.can_lose && step.is_lasting) && (context.has_deadline || !step.needs_deadline)
        };
        let choices = (0..ORDINARY).filter(|&index| wanted(&self.pool[index]) && is_allowed(&self.pool[index]));
        let index = self.random.pick(&choices.collect::<Vec<_>>());
        let step = &self.pool[index];
        let mut inputs = self.random.pick(&["600", "5_000"]).to_owned();
        if let Some(takes @ (Takes::Borrowed(source) | Takes::Consumed(source))) = step.takes {
            let found = find_evidence(body, takes).unwrap_or_else(|| {
                self.bind(body, &format!("{}(cx, 600).await", self.pool[source].name), source);
                body.evidence.len() - 1
            });
            let (evidence, is_borrowed) = (&mut body.evidence[found], takes == Takes::Borrowed(source));
            (evidence.was_borrowed, evidence.is_moved) = (evidence.was_borrowed || is_borrowed, !is_borrowed);
            inputs += &format!(", {}{}", if is_borrowed { "&" } else { "" }, evidence.variable);
        }
        body.has_undo |= step.class == Class::Compensable;
        (format!("{}(cx, {inputs}).await", step.name), index)
    }

    fn bind(&mut self, body: &mut Body, call: &str, step: usize) {
        let variable = self.name("done");
        body.line(&format!("let {variable} = {call}?;"));
        body.evidence.push(Evidence { variable, step, was_borrowed: false, is_moved: false });
        body.has_undo = true;
    }

    fn step(&mut self, body: &mut Body, context: Context) {
        let (call, index) = self.call(body, context, |step| context.past_pivot || step.class != Class::Irreversible);
        let step = &self.pool[index];
        if step.class == Class::Compensable && !context.past_pivot && !self.random.one_in(4) {
            self.bind(body, &call, index);
        } else if step.is_retriable {
            body.line(&format!("{call}?;"));
        } else {
            self.fallible(body, context, &call);
        }
    }

    /// Writes the call of a step or a child. An error from it means that no effect remains, so the body may continue.
    fn fallible(&mut self, body: &mut Body, context: Context, call: &str) {
        match self.random.below(6) {
            0 if self.statements < STATEMENT_BUDGET => {
                body.line(&format!("if {call}.is_err() {{"));
                self.block(body, context);
                body.line("}");
            }
            2.. if !context.past_pivot => body.line(&format!("{call}?;")),
            _ => body.line(&format!("let _ = {call};")),
        }
    }

    fn undo(&mut self, body: &mut Body, context: Context) {
        // An effect must not be undone while a later effect relies on it.
        let is_free = |index: &usize| {
            let Evidence { was_borrowed, is_moved, .. } = body.evidence[*index];
            !was_borrowed && !is_moved && body.can_move(*index, context)
        };
        let index = (0..body.evidence.len()).find(is_free).unwrap_or_else(|| {
            let (call, step) = self.call(body, context, |step| step.class == Class::Compensable);
            self.bind(body, &call, step);
            body.evidence.len() - 1
        });
        body.evidence[index].is_moved = true;
        body.line(&format!("undo(cx, {}).await?;", body.evidence[index].variable));
    }

    fn signal(&mut self) -> &'static str {
        self.random.pick(&[
            "signal::<Go>(cx).any()",
            "signal::<Verdict>(cx).any()",
            "signal::<Verdict>(cx).any()",
            "signal::<Countersign>(cx).any()",
            "signal::<Vote>(cx).matching(&1)",
        ])
    }

    fn wait(&mut self, body: &mut Body, context: Context) {
        let (signal, duration) = (self.signal(), self.duration());
        match self.random.below(8) {
            0 | 1 => body.line(&format!("sleep(cx, {duration}).await;")),
            2 => {
                body.line("let _id = new_uuid(cx).await;");
                body.line("let time = now(cx).await;");
                body.line(&format!("sleep_until(cx, time.plus({duration})).await;"));
            }
            3 => body.line(&format!("let _ = {signal}.forever().await;")),
            4 if !context.past_pivot => {
                body.line(&format!("let _ = {signal}.within({duration}).await.ok_or(Refusal::No)?;"))
            }
            _ => body.line(&format!("let _ = {signal}.within({duration}).await;")),
        }
    }

    fn request(&mut self, body: &mut Body, context: Context) {
        let duration = self.duration();
        body.line(&format!("if let Some((_, reply)) = request::<Quote>(cx).any().within({duration}).await {{"));
        body.scope(|body| {
            let (call, _) = self.call(body, context, |step| {
                let is_undone = context.can_lose && step.class == Class::Compensable;
                step.class != Class::Irreversible && step.takes.is_none() && !step.is_retriable && !is_undone
            });
            body.line(&format!("let answer = {call}.is_ok();"));
            body.line("answer_request(cx, reply, answer).await;");
        });
        body.line("}");
    }

    fn branch(&mut self, body: &mut Body, context: Context) {
        let (context, first) = (Context { owned_from: body.evidence.len(), ..context }, body.lines.len());
        self.block(body, context);
        // `continues` rejects a new version that adds calls to an empty branch, so give both versions a call.
        if context.may_differ && body.lines[first..].iter().all(|(versions, _)| *versions == Versions::New) {
            body.scope(|body| self.step(body, Context { may_differ: false, ..context }));
        }
        let fails = !context.past_pivot && self.random.one_in(20);
        body.line(if fails { "    Err::<(), _>(Refusal::No)" } else { "    Ok(())" });
    }

    fn join(&mut self, body: &mut Body, context: Context) {
        body.line("join!(cx, {");
        self.branch(body, context);
        body.line("}, {");
        self.branch(body, context);
        body.line("}).await?;");
    }

    fn all(&mut self, body: &mut Body, context: Context) {
        let items = self.random.pick(&["[1, 2]", "[1, 2]", "[1, 2, 3], at most 2", "[1, 2], at most 1"]);
        let fails_fast = self.random.one_in(2);
        body.line(&format!("all!(cx, _item in {items}{} => {{", if fails_fast { ", fail fast" } else { "" }));
        self.branch(
            body,
            Context { can_lose: context.can_lose || fails_fast, in_loop: true, ..body.isolated(context) },
        );
        body.line("}).await?;");
    }

    fn first(&mut self, body: &mut Body, context: Context) {
        let inside = Context { can_lose: true, ..body.isolated(context) };
        // Calls before the outermost race are not undone when a branch loses.
        let had_undo = context.can_lose && body.has_undo;
        body.has_undo = had_undo;
        if self.random.one_in(5) {
            body.line("first!(cx, _item in [1, 2] => {");
            self.branch(body, inside);
        } else {
            body.line("first!(cx, {");
            self.branch(body, inside);
            body.line("}, {");
            body.has_undo = had_undo;
            if self.random.one_in(2) {
                self.branch(body, inside);
            } else {
                body.scope(|body| self.wait(body, inside));
                body.line("    Ok(())");
            }
        }
        body.line("}).await?;");
        body.has_undo = true;
    }

    fn undo_on_error(&mut self, body: &mut Body, context: Context) {
        let inside = Context { can_lose: true, may_differ: false, ..body.isolated(context) };
        body.has_undo &= context.can_lose;
        body.line("if undo_on_error!(cx, {");
        self.block(body, inside);
        body.line(if self.random.one_in(2) { "    Err::<(), _>(Refusal::No)" } else { "    Ok(())" });
        body.line("}).await.is_err() {");
        body.has_undo = true;
        self.block(body, context);
        body.line("}");
    }

    /// Writes branches with irreversible calls, any of which may run first. None of the branches can fail.
    fn parallel_pivots(&mut self, body: &mut Body, context: Context) {
        let inside = Context { past_pivot: true, may_differ: false, in_loop: true, ..body.isolated(context) };
        let openings: &[&str] =
            if self.random.one_in(2) { &["all!(cx, _parcel in [1, 2] => {"] } else { &["join!(cx, {", "}, {"] };
        for opening in openings {
            body.line(opening);
            body.scope(|body| {
                if self.random.one_in(3) {
                    self.step(body, inside);
                }
                let call = match context.generation < 2 && self.random.one_in(3) {
                    true => format!("child(cx, {}).await", self.start(body, Role::Child, context, true)),
                    false => self.call(body, inside, |step| step.class == Class::Irreversible).0,
                };
                body.line(&format!("let _ = {call};"));
                body.line("Ok(())");
            });
        }
        body.line("}).await?;");
    }

    fn part(&mut self, caller: &mut Body, context: Context, has_pivot: bool) {
        let name = self.name("part");
        let mut body = Body { has_undo: caller.has_undo, ..Body::new(false) };
        let inside = Context { in_part: true, may_differ: false, ..body.isolated(context) };
        let count = 1 + self.random.below(2);
        self.sequence(&mut body, inside, count, has_pivot);
        let call = format!("{name}(cx, account, turn).await");
        let output = match std::mem::take(&mut body.evidence)
            .into_iter()
            .find(|evidence| !evidence.is_moved && !evidence.was_borrowed)
        {
            Some(evidence) => {
                body.line(&format!("Ok({})", evidence.variable));
                self.bind(caller, &call, evidence.step);
                format!("Done<{}>", self.pool[evidence.step].name)
            }
            None => {
                body.line("Ok(())");
                caller.line(&format!("{call}?;"));
                "()".to_owned()
            }
        };
        caller.has_undo |= body.has_undo;
        self.functions.push(Function { name, kind: Kind::Part { output }, properties: Lines::new(), body: body.lines });
    }
}
