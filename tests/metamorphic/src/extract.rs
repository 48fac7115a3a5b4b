//! Moves consecutive statements of a saga into a `#[part]`.

use crate::outline::{Access, Constraint, Outline, Statement, Variable};
use crate::syntax::{Edit, apply, range, sagas};
use proc_macro2::TokenTree;
use std::ops::Range;
use syn::{Attribute, File};

const PART: &str = "extracted";

/// Returns one program for each region that awaits something and can be moved without changing the behaviour.
pub(crate) fn all(source: &str, file: &File) -> Vec<String> {
    let mut programs = Vec::new();
    for (saga, attribute) in sagas(&file.items) {
        let (Some(outline), Some(parts)) = (Outline::of(source, saga), Parts::of(source, attribute)) else { continue };
        let after = range(saga).end;
        for (index, block) in outline.blocks.iter().enumerate() {
            for (first, last) in (0..block.len()).flat_map(|first| (first..block.len()).map(move |last| (first, last)))
            {
                let region = Region {
                    outline: &outline,
                    block,
                    range: block[first].range.start..block[last].range.end,
                    ends_saga: index == 0 && last + 1 == block.len(),
                    is_top_level: index == 0,
                };
                if (region.ends_saga || !block[last].is_value)
                    && let Some((call, part)) = region.extract(source)
                {
                    let (declaration, attribute) = parts.split(&region);
                    let part = format!("\n\n{attribute}\n{part}");
                    programs.push(apply(source, vec![declaration, (region.range, call), (after..after, part)]));
                }
            }
        }
    }
    programs
}

/// The `parts(..)` property of a saga.
struct Parts {
    paths: Vec<String>,
    /// The range of the list in parentheses. If the property is missing, an empty range where it can be inserted.
    range: Range<usize>,
}

impl Parts {
    fn of(source: &str, attribute: &Attribute) -> Option<Parts> {
        let properties = attribute.meta.require_list().ok()?;
        let trees: Vec<TokenTree> = properties.tokens.clone().into_iter().collect();
        let list = trees.windows(2).find_map(|pair| match pair {
            [TokenTree::Ident(name), TokenTree::Group(list)] if name == "parts" => Some(list.span().byte_range()),
            _ => None,
        });
        let start = properties.delimiter.span().open().byte_range().end;
        let range = list.unwrap_or(start..start);
        let paths = source[range.clone()].split(['(', ',', ')']).map(str::trim).filter(|path| !path.is_empty());
        Some(Parts { paths: paths.map(str::to_owned).collect(), range })
    }

    /// Returns the edit to the saga's attribute, and the attribute of the new part. Each lists the parts that its body
    /// calls.
    fn split(&self, region: &Region<'_>) -> (Edit, String) {
        let is_called = |path: &str, inside: bool| {
            region.outline.calls.iter().any(|(at, callee)| callee == path && region.range.contains(at) == inside)
        };
        let paths = || self.paths.iter().map(String::as_str);
        let moved: Vec<&str> = paths().filter(|path| is_called(path, true)).collect();
        let kept = paths().filter(|path| is_called(path, false) || !moved.contains(path));
        let list = format!("({})", kept.chain([PART]).collect::<Vec<_>>().join(", "));
        let property = if self.range.is_empty() { format!("parts{list}, ") } else { list };
        let own = if moved.is_empty() { String::new() } else { format!("(parts({}))", moved.join(", ")) };
        ((self.range.clone(), property), format!("#[typed_sagas::part{own}]"))
    }
}

struct Region<'a> {
    outline: &'a Outline,
    block: &'a [Statement],
    range: Range<usize>,
    /// Whether the region ends with the saga's last expression, so that the part returns the saga's result.
    ends_saga: bool,
    is_top_level: bool,
}

/// The parameters and results of the part.
#[derive(Default)]
struct Interface<'a> {
    parameters: Vec<String>,
    arguments: Vec<String>,
    results: Vec<&'a Variable>,
    /// Edits that adapt the uses of variables which become references.
    edits: Vec<Edit>,
}

