//! Replaces one expression of a saga with an equivalent spelling.

use crate::Rewrite;
use crate::syntax::{Compound, Edit, apply, last_name, range, sagas, variable};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, ExprIf, File, Macro, Pat};

/// Patterns, and the methods that test for them.
const TESTS: [(&str, &str); 4] =
    [("Err(_)", "is_err"), ("Ok(_)", "is_ok"), ("Some(_)", "is_some"), ("None", "is_none")];

/// Returns one program for each expression that has another spelling.
pub(crate) fn all(source: &str, file: &File) -> Vec<(Rewrite, String)> {
    let mut finder = Finder { source, edits: Vec::new() };
    for (saga, _) in sagas(&file.items) {
        finder.visit_block(&saga.block);
    }
    finder.edits.into_iter().map(|(rewrite, edit)| (rewrite, apply(source, vec![edit]))).collect()
}

struct Finder<'a> {
    source: &'a str,
    edits: Vec<(Rewrite, Edit)>,
}

impl<'a> Finder<'a> {
    fn text(&self, node: &impl Spanned) -> &'a str {
        &self.source[range(node)]
    }

    fn replace(&mut self, rewrite: Rewrite, node: &impl Spanned, text: String) {
        self.edits.push((rewrite, (range(node), text)));
    }

    fn choice(&mut self, choice: &ExprIf, follows_else: bool) {
        if let Expr::Let(test) = &*choice.cond {
            let (value, pattern, then) = (self.text(&test.expr), self.text(&test.pat), self.text(&choice.then_branch));
            let otherwise = choice.else_branch.as_ref().map_or("{}", |(_, otherwise)| self.text(otherwise));
            let text = format!("match {value} {{ {pattern} => {then} _ => {otherwise} }}");
            self.replace(Rewrite::IfLetAsMatch, choice, if follows_else { format!("{{ {text} }}") } else { text });
        }
        self.condition(&choice.cond);
        self.visit_expr(&choice.cond);
        self.visit_block(&choice.then_branch);
        match choice.else_branch.as_ref().map(|(_, otherwise)| &**otherwise) {
            Some(Expr::If(next)) => self.choice(next, true),
            Some(otherwise) => self.visit_expr(otherwise),
            None => {}
        }
    }

    fn condition(&mut self, condition: &Expr) {
        match condition {
            Expr::Let(test) => {
                let value = if let Expr::Reference(reference) = &*test.expr { &reference.expr } else { &test.expr };
                let pattern = self.pattern(&test.pat);
                if let Some((_, method)) = TESTS.iter().find(|(known, _)| *known == pattern)
                    && matches!(**value, Expr::Path(_) | Expr::Await(_) | Expr::Call(_) | Expr::MethodCall(_))
                {
                    self.replace(Rewrite::IfLetAsMethod, condition, format!("{}.{method}()", self.text(value)));
                }
            }
            Expr::MethodCall(call) => {
                if let Some((pattern, _)) = TESTS.iter().find(|(_, method)| call.method == method) {
                    let text = format!("let {pattern} = {}", self.text(&call.receiver));
                    self.replace(Rewrite::MethodAsIfLet, condition, text);
                }
            }
            _ => {}
        }
    }

    /// Returns the text of a pattern, with `_` in place of a binding whose name starts with an underscore.
    fn pattern(&self, pattern: &Pat) -> String {
        match pattern {
            Pat::TupleStruct(variant) if self.text(&variant.elems).starts_with('_') => {
                format!("{}(_)", last_name(&variant.path))
            }
            _ => self.text(pattern).to_owned(),
        }
    }
}

impl Visit<'_> for Finder<'_> {
    fn visit_macro(&mut self, mac: &Macro) {
        Compound::parse(mac).iter().flat_map(|compound| &compound.blocks).for_each(|block| self.visit_block(block));
    }

    fn visit_expr(&mut self, expr: &Expr) {
        match expr {
            Expr::If(choice) => return self.choice(choice, false),
            Expr::While(repeated) => self.condition(&repeated.cond),
            Expr::Assign(assignment) => {
                if let (Some(name), Expr::Binary(sum)) = (variable(&assignment.left), &*assignment.right)
                    && matches!(sum.op, BinOp::Add(_))
                    && variable(&sum.left).as_ref() == Some(&name)
                {
                    self.replace(Rewrite::SumAsAddAssign, expr, format!("{name} += {}", self.text(&sum.right)));
                }
            }
            Expr::Binary(update) if matches!(update.op, BinOp::AddAssign(_)) => {
                if let Some(name) = variable(&update.left) {
                    let term = self.text(&update.right);
                    let term = if let Expr::Binary(_) = *update.right { format!("({term})") } else { term.to_owned() };
                    self.replace(Rewrite::AddAssignAsSum, expr, format!("{name} = {name} + {term}"));
                }
            }
            _ => {}
        }
        visit::visit_expr(self, expr);
    }
}

#[cfg(test)]
mod tests {
    use crate::Rewrite::{self, *};

    fn respelled(rewrite: Rewrite, body: &str) -> Vec<String> {
        let head = "#[saga()] async fn order() {";
        let source = format!("{head}{body}}}");
        let programs = super::all(&source, &syn::parse_file(&source).unwrap());
        let programs = programs.iter().filter(|(made_by, _)| *made_by == rewrite);
        programs.map(|(_, program)| program[head.len()..program.len() - 1].to_owned()).collect()
    }

    #[test]
    fn if_let_becomes_match() {
        assert_eq!(respelled(IfLetAsMatch, "if let Ok(x) = r { a(x); }"), ["match r { Ok(x) => { a(x); } _ => {} }"]);
        assert_eq!(
            respelled(IfLetAsMatch, "if c {} else if let None = o { a() } else { b() }"),
            ["if c {} else { match o { None => { a() } _ => { b() } } }"]
        );
        assert!(respelled(IfLetAsMatch, "if let Ok(x) = r && x > 1 {}").is_empty());
    }

    #[test]
    fn if_let_without_a_binding_becomes_a_method_and_back() {
        assert_eq!(respelled(IfLetAsMethod, "if let Err(_) = &r {}"), ["if r.is_err() {}"]);
        assert_eq!(respelled(IfLetAsMethod, "while let Ok(_x) = a(cx).await {}"), ["while a(cx).await.is_ok() {}"]);
        assert!(respelled(IfLetAsMethod, "if let Err(error) = r {}").is_empty());
        assert_eq!(respelled(MethodAsIfLet, "if a(cx).await.is_err() {}"), ["if let Err(_) = a(cx).await {}"]);
    }

    #[test]
    fn a_sum_becomes_add_assign_and_back() {
        assert_eq!(respelled(SumAsAddAssign, "x = x + y * 2; x = y + 1;"), ["x += y * 2; x = y + 1;"]);
        assert_eq!(respelled(AddAssignAsSum, "x += y << 2;"), ["x = x + (y << 2);"]);
    }

    #[test]
    fn branches_are_searched() {
        assert_eq!(respelled(SumAsAddAssign, "first!(cx, { x = x + 1; }, {});"), ["first!(cx, { x += 1; }, {});"]);
    }
}
