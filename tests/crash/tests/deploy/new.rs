//! The types of the new release, in one module for each row. A worker that ignored a change would move a wrong amount.

pub mod optional_input {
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

    define_checkout!(optional_input);
}

pub mod default_input {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        #[serde(default)]
        postage: i64,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 300, postage: 300 }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.postage
        }
    }

    define_checkout!(default_input);
}

pub mod optional_signal {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Receipt};
    use saga_core::Signal;
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize, Signal)]
    pub struct Tip {
        cents: i64,
        courier: Option<i64>,
    }

    impl Tip {
        pub fn of(total: i64) -> Tip {
            Tip { cents: total - 20, courier: Some(20) }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.courier.unwrap_or(0)
        }
    }

    define_checkout!(optional_signal);
}

pub mod optional_output {
    use crate::deploy::checkout::define_checkout;
    use crate::deploy::checkout::unchanged::{Order, Tip};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Receipt {
        cents: i64,
        tax: Option<i64>,
    }

    impl Receipt {
        pub fn of(total: i64) -> Receipt {
            Receipt { cents: total - 190, tax: Some(190) }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.tax.unwrap_or(0)
        }
    }

    define_checkout!(optional_output);
}

pub mod added_variant {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    enum Shipping {
        Standard,
        Express,
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        shipping: Shipping,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 500, shipping: Shipping::Express }
        }

        pub fn total(&self) -> i64 {
            match self.shipping {
                Shipping::Standard => self.cents,
                Shipping::Express => self.cents + 500,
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
        #[serde(alias = "discount")]
        rebate: Option<i64>,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total + 100, rebate: Some(100) }
        }

        pub fn total(&self) -> i64 {
            self.cents - self.rebate.unwrap_or(0)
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
        #[serde(alias = "Fast")]
        Express,
    }

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        shipping: Shipping,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 500, shipping: Shipping::Express }
        }

        pub fn total(&self) -> i64 {
            match self.shipping {
                Shipping::Standard => self.cents,
                Shipping::Express => self.cents + 500,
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
            Order { cents: cart.total, fee: None }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.fee.unwrap_or(0)
        }
    }

    define_checkout!(removed_field);
}

pub mod required_field {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        postage: i64,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total - 300, postage: 300 }
        }

        pub fn total(&self) -> i64 {
            self.cents + self.postage
        }
    }

    define_checkout!(required_field);
}

pub mod reused_name {
    use crate::deploy::checkout::unchanged::{Receipt, Tip};
    use crate::deploy::checkout::{Cart, define_checkout};
    use serde::{Deserialize, Serialize};

    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Order {
        cents: i64,
        discount: Option<String>,
    }

    impl Order {
        pub fn of(cart: Cart) -> Order {
            Order { cents: cart.total * 2, discount: Some("HALF".to_owned()) }
        }

        pub fn total(&self) -> i64 {
            if self.discount.as_deref() == Some("HALF") { self.cents / 2 } else { self.cents }
        }
    }

    define_checkout!(reused_name);
}
