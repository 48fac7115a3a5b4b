use saga_tests::prelude::*;

#[derive(Environment)]
pub struct Services {
    #[environment(provides)]
    pub gateway: Gateway,
}

fn main() {}
