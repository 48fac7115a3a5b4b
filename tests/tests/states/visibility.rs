//! The generated items are as visible as their saga.

use crate::fixtures::Refusal;
use saga_core::state::At;
use saga_core::time::days;
use saga_core::{Saga, saga, sleep};

macro_rules! nap {
    ($($visibility:tt)*) => {
        #[saga(version = 1, owner = "shop", state = NapState)]
        $($visibility)* async fn nap(cx: &mut Saga) -> Result<(), Refusal> {
            sleep(cx, days(1)).await;
            Ok(())
        }
    };
}

mod to_the_crate {
    use super::*;
    nap!(pub(crate));
}

mod to_the_parent {
    use super::*;
    nap!(pub(super));
}

mod to_a_path {
    use super::*;
    nap!(pub(in crate::states));
}

nap!();

#[test]
fn a_saga_of_any_visibility_has_a_state_type() {
    let _: fn(At<nap_state::Sleep>) -> NapState = NapState::Sleep;
    let _: fn(At<to_the_parent::nap_state::Sleep>) -> _ = to_the_parent::NapState::Sleep;
    let _: fn(At<to_the_crate::nap_state::Sleep>) -> _ = to_the_crate::NapState::Sleep;
    let _: fn(At<to_a_path::nap_state::Sleep>) -> _ = to_a_path::NapState::Sleep;
    let _ = (nap(), to_the_crate::nap(), to_the_parent::nap(), to_a_path::nap());
}

#[test]
fn a_saga_inside_a_function_has_a_state_type() {
    #[saga(version = 1, owner = "shop", state = LocalState)]
    async fn local(cx: &mut Saga) -> Result<(), Refusal> {
        sleep(cx, days(1)).await;
        Ok(())
    }
    let _ = local();
    assert_eq!(LocalStateKind::ALL[1].name(), "Sleep");
}
