//! The SVG diagram of a saga, with a run's position in it. `graph_layout` computes the coordinates.

use super::graph_layout::{Edge, HEIGHT, NodeBox, lay_out};
use crate::context::RequestContext;
use maud::{Html, html};
use saga_operator::diagram::{self, Diagram, Here, Kind, Node, Visit};

/// The number of characters after which an edge label wraps.
const LINE_CHARS: usize = 18;
const LINE_HEIGHT: i32 = 14;

/// The width up to which a diagram shrinks to fit a narrow screen. A wider one scrolls, so that it stays readable.
const MAX_SHRINKING_WIDTH: i32 = 500;

/// The same for the diagram's column on a wide screen.
const MAX_FITTING_WIDTH: i32 = 900;

/// Draws the diagram of a run, with its position in words and a key.
pub(crate) fn draw_run(context: &RequestContext, diagram: &Diagram) -> Html {
    let at = |here: Here| {
        let nodes = diagram.nodes.iter().filter(move |node| node.mark.here == Some(here));
        nodes.map(Node::label).collect::<Vec<_>>().join(", ")
    };
    let places = [("Now at", at(Here::At)), ("Now after", at(Here::After)), ("Now at one of", at(Here::Perhaps))];
    html! {
        @for (relation, names) in places.iter().filter(|(_, names)| !names.is_empty()) { p.position { (relation) ": " b { (names) } } }
        (draw(context, diagram))
        p.hint.drawing-key {
            @if diagram.is_traced { "Bold arrows are the path that the run took." }
            @else { "The path of the run could not be determined. Only calls with a unique name are marked." }
            @if diagram.nodes.iter().any(|node| node.mark.is_possible) { " The journal does not tell which of the nodes marked \u{201c}perhaps\u{201d} ran." }
        }
    }
}

pub(crate) fn draw(context: &RequestContext, diagram: &Diagram) -> Html {
    let widths: Vec<i32> = diagram.nodes.iter().map(|node| width(node.label(), &caption(node))).collect();
    let edge = |edge: &diagram::Edge| Edge {
        from: edge.from,
        to: edge.to,
        label: label_size(&wrap(&edge.label)),
        is_secondary: edge.is_refusal || diagram.nodes.get(edge.to).is_some_and(|node| node.kind == Kind::Refusal),
    };
    let layout = lay_out(&widths, &diagram.edges.iter().map(edge).collect::<Vec<_>>());
    let mut edges: Vec<_> = diagram.edges.iter().zip(&layout.paths).zip(&layout.labels).collect();
    // Draw the taken edges last, so that they lie on top.
    edges.sort_by_key(|((edge, _), _)| edge.is_taken);
    let has_run = diagram.nodes.iter().any(|node| node.mark.visit.is_some());
    html! {
        div.drawing tabindex="0" role="group" aria-label="The diagram of the saga" {
            svg.diagram.of-run[has_run].shrinks[layout.width <= MAX_SHRINKING_WIDTH].fits[layout.width <= MAX_FITTING_WIDTH]
                width=(layout.width) height=(layout.height)
                viewBox={ "0 0 " (layout.width) " " (layout.height) } {
                defs {
                    @for id in ["arrow", "arrow-taken"] {
                        marker id=(id) viewBox="0 0 8 8" refX="7" refY="4" markerUnits="userSpaceOnUse" markerWidth="9" markerHeight="9" orient="auto" {
                            path d="M0 0 8 4 0 8z" {}
                        }
                    }
                }
                @for ((edge, line), label) in &edges {
                    @let lines = wrap(&edge.label);
                    @let height = label_size(&lines).unwrap_or_default().1;
                    @if let Some(path) = path(line, label.map(|(_, y)| (y, height))) {
                        path.edge.refused[edge.is_refusal].taken[edge.is_taken] d=(path)
                            marker-end=(if edge.is_taken { "url(#arrow-taken)" } else { "url(#arrow)" }) {}
                    }
                    @if let Some((x, y)) = label {
                        g.label.taken[edge.is_taken] {
                            title { (edge.pattern) }
                            @for (number, line) in (1..).zip(&lines) { text x=(x) y=(y - height / 2 + number * LINE_HEIGHT) { (line) } }
                        }
                    }
                }
                @for (node, position) in diagram.nodes.iter().zip(&layout.nodes) {
                    @match node.mark.child {
                        Some(child) => a href=(context.run_url(child)) { (draw_node(node, *position)) },
                        None => (draw_node(node, *position)),
                    }
                }
            }
        }
    }
}

