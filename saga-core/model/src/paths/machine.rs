//! A nondeterministic model of a body that makes the calls of a journal.
//!
//! A body receives results one at a time, in journal order, and runs until it makes its next calls. The model does the
//! same. It cannot evaluate conditions, so it takes every edge, and a path dies when it disagrees with the journal.
//!
//! A *fork* is a `join!`, `all!` or `first!`, and a *frame* is one execution of it. A *thread* is the body or one
//! branch of a frame. A function that returns several states returns alternatives, and an empty result ends the path.

use super::calls::{Call, Exit, Operation};
use super::graph::{Graph, Role};

/// Identifies one execution of a fork.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FrameId {
    /// The number of calls made before it.
    calls_before: usize,
    /// The node at which the fork starts.
    fork: usize,
}

/// The next action of a branch, or of the body itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    /// Leave this node by any edge that the exit allows.
    Leave(usize, Exit),
    /// Follow this edge to its target.
    Follow(usize),
    /// The body has returned at this node.
    Return(usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Thread {
    action: Action,
    frame: Option<FrameId>,
}

/// A fork whose branches have not all ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Frame {
    id: FrameId,
    parent: Option<FrameId>,
    /// The next branch to start, while the fork is starting its branches.
    starting: Option<usize>,
    /// Whether another item may start when one ends.
    has_items: bool,
    /// The number of branches that have started and not ended.
    live: usize,
    /// The edge by which the first failed branch left.
    failure: Option<usize>,
}

/// A state of the body. The fields that usually differ come first, so that comparisons are cheap.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    /// The number of calls made.
    pub(super) made: usize,
    /// The number of results received.
    received: usize,
    running: Option<Thread>,
    frames: Vec<Frame>,
    /// The threads that wait for a result, sorted by call.
    blocked: Vec<(usize, Thread)>,
}

impl State {
    pub(super) fn start() -> State {
        let running = Some(Thread { action: Action::Leave(0, Exit::Any), frame: None });
        State { made: 0, received: 0, running, frames: Vec::new(), blocked: Vec::new() }
    }

    /// Returns a number that no transition decreases.
    pub(super) fn progress(&self) -> usize {
        self.made + self.received
    }

    /// Returns the relative cost of copying this state.
    pub(super) fn cost(&self) -> usize {
        16 + (self.frames.len() + self.blocked.len()) / 8
    }

    /// Returns the node at which the body has returned, if it has.
    pub(super) fn end(&self) -> Option<usize> {
        if let Action::Return(node) = self.running?.action { Some(node) } else { None }
    }

    fn frame(&mut self, id: FrameId) -> Option<&mut Frame> {
        self.frames.iter_mut().rev().find(|frame| frame.id == id)
    }

    /// Removes a frame and the frames inside it. Returns the calls for which their threads were waiting.
    fn remove_frame(&mut self, id: FrameId) -> Vec<usize> {
        let mut removed = vec![Some(id)];
        // A frame comes after its parent, so one pass finds all descendants.
        self.frames.retain(|frame| {
            let is_inside = removed.contains(&frame.parent);
            if is_inside {
                removed.push(Some(frame.id));
            }
            !is_inside && frame.id != id
        });
        self.blocked.extract_if(.., |(_, thread)| removed.contains(&thread.frame)).map(|(call, _)| call).collect()
    }

    fn with(mut self, action: Action, frame: Option<FrameId>) -> State {
        self.running = Some(Thread { action, frame });
        self
    }
}

/// The observable part of a transition: the edge that it follows, and the call that it makes at the edge's target.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Event {
    pub(super) edge: Option<usize>,
    pub(super) call: Option<usize>,
}

type Transitions = Vec<(Event, State)>;

pub(super) struct Machine<'a> {
    graph: &'a Graph<'a>,
    calls: &'a [Call<'a>],
    /// The calls that have a result, in the order of their results.
    results: Vec<(u64, usize)>,
    /// Whether the turn ended with `continue_as_new`.
    began_again: bool,
    /// Whether to assume that a fork's first items all start before one of them has a result. This is nearly always
    /// true, and avoids trying every possible limit of an `all!`.
    pub(super) assumes_prompt_starts: bool,
}

