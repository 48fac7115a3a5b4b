//! The grammar of a random family of sagas.
//!
//! Each family compiles by construction: [`Place`] tracks what the order rules allow. Each is also correct, so that any
//! finding is a fault of the engine or of the simulator. In particular, the error of a part or of branches always ends
//! the body or an `undo_on_error!` block, and all runs take their `alone` keys in one order.

use crate::random::Random;
use crate::source::{Family, Function, Kind, Lines, Versions};
use crate::steps::{Class, Step, Takes};

/// The statements of a family after which its bodies get only steps and waits. A random schedule seldom reaches the end
/// of a longer one.
const STATEMENTS: usize = 11;

/// What the order rules know at a place in a body.
#[derive(Clone, Copy, Default)]
struct Place {
    past_pivot: bool,
    /// In a branch that can lose a race, of this run or of an ancestor.
    can_lose: bool,
    /// Whether this run and all its ancestors have a deadline, which `until` needs.
    has_deadline: bool,
    in_part: bool,
    in_loop: bool,
    /// Whether the two versions of the saga may differ here.
    may_differ: bool,
    /// How many runs lie between the root and this one.
    generation: usize,
    /// The first evidence in scope that may be moved: a loop or a race cannot move what it did not create.
    movable_from: usize,
    /// The first evidence in scope that no other branch can borrow.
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
    was_lent: bool,
    is_moved: bool,
}

struct Body {
    lines: Lines,
    depth: usize,
    versions: Versions,
    has_two_versions: bool,
    evidence: Vec<Evidence>,
    /// Whether the branch has a call that is undone if it loses. It may then show no state and answer no request.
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

    /// The place inside a block that runs more than once, or may lose.
    fn isolated(&self, place: Place) -> Place {
        Place { movable_from: self.evidence.len(), owned_from: self.evidence.len(), ..place }
    }

    fn can_move(&self, index: usize, place: Place) -> bool {
        index >= place.owned_from || index >= place.movable_from && !self.evidence[index].was_lent
    }

    fn may_tell(&self, place: Place) -> bool {
        !place.can_lose || !self.has_undo && !place.in_loop
    }
}

struct Writer<'a> {
    random: Random,
    pool: &'a [Step],
    functions: Vec<Function>,
    statements: usize,
    names: usize,
    has_deploy: bool,
    /// Whether the deploy adds `ask` to a signal, or else removes it.
    adds_ask: bool,
}

