//! The machine under construction: nodes, transitions, and the loose ends from which the walk goes on.

use super::hashes::CallInputs;
use proc_macro2::{Span, TokenStream};
use std::ops::Range;
use syn::{AngleBracketedGenericArguments, Path};

/// A machine read from a body. Node 0 is the start.
#[derive(Default)]
pub(crate) struct Graph {
    pub(crate) nodes: Vec<GraphNode>,
    /// The distinct awaited paths, without generic arguments.
    pub(crate) paths: Vec<Path>,
    /// The type that the body shows as its state.
    pub(crate) state: Option<AngleBracketedGenericArguments>,
    /// The parts and branches that it calls, the inner ones first.
    pub(crate) compounds: Vec<Compound>,
    pub(crate) forks: Vec<Fork>,
    /// The head of each `for` loop, and where the flow stands when its items have run out.
    pub(crate) loop_ends: Vec<(usize, Exit)>,
    /// The heads of the `for` loops over a list that use no `mut` variable, and so add nothing up.
    pub(crate) stateless_loops: Vec<usize>,
    /// The places at which it may report a failure without an error, and the calls of parts whose result is returned.
    pub(crate) giving_up: Vec<GivingUp>,
    /// The calls whose evidence a part returns.
    pub(crate) returned: Vec<usize>,
    /// Each `undo` of a parameter of the part, and the step in that parameter's type.
    pub(crate) undone_parameters: Vec<(usize, syn::Type)>,
    /// The number of each call of `since`, and its place.
    pub(crate) since: Vec<(u32, Span)>,
    /// The number of each `if !since(..)` without an `else`.
    pub(crate) removing: Vec<u32>,
    /// The inputs of the calls that may repeat another one, by their nodes.
    pub(crate) inputs: Vec<(usize, CallInputs)>,
    /// Whether it stands in for a body that has a mistake.
    pub(crate) is_incomplete: bool,
}

/// The call of a part, or of a macro with branches: it can fail and leave effects.
pub(crate) struct Compound {
    /// The call, or the fork.
    pub(crate) node: usize,
    pub(crate) at: TokenStream,
    pub(crate) name: String,
    /// Whether `?` follows it directly.
    pub(crate) is_propagated: bool,
    /// Whether it does the same work in each iteration of the loops around it.
    pub(crate) repeats: bool,
}

/// A place at which the body may report a failure without an error.
pub(crate) struct GivingUp {
    pub(crate) node: usize,
    pub(crate) at: TokenStream,
    pub(crate) report: Report,
}

/// How a body says that it gives up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Report {
    /// With a failure in `Ok`.
    Returned,
    /// With a constant in `Ok` that says nothing, such as `()`.
    Neutral,
    /// With a failure in the answer to a request.
    Answered,
}

/// The branches of one macro.
pub(crate) struct Fork {
    pub(crate) nodes: Range<usize>,
    pub(crate) is_per_item: bool,
    /// Whether it is `first!`.
    pub(crate) is_first: bool,
}

/// An effect that is undone, consumed or was never made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Settle {
    pub(crate) source: Source,
    pub(crate) extent: Extent,
}

impl Settle {
    /// The same for each item of a list.
    pub(crate) fn of_all(self) -> Settle {
        Settle { extent: if self.extent == Extent::Item { Extent::Item } else { Extent::All }, ..self }
    }
}

/// Where evidence comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Source {
    Node(usize),
    /// A call of this step, outside of the part.
    Step(String),
}

/// How many effects of a source are settled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Extent {
    One,
    /// That of the current item of a loop.
    Item,
    All,
}

/// One state.
pub(crate) struct GraphNode {
    pub(crate) kind: Kind,
    pub(crate) next: Vec<GraphEdge>,
    /// The user's tokens, where a fault of this node is reported.
    pub(crate) at: TokenStream,
}

/// What happens in a state.
pub(crate) enum Kind {
    Start,
    Site(Site),
    Branch(String),
    /// Branches begin here, side by side.
    Fork,
    /// One of them came to its end.
    BranchEnd,
    /// All of them did.
    Joined,
    /// The turn ends, and the next one begins.
    Again {
        /// For each parameter: what the next turn gets.
        inputs: Vec<NextInput>,
    },
    /// An `undo_on_error!` block begins.
    Block,
    /// It has failed, and its calls are undone.
    BlockFailed,
    /// The branches that begin next can lose.
    Race,
    Return(Returned),
}

