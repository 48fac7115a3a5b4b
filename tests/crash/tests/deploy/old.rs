//! The types of the old release, in one module for each row.

pub mod optional_input {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt, Tip};

    define_checkout!(optional_input);
}

pub mod default_input {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt, Tip};

    define_checkout!(default_input);
}

pub mod optional_signal {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt, Tip};

    define_checkout!(optional_signal);
}

pub mod optional_output {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt, Tip};

    define_checkout!(optional_output);
}

pub mod added_variant {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    enum Shipping {
        Standard,
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        shipping: Shipping,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total, shipping: Shipping::Standard }
        }

        pub fn total(&self) -> i64 {
            match self.shipping {
                Shipping::Standard => self.cents,
            }
        }
    }

    define_checkout!(added_variant);
}

pub mod renamed_field {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        discount: Option<i64>,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total + 100, discount: Some(100) }
        }

        pub fn total(&self) -> i64 {
            self.cents - self.discount.unwrap_or(0)
        }
    }

    define_checkout!(renamed_field);
}

pub mod renamed_variant {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    enum Shipping {
        Standard,
        Fast,
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        shipping: Shipping,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 500, shipping: Shipping::Fast }
        }

        pub fn total(&self) -> i64 {
            match self.shipping {
                Shipping::Standard => self.cents,
                Shipping::Fast => self.cents + 500,
            }
        }
    }

    define_checkout!(renamed_variant);
}

pub mod removed_field {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        fee: Option<i64>,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 50, fee: Some(50) }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.fee.unwrap_or(0)
        }
    }

    define_checkout!(removed_field);
}

pub mod required_field {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt, Tip};

    define_checkout!(required_field);
}

pub mod reused_name {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        discount: Option<i64>,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total + 100, discount: Some(100) }
        }

        pub fn total(&self) -> i64 {
            self.cents - self.discount.unwrap_or(0)
        }
    }

    define_checkout!(reused_name);
}
