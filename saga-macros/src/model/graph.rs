//! The control-flow graph of a body, and the unconnected edges that the `walk` module holds while it builds the graph.
//!
//! *Evidence* is the `Done<S>` that a completed step returns. The *side* of a value is `true` for `Ok`, `Some` and
//! `true`, and `false` for `Err`, `None` and `false`.

use crate::syntax::{ends_in, place_of};
use proc_macro2::{Span, TokenStream};
use std::collections::BTreeMap;
use std::ops::Range;
use syn::{AngleBracketedGenericArguments, Path};

/// The control-flow graph of a body. Node 0 is the start.
#[derive(Default)]
pub(crate) struct Graph {
    pub(crate) nodes: Vec<GraphNode>,
    /// The distinct awaited paths, without generic arguments.
    pub(crate) paths: Vec<Path>,
    /// The type argument of `publish_state`, if the body calls it.
    pub(crate) state: Option<AngleBracketedGenericArguments>,
    /// The calls of parts and branching macros, innermost first.
    pub(crate) compounds: Vec<Compound>,
    pub(crate) forks: Vec<Fork>,
    /// The evidence that a part returns, each with the field that holds it, or `""`.
    pub(crate) returned: Vec<(Source, String)>,
    /// The evidence that the body moves into values that are not tracked.
    pub(crate) hidden: Vec<Source>,
    /// The node of each `undo` that does not name its step, with a call that its evidence may come from.
    pub(crate) undone_calls: Vec<(usize, Source)>,
    /// The node of each `undo` of one of the part's parameters, with the `S` of that parameter's `Done<S>`.
    pub(crate) undone_parameters: Vec<(usize, syn::Type)>,
    /// The version and span of each call of `since`.
    pub(crate) since: Vec<(u32, Span)>,
    /// The version in each `if !since(..)` without an `else`. Such an `if` marks code that the version removes.
    pub(crate) removing: Vec<u32>,
    /// Whether this is the placeholder for a body with errors.
    pub(crate) is_incomplete: bool,
}

/// A call of a part, `join!`, `all!` or `first!`. Unlike a step, it can fail and leave effects behind.
pub(crate) struct Compound {
    /// The node of the call or fork.
    pub(crate) node: usize,
    pub(crate) at: TokenStream,
    pub(crate) name: String,
    /// Whether `?` follows it directly.
    pub(crate) is_propagated: bool,
    /// Whether it does the same work in each iteration of the loops around it.
    pub(crate) repeats: bool,
}

/// The branches of one macro.
pub(crate) struct Fork {
    /// The nodes after the `Kind::Fork` node, which is therefore at `nodes.start - 1`.
    pub(crate) nodes: Range<usize>,
    pub(crate) is_per_item: bool,
    pub(crate) is_first: bool,
}

/// A *settled* effect: it needs no further undo, because it was undone, consumed or never applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Settle {
    pub(crate) source: Source,
    pub(crate) extent: Extent,
}

impl Settle {
    /// Extends this to all items of a list, unless it is `Extent::Item`.
    pub(crate) fn of_all(self) -> Settle {
        Settle { extent: if self.extent == Extent::Item { Extent::Item } else { Extent::All }, ..self }
    }
}

/// The calls that a piece of evidence comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Source {
    /// The call at this node.
    Node(usize),
    /// The calls whose evidence the part at this node returns in the named field.
    Field(usize, String),
    /// A call of the named step, whose evidence the part receives as a parameter.
    Step(Path),
}

/// How many effects of a source are settled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    One,
    /// The effect of the loop's current item.
    Item,
    All,
}

pub(crate) struct GraphNode {
    pub(crate) kind: Kind,
    pub(crate) next: Vec<GraphEdge>,
    /// The user's tokens at which errors of this node are reported.
    pub(crate) at: TokenStream,
    /// The sides that `mut` variables have on every path to this node.
    sides: Sides,
}

/// The side of each tracked `mut` variable, by its number.
type Sides = BTreeMap<usize, bool>;

