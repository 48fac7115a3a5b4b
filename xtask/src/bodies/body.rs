//! Generates a random saga body from steps, bindings, blocks, loops, early returns and branches.
//!
//! Most bodies are well-typed, so they compile unless they break a step-order rule. Ill-typed bodies are discarded.

use std::fmt::Write as _;

/// SplitMix64, a small generator that produces the same sequence on every platform.
#[derive(Debug)]
pub(super) struct Rng(pub(super) u64);

impl Rng {
    fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((z ^ (z >> 31)) % count.max(1) as u64) as usize
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}

/// The kind of value in a variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ValueKind {
    /// The result of a step.
    Result,
    /// A `Result` that does not come from a step, such as the saga's input.
    Input,
    /// The result of a step, converted with `.ok()`.
    Option,
    /// The evidence of a reservation.
    Slot,
    Flag,
}

/// Variable names. There are few, so that shadowing is common. The first is also the name of a saga parameter.
const NAMES: [&str; 3] = ["a", "b", "slot"];

/// A body under construction.
struct Writer<'a> {
    rng: &'a mut Rng,
    text: String,
    depth: usize,
    scope: Vec<(&'static str, ValueKind)>,
    /// The number of statements that may still be added.
    remaining: usize,
    /// Whether the enclosing loop is bounded, or `None` outside a loop. Only a bounded loop gets a `continue`,
    /// which could otherwise make the loop endless.
    in_bounded_loop: Option<bool>,
}

/// Returns the source of a module with one random saga.
pub(super) fn write(rng: &mut Rng) -> String {
    let mut writer = Writer {
        rng,
        text: String::new(),
        depth: 1,
        scope: vec![(NAMES[0], ValueKind::Input)],
        remaining: 8,
        in_bounded_loop: None,
    };
    match writer.rng.below(8) {
        0..3 => writer.shadowing_scenario(),
        3 => writer.undo_scenario(),
        _ => writer.statements(),
    }
    let tail = writer.tail();
    writer.line(&tail);
    let body = writer.text;
    let undo = if body.contains("undo(cx") { "use saga_core::undo;\n" } else { "" };
    format!(
        "use super::prelude::*;\n{undo}\n#[saga(version = 1, owner = \"me\")]\n\
         pub async fn order(cx: &mut Saga, flag: bool, a: Result<u64, u64>) -> Result<(), Refusal> {{\n{body}}}\n"
    )
}

