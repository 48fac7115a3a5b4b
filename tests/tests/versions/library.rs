//! Releases of a library's part, each with the application's unchanged sagas. Each differs from `first` as its name says.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, charge, ship};
use saga_core::{
    CheckResult, Done, Saga, StepCx, StepError, StepOutput, UndoCx, part, saga, signal, since, step, undo_on_error,
};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub struct Hold {
    pub id: u64,
}

/// Declares the library's step, with further properties.
macro_rules! declare_hold {
    ($name:ident($(#[$attribute:meta])* $input:ident) -> $output:ty, $undo:ident $(, $($property:tt)*)?) => {
        #[step(compensable(undo = $undo), idempotent(key) $(, $($property)*)?)]
        pub async fn $name(cx: &StepCx<FakeRemote>, $(#[$attribute])* $input: u64) -> Result<$output, RemoteError> {
            let id = cx.env().act("hold", cx.key(), 1).await?;
            Ok(serde_json::from_value(serde_json::json!({"id": id, "fee": $input / 100})).unwrap())
        }

        async fn $undo(cx: &UndoCx<FakeRemote>, _: u64, _: StepOutput<'_, $output>) -> Result<(), RemoteError> {
            cx.env().act("void", cx.effect_key(), -1).await.map(drop)
        }
    };
}

#[step(read_only, idempotent)]
pub async fn screen(cx: &StepCx<FakeRemote>) -> Result<(), RemoteError> {
    cx.env().act("screen", cx.key(), 0).await.map(drop)
}

/// Declares the part of the first release.
macro_rules! part_with {
    ($name:ident, $step:ident) => {
        #[part]
        pub async fn $name(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            $step(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    };
}

macro_rules! releases {
    ($(mod $release:ident { $($library:tt)* })*) => {$(
        pub mod $release {
            use super::*;
            $($library)*

            #[saga(version = 1, owner = "shop", parts(secure))]
            pub async fn order(cx: &mut Saga) -> Result<(), Failed> {
                secure(cx, 500).await?;
                ship(cx).await?;
                Ok(())
            }
        }
    )*};
}

/// Declares a saga that handles the part's error.
macro_rules! with_fallback {
    () => {
        #[saga(version = 1, owner = "shop", parts(secure))]
        pub async fn with_fallback(cx: &mut Saga) -> Result<(), Failed> {
            if undo_on_error!(cx, { secure(cx, 500).await }).await.is_err() {
                charge(cx, 500).await?;
            }
            Ok(())
        }
    };
}

releases! {
    mod first {
        declare_hold!(hold(cents) -> Hold, void);
        part_with!(secure, hold);
        with_fallback!();
    }
    mod moves_the_module {
        declare_hold!(hold(cents) -> Hold, void);
        part_with!(secure, hold);
    }
    mod renames_an_undo {
        declare_hold!(hold(cents) -> Hold, release);
        part_with!(secure, hold);
    }
    mod renames_the_part {
        use super::first::hold;
        part_with!(guarantee, hold);
        pub use guarantee as secure;
    }
    mod changes_a_timeout {
        declare_hold!(hold(cents) -> Hold, void, timeout = "5s");
        part_with!(secure, hold);
    }
    mod adds_an_optional_field {
        #[derive(Serialize, Deserialize)]
        pub struct Hold { id: u64, fee: Option<u64> }
        declare_hold!(hold(cents) -> Hold, void);
        part_with!(secure, hold);
    }
    mod adds_a_field_with_a_default {
        #[derive(Serialize, Deserialize)]
        pub struct Hold { id: u64, #[serde(default)] fee: u64 }
        declare_hold!(hold(cents) -> Hold, void);
        part_with!(secure, hold);
    }
    mod renames_a_step {
        declare_hold!(place_hold(cents) -> Hold, void, name = "hold");
        part_with!(secure, place_hold);
    }
    mod renames_a_parameter {
        declare_hold!(hold(#[name = "cents"] amount) -> Hold, void);
        part_with!(secure, hold);
    }
    mod validates_an_input {
        use super::first::hold;
        #[part]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if total == 0 {
                return Err(StepError::Failed(RemoteError::Refused));
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
        with_fallback!();
    }
    mod extracts_a_part {
        use super::first::hold;
        #[part(parts(place))]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            let _held = place(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
        #[part]
        async fn place(cx: &mut Saga, total: u64) -> Result<Done<hold>, Failed> {
            hold(cx, total).await
        }
        with_fallback!();
    }
    mod adds_a_check {
        declare_hold!(hold(cents) -> Hold, void, verifiable(check = find));
        async fn find(cx: &StepCx<FakeRemote>, _: u64) -> Result<CheckResult<Hold>, RemoteError> {
            Ok(match cx.env().look("hold", cx.key()).await? {
                CheckResult::Applied(id) => CheckResult::Applied(Hold { id }),
                _ => CheckResult::CannotTell,
            })
        }
        part_with!(secure, hold);
    }
    mod adds_a_business_key {
        declare_hold!(hold(cents) -> Hold, void, once(payment = cents));
        part_with!(secure, hold);
    }
    mod appends_a_step {
        use super::first::hold;
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            if since(cx, 2).await {
                screen(cx).await?;
            }
            Ok(())
        }
    }
    mod inserts_a_step {
        use super::first::hold;
        // ANCHOR: versioned
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if since(cx, 2).await {
                screen(cx).await?;
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
        // ANCHOR_END: versioned
    }
    // Follows `inserts_a_step`. It also renames the part, and moves the first condition into a nested one.
    mod replaces_a_step {
        use super::first::hold;
        #[part(version = 3, name = "secure", parts(screening))]
        pub async fn guarantee(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            screening(cx).await?;
            if since(cx, 3).await {
                charge(cx, total).await?;
            } else {
                hold(cx, total).await?;
            }
            signal::<Go>(cx).forever().await;
            Ok(())
        }
        #[part]
        async fn screening(cx: &mut Saga) -> Result<(), Failed> {
            if since(cx, 2).await {
                screen(cx).await?;
            }
            Ok(())
        }
        pub use guarantee as secure;
    }
    mod returns_early {
        use super::first::hold;
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if since(cx, 2).await && total == 0 {
                return Ok(());
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }

    // These releases break open runs.
    mod forgets_the_default {
        #[derive(Serialize, Deserialize)]
        pub struct Hold { id: u64, fee: u64 }
        declare_hold!(hold(cents) -> Hold, void);
        part_with!(secure, hold);
    }
    mod forgets_the_step_name {
        declare_hold!(place_hold(cents) -> Hold, void);
        part_with!(secure, place_hold);
    }
    mod forgets_the_parameter_name {
        declare_hold!(hold(amount) -> Hold, void);
        part_with!(secure, hold);
    }
    mod renames_the_business_key {
        declare_hold!(hold(cents) -> Hold, void, once(charge = cents));
        part_with!(secure, hold);
    }
    mod renames_the_key_and_the_step {
        declare_hold!(place_hold(amount) -> Hold, void, once(amount));
        part_with!(secure, place_hold);
    }
    mod restores_the_key {
        declare_hold!(place_hold(amount) -> Hold, void, once(payment = amount));
        part_with!(secure, place_hold);
    }
    mod changes_a_contract {
        declare_hold!(hold(cents) -> Hold, void, retriable);
        part_with!(secure, hold);
    }
    mod forgets_the_version {
        use super::first::hold;
        #[part]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if since(cx, 2).await {
                screen(cx).await?;
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }
    mod forgets_one_guard {
        use super::first::hold;
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if since(cx, 2).await {
                screen(cx).await?;
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            charge(cx, total).await?;
            Ok(())
        }
    }
    mod inverts_the_guard {
        use super::first::hold;
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            if !since(cx, 2).await {
                screen(cx).await?;
            }
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }
    // These two follow `inserts_a_step`.
    mod drops_the_guard {
        use super::first::hold;
        #[part(version = 2)]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            screen(cx).await?;
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }
    mod drops_the_version {
        use super::first::hold;
        #[part]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            screen(cx).await?;
            hold(cx, total).await?;
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }
    mod repeats_a_step {
        use super::first::hold;
        #[part]
        pub async fn secure(cx: &mut Saga, total: u64) -> Result<(), Failed> {
            hold(cx, total).await?;
            if total > 100 {
                hold(cx, 1).await?;
            }
            signal::<Go>(cx).forever().await;
            Ok(())
        }
    }
}