/// What `again` passes for a parameter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NextInput {
    Same,
    /// The parameter plus or minus something.
    Advanced,
    Other,
}

/// An awaited call.
pub(crate) struct Site {
    /// The index into [`Graph::paths`].
    pub(crate) path: usize,
    pub(crate) generics: Option<AngleBracketedGenericArguments>,
    /// The saga that begins here as a child, likewise.
    pub(crate) child: Option<usize>,
    /// The step whose effect is undone here, likewise.
    pub(crate) undone: Option<usize>,
    /// `.within(..)` or `.forever()` was said, or it needs no end.
    pub(crate) bounded: bool,
    /// A wait that says which signal it is for: `.matching(..)`, or `.any()`.
    pub(crate) chooses: bool,
    /// A wait with `.matching(..)`.
    pub(crate) matches: bool,
    /// Whether it is in a branch for each item, and its arguments, or the value that it matches, use nothing of the item.
    pub(crate) is_alike_for_all_items: bool,
    /// A wait with `.forever()`.
    pub(crate) is_forever: bool,
    /// The call of a part.
    pub(crate) is_part: bool,
    /// Whether its arguments use no variable of the loops around it.
    pub(crate) repeats: bool,
}

impl Site {
    /// Whether it is a step, for all that can be read, or a wait that needs nothing.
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

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum On {
    Any,
    Done,
    Refused,
}

/// A transition.
pub(crate) struct GraphEdge {
    pub(crate) to: usize,
    pub(crate) on: On,
    pub(crate) label: String,
    pub(crate) settles: Vec<Settle>,
}

/// A loose end: where the flow stands, not yet connected.
#[derive(Debug, Clone)]
pub(crate) struct Exit {
    pub(crate) from: usize,
    pub(crate) on: On,
    pub(crate) label: String,
    pub(crate) settles: Vec<Settle>,
}

impl Exit {
    pub(crate) fn new(from: usize, on: On) -> Exit {
        Exit { from, on, label: String::new(), settles: Vec::new() }
    }
}

pub(crate) type Frontier = Vec<Exit>;

/// Where the flow stands after an expression, by what is known of its value.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outcome {
    /// The value is `Ok`.
    pub(crate) ok: Frontier,
    /// The value is `Err`.
    pub(crate) err: Frontier,
    /// Nothing is known of the value.
    pub(crate) other: Frontier,
}

impl Outcome {
    pub(crate) fn unknown(other: Frontier) -> Outcome {
        Outcome { other, ..Outcome::default() }
    }