pub(crate) fn family(mut random: Random, pool: &[Step]) -> Family<'_> {
    let (has_deploy, adds_ask, has_pivot) = (random.one_in(3), random.one_in(2), random.one_in(2));
    let mut writer = Writer { random, pool, functions: Vec::new(), statements: 0, names: 0, has_deploy, adds_ask };
    writer.saga(Role::Root, Place::default(), has_pivot);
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
    fn saga(&mut self, role: Role, caller: Place, has_pivot: bool) -> (String, bool) {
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
        let place = Place {
            can_lose: role == Role::Child && caller.can_lose,
            has_deadline: deadline == Some(Versions::Both) && (role != Role::Child || caller.has_deadline),
            may_differ: has_two_versions,
            generation: if role == Role::Root { 0 } else { caller.generation + 1 },
            ..Place::default()
        };

        let (mut properties, mut body) = (Lines::new(), Body::new(has_two_versions));
        let length = self.random.pick(&["30h", "10d"]);
        properties.extend(deadline.map(|versions| (versions, format!("deadline = \"{length}\""))));
        if self.random.one_in(3) {
            // Only the root may have a second key, so that no two runs take two keys in opposite order.
            let key = if role == Role::Root && self.random.one_in(3) { "alone(turn)" } else { "alone(account)" };
            properties.push((since(&mut self.random), key.to_owned()));
        }
        if self.random.one_in(3) {
            properties.push((since(&mut self.random), "labels(customer: u64 = account)".to_owned()));
        }
        if place.generation < 2 && self.random.one_in(7) {
            let start = self.start(&body, Role::AfterUndo, place, false);
            properties.push((Versions::Both, format!("after_undo = {start}")));
        }

        let count = if role == Role::Root { 2 + self.random.below(3) } else { 1 + self.random.below(2) };
        let mut place = self.sequence(&mut body, place, count, has_pivot);
        let is_endless = matches!(role, Role::Root | Role::Detached) && self.random.one_in(4);
        if is_endless {
            self.wait(&mut body, place);
        }
        if has_two_versions && self.random.one_in(2) {
            // Open runs make these calls too. A child must not gain a pivot, because its parent counts on undoing it.
            body.versions = Versions::New;
            let gains_pivot = role == Role::Root && !has_pivot && self.random.one_in(2);
            place = self.sequence(&mut body, Place { may_differ: false, ..place }, 1, gains_pivot);
            body.versions = Versions::Both;
        }
        if is_endless {
            body.line("if turn < 3 {");
            body.line(&format!("    return again(cx, {name}(account, turn + 1)).await;"));
            body.line("}");
        }
        let fails = !place.past_pivot && self.random.one_in(if role == Role::Root { 4 } else { 16 });
        body.line(if fails { "Err(Refusal::No)" } else { "Ok(())" });
        let kind = Kind::Saga { has_two_versions };
        self.functions.push(Function { name: name.clone(), kind, properties, body: body.lines });
        (name, has_two_versions)
    }

    /// Writes a saga, and returns the expression that starts it.
    fn start(&mut self, body: &Body, role: Role, place: Place, has_pivot: bool) -> String {
        let (name, has_two_versions) = self.saga(role, place, has_pivot);
        // A caller that the deploy does not change keeps naming the version with which it was written.
        let module = if has_two_versions && !body.has_two_versions { "v1::" } else { "" };
        format!("{module}{name}(account, 1)")
    }

    /// Writes statements, and then perhaps a pivot with what follows it. Returns the place after them.
    fn sequence(&mut self, body: &mut Body, place: Place, count: usize, has_pivot: bool) -> Place {
        for _ in 0..count {
            self.statement(body, place);
        }
        if !has_pivot {
            return place;
        }
        match self.random.below(7) {
            0 if place.generation < 2 => {
                let start = self.start(body, Role::Child, place, true);
                body.line(&format!("child(cx, {start}).await?;"));
            }
            1 if !place.in_part => self.part(body, place, true),
            2 | 3 => self.parallel_pivots(body, place),
            _ => {
                let (call, _) = self.call(body, place, |step| step.class == Class::Irreversible);
                body.line(&format!("{call}?;"));
            }
        }
        let after = Place { past_pivot: true, ..place };
        for _ in 0..self.random.below(3) {
            self.statement(body, after);
        }
        after
    }

    fn block(&mut self, body: &mut Body, place: Place) {
        let count = 1 + usize::from(self.statements < STATEMENTS && self.random.one_in(2));
        body.scope(|body| _ = self.sequence(body, place, count, false));
    }

    fn statement(&mut self, body: &mut Body, place: Place) {
        self.statements += 1;
        if place.may_differ && self.random.one_in(4) {
            return self.change(body, place);
        }
        let may_nest = self.statements < STATEMENTS && body.depth < 3;
        let may_start = may_nest && place.generation < 2;
        match self.random.below(32) {
            0..3 => self.wait(body, place),
            3 if body.may_tell(place) => self.request(body, place),
            4 if body.may_tell(place) && !place.in_part => {
                body.line(&format!("show_state::<u64>(cx, {}).await;", self.statements));
            }
            5 | 6 if !place.past_pivot => self.undo(body, place),
            7 | 8 if may_nest => self.join(body, place),
            9 | 10 if may_nest => self.all(body, place),
            11..14 if may_nest => self.first(body, place),
            14 | 15 if may_nest && !place.in_part => self.part(body, place, false),
            16..21 if may_start => {
                let start = self.start(body, Role::Child, place, false);
                body.has_undo = true;
                self.fallible(body, place, &format!("child(cx, {start}).await"));
            }
            21 | 22 if may_start && !place.can_lose => {
                // Before a pivot the starter may still be undone, which an irreversible effect must not outlive.
                let has_pivot = place.past_pivot && self.random.one_in(2);
                let start = self.start(body, Role::Detached, place, has_pivot);
                body.line(&format!("start_detached(cx, {start}).await;"));
            }
            23 if may_nest && !place.in_loop => {
                body.line("for _ in 0..2 {");
                self.block(body, Place { in_loop: true, ..body.isolated(place) });
                body.line("}");
            }
            24 if may_nest => {
                let (signal, duration) = (self.signal(), self.duration());
                body.line(&format!("if {signal}.within({duration}).await.is_some() {{"));
                self.block(body, place);
                body.line("}");
            }
            25 | 26 if may_nest => self.undo_on_error(body, place),
            _ => self.step(body, place),
        }
    }

    /// Writes a difference between the two versions.
    fn change(&mut self, body: &mut Body, place: Place) {
        let inside = Place { may_differ: false, ..place };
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
    fn call(&mut self, body: &mut Body, place: Place, wanted: impl Fn(&Step) -> bool) -> (String, usize) {
        let at_hand = |body: &Body, takes: Takes| {
            (0..body.evidence.len()).rev().find(|&index| {
                let Evidence { step, is_moved, .. } = body.evidence[index];
                !is_moved
                    && (takes == Takes::Lent(step) || takes == Takes::Consumed(step) && body.can_move(index, place))
            })
        };
        let is_allowed = |step: &Step| {
            let has_evidence = step.takes.is_none_or(|takes| !place.past_pivot || at_hand(body, takes).is_some());
            has_evidence && !(place.can_lose && step.is_lasting) && (place.has_deadline || !step.needs_deadline)
        };
        let choices = (0..self.pool.len()).filter(|&index| wanted(&self.pool[index]) && is_allowed(&self.pool[index]));
        let index = self.random.pick(&choices.collect::<Vec<_>>());
        let step = &self.pool[index];
        let mut inputs = self.random.pick(&["600", "5_000"]).to_owned();
        if let Some(takes @ (Takes::Lent(source) | Takes::Consumed(source))) = step.takes {
            let found = at_hand(body, takes).unwrap_or_else(|| {
                self.bind(body, &format!("{}(cx, 600).await", self.pool[source].name), source);
                body.evidence.len() - 1
            });
            let (evidence, is_lent) = (&mut body.evidence[found], takes == Takes::Lent(source));
            (evidence.was_lent, evidence.is_moved) = (evidence.was_lent || is_lent, !is_lent);
            inputs += &format!(", {}{}", if is_lent { "&" } else { "" }, evidence.variable);
        }
        body.has_undo |= step.class == Class::Compensable;
        (format!("{}(cx, {inputs}).await", step.name), index)
    }

    fn bind(&mut self, body: &mut Body, call: &str, step: usize) {
        let variable = self.name("done");
        body.line(&format!("let {variable} = {call}?;"));
        body.evidence.push(Evidence { variable, step, was_lent: false, is_moved: false });
        body.has_undo = true;
    }

    fn step(&mut self, body: &mut Body, place: Place) {
        let (call, index) = self.call(body, place, |step| place.past_pivot || step.class != Class::Irreversible);
        let step = &self.pool[index];
        if step.class == Class::Compensable && !place.past_pivot && !self.random.one_in(4) {
            self.bind(body, &call, index);
        } else if step.is_retriable {
            body.line(&format!("{call}?;"));
        } else {
            self.fallible(body, place, &call);
        }
    }

    /// Writes the call of a step or a child. Its error means that no effect is left, so the body may go on.
    fn fallible(&mut self, body: &mut Body, place: Place, call: &str) {
        match self.random.below(6) {
            0 if self.statements < STATEMENTS => {
                body.line(&format!("if {call}.is_err() {{"));
                self.block(body, place);
                body.line("}");
            }
            2.. if !place.past_pivot => body.line(&format!("{call}?;")),
            _ => body.line(&format!("let _ = {call};")),
        }
    }

    fn undo(&mut self, body: &mut Body, place: Place) {
        // An effect that another one relies on must not be undone before that.
        let is_free = |index: &usize| {
            let Evidence { was_lent, is_moved, .. } = body.evidence[*index];
            !was_lent && !is_moved && body.can_move(*index, place)
        };
        let index = (0..body.evidence.len()).find(is_free).unwrap_or_else(|| {
            let (call, step) = self.call(body, place, |step| step.class == Class::Compensable);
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

    fn wait(&mut self, body: &mut Body, place: Place) {
        let (signal, duration) = (self.signal(), self.duration());
        match self.random.below(8) {
            0 | 1 => body.line(&format!("sleep(cx, {duration}).await;")),
            2 => {
                body.line("let _id = new_uuid(cx).await;");
                body.line("let time = now(cx).await;");
                body.line(&format!("sleep_until(cx, time.plus({duration})).await;"));
            }
            3 => body.line(&format!("let _ = {signal}.forever().await;")),
            4 if !place.past_pivot => {
                body.line(&format!("let _ = {signal}.within({duration}).await.ok_or(Refusal::No)?;"))
            }
            _ => body.line(&format!("let _ = {signal}.within({duration}).await;")),
        }
    }

    fn request(&mut self, body: &mut Body, place: Place) {
        let duration = self.duration();
        body.line(&format!("if let Some((_, reply)) = request::<Quote>(cx).any().within({duration}).await {{"));
        body.scope(|body| {
            let (call, _) = self.call(body, place, |step| {
                let is_undone = place.can_lose && step.class == Class::Compensable;
                step.class != Class::Irreversible && step.takes.is_none() && !step.is_retriable && !is_undone
            });
            body.line(&format!("let answer = {call}.is_ok();"));
            body.line("answer_request(cx, reply, answer).await;");
        });
        body.line("}");
    }

    fn branch(&mut self, body: &mut Body, place: Place) {
        let (place, first) = (Place { owned_from: body.evidence.len(), ..place }, body.lines.len());
        self.block(body, place);
        // `continues` refuses to add calls to a branch that had none.
        if place.may_differ && body.lines[first..].iter().all(|(versions, _)| *versions == Versions::New) {
            body.scope(|body| self.step(body, Place { may_differ: false, ..place }));
        }
        let fails = !place.past_pivot && self.random.one_in(20);
        body.line(if fails { "    Err::<(), _>(Refusal::No)" } else { "    Ok(())" });
    }

    fn join(&mut self, body: &mut Body, place: Place) {
        body.line("join!(cx, {");
        self.branch(body, place);
        body.line("}, {");
        self.branch(body, place);
        body.line("}).await?;");
    }

    fn all(&mut self, body: &mut Body, place: Place) {
        let items = self.random.pick(&["[1, 2]", "[1, 2]", "[1, 2, 3], at most 2", "[1, 2], at most 1"]);
        let fails_fast = self.random.one_in(2);
        body.line(&format!("all!(cx, _item in {items}{} => {{", if fails_fast { ", fail fast" } else { "" }));
        self.branch(body, Place { can_lose: place.can_lose || fails_fast, in_loop: true, ..body.isolated(place) });
        body.line("}).await?;");
    }

    fn first(&mut self, body: &mut Body, place: Place) {
        let inside = Place { can_lose: true, ..body.isolated(place) };
        // Calls before the outermost race are not undone when a branch loses.
        let had_undo = place.can_lose && body.has_undo;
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

    fn undo_on_error(&mut self, body: &mut Body, place: Place) {
        let inside = Place { can_lose: true, may_differ: false, ..body.isolated(place) };
        body.has_undo &= place.can_lose;
        body.line("if undo_on_error!(cx, {");
        self.block(body, inside);
        body.line(if self.random.one_in(2) { "    Err::<(), _>(Refusal::No)" } else { "    Ok(())" });
        body.line("}).await.is_err() {");
        body.has_undo = true;
        self.block(body, place);
        body.line("}");
    }

    /// Writes branches with irreversible calls, of which any may come first. None of them can fail.
    fn parallel_pivots(&mut self, body: &mut Body, place: Place) {
        let inside = Place { past_pivot: true, may_differ: false, in_loop: true, ..body.isolated(place) };
        let heads: &[&str] =
            if self.random.one_in(2) { &["all!(cx, _parcel in [1, 2] => {"] } else { &["join!(cx, {", "}, {"] };
        for head in heads {
            body.line(head);
            body.scope(|body| {
                if self.random.one_in(3) {
                    self.step(body, inside);
                }
                let call = match place.generation < 2 && self.random.one_in(3) {
                    true => format!("child(cx, {}).await", self.start(body, Role::Child, place, true)),
                    false => self.call(body, inside, |step| step.class == Class::Irreversible).0,
                };
                body.line(&format!("let _ = {call};"));
                body.line("Ok(())");
            });
        }
        body.line("}).await?;");
    }

    fn part(&mut self, caller: &mut Body, place: Place, has_pivot: bool) {
        let name = self.name("part");
        let mut body = Body { has_undo: caller.has_undo, ..Body::new(false) };
        let inside = Place { in_part: true, may_differ: false, ..body.isolated(place) };
        let count = 1 + self.random.below(2);
        self.sequence(&mut body, inside, count, has_pivot);
        let call = format!("{name}(cx, account, turn).await");
        let output = match std::mem::take(&mut body.evidence).into_iter().find(|it| !it.is_moved && !it.was_lent) {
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
