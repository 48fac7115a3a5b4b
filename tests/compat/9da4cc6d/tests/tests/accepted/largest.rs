//! Bodies near the limit of 256 states, in the shapes that cost constant evaluation the most.

use saga_tests::prelude::*;
use typed_sagas::definition::LONGEST_BODY;
use typed_sagas::{SagaType, again, since};

macro_rules! sagas {
    ($($number:literal)*) => {
        #[saga(version = 1, owner = "me", keeps(reserve))]
        pub async fn endless(cx: &mut Saga, turn: u64) -> Result<(), Refusal> {
            $(
                reserve(cx, $number).await?;
                let _ = look(cx).await;
            )*
            sleep(cx, days(1)).await;
            again(cx, endless(turn + 1)).await
        }

        #[saga(version = 1, owner = "me")]
        pub async fn pages(cx: &mut Saga, page: u64) -> Result<Option<u64>, Refusal> {
            $(reserve(cx, $number).await?;)*
            if page == 0 { Ok(None) } else { Ok(Some(page - 1)) }
        }

        pub mod v1 {
            use saga_tests::prelude::*;

            #[saga(version = 1, owner = "me")]
            pub async fn arms(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
                match id {
                    $($number => { look(cx).await?; reserve(cx, $number).await?; })*
                    _ => {}
                }
                Ok(())
            }
        }

        #[saga(version = 2, owner = "me", continues = v1::arms)]
        pub async fn arms(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
            if since(cx, 2).await {
                look(cx).await?;
            }
            match id {
                $($number => { look(cx).await?; reserve(cx, $number).await?; })*
                _ => {}
            }
            Ok(())
        }
    };
}

sagas! {
    0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29
    30 31 32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59
    60 61 62 63 64 65 66 67 68 69 70 71 72 73 74 75 76 77 78 79 80 81 82 83 84 85 86 87 88 89
    90 91 92 93 94 95 96 97 98 99 100 101 102 103 104 105 106 107 108 109 110 111 112 113 114 115 116 117 118 119
    120 121 122 123
}

#[test]
fn the_bodies_are_near_the_state_limit() {
    for states in [endless::DEFINITION.nodes.len(), arms::DEFINITION.nodes.len()] {
        assert!(LONGEST_BODY - states < 8, "{states}");
    }
}
