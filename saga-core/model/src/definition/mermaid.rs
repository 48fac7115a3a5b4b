//! Renders a definition as a Mermaid flowchart.

use super::stored::stored_node;
use super::{Definition, NodeKind, On};
use crate::contract::{Idempotency, Needs, Reversibility, StepContract};
use core::fmt;

impl fmt::Display for Definition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "flowchart TD")?;
        for (index, node) in self.nodes.iter().enumerate() {
            let text = stored_node(self, node).text;
            match node.kind {
                NodeKind::Start | NodeKind::Return(_) => writeln!(f, "    n{index}([{text}])")?,
                NodeKind::Step(contract) => writeln!(f, "    {}", step(index, contract))?,
                NodeKind::Child { contract, definition } => writeln!(f, "    {}", child(index, contract, definition))?,
                NodeKind::Signal { .. } => writeln!(f, "    n{index}{{{{{}}}}}", quoted(&text))?,
                NodeKind::Sleep => writeln!(f, "    n{index}{{{{{text}}}}}")?,
                NodeKind::Value(_) => writeln!(f, "    n{index}[/{text}/]")?,
                NodeKind::Branch(_) => writeln!(f, "    n{index}{{{}}}", quoted(&text))?,
                NodeKind::Fork | NodeKind::Joined => writeln!(f, "    n{index}(({text}))")?,
                NodeKind::BranchEnd => writeln!(f, "    n{index}(( ))")?,
                NodeKind::NotJournaled(_) => writeln!(f, "    n{index}[{}]", quoted(&text))?,
            }
        }
        for index in 0..self.nodes.len() {
            for edge in self.next(index) {
                let label = match (edge.label, edge.on) {
                    ("", On::Refused) => "refused",
                    (label, _) => label,
                };
                let arrow = if edge.on == On::Refused { "-.->" } else { "-->" };
                if label.is_empty() {
                    writeln!(f, "    n{index} {arrow} n{}", edge.to)?;
                } else {
                    writeln!(f, "    n{index} {arrow}|{}| n{}", quoted(label), edge.to)?;
                }
            }
        }
        Ok(())
    }
}

fn step(index: usize, contract: &StepContract) -> String {
    let reversibility = match contract.reversibility {
        Reversibility::Compensable { needs: Needs::Nothing } => "compensable",
        Reversibility::Compensable { needs: Needs::Output } => "compensable, needs its output",
        Reversibility::Kept => "may stay",
        Reversibility::Irreversible => "irreversible",
        Reversibility::ReadOnly => "read only",
    };
    let idempotency = match contract.idempotency {
        Idempotency::Idempotent => "idempotent",
        Idempotency::ByKey => "idempotent by key",
        Idempotency::NotIdempotent => "not idempotent",
        Idempotency::Transactional => "transactional",
    };
    let verifiable = if contract.verification.is_some() { ", verifiable" } else { "" };
    let retriable = if contract.retriable { ", retriable" } else { "" };
    let (open, close) = if contract.is_irreversible() { ("[[", "]]") } else { ("[", "]") };
    format!(
        "n{index}{open}\"{}<br/><small>{reversibility}{verifiable}{retriable}, {idempotency}</small>\"{close}",
        contract.name
    )
}

fn child(index: usize, contract: &StepContract, definition: &Definition) -> String {
    let undone = match contract.reversibility {
        Reversibility::Irreversible => "irreversible",
        Reversibility::Kept => "goes on by itself",
        _ => "undone with its parent",
    };
    format!("n{index}[/\"{} v{}<br/><small>a child, {undone}</small>\"\\]", contract.name, definition.version)
}

/// Quotes a label. Mermaid can escape a quote only as an entity.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "#quot;").replace('\n', " "))
}