fn draw_node(node: &Node, NodeBox { x, y, width }: NodeBox) -> Html {
    let left = x - width / 2;
    let right = x + width / 2;
    let caption = caption(node);
    let (kind, radius) = match node.kind {
        Kind::Start => ("start", HEIGHT / 2),
        Kind::Step => ("step", 6),
        Kind::Child => ("child", 2),
        Kind::Wait => ("wait", HEIGHT / 2),
        Kind::Control => ("control", 6),
        Kind::Gateway => ("gateway", 6),
        Kind::End | Kind::Refusal => ("end", HEIGHT / 2),
    };
    let colour = match node.mark.visit {
        Some(Visit::Reached) if node.kind == Kind::Refusal => "reached unwinding",
        Some(visit) => style(visit).0,
        None if node.mark.is_possible => "possible",
        None => "unvisited",
    };
    let flag = node.mark.here.map(|here| match here {
        Here::At => "NOW",
        Here::After => "LAST",
        Here::Perhaps => "NOW?",
    });
    html! {
        g class={ "node " (kind) " " (colour) } aria-current=[node.mark.here.filter(|here| *here != Here::Perhaps).map(|_| "step")] {
            @if node.state.is_some() { title { (node.text) } }
            @if flag.is_some() { rect.ring x=(left - 4) y=(y - 4) width=(width + 8) height=(HEIGHT + 8) rx=(radius + 4) {} }
            @if matches!(node.kind, Kind::Gateway | Kind::Control) {
                @let middle = y + HEIGHT / 2;
                path.box d=(format!("M{left} {middle}L{} {y}H{}L{right} {middle}l-10 {}H{}z", left + 10, right - 10, HEIGHT / 2, left + 10)) {}
            } @else { rect.box x=(left) y=(y) width=(width) height=(HEIGHT) rx=(radius) {} }
            @if node.kind == Kind::Child { path.sides d=(format!("M{} {y}v{HEIGHT}M{} {y}v{HEIGHT}", left + 6, right - 6)) {} }
            text.name x=(x) y=(y + if caption.is_empty() { 24 } else { 17 }) { (node.label()) }
            @if !caption.is_empty() { text.under x=(x) y=(y + 32) { (caption) } }
            @if let Some(flag) = flag {
                rect.flag x=(left - 8) y=(y - 11) width="38" height="14" rx="7" {}
                text.flag x=(left + 11) y=(y - 1) { (flag) }
            }
        }
    }
}

/// Returns the CSS class and the name of a visit.
fn style(visit: Visit) -> (&'static str, &'static str) {
    match visit {
        Visit::Passed => ("completed", "\u{2713} done"),
        Visit::Running => ("running", "running"),
        Visit::Waiting => ("waiting", "waiting"),
        Visit::InDoubt => ("review", "outcome unknown"),
        Visit::InReview => ("review", "in review"),
        Visit::Refused => ("abandoned", "\u{2715} refused"),
        Visit::Cancelled => ("cancelled", "\u{2715} cancelled"),
        Visit::Abandoned => ("abandoned", "\u{2715} abandoned"),
        Visit::UndoUnfinished => ("abandoned", "\u{2715} undo unfinished"),
        Visit::Ambiguous => ("cancelled", "called: see the steps"),
        Visit::Undoing => ("unwinding", "being undone"),
        Visit::Undone => ("unwinding", "\u{21a9} undone"),
        Visit::TimedOut => ("completed", "\u{2713} timed out"),
        Visit::Stopped => ("cancelled", "stopped"),
        Visit::Rewound => ("cancelled", "rewound"),
        Visit::Reached => ("reached completed", "ended here"),
    }
}

/// Returns the line below a node's name: the state of the run there, or else the node's own caption.
fn caption(node: &Node) -> String {
    let state = match node.mark.visit {
        Some(Visit::Passed) if !matches!(node.kind, Kind::Step | Kind::Child | Kind::Wait) => node.caption,
        Some(Visit::Waiting) if node.kind == Kind::Step => "waits to be sent",
        Some(Visit::Reached) if node.mark.here.is_some() => "its parent can undo it",
        Some(visit) => style(visit).1,
        None if node.mark.is_possible => "perhaps",
        None => node.caption,
    };
    let calls_by_outcome = &node.mark.calls;
    let mut parts = Vec::new();
    if calls_by_outcome.len() > 1 {
        // The calls of this node have different outcomes, so count each, without its symbol: "2 done", "1 refused".
        for (visit, count) in calls_by_outcome {
            let name = style(*visit).1.trim_start_matches(|first: char| !first.is_ascii_alphabetic());
            parts.push(format!("{count} {name}"));
        }
    } else {
        if node.kind == Kind::Child && state != node.caption {
            parts.push("child".to_owned());
        }
        if !state.is_empty() {
            parts.push(state.to_owned());
        }
        let calls: usize = calls_by_outcome.values().sum();
        if calls > 1 {
            parts.push(format!("{calls} calls"));
        }
    }
    parts.join(" \u{b7} ")
}

fn wrap(label: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in label.split_whitespace() {
        match lines.last_mut().filter(|line| line.chars().count() + word.chars().count() < LINE_CHARS) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(word.to_owned()),
        }
    }
    lines
}

fn label_size(lines: &[String]) -> Option<(i32, i32)> {
    let width = lines.iter().map(|line| text_width(line, 6)).max()?;
    Some((width, i32::try_from(lines.len()).ok()? * LINE_HEIGHT + 6))
}

fn text_width(text: &str, char_width: i32) -> i32 {
    i32::try_from(text.chars().count()).unwrap_or(i32::from(u16::MAX)).min(400) * char_width
}

fn width(text: &str, caption: &str) -> i32 {
    (text_width(text, 7).max(text_width(caption, 6)) + 32).max(64)
}

/// Returns SVG path data that runs straight through each layer and curves between layers. It leaves a gap for the
/// label, which is given by the `y` of its centre and its height.
fn path(points: &[(i32, i32)], label: Option<(i32, i32)>) -> Option<String> {
    let (&(mut last_x, mut last_y), rest) = points.split_first()?;
    let mut path = format!("M{last_x} {last_y}");
    for &(x, y) in rest {
        if x == last_x {
            let passes = |centre: i32| (last_y < centre) != (y < centre);
            if let Some((centre, height)) = label
                && passes(centre)
            {
                // A back edge runs upwards, so the sign follows the direction.
                let half_gap = (y - last_y).signum() * height / 2;
                path.push_str(&format!("V{}M{x} {}", centre - half_gap, centre + half_gap));
            }
            path.push_str(&format!("V{y}"));
        } else {
            let middle_y = i32::midpoint(last_y, y);
            path.push_str(&format!("C{last_x} {middle_y} {x} {middle_y} {x} {y}"));
        }
        last_x = x;
        last_y = y;
    }
    Some(path)
}