    pub(crate) fn all(self) -> Frontier {
        let Outcome { mut ok, err, other } = self;
        ok.extend(err);
        ok.extend(other);
        ok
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
    /// The machine of a part whose body cannot be read. Its callers are not checked.
    pub(crate) fn incomplete() -> Graph {
        let mut graph = Graph { is_incomplete: true, ..Graph::default() };
        let start = graph.place(Kind::Start, TokenStream::new(), Vec::new());
        graph.place(Kind::Return(Returned::Ok), TokenStream::new(), vec![Exit::new(start, On::Any)]);
        graph
    }

    /// Adds a state to which all of `from` lead.
    pub(crate) fn place(&mut self, kind: Kind, at: TokenStream, from: Frontier) -> usize {
        let node = self.nodes.len();
        self.nodes.push(GraphNode { kind, next: Vec::new(), at });
        self.connect(from, node);
        node
    }

    /// Leads all of `from` to `to`. "Completed" and "refused" together are "always".
    pub(crate) fn connect(&mut self, from: Frontier, to: usize) {
        for Exit { from, on, label, settles } in from {
            let next = &mut self.nodes[from].next;
            match next.iter_mut().find(|edge| edge.to == to) {
                Some(edge) => {
                    edge.settles.retain(|settle| settles.contains(settle));
                    if edge.on != on {
                        edge.on = On::Any;
                    }
                    if !edge.label.is_empty() && !label.is_empty() && edge.label != label {
                        edge.label = cut(&format!("{} | {label}", edge.label));
                    } else if label.is_empty() {
                        edge.label.clear();
                    }
                }
                None => next.push(GraphEdge { to, on, label, settles }),
            }
        }
    }

    /// Whether another one has the same states and transitions.
    pub(crate) fn is_like(&self, other: &Graph) -> bool {
        let kind = |node: &GraphNode| std::mem::discriminant(&node.kind);
        let ways = |node: &GraphNode| {
            node.next.iter().map(|edge| (edge.to, edge.on, edge.settles.clone())).collect::<Vec<_>>()
        };
        self.nodes.len() == other.nodes.len()
            && self
                .nodes
                .iter()
                .zip(&other.nodes)
                .all(|(one, other)| kind(one) == kind(other) && ways(one) == ways(other))
    }

    /// Whether the body can begin again.
    pub(crate) fn is_endless(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, Kind::Again { .. }))
    }

    /// Whether it is a wait for a request.
    pub(crate) fn is_request(&self, site: &Site) -> bool {
        site.generics.is_some() && self.is_call_of(site, "request")
    }

    pub(crate) fn is_call_of(&self, site: &Site, name: &str) -> bool {
        self.paths[site.path].segments.last().is_some_and(|last| last.ident == name)
    }

    /// The types of the requests that the body waits for, each once.
    pub(crate) fn requests(&self) -> Vec<&AngleBracketedGenericArguments> {
        let mut requests = Vec::new();
        for node in &self.nodes {
            if let Kind::Site(site @ Site { generics: Some(request), .. }) = &node.kind
                && self.is_request(site)
                && !requests.contains(&request)
            {
                requests.push(request);
            }
        }
        requests
    }

    pub(crate) fn has_races(&self) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, Kind::Race | Kind::Block))
    }

    /// The parts that it calls, each once: indices into its paths.
    pub(crate) fn parts(&self) -> Vec<usize> {
        let is_called = |path: &usize| {
            self.nodes.iter().any(|node| matches!(&node.kind, Kind::Site(site) if site.is_part && site.path == *path))
        };
        (0..self.paths.len()).filter(is_called).collect()
    }

    /// Adds the start of the saga that follows an undo. It hangs on the first state, because an undo can begin anywhere.
    pub(crate) fn add_after_undo(&mut self, start_detached: &Path, saga: &Path) {
        let (path, child) = (self.path(start_detached), Some(self.path(saga)));
        let site = Site {
            path,
            child,
            generics: None,
            undone: None,
            bounded: true,
            chooses: false,
            matches: false,
            is_alike_for_all_items: false,
            is_forever: false,
            is_part: false,
            repeats: false,
        };
        let from = Exit { label: "after an undo".to_owned(), ..Exit::new(0, On::Any) };
        self.place(Kind::Site(site), quote::ToTokens::to_token_stream(saga), vec![from]);
    }

    /// Whether the body may go on when the call at this node is refused.
    pub(crate) fn handles_a_refusal(&self, node: usize) -> bool {
        let is_handled = |edge: &GraphEdge| edge.on != On::Done && !matches!(self.nodes[edge.to].kind, Kind::Return(_));
        self.nodes[node].next.iter().any(is_handled)
    }

    /// Whether both nodes call the same step, saga or part.
    pub(crate) fn calls_the_same(&self, one: usize, other: usize) -> bool {
        matches!((&self.nodes[one].kind, &self.nodes[other].kind), (Kind::Site(one), Kind::Site(other)) if (one.path, one.child) == (other.path, other.child))
    }

    /// Whether a node is an awaited call.
    pub(crate) fn is_site(&self, node: usize) -> bool {
        matches!(self.nodes[node].kind, Kind::Site(_))
    }

    /// The index of a path, which is added if it is new.
    pub(crate) fn path(&mut self, path: &Path) -> usize {
        match self.paths.iter().position(|known| known == path) {
            Some(index) => index,
            None => {
                self.paths.push(path.clone());
                self.paths.len() - 1
            }
        }
    }
}

/// The words on an arrow or in a diamond.
pub(crate) fn label(tokens: impl quote::ToTokens) -> String {
    let mut text = tokens.to_token_stream().to_string();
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
    cut(&text)
}

fn cut(text: &str) -> String {
    const LONGEST: usize = 60;
    if text.chars().count() <= LONGEST {
        text.to_owned()
    } else {
        text.chars().take(LONGEST - 1).chain(['…']).collect()
    }
}

/// The name under which generated code imports the awaited path with this index. It exists even if the path does not.
pub(crate) fn alias(index: usize, span: Span) -> syn::Ident {
    quote::format_ident!("__s{index}", span = span)
}