pub(crate) enum Kind {
    Start,
    Site(Site),
    Branch(String),
    /// The start of concurrent branches.
    Fork,
    /// The end of one branch.
    BranchEnd,
    /// The point at which all branches have ended.
    Joined,
    /// The turn ends, and the next one begins.
    Again {
        /// The argument that the next turn gets for each parameter.
        inputs: Vec<NextInput>,
    },
    /// The start of an `undo_on_error!` block.
    Block,
    /// The point at which a failed `undo_on_error!` block undoes its calls.
    BlockFailed,
    /// Marks the following fork as a race, whose branches can lose.
    Race,
    Return(Returned),
}

/// The argument that `continue_as_new` passes for a parameter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextInput {
    Same,
    Other,
}

/// An awaited call.
#[derive(Default)]
pub(crate) struct Site {
    /// The index into [`Graph::paths`].
    pub(crate) path: usize,
    pub(crate) generics: Option<AngleBracketedGenericArguments>,
    /// The path index of the saga that the call starts, as a child or detached.
    pub(crate) child: Option<usize>,
    /// The path index of the step that the call undoes.
    pub(crate) undone: Option<usize>,
    /// Whether the call needs no time limit, or states one with `.within(..)`, `.until(..)` or `.forever()`.
    pub(crate) bounded: bool,
    /// Whether it is a wait that selects its signal with `.matching(..)` or `.any()`.
    pub(crate) chooses: bool,
    /// Whether it is a wait with `.matching(..)`.
    pub(crate) matches: bool,
    /// Whether it is in a per-item branch, and its arguments or matched value do not depend on the item.
    pub(crate) is_alike_for_all_items: bool,
    /// Whether it is a wait with `.forever()`.
    pub(crate) is_forever: bool,
    pub(crate) is_part: bool,
}

impl Site {
    /// Returns whether the call looks like a step. This is also true for built-in calls without a type argument.
    pub(crate) fn is_step(&self) -> bool {
        self.generics.is_none() && self.child.is_none() && !self.is_part
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Returned {
    Ok,
    Err,
    Either,
}

/// The result of a node on which an edge is taken: any, `Ok` (`Done`) or `Err` (`Refused`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum On {
    Any,
    Done,
    Refused,
}

pub(crate) struct GraphEdge {
    pub(crate) to: usize,
    pub(crate) on: On,
    pub(crate) label: String,
    pub(crate) settles: Vec<Settle>,
    pub(crate) guard: Guard,
}

/// The number of a `since`, and its answer, if only runs with that answer take an edge.
pub(crate) type Guard = Option<(u32, bool)>;

/// An edge whose target is not known yet.
#[derive(Debug, Clone)]
pub(crate) struct Exit {
    pub(crate) from: usize,
    pub(crate) on: On,
    pub(crate) label: String,
    pub(crate) settles: Vec<Settle>,
    /// The sides that have been assigned since the node `from`.
    pub(crate) assigned: Sides,
    pub(crate) guard: Guard,
}

impl Exit {
    pub(crate) fn new(from: usize, on: On) -> Exit {
        Exit { from, on, label: String::new(), settles: Vec::new(), assigned: Sides::new(), guard: None }
    }
}

/// The exits through which control reaches the walk's current position.
pub(crate) type Frontier = Vec<Exit>;

/// The frontier after an expression, split by what is known about its value.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outcome {
    /// The value is `Ok`.
    pub(crate) ok: Frontier,
    /// The value is `Err`.
    pub(crate) err: Frontier,
    /// The value is unknown.
    pub(crate) other: Frontier,
}

impl Outcome {
    pub(crate) fn unknown(other: Frontier) -> Outcome {
        Outcome { other, ..Outcome::default() }
    }

    /// Returns the outcome of a value that is known to be `Ok` (side `true`) or `Err` (side `false`).
    pub(crate) fn on(side: bool, from: Frontier) -> Outcome {
        match side {
            true => Outcome { ok: from, ..Outcome::default() },
            false => Outcome { err: from, ..Outcome::default() },
        }
    }

