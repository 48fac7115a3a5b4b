//! Supports the generated code that never runs, and lets rustc find the outer variables that a block changes.
//!
//! A block may set an outer variable and then have its steps undone, but the variable keeps its value. To warn of that,
//! the macros emit a copy of the block inside `if false`, and read `written().outlives_branch` for each variable. That
//! field is deprecated in `Warning` and not in `Silent`, so rustc warns only about variables that may change.

#![allow(missing_docs, reason = "only generated code uses these items")]

use std::cell::{Cell, OnceCell, RefCell};
use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::sync::{Arc, Mutex, OnceLock, RwLock, atomic};

/// Replaces a variable in the copy of a block. Only one value of `IS_CHANGED` allows a mutable borrow, so rustc infers
/// `true` if the copy changes the variable.
#[derive(Debug)]
pub struct StandIn<T, const IS_CHANGED: bool>(PhantomData<fn() -> T>);

pub fn stand_in<T, const IS_CHANGED: bool>(_: &T) -> StandIn<T, IS_CHANGED> {
    StandIn(PhantomData)
}

impl<T, const IS_CHANGED: bool> Clone for StandIn<T, IS_CHANGED> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T, const IS_CHANGED: bool> Copy for StandIn<T, IS_CHANGED> {}

impl<T, const IS_CHANGED: bool> Deref for StandIn<T, IS_CHANGED> {
    type Target = T;

    fn deref(&self) -> &T {
        never()
    }
}

impl<T> DerefMut for StandIn<T, true> {
    fn deref_mut(&mut self) -> &mut T {
        never()
    }
}

impl<T> StandIn<T, false> {
    /// Applies if `IS_CHANGED` is still unknown, because method lookup tries an inherent method first.
    pub fn written(self) -> Silent {
        never()
    }
}

pub trait IsChanged: Sized {
    fn written(self) -> Warning {
        never()
    }
}

impl<T> IsChanged for StandIn<T, true> {}

pub fn output_of<F: Future>(_: F) -> F::Output {
    never()
}

pub fn never() -> ! {
    unreachable!("generated code calls this only inside `if false`")
}

/// Tests whether `T` is a cell, a lock or an atomic.
#[derive(Debug)]
pub struct Probe<T>(PhantomData<T>);

pub fn probe<T>(_: &T) -> Probe<T> {
    Probe(PhantomData)
}

/// A type whose content can be changed through a shared reference.
pub trait SharedMutable {}

impl<T: SharedMutable> SharedMutable for &T {}
impl<T: SharedMutable> SharedMutable for &mut T {}
impl<T: SharedMutable> SharedMutable for Arc<T> {}
impl<T: SharedMutable> SharedMutable for Box<T> {}
impl<T: SharedMutable> SharedMutable for Rc<T> {}

macro_rules! shared_mutable {
    ($($cell:ident)*; $($atomic:ident)*) => {
        $(impl<T> SharedMutable for $cell<T> {})*
        $(impl SharedMutable for atomic::$atomic {})*
    };
}

shared_mutable! {
    Cell Mutex OnceCell OnceLock RefCell RwLock;
    AtomicBool AtomicI8 AtomicI16 AtomicI32 AtomicI64 AtomicIsize AtomicU8 AtomicU16 AtomicU32 AtomicU64 AtomicUsize
}

#[derive(Debug)]
pub struct Warning {
    #[deprecated(note = "\nthis change stays if the steps of its block or branch are undone\n\
        help: return the value from the block, in `Ok(..)`\n\
        help: to allow this, add `allow(outlives_branch)` to the function's attribute")]
    pub outlives_branch: (),
}

#[derive(Debug)]
pub struct Silent {
    pub outlives_branch: (),
}

pub trait IsACell: Sized {
    fn written(self) -> Warning {
        never()
    }
}

impl<T: SharedMutable> IsACell for Probe<T> {}

/// The fallback, because method lookup tries `self` before `&self`.
pub trait IsNotACell {
    fn written(&self) -> Silent {
        never()
    }
}

impl<T> IsNotACell for Probe<T> {}
