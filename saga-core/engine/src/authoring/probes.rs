//! Supports the generated code that never runs, and lets rustc find the outer variables that a block changes.

#![allow(missing_docs, reason = "only generated code uses these items")]

use std::cell::{Cell, OnceCell, RefCell};
use std::marker::PhantomData;
use std::rc::Rc;
use std::sync::{Arc, Mutex, OnceLock, RwLock, atomic};

/// Makes a stand-in for a value in code that never runs. Changing `*stand_in` needs a `mut` variable, even if the value
/// is a `&mut`.
#[derive(Debug)]
pub struct Probe<T>(PhantomData<T>);

pub fn probe<T>(_: &T) -> Probe<T> {
    Probe(PhantomData)
}

impl<'a, T: ?Sized> Probe<&'a mut T> {
    pub fn stand_in(self) -> std::mem::ManuallyDrop<&'a mut T> {
        never()
    }
}

/// The fallback for any other value. Only a `Box` lets a method move the value out.
pub trait ProbeOfValue<T>: Sized {
    fn stand_in(self) -> Box<T> {
        never()
    }
}

impl<T> ProbeOfValue<T> for Probe<T> {}

pub fn output_of<F: Future>(_: F) -> F::Output {
    never()
}

pub fn never() -> ! {
    unreachable!("generated code calls this only inside `if false`")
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
