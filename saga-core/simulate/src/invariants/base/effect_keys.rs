//! The keys in the world correspond to the calls in the journals.

use super::end::{End, keys_of};
use crate::world::World;

pub(super) fn check(end: &End) -> Option<String> {
    let keys: Vec<String> = end.all().flat_map(|end| keys_of(&end.world, &end.run)).collect();
    check_distinct(&end.world, &keys).or_else(|| check_no_stray_effect(&end.world, &keys))
}

/// The function that a test passes to `.keys(..)` gives each call a different key.
fn check_distinct(world: &World, keys: &[String]) -> Option<String> {
    if !world.has_form() {
        return None;
    }
    let mut sorted: Vec<&String> = keys.iter().collect();
    sorted.sort_unstable();
    let twice = sorted.windows(2).find(|pair| pair[0] == pair[1])?[0];
    Some(format!(
        "`.keys(..)` gives two calls the same key, `{twice}`, so the remote service would drop one as a duplicate: \
         send all of `cx.key()`, or `cx.key_in(KeyForm::Short)`"
    ))
}

/// Each effect exists under the key of a step or of an undo.
fn check_no_stray_effect(world: &World, keys: &[String]) -> Option<String> {
    let stray = world.effect_keys().into_iter().find(|key| !keys.contains(&world.name_of(key)))?;
    Some(format!(
        "an effect exists under `{stray}`, which is not the key of any call: pass `cx.key()` on unchanged; if the \
         remote service needs another key format, derive it deterministically and declare it with `.keys(..)`"
    ))
}