impl<'a> Region<'a> {
    fn is_movable(&self) -> bool {
        let contains = |position: &usize| self.range.contains(position);
        let mut constraints = self.outline.constraints.iter().filter(|(position, _)| contains(position));
        self.outline.awaits.iter().any(contains)
            && constraints.all(|(_, constraint)| match constraint {
                Constraint::Jump(target) | Constraint::Return(Some(target)) => contains(target),
                Constraint::Return(None) => self.ends_saga,
                Constraint::Pinned => false,
            })
    }

    fn interface(&self, source: &str) -> Option<Interface<'a>> {
        let mut interface = Interface::default();
        for variable in &self.outline.variables {
            let is_used_later = variable.uses.iter().any(|(at, _)| at.start >= self.range.end);
            let uses: Vec<_> = variable.uses.iter().filter(|(at, _)| self.range.contains(&at.start)).collect();
            if self.range.contains(&variable.declared) {
                interface.results.extend(is_used_later.then_some(variable));
                continue;
            }
            if uses.is_empty() {
                continue;
            }
            let (name, ty) = (&variable.name, variable.ty.as_deref()?);
            let has = |wanted| uses.iter().any(|(_, access)| *access == wanted);
            if has(Access::Write) {
                // The part returns the new value, and the caller rebinds it with `let`. That is equivalent to an
                // assignment only in the block that declares the variable.
                if !self.is_top_level && variable.declared < self.block.first()?.range.start {
                    return None;
                }
                interface.results.extend(is_used_later.then_some(variable));
                interface.parameters.push(format!(", mut {name}: {ty}"));
                interface.arguments.push(format!(", {name}"));
            } else if has(Access::Move) || ["u64", "bool"].contains(&ty) {
                interface.parameters.push(format!(", {name}: {ty}"));
                interface.arguments.push(format!(", {name}"));
            } else {
                interface.parameters.push(format!(", {name}: &{ty}"));
                interface.arguments.push(format!(", &{name}"));
                for (at, access) in uses {
                    let text = match access {
                        Access::Borrow => name.clone(),
                        Access::Deref => format!("*{name}"),
                        _ => source[at.clone()].to_owned(),
                    };
                    interface.edits.push((at.start - self.range.start..at.end - self.range.start, text));
                }
            }
        }
        Some(interface)
    }

    /// Returns the call that replaces the region, and the part.
    fn extract(&self, source: &str) -> Option<(String, String)> {
        if !self.is_movable() {
            return None;
        }
        let Outline { handle, returns, error, .. } = self.outline;
        let Interface { parameters, arguments, results, edits } = self.interface(source)?;
        let body = apply(&source[self.range.clone()], edits);
        let call = format!("{PART}({handle}{}).await", arguments.concat());
        let (call, returns, body) = if self.ends_saga {
            (call, returns.clone(), body)
        } else {
            let types = tuple(results.iter().map(|result| result.ty.clone()).collect::<Option<_>>()?);
            let names = tuple(results.iter().map(|result| result.name.clone()).collect());
            let binding =
                |result: &&Variable| format!("{}{}", if result.is_mutable { "mut " } else { "" }, result.name);
            let pattern = tuple(results.iter().map(binding).collect());
            let call = if results.is_empty() { format!("{call}?;") } else { format!("let {pattern} = {call}?;") };
            (call, format!("Result<{types}, {error}>"), format!("{body}\n    Ok({names})"))
        };
        let signature = format!("pub async fn {PART}({handle}: &mut Saga{}) -> {returns}", parameters.concat());
        Some((call, format!("{signature} {{\n    {body}\n}}")))
    }
}

/// Formats a tuple, or its only element if there is just one.
fn tuple(elements: Vec<String>) -> String {
    if elements.len() == 1 { elements.concat() } else { format!("({})", elements.join(", ")) }
}

