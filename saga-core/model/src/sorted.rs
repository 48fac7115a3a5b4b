//! A sorted set of small items, such as call numbers.

/// A sorted set that allocates only for a second item, which only concurrent branches have. A change moves the later
/// items, but those are the recent calls, which are few.
#[derive(Debug, Clone)]
pub enum Sorted<T> {
    /// Exactly one item.
    One(T),
    /// Any number of items, in ascending order.
    Many(Vec<T>),
}

impl<T> Default for Sorted<T> {
    fn default() -> Self {
        Sorted::Many(Vec::new())
    }
}

impl<T: Ord + Copy> PartialEq for Sorted<T> {
    fn eq(&self, other: &Self) -> bool {
        self.as_slice() == other.as_slice()
    }
}

impl<T: Ord + Copy> Eq for Sorted<T> {}

impl<T: Ord + Copy> Sorted<T> {
    /// Returns the items in ascending order.
    pub fn as_slice(&self) -> &[T] {
        match self {
            Sorted::One(item) => std::slice::from_ref(item),
            Sorted::Many(items) => items,
        }
    }

    /// Returns the items in ascending order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = T> {
        self.as_slice().iter().copied()
    }

    /// Returns whether the set has no items.
    pub fn is_empty(&self) -> bool {
        self.as_slice().is_empty()
    }

    /// Returns whether the set has this item.
    pub fn contains(&self, item: T) -> bool {
        self.as_slice().binary_search(&item).is_ok()
    }

    /// Adds or removes an item.
    #[inline]
    pub fn set(&mut self, item: T, present: bool) {
        match (self.as_slice().binary_search(&item), present) {
            (Ok(position), false) => self.remove(position),
            (Err(position), true) => self.insert(position, item),
            _ => {}
        }
    }

    fn remove(&mut self, position: usize) {
        match self {
            Sorted::One(_) => *self = Sorted::default(),
            Sorted::Many(items) => drop(items.remove(position)),
        }
    }

    fn insert(&mut self, position: usize, item: T) {
        match self {
            Sorted::One(other) => {
                let mut items = Vec::with_capacity(4);
                items.extend([item.min(*other), item.max(*other)]);
                *self = Sorted::Many(items);
            }
            Sorted::Many(items) if items.capacity() == 0 => *self = Sorted::One(item),
            Sorted::Many(items) => items.insert(position, item),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn behaves_like_a_btree_set(changes in proptest::collection::vec((0..4_u8, any::<bool>()), 0..30)) {
            let (mut sorted, mut tree) = (Sorted::default(), BTreeSet::new());
            for (item, present) in changes {
                sorted.set(item, present);
                let _ = if present { tree.insert(item) } else { tree.remove(&item) };
                prop_assert_eq!(&sorted, &Sorted::Many(tree.iter().copied().collect()));
                prop_assert_eq!((sorted.contains(item), sorted.is_empty()), (present, tree.is_empty()));
            }
        }
    }
}