    pub(crate) fn all(self) -> Frontier {
        [self.ok, self.err, self.other].into_iter().flatten().collect()
    }

    pub(crate) fn join(&mut self, other: Outcome) {
        self.ok.extend(other.ok);
        self.err.extend(other.err);
        self.other.extend(other.other);
    }

    pub(crate) fn exits(&self) -> impl Iterator<Item = &Exit> {
        self.ok.iter().chain(&self.err).chain(&self.other)
    }
}

impl Graph {
    /// Returns the placeholder for a part whose body has errors. Its callers are not checked.
    pub(crate) fn incomplete() -> Graph {
        let mut graph = Graph { is_incomplete: true, ..Graph::default() };
        let start = graph.place(Kind::Start, TokenStream::new(), Vec::new());
        graph.place(Kind::Return(Returned::Ok), TokenStream::new(), vec![Exit::new(start, On::Any)]);
        graph
    }

    /// Adds a node, connects `from` to it, and returns its index.
    pub(crate) fn place(&mut self, kind: Kind, at: TokenStream, from: Frontier) -> usize {
        let node = self.nodes.len();
        let common = |mut all: Sides, other: Sides| {
            all.retain(|variable, side| other.get(variable) == Some(side));
            all
        };
        let sides = from.iter().map(|exit| self.sides_at(exit)).reduce(common).unwrap_or_default();
        self.nodes.push(GraphNode { kind, next: Vec::new(), at, sides });
        self.connect(from, node);
        node
    }

    pub(crate) fn sides_at(&self, exit: &Exit) -> Sides {
        let mut sides = self.nodes[exit.from].sides.clone();
        sides.extend(&exit.assigned);
        sides
    }

    /// Adds a node at which no error is reported, and returns its exit.
    pub(crate) fn pass_through(&mut self, kind: Kind, from: Frontier) -> Exit {
        Exit::new(self.place(kind, TokenStream::new(), from), On::Any)
    }

    /// Connects `from` to the node `to`. Parallel edges merge, and become `On::Any` if their conditions differ.
    pub(crate) fn connect(&mut self, from: Frontier, to: usize) {
        for Exit { from, on, label, settles, guard, .. } in from {
            let next = &mut self.nodes[from].next;
            match next.iter_mut().find(|edge| edge.to == to) {
                Some(edge) => {
                    edge.settles.retain(|settle| settles.contains(settle));
                    if edge.guard != guard {
                        edge.guard = None;
                    }
                    if edge.on != on {
                        edge.on = On::Any;
                    }
                    if !edge.label.is_empty() && !label.is_empty() && edge.label != label {
                        edge.label = truncate(&format!("{} | {label}", edge.label));
                    } else if label.is_empty() {
                        edge.label.clear();
                    }
                }
                None => next.push(GraphEdge { to, on, label, settles, guard }),
            }
        }
    }

    /// Returns whether both graphs have the same node kinds and edges, ignoring labels.
    pub(crate) fn has_same_structure(&self, other: &Graph) -> bool {
        let kind = |node: &GraphNode| std::mem::discriminant(&node.kind);
        let edges = |node: &GraphNode| {
            node.next.iter().map(|edge| (edge.to, edge.on, edge.settles.clone())).collect::<Vec<_>>()
        };
        let is_same = |(one, other)| kind(one) == kind(other) && edges(one) == edges(other);
        self.nodes.len() == other.nodes.len() && self.nodes.iter().zip(&other.nodes).all(is_same)
    }

