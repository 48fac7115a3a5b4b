//! Macros that implement the store traits for a wrapper of another store.
//!
//! Most methods of these traits have a default, so that older stores keep compiling. A wrapper that forgot such a method
//! would compile too, and hide a feature of the store that it wraps. Wrappers are therefore generated from the table in
//! `methods.rs`, and do not compile until they have a policy for each method in it.

mod methods;

#[doc(hidden)]
pub use methods::signatures;

/// Implements the store traits for a type by forwarding them to a field that holds a
/// [`Kernel`](crate::backend::Kernel).
///
/// The traits are `Store`, `OperatorStore`, `OperatorStateStore`, `ScheduleStore`, `RegisterStore` and
/// `DeduplicationStore`. A type of your own can then also implement `TransactionalStore`, `Outbox` and `BlobStore`.
#[macro_export]
macro_rules! impl_store {
    ($store:ty, $kernel:tt) => {
        const _: () = {
            use $crate::wrappers::signatures::*;

            macro_rules! forward_to_kernel {
                ($name:ident $signature:tt) => {
                    $crate::store_method! { forward($kernel) $signature }
                };
            }

            impl Store for $store {
                $crate::for_each_store_method!(Store, forward_to_kernel);
            }
            impl OperatorStore for $store {
                $crate::for_each_store_method!(OperatorStore, forward_to_kernel);
            }
            impl OperatorStateStore for $store {
                $crate::for_each_store_method!(OperatorStateStore, forward_to_kernel);
            }
            impl ScheduleStore for $store {
                $crate::for_each_store_method!(ScheduleStore, forward_to_kernel);
            }
            impl RegisterStore for $store {
                $crate::for_each_store_method!(RegisterStore, forward_to_kernel);
            }
            impl DeduplicationStore for $store {
                $crate::for_each_store_method!(DeduplicationStore, forward_to_kernel);
            }
        };
    };
}

/// Implements a store trait for a wrapper. Each method must either have a policy or be written out.
///
/// ```text
/// use saga_store::wrappers::signatures::*;
///
/// wrap_store!(
///     #[policies(
///         forward(inner): now, workers, ..;
///         refuse("this store is read-only"): commit, claim, ..;
///     )]
///     impl Store for Wrapper {
///         fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> { .. }
///     }
/// );
/// ```
///
/// | policy | body of the method |
/// | --- | --- |
/// | `forward(field)` | `self.field.method(arguments)` |
/// | `through(hook)` | `self.hook("method", move \|store\| store.method(arguments))` |
/// | `refuse(message)` | fails with `StoreError::NotAStore(message)` |
/// | `trait_default("why")` | the trait's default |
#[doc(hidden)]
#[macro_export]
macro_rules! wrap_store {
    (
        #[policies($($policy:ident $setting:tt: $($method:ident),+;)*)]
        impl $(<$parameter:ident: Send + Sync + 'static>)? $trait:ident for $wrapper:ty {
            $(
                $(#[$attribute:meta])*
                fn $written:ident $(<$lifetime:lifetime>)? ($($arguments:tt)*) -> $output:ty $body:block
            )*
        }
    ) => {
        const _: () = {
            #[allow(dead_code, reason = "it exists so that a method with two policies is a duplicate field")]
            struct MentionedOnce { $($($method: (),)+)* $($written: (),)* }

            // Looks up the policy of one method of the table: one rule for each name that the wrapper mentions.
            macro_rules! apply_policy {
                $($(($method $signature:tt) => { $crate::store_method! { $policy $setting $signature } };)+)*
                $(($written $signature:tt) => {};)*
                ($other:ident $signature:tt) => {
                    compile_error!(concat!("this wrapper needs a policy for `", stringify!($other), "`"));
                };
            }

            impl $(<$parameter: Send + Sync + 'static>)? $trait for $wrapper {
                $crate::for_each_store_method!($trait, apply_policy);

                $($(#[$attribute])* fn $written $(<$lifetime>)? ($($arguments)*) -> $output $body)*
            }
        };
    };
}

/// Implements one method of the table under one policy of `wrap_store!`.
#[doc(hidden)]
#[macro_export]
macro_rules! store_method {
    (
        forward($($field:tt)+)
        { $name:ident $(<$lifetime:lifetime>)? ($($argument:ident: $type:ty),*) -> $output:ty }
    ) => {
        fn $name $(<$lifetime>)? (&$($lifetime)? self, $($argument: $type),*) -> $output {
            self.$($field)+.$name($($argument),*)
        }
    };
    // The future may outlive a borrowed argument, such as the `&WorkerId` of `renew`, so it takes a copy.
    (
        through($hook:ident)
        { $name:ident($first:ident: &$borrowed:ty $(, $argument:ident: $type:ty)*) -> $output:ty }
    ) => {
        fn $name(&self, $first: &$borrowed, $($argument: $type),*) -> $output {
            let $first = $first.to_owned();
            self.$hook(stringify!($name), move |store| store.$name(&$first, $($argument),*))
        }
    };
    (through($hook:ident) { $name:ident($($argument:ident: $type:ty),*) -> $output:ty }) => {
        fn $name(&self, $($argument: $type),*) -> $output {
            self.$hook(stringify!($name), move |store| store.$name($($argument),*))
        }
    };
    (refuse($message:expr) { $name:ident($($argument:ident: $type:ty),*) -> $output:ty }) => {
        fn $name(&self, $(_: $type),*) -> $output {
            Box::pin(std::future::ready(Err($crate::StoreError::NotAStore($message.to_owned()))))
        }
    };
    (trait_default($reason:literal) $signature:tt) => {};
}