#[cfg(test)]
mod tests {
    /// Returns the rewrites of a saga with this body, each on one line.
    fn extracted(body: &str) -> Vec<String> {
        let source =
            format!("#[saga(version = 1)] async fn order(cx: &mut Saga, id: u64) -> Result<(), E> {{ {body} }}");
        let programs = super::all(&source, &syn::parse_file(&source).unwrap());
        programs.iter().map(|program| program.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
    }

    #[track_caller]
    fn assert_has(body: &str, call: &str, part: &str) {
        let programs = extracted(body);
        assert!(programs.iter().any(|program| program.contains(call) && program.ends_with(part)), "{programs:#?}");
    }

    #[test]
    fn a_binding_that_is_used_later_is_returned() {
        assert_has(
            "let slot = reserve(cx, id).await?; ship(cx, slot).await?; Ok(())",
            "{ let slot = extracted(cx, id).await?; ship(",
            "(cx: &mut Saga, id: u64) -> Result<Done<reserve>, E> { let slot = reserve(cx, id).await?; Ok(slot) }",
        );
    }

    #[test]
    fn evidence_is_borrowed_unless_the_region_moves_it() {
        let body = "let slot = reserve(cx).await?; label(cx, &slot, *slot).await?; ship(cx, slot).await?; Ok(())";
        let borrowing = "slot: &Done<reserve>) -> Result<(), E> { label(cx, slot, **slot).await?; Ok(()) }";
        assert_has(body, "extracted(cx, &slot).await?;", borrowing);
        let moving = "slot: Done<reserve>) -> Result<(), E> { ship(cx, slot).await?; Ok(()) }";
        assert_has(body, "extracted(cx, slot).await?;", moving);
    }

    #[test]
    fn an_assigned_variable_is_passed_in_and_returned() {
        assert_has(
            "let mut n = 0; n += *count(cx).await?; ship(cx, n).await?; Ok(())",
            "let mut n = extracted(cx, n).await?;",
            "mut n: u64) -> Result<u64, E> { n += *count(cx).await?; Ok(n) }",
        );
        let nested = extracted("let mut n = 0; if id > 1 { n += *count(cx).await?; } done(n)");
        assert!(nested.iter().all(|program| !program.contains("{ let mut n = extracted(cx, n)")));
    }

    #[test]
    fn a_shadowed_variable_is_not_a_parameter() {
        assert_has(
            "for id in 0..2 { ship(cx, id).await?; } Ok(())",
            "{ extracted(cx).await?; Ok(()) }",
            "{ for id in 0..2 { ship(cx, id).await?; } Ok(()) }",
        );
    }

    #[test]
    fn statements_move_out_of_a_branch() {
        assert_has(
            "all!(cx, n in [1, 2] => { ship(cx, n).await?; Ok(()) }).await?; Ok(())",
            "=> { extracted(cx, n).await?; Ok(()) }",
            "n: u64) -> Result<(), E> { ship(cx, n).await?; Ok(()) }",
        );
    }

    #[test]
    fn an_early_ok_moves_only_with_the_rest_of_the_saga() {
        let programs = extracted("if *look(cx).await? { return Ok(()); } Err(E)");
        assert!(matches!(&programs[..], [only] if only.contains("{ extracted(cx).await }")), "{programs:#?}");
    }

    #[test]
    fn a_jump_moves_only_with_its_target() {
        let programs = extracted("loop { if *look(cx).await? { break; } } Ok(())");
        assert_eq!(programs.len(), 2);
        assert!(programs.iter().all(|program| !program.contains("loop { extracted")));
    }

    #[test]
    fn unknown_types_and_calls_that_need_a_saga_stay() {
        assert!(extracted("continue_as_new(cx, order(id)).await").is_empty());
        assert!(extracted("ensure!(*look(cx).await?); Ok(())").is_empty());
        let programs = extracted("let x = unknown(); ship(cx, x).await?; Ok(())");
        assert!(programs.iter().all(|program| program.contains("{ extracted(cx)")), "{programs:#?}");
    }

    #[test]
    fn a_part_is_declared_by_the_body_that_calls_it() {
        let source =
            "#[saga(parts(a, b))] async fn order(cx: &mut Saga) -> Result<(), E> { a(cx).await?; b(cx).await }";
        let program = &super::all(source, &syn::parse_file(source).unwrap())[0];
        assert!(
            program.starts_with("#[saga(parts(b, extracted))]") && program.contains("part(parts(a))]"),
            "{program}"
        );
    }
}