impl<'a> Machine<'a> {
    pub(super) fn new(graph: &'a Graph<'a>, calls: &'a [Call<'a>], began_again: bool) -> Machine<'a> {
        let mut results: Vec<(u64, usize)> =
            calls.iter().enumerate().filter_map(|(index, call)| Some((call.settled?, index))).collect();
        results.sort_unstable();
        Machine { graph, calls, results, began_again, assumes_prompt_starts: false }
    }

    pub(super) fn transitions(&self, mut state: State) -> Transitions {
        match state.running.take() {
            Some(Thread { action: Action::Leave(node, exit), frame }) => {
                let edges = self.graph.next[node].iter().filter(|edge| match exit {
                    Exit::Any => true,
                    Exit::Done => !self.graph.edges[**edge].refused,
                    Exit::Refused => !self.graph.success_edges.contains(edge),
                });
                silent(edges.map(|edge| state.clone().with(Action::Follow(*edge), frame)))
            }
            Some(Thread { action: Action::Follow(edge), frame }) => self.follow(state, edge, frame),
            Some(Thread { action: Action::Return(_), .. }) => Vec::new(),
            None => match state.frames.iter().rposition(|frame| frame.starting.is_some() || frame.live == 0) {
                Some(index) => silent(self.start_or_join(state, index)),
                None => silent(self.receive(state)),
            },
        }
    }

    fn follow(&self, mut state: State, edge: usize, frame: Option<FrameId>) -> Transitions {
        let node = self.graph.target(edge);
        let passes = Event { edge: Some(edge), call: None };
        // A branch that leaves its fork before the join has failed.
        if let Some(id) = frame
            && let Some(fork) = self.graph.forks.get(&id.fork)
            && !(id.fork + 1..fork.joined).contains(&node)
        {
            return silent(self.end_branch(state, id, Some(edge)));
        }
        let onward = Action::Leave(node, Exit::Any);
        let states = match (self.graph.roles[node], frame) {
            (role, _) if role.is_call() => return self.call(state, edge, frame),
            (Role::AfterUndo, _) => Vec::new(),
            (Role::Again, _) if !self.began_again => Vec::new(),
            (Role::End(_), _) if self.began_again && self.graph.roles[self.graph.source(edge)] != Role::Again => {
                Vec::new()
            }
            (Role::End(_), _) => vec![state.with(Action::Return(node), None)],
            (Role::BranchEnd, Some(id)) => self.end_branch(state, id, None),
            (Role::BlockFailed, _) => self.withdraw(state, Thread { action: onward, frame }, false),
            (Role::Fork, _) => {
                let id = FrameId { calls_before: state.made, fork: node };
                state.frames.push(Frame {
                    id,
                    parent: frame,
                    starting: Some(0),
                    has_items: true,
                    live: 0,
                    failure: None,
                });
                vec![state]
            }
            _ => vec![state.with(onward, frame)],
        };
        states.into_iter().map(|state| (passes, state)).collect()
    }

    fn call(&self, mut state: State, edge: usize, frame: Option<FrameId>) -> Transitions {
        let node = self.graph.target(edge);
        let mut next = Vec::new();
        let role = self.graph.roles[node];
        // One `undo` has a further node for each step whose evidence the undone step consumed.
        if let (Role::Undo(_), Role::Undo(Some(step))) = (self.graph.roles[self.graph.source(edge)], role)
            && self.calls[..state.made].iter().any(|call| call.is_consumed && call.fits(Role::Step(step)))
        {
            let passes = Event { edge: Some(edge), call: None };
            next.push((passes, state.clone().with(Action::Leave(node, Exit::Done), frame)));
        }
        if let Some(call) = self.calls.get(state.made).filter(|call| call.fits(role)) {
            let event = match call.operation {
                Operation::NeverBegan => Event::default(),
                _ => Event { edge: Some(edge), call: Some(state.made) },
            };
            state.blocked.push((state.made, Thread { action: Action::Leave(node, call.exit), frame }));
            state.made += 1;
            next.push((event, state));
        }
        next
    }

    /// Gives the next result to the thread that waits for it.
    fn receive(&self, mut state: State) -> Option<State> {
        let (settled, call) = *self.results.get(state.received)?;
        // The next call would be made after this result, so the journal must have them in that order.
        if self.calls.get(state.made).is_some_and(|next| next.started <= settled) {
            return None;
        }
        state.received += 1;
        if let Ok(index) = state.blocked.binary_search_by_key(&call, |(call, _)| *call) {
            state.running = Some(state.blocked.remove(index).1);
        }
        Some(state)
    }

    /// Starts the next branch of a frame, or continues after its last branch has ended.
    fn start_or_join(&self, mut state: State, index: usize) -> Vec<State> {
        let frame = state.frames[index];
        let Some(fork) = self.graph.forks.get(&frame.id.fork) else { return Vec::new() };
        let Some(branch) = frame.starting else { return self.close(state, frame.id, frame.failure) };
        let mut next = Vec::new();
        if fork.is_per_item {
            if !self.assumes_prompt_starts || !self.has_a_result_since(frame.id.calls_before, state.made) {
                next = self.start_branch(&state, frame.id, &fork.branches[0]);
            }
        } else if let Some(edges) = fork.branches.get(branch) {
            state.frames[index].starting = Some(branch + 1);
            return self.start_branch(&state, frame.id, edges);
        } else if fork.is_race {
            // A last branch without any node wins at once.
            let is_shortcut = |edge: &usize| fork.branches.iter().all(|edges| edges.contains(edge));
            let shortcuts: Vec<usize> = fork.branches[0].iter().copied().filter(is_shortcut).collect();
            next = self.start_branch(&state, frame.id, &shortcuts);
        }
        state.frames[index].starting = None;
        next.push(state);
        next
    }

    /// Returns whether one of the calls from `first` on had to be waited for, and ended before call `next` started.
    fn has_a_result_since(&self, first: usize, next: usize) -> bool {
        let started = self.calls.get(next).map_or(u64::MAX, |call| call.started);
        let ended_before = |call: &Call<'_>| call.settled.is_some_and(|at| call.started < at && at < started);
        self.calls[first..next].iter().any(ended_before)
    }

    fn start_branch(&self, state: &State, id: FrameId, edges: &[usize]) -> Vec<State> {
        let start = |edge: &usize| {
            let mut state = state.clone();
            state.frame(id)?.live += 1;
            Some(state.with(Action::Follow(*edge), Some(id)))
        };
        edges.iter().filter_map(start).collect()
    }

    /// Ends a branch. `failure` is the edge by which it leaves the fork, if it has failed.
    fn end_branch(&self, mut state: State, id: FrameId, failure: Option<usize>) -> Vec<State> {
        let Some(fork) = self.graph.forks.get(&id.fork) else { return Vec::new() };
        let mut next = Vec::new();
        if fork.is_race {
            next = self.close(state.clone(), id, failure);
            // A per-item race is either a `first!`, or an `all!` that only a failure decides.
            if failure.is_some() || !fork.is_per_item {
                return next;
            }
        }
        let Some(frame) = state.frame(id) else { return next };
        frame.live = frame.live.saturating_sub(1);
        frame.failure = frame.failure.or(failure);
        // The limit of an `all!` is unknown. So either a further item starts now, or there are no more items.
        let may_start_item = fork.is_per_item && frame.starting.is_none() && frame.has_items;
        if may_start_item {
            next.extend(self.start_branch(&state, id, &fork.branches[0]));
            if let Some(frame) = state.frame(id) {
                frame.has_items = false;
            }
        }
        next.push(state);
        next
    }

    /// Removes a frame with all threads in it, and continues after its fork.
    fn close(&self, mut state: State, id: FrameId, failure: Option<usize>) -> Vec<State> {
        let Some(fork) = self.graph.forks.get(&id.fork) else { return Vec::new() };
        let Some(parent) = state.frame(id).map(|frame| frame.parent) else { return Vec::new() };
        let losers = state.remove_frame(id);
        // The calls that are still blocked in the frame lose. This path is possible only if the journal agrees.
        let joining = self.graph.next[fork.joined - 1].first().copied();
        let Some(edge) = failure.or(joining) else { return Vec::new() };
        if !losers.iter().all(|call| self.calls[*call].has_lost) {
            return Vec::new();
        }
        let thread = Thread { action: Action::Follow(edge), frame: parent };
        if fork.is_race {
            self.withdraw(state, thread, !losers.is_empty())
        } else {
            vec![state.with(thread.action, parent)]
        }
    }

    /// Continues with `thread`, possibly after a call that undoes withdrawn calls. If that call `is_required`, there is
    /// no path without it.
    fn withdraw(&self, state: State, thread: Thread, is_required: bool) -> Vec<State> {
        let mut next = Vec::new();
        let is_withdrawal = |call: &Call<'_>| matches!(call.operation, Operation::Withdrawal | Operation::NeverBegan);
        if self.calls.get(state.made).is_some_and(is_withdrawal) {
            let mut waiting = state.clone();
            waiting.blocked.push((state.made, thread));
            waiting.made += 1;
            next.push(waiting);
        }
        if !is_required {
            next.push(state.with(thread.action, thread.frame));
        }
        next
    }
}

/// Returns transitions to these states that record no edge and no call.
fn silent(states: impl IntoIterator<Item = State>) -> Transitions {
    states.into_iter().map(|state| (Event::default(), state)).collect()
}