    /// Returns whether the body calls `continue_as_new`.
    pub(crate) fn is_endless(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, Kind::Again { .. }))
    }

    pub(crate) fn is_request(&self, site: &Site) -> bool {
        site.generics.is_some() && self.is_call_of(site, "request")
    }

    pub(crate) fn is_call_of(&self, site: &Site, name: &str) -> bool {
        ends_in(&self.paths[site.path], &[name])
    }

    /// Returns the distinct request types that the body waits for.
    pub(crate) fn requests(&self) -> Vec<&AngleBracketedGenericArguments> {
        let mut requests = Vec::new();
        for request in self.sites().filter(|(_, site)| self.is_request(site)).flat_map(|(_, site)| &site.generics) {
            if !requests.contains(&request) {
                requests.push(request);
            }
        }
        requests
    }

    pub(crate) fn has_undos(&self) -> bool {
        self.paths.iter().any(|path| ends_in(path, &["undo"]))
    }

    /// Returns the [`place_of`] of each `undo` whose node does not name a step.
    pub(crate) fn unnamed_undos(&self, parts: &[Path]) -> Vec<String> {
        let is_unnamed = |site: &Site| site.undone.is_none_or(|path| parts.contains(&self.paths[path]));
        let undos = self.sites().filter(|(_, site)| self.is_call_of(site, "undo") && is_unnamed(site));
        undos.map(|(node, _)| place_of(&self.nodes[node].at)).collect()
    }

    pub(crate) fn has_races(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, Kind::Race | Kind::Block))
    }

    /// Returns the path indices of the distinct parts that the body calls.
    pub(crate) fn parts(&self) -> Vec<usize> {
        let is_called = |path: &usize| self.sites().any(|(_, site)| site.is_part && site.path == *path);
        (0..self.paths.len()).filter(is_called).collect()
    }

    /// Adds the node that starts the `after_undo` saga. It follows node 0, because an unwind can begin anywhere.
    pub(crate) fn add_after_undo(&mut self, start_detached: &Path, saga: &Path) {
        let path = self.path(start_detached);
        let child = Some(self.path(saga));
        let site = Site { path, child, bounded: true, ..Site::default() };
        let from = Exit { label: "after an undo".to_owned(), ..Exit::new(0, On::Any) };
        self.place(Kind::Site(site), quote::ToTokens::to_token_stream(saga), vec![from]);
    }

    pub(crate) fn site(&self, node: usize) -> Option<&Site> {
        if let Kind::Site(site) = &self.nodes[node].kind { Some(site) } else { None }
    }

    pub(crate) fn sites(&self) -> impl Iterator<Item = (usize, &Site)> {
        (0..self.nodes.len()).filter_map(|node| Some((node, self.site(node)?)))
    }

    pub(crate) fn is_site(&self, node: usize) -> bool {
        self.site(node).is_some()
    }

    pub(crate) fn is_part(&self, node: usize) -> bool {
        self.site(node).is_some_and(|site| site.is_part)
    }

    /// Returns the [`alias`] of a path, with the span of that path.
    pub(crate) fn alias(&self, path: usize) -> syn::Ident {
        alias(path, syn::spanned::Spanned::span(&self.paths[path]))
    }

    pub(crate) fn path(&mut self, path: &Path) -> usize {
        self.paths.iter().position(|known| known == path).unwrap_or_else(|| {
            self.paths.push(path.clone());
            self.paths.len() - 1
        })
    }
}

/// Formats tokens as the label of an edge or a branch node.
pub(crate) fn label(tokens: impl quote::ToTokens) -> String {
    let mut text = tokens.to_token_stream().to_string();
    // Remove the spaces that printing puts between tokens. `\u{1}` stands in for `&& ` while `& ` loses its space.
    for (from, to) in [
        (" :: ", "::"),
        (" (", "("),
        ("( ", "("),
        (" )", ")"),
        (" . ", "."),
        (" ,", ","),
        ("&& ", "\u{1}"),
        ("& ", "&"),
        ("\u{1}", "&& "),
        ("! ", "!"),
    ] {
        text = text.replace(from, to);
    }
    truncate(&text)
}

fn truncate(text: &str) -> String {
    const MAX_CHARS: usize = 60;
    if text.chars().count() <= MAX_CHARS {
        text.to_owned()
    } else {
        text.chars().take(MAX_CHARS - 1).chain(['…']).collect()
    }
}

/// Returns the alias under which generated code imports the path at `index`. It resolves even if the path does not.
pub(crate) fn alias(index: usize, span: Span) -> syn::Ident {
    quote::format_ident!("__s{index}", span = span)
}
