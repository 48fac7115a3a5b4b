//! A map for keys that are inserted in ascending order, such as call numbers.

/// An ordered map in one vector. Unlike a `BTreeMap`, it allocates for only one value if it holds only one, which is
/// the case in most runs. A removal leaves a gap, and the gaps are closed once they outnumber the values.
#[derive(Debug, Clone)]
pub struct SparseMap<K, V> {
    slots: Vec<(K, Option<V>)>,
    len: usize,
}

impl<K, V> Default for SparseMap<K, V> {
    fn default() -> Self {
        SparseMap { slots: Vec::new(), len: 0 }
    }
}

impl<K: Ord + Copy, V> SparseMap<K, V> {
    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the map has no values.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Inserts or replaces a value. It takes linear time if a greater key was inserted before.
    pub fn insert(&mut self, key: K, value: V) {
        match self.position(key) {
            Ok(position) => {
                let was_gap = self.slots[position].1.replace(value).is_none();
                if was_gap {
                    self.len += 1;
                }
            }
            Err(position) => {
                if self.slots.is_empty() {
                    self.slots.reserve_exact(1);
                }
                self.slots.insert(position, (key, Some(value)));
                self.len += 1;
            }
        }
    }

    /// Returns the value of a key.
    pub fn get(&self, key: K) -> Option<&V> {
        self.slots[self.position(key).ok()?].1.as_ref()
    }

    /// Returns the value of a key, for changing it.
    pub fn get_mut(&mut self, key: K) -> Option<&mut V> {
        let position = self.position(key).ok()?;
        self.slots[position].1.as_mut()
    }

    /// Removes and returns the value of a key.
    pub fn remove(&mut self, key: K) -> Option<V> {
        let position = self.position(key).ok()?;
        let value = self.slots[position].1.take()?;
        self.len -= 1;
        if self.slots.len() > 2 * self.len {
            self.slots.retain(|(_, value)| value.is_some());
        }
        Some(value)
    }

    /// Returns the values in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.slots.iter().filter_map(|(_, value)| value.as_ref())
    }

    /// Returns the values of `first` and all greater keys, in order.
    pub fn values_from(&self, first: K) -> impl Iterator<Item = &V> + Clone {
        let (Ok(position) | Err(position)) = self.position(first);
        self.slots[position..].iter().filter_map(|(_, value)| value.as_ref())
    }

    /// Converts the map into its values, in the order of their keys.
    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.slots.into_iter().filter_map(|(_, value)| value)
    }

    fn position(&self, key: K) -> Result<usize, usize> {
        self.slots.binary_search_by_key(&key, |(key, _)| *key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn behaves_like_a_btree_map(changes in proptest::collection::vec((0..12_u8, any::<Option<u8>>()), 0..80)) {
            let (mut sparse, mut tree) = (SparseMap::default(), BTreeMap::new());
            for (key, value) in changes {
                match value {
                    Some(value) => {
                        sparse.insert(key, value);
                        tree.insert(key, value);
                    }
                    None => prop_assert_eq!(sparse.remove(key), tree.remove(&key)),
                }
                prop_assert_eq!((sparse.len(), sparse.get(key)), (tree.len(), tree.get(&key)));
                prop_assert!(sparse.values().eq(tree.values()));
                prop_assert!(sparse.values_from(key).eq(tree.range(key..).map(|(_, value)| value)));
                prop_assert!(sparse.slots.len() <= 2 * tree.len(), "the gaps are not closed");
            }
        }
    }
}