impl Writer<'_> {
    fn line(&mut self, line: &str) {
        let indent = "    ".repeat(self.depth);
        let _ = writeln!(self.text, "{indent}{line}");
    }

    /// Writes a block with its own variable scope.
    fn block(&mut self, opening: &str, end: &str, write: impl FnOnce(&mut Self)) {
        self.line(opening);
        let outside = self.scope.len();
        self.depth += 1;
        write(self);
        self.depth -= 1;
        self.scope.truncate(outside);
        self.line(end);
    }

    fn statements(&mut self) {
        let count = 1 + self.rng.below(4);
        for _ in 0..count {
            if self.remaining == 0 {
                return;
            }
            self.remaining -= 1;
            self.statement();
        }
    }

    /// Rebinds one name several times, in blocks and branches. Then calls `publish_any` if the name holds an `Ok`.
    fn shadowing_scenario(&mut self) {
        let name = self.rng.pick(&NAMES);
        if !self.scope.iter().any(|(known, _)| *known == name) {
            self.line(&format!("let {name}: Result<u64, u64> = Ok(1);"));
        }
        self.bindings(name);
        let condition = self.rng.pick(&["if NAME.is_ok() {", "if let Ok(_) = &NAME {", "if !NAME.is_err() {"]);
        self.block(&condition.replace("NAME", name), "}", |writer| writer.line("publish_any(cx).await?;"));
    }

    /// Calls `reserve`, undoes it inside a random construct, sometimes calls `reserve` again, and calls `publish_any`.
    fn undo_scenario(&mut self) {
        self.line("let slot = reserve(cx).await?;");
        self.in_random_construct("undo(cx, slot).await?;");
        if self.rng.below(2) == 0 {
            self.in_random_construct("reserve(cx).await?;");
        }
        self.line("publish_any(cx).await?;");
    }

    fn in_random_construct(&mut self, line: &str) {
        let template = self.rng.pick(&[
            "LINE",
            "if flag { LINE }",
            "{ LINE }",
            "for _ in 0..2 { LINE break; }",
            "match flag { true => { LINE } false => {} }",
            "saga_core::join!(cx, { LINE Ok(()) }, { look(cx).await?; Ok(()) }).await?;",
            "saga_core::join!(cx, { look(cx).await?; Ok(()) }, { LINE Ok(()) }).await?;",
            "saga_core::all!(cx, _each in [1] => { LINE Ok(()) }).await?;",
        ]);
        self.line(&template.replace("LINE", line));
    }

    fn bindings(&mut self, name: &'static str) {
        for _ in 0..1 + self.rng.below(3) {
            let step = self.rng.pick(&["reserve(cx)", "reserve(cx)", "look(cx)"]);
            match self.rng.below(17) {
                0..3 => self.line(&format!("let {name} = {step}.await;")),
                3 => self.line(&format!("let {name}: Result<u64, u64> = if flag {{ Ok(1) }} else {{ Err(2) }};")),
                4 => self.line(&format!("let {name}; {name} = if flag {{ Ok::<u64, u64>(1) }} else {{ Err(2) }};")),
                5 => self.line(&format!("let ({name}, _) = ({step}.await, flag);")),
                6 => self.line(&format!("let _ = {step}.await;")),
                7 => self.line(&format!("if let Ok({name}) = {step}.await {{ drop({name}); }}")),
                8 => self.line(&format!("let ask = |{name}: u64| {name} > 0; ask(1);")),
                9 => self.line(&format!("for {name} in 0..2 {{ drop({name}); {step}.await?; }}")),
                10 => self.block("if flag {", "}", |writer| writer.bindings(name)),
                11..16 => self.pattern(name),
                _ => self.block("{", "}", |writer| writer.bindings(name)),
            }
        }
    }

    /// Uses a pattern to bind `name` to a result that no step returned. Most patterns then call `publish_any` on `Ok`.
    fn pattern(&mut self, name: &str) {
        let (given, condition) = ("Some(Ok::<u64, u64>(1))", format!("{name}.is_ok()"));
        let publish = format!("if {condition} {{ publish_any(cx).await?; return Ok(()); }}");
        let line = match self.rng.below(6) {
            0 => format!("if let Some({name}) = {given} {{ {publish} }}"),
            1 => format!("if let Some({name}) = {given} && {condition} {{ publish_any(cx).await?; return Ok(()); }}"),
            2 => format!(
                "match {given} {{ Some({name}) if {condition} => {{ publish_any(cx).await?; return Ok(()); }} _ => {{}} }}"
            ),
            3 => format!("while let Some({name}) = {given} {{ {publish} break; }}"),
            4 => format!("for {name} in {given} {{ {publish} }}"),
            _ => format!("let Some({name}) = {given} else {{ return Ok(()) }};"),
        };
        self.line(&line);
    }

    /// Picks a visible variable that holds one of these kinds of value.
    fn variable(&mut self, wanted: &[ValueKind]) -> Option<(&'static str, ValueKind)> {
        let seen: Vec<(&'static str, ValueKind)> = NAMES
            .iter()
            .filter_map(|name| self.scope.iter().rev().find(|(known, _)| known == name).copied())
            .filter(|(_, kind)| wanted.contains(kind))
            .collect();
        (!seen.is_empty()).then(|| self.rng.pick(&seen))
    }

    fn bind(&mut self, kind: ValueKind) -> &'static str {
        let name = self.rng.pick(&NAMES);
        self.scope.push((name, kind));
        name
    }

    /// Returns a step call, and whether it is a reservation.
    fn step(&mut self) -> (String, bool) {
        let slot = self.variable(&[ValueKind::Slot]);
        match (self.rng.below(11), slot) {
            (0..3, _) => ("reserve(cx)".to_owned(), true),
            (3, Some((slot, _))) => (format!("label(cx, &{slot})"), false),
            (4, Some((slot, _))) => (format!("publish_reserved(cx, {slot})"), false),
            (5, _) => ("publish(cx)".to_owned(), false),
            (6 | 7, _) => ("publish_any(cx)".to_owned(), false),
            (8, _) => ("look(cx)".to_owned(), false),
            _ => ("thank(cx)".to_owned(), false),
        }
    }

    fn statement(&mut self) {
        let (step, reserves) = self.step();
        let result = self.variable(&[ValueKind::Result]);
        match (self.rng.below(26), result) {
            (0..3, _) if reserves => {
                let name = self.bind(ValueKind::Slot);
                self.line(&format!("let {name} = {step}.await?;"));
            }
            (0..3, _) => self.line(&format!("{step}.await?;")),
            (3..6, _) => {
                let name = self.bind(ValueKind::Result);
                self.line(&format!("let {name} = {step}.await;"));
            }
            (6, _) => {
                let name = self.bind(ValueKind::Option);
                self.line(&format!("let {name} = {step}.await.ok();"));
            }
            (7, _) => self.line(&format!("let _ = {step}.await;")),
            (8, Some((result, _))) => self.line(&format!("{result}?;")),
            (9, Some((result, _))) => {
                let method = self.rng.pick(&["is_ok", "is_err"]);
                let name = self.bind(ValueKind::Flag);
                self.line(&format!("let {name} = {result}.{method}();"));
            }
            (10, _) => {
                let name = self.bind(ValueKind::Result);
                self.line(&format!("let {name};"));
                self.line(&format!("{name} = {step}.await;"));
            }
            (11, Some(_)) => {
                // Shadows the name with a result that no step returned.
                let name = self.bind(ValueKind::Input);
                self.line(&format!("let {name}: Result<u64, u64> = if flag {{ Ok(1) }} else {{ Err(2) }};"));
            }
            (12, _) => {
                let end = self.end();
                let name = self.bind(ValueKind::Slot);
                self.line(&format!("let Ok({name}) = reserve(cx).await else {{ {end} }};"));
            }
            (13, _) => match self.variable(&[ValueKind::Slot]) {
                Some((slot, _)) => self.line(&format!("undo(cx, {slot}).await?;")),
                None => self.line(&format!("{step}.await?;")),
            },
            (14 | 15, _) => self.loop_statement(),
            (16, _) => self.block("{", "}", Self::statements),
            (17, _) => self.labelled_block(),
            (18 | 19, _) => self.match_statement(&step),
            (20 | 21, _) => self.join(),
            _ => self.if_statement(),
        }
    }

    fn end(&mut self) -> &'static str {
        let ends = ["return Ok(())", "return Err(Refusal::No)", "break", "continue"];
        let known = match self.in_bounded_loop {
            None => 2,
            Some(false) => 3,
            Some(true) => 4,
        };
        ends[self.rng.below(known)]
    }

    fn condition(&mut self) -> String {
        let (step, _) = self.step();
        let result = self.variable(&[ValueKind::Result, ValueKind::Input]);
        let flag = self.variable(&[ValueKind::Flag]);
        let maybe = self.variable(&[ValueKind::Option]);
        match (self.rng.below(14), result, flag, maybe) {
            (0 | 1 | 12 | 13, Some((name, _)), _, _) => format!("{name}.is_ok()"),
            (2, Some((name, _)), _, _) => format!("{name}.is_err()"),
            (3, Some((name, _)), _, _) => format!("let Err(_) = &{name}"),
            (4, Some((name, _)), _, _) => format!("matches!({name}, Ok(_))"),
            (5, _, Some((name, _)), _) => name.to_owned(),
            (6, _, Some((name, _)), _) => format!("!{name}"),
            (7, _, _, Some((name, _))) => format!("{name}.is_some()"),
            (8, _, _, _) => format!("{step}.await.is_ok()"),
            (9, _, _, _) => format!("let Ok(_) = {step}.await"),
            (10, Some((name, _)), _, _) => format!("flag && {name}.is_ok()"),
            _ => "flag".to_owned(),
        }
    }

    fn if_statement(&mut self) {
        let condition = self.condition();
        let ends = self.rng.below(3) == 0;
        let publishes = self.rng.below(2) == 0;
        self.block(&format!("if {condition} {{"), "}", |writer| {
            if publishes {
                writer.line("publish_any(cx).await?;");
            }
            writer.statements();
            if ends {
                let end = writer.end();
                writer.line(&format!("{end};"));
            }
        });
        if self.rng.below(2) == 0 {
            // Continue on the line of the closing brace.
            self.text.truncate(self.text.trim_end().len());
            self.text.push_str(" else {\n");
            let outside = self.scope.len();
            self.depth += 1;
            self.statements();
            self.depth -= 1;
            self.scope.truncate(outside);
            self.line("}");
        }
    }

    fn match_statement(&mut self, step: &str) {
        let result = self.variable(&[ValueKind::Result]);
        let (value, ok, err) = match (self.rng.below(3), result) {
            (0, Some((name, _))) => (format!("&{name}"), "Ok(_)", "Err(_)"),
            (1, _) => (format!("({step}.await, flag)"), "(Ok(_), _)", "(Err(_), _)"),
            _ => (format!("{step}.await"), "Ok(_)", "Err(_)"),
        };
        self.block(&format!("match {value} {{"), "}", |writer| {
            writer.block(&format!("{ok} => {{"), "}", Self::statements);
            writer.block(&format!("{err} => {{"), "}", |writer| {
                if writer.rng.below(2) == 0 {
                    let end = writer.end();
                    writer.line(&format!("{end};"));
                } else {
                    writer.statements();
                }
            });
        });
    }

    fn loop_statement(&mut self) {
        let opening = self.rng.pick(&["for _ in 0..2 {", "loop {"]);
        let outer = self.in_bounded_loop.replace(opening != "loop {");
        self.block(opening, "}", |writer| {
            writer.statements();
            if opening == "loop {" {
                writer.line("break;");
            }
        });
        self.in_bounded_loop = outer;
    }

    /// Writes a `join!`. Its branches cannot `break` or `continue` an enclosing loop.
    fn join(&mut self) {
        let outer = self.in_bounded_loop.take();
        for opening in ["saga_core::join!(cx, {", "}, {"] {
            self.block(opening, "Ok(())", Self::statements);
        }
        self.line("}).await?;");
        self.in_bounded_loop = outer;
    }

    fn labelled_block(&mut self) {
        let condition = self.condition();
        let outer = self.in_bounded_loop.take();
        self.block("'out: {", "}", |writer| {
            writer.statements();
            writer.line(&format!("if {condition} {{ break 'out; }}"));
            writer.statements();
        });
        self.in_bounded_loop = outer;
    }

    fn tail(&mut self) -> String {
        let (step, _) = self.step();
        let result = self.variable(&[ValueKind::Result]);
        match (self.rng.below(8), result) {
            (0, Some((name, _))) => format!("{name}.map(drop).map_err(Refusal::from)"),
            (1, Some((name, _))) => format!("if {name}.is_ok() {{ Ok(()) }} else {{ Err(Refusal::No) }}"),
            (2, _) => format!("{step}.await.map_err(Refusal::from).and_then(|_| Ok(()))"),
            _ => "Ok(())".to_owned(),
        }
    }
}
