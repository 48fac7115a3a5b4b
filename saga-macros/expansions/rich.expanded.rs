#[doc(hidden)]
#[allow(non_camel_case_types, missing_docs, unreachable_pub)]
pub(crate) enum pay {}
#[diagnostic::do_not_recommend]
impl ::saga_core::__private::generated::Compensable for pay {}
impl ::saga_core::Step for pay {
    const CONTRACT: ::saga_core::contract::StepContract = ::saga_core::contract::StepContract {
        verification: ::core::option::Option::Some(::saga_core::contract::Verification {
            settle: ::core::time::Duration::from_micros(10000000u64),
            retry: ::saga_core::contract::DEFAULT_CHECKS,
        }),
        retry: ::saga_core::contract::Retry {
            times: 5u32,
            base: ::core::time::Duration::from_micros(200000u64),
            factor: 2f64,
            cap: ::core::time::Duration::from_micros(30000000u64),
            jitter: false,
        },
        undo_retry: ::saga_core::contract::Retry {
            times: 8u32,
            ..::saga_core::contract::Retry::DEFAULT_UNDO
        },
        timeout: ::core::time::Duration::from_micros(5000000u64),
        within: ::core::option::Option::Some(
            ::core::time::Duration::from_micros(120000000u64),
        ),
        requires: &[
            ::saga_core::definition::required({
                #[allow(unused_imports)]
                use ::saga_core::__private::fallback::*;
                {
                    #[allow(unused_imports)]
                    use inventory::reserve as __s0;
                    <__s0 as ::saga_core::__private::Site>::NODE
                }
            }),
        ],
        redacted: &["card"],
        owner: ::core::option::Option::Some("payments"),
        ..::saga_core::contract::StepContract::read(<Self as ::saga_core::Step>::OUTLINE)
            .with_required_functions(const {
                &[
                    ::saga_core::__private::generated::function_name({
                        #[allow(unused_imports)]
                        use ::saga_core::__private::fallback::*;
                        {
                            #[allow(unused_imports)]
                            use inventory::reserve as __s0;
                            <__s0 as ::saga_core::__private::Site>::NODE
                        }
                    }),
                ]
            })
            .with_declared_retries(true, true, false)
            .with_consumed(&[<reserve as ::saga_core::Step>::OUTLINE])
    };
    const DOWNCAST: ::saga_core::__private::generated::Downcast = ::saga_core::__private::http_failure;
    type Env = Bank;
    type Lookup = ::saga_core::__private::ProvidedEnvironment;
    type Output = Payment;
    type Error = ::saga_core::__private::generated::StoredError<
        BankError,
        {
            #[allow(unused_imports)]
            use ::saga_core::__private::generated::IsNot as _;
            <::saga_core::__private::generated::Is<BankError>>::DYNAMIC_ERROR
        },
    >;
    const OUTLINE: &'static str = ::core::concat!(
        "ok!ri 003 0021 pay card lines slot total ", ::core::module_path!()
    );
    fn act(
        __attempt: ::saga_core::__private::Attempt<'_, Self>,
    ) -> ::saga_core::__private::Attempt<'_, Self> {
        #[tracing::instrument]
        async fn pay(
            cx: &StepCx<Bank>,
            card: &str,
            lines: &[Line],
            slot: Done<reserve>,
            total: u64,
        ) -> Result<Payment, BankError> {
            cx.env().pay(cx.key(), card, lines, total).await
        }
        __attempt
            .run4(
                pay,
                ::saga_core::__private::text("card"),
                ::saga_core::__private::items::<Line>("lines"),
                ::saga_core::__private::consumed::<reserve>("slot"),
                ::saga_core::__private::owned::<u64>("total"),
            )
            .undo_made4(
                ::saga_core::__private::generated::complete_undo::<
                    (_,),
                    (_, _, _, _),
                    &Self::Output,
                    false,
                    _,
                    _,
                >(refund),
                ::saga_core::__private::text("card"),
                ::saga_core::__private::items::<Line>("lines"),
                ::saga_core::__private::consumed::<reserve>("slot"),
                ::saga_core::__private::owned::<u64>("total"),
            )
            .check4(
                ::saga_core::__private::generated::complete_check::<
                    (_, _, _, _),
                    _,
                    _,
                >(find_payment),
                ::saga_core::__private::text("card"),
                ::saga_core::__private::items::<Line>("lines"),
                ::saga_core::__private::consumed::<reserve>("slot"),
                ::saga_core::__private::owned::<u64>("total"),
            )
    }
}
#[allow(non_upper_case_globals)]
const __pay__declaration: () = {
    ::saga_core::definition::can_be_required(
        {
            #[allow(unused_imports)]
            use ::saga_core::__private::fallback::*;
            {
                #[allow(unused_imports)]
                use inventory::reserve as __s0;
                <__s0 as ::saga_core::__private::Site>::NODE
            }
        },
        "inventory::reserve",
    );
};
/// Takes the money.
/**

 # Step contract

 | property | value |
 | --- | --- |
 | name | `pay` |
 | inputs | `card`, `lines`, `slot`, `total` |
 | reversibility | `compensable(needs = output, retry(max_attempts = 8))`: the effect is undone if the saga fails |
 | idempotency | `idempotent(key)`: the step may be sent again after an unknown outcome |
 | check | `verifiable(settle = 10s)`: an unknown outcome is looked up |
 | `retry` | `max_attempts = 5, initial_interval = 200ms, factor = 2, max_interval = 30s, jitter = false` |
 | `timeout` | `5s` |
 | `total_timeout` | `2m` |
 | `requires` | `inventory::reserve` |
 | `owner` | `payments` |
 | `redact` | `card` |
 | context | `&StepCx<Bank>` |
 | result | `Result<Payment, BankError>` |*/
pub(crate) fn pay<'saga>(
    cx: &'saga mut ::saga_core::Saga,
    card: &str,
    lines: &[Line],
    slot: Done<reserve>,
    total: u64,
) -> ::saga_core::Call<'saga, pay> {
    ::saga_core::__private::generated::call4(
        cx,
        ::saga_core::__private::text("card"),
        ::saga_core::__private::items::<Line>("lines"),
        ::saga_core::__private::consumed::<reserve>("slot"),
        ::saga_core::__private::owned::<u64>("total"),
        card,
        lines,
        slot,
        total,
    )
}
#[doc(hidden)]
#[allow(non_camel_case_types, missing_docs, unreachable_pub)]
pub enum order {}
/// Sells one order.
/**

 # Saga contract

 | property | value |
 | --- | --- |
 | name | `order` |
 | inputs | `order`, `rush` |
 | `version` | `3` |
 | `owner` | `sales` |
 | `deadline` | `7d` |
 | calls | `reserve`, `check_stock`, `pay`, `shipping::ship`, `notify` |
 | signals | `Decision` |
 | result | `Result<Receipt, Refusal>` |*/
pub fn order(order: Order, rush: bool) -> ::saga_core::Start<order> {
    ::saga_core::__private::generated::start2(
        ::saga_core::__private::owned::<Order>("order"),
        ::saga_core::__private::owned::<bool>("rush"),
        order,
        rush,
    )
}
const _: () = {
    #[allow(unused_imports)]
    use ::saga_core::__private::fallback::*;
    {
        impl ::saga_core::SagaType for order {
            const WAITS: &'static [::saga_core::definition::NodeKind] = &[
                <__s3<Decision>>::NODE,
            ];
            const SIGNALS: &'static [::saga_core::__private::SignalShape] = &[
                <__s3<Decision>>::SHAPE,
            ];
            const SIGNATURE: &'static str = "\norder: Order\nrush: bool\n-> Receipt\n";
            type Output = Receipt;
            type Error = Refusal;
            const OUTLINE: &'static str = "....!\u{1f}order\u{1f}3\u{1f}604800000000\u{1f}^1s0:2e0b2b2s1:2s2:2w2e0s3:2s4:2o0\u{1f}1.2-3+4.6.5.'6.2-3+2-'7+'8.'9.'2-'10+11+2-\u{1f}for line in &order.lines\nrush && line.rare\nelse\nErr(refused)\nOk(payment)\nSome(Decision::Cancel) | None\nSome(Decision::Ship)\nelse\u{1f}sales";
            const STEPS: ::saga_core::__private::outline::Chain<
                ::saga_core::definition::NodeKind,
            > = ::saga_core::__private::nodes::<(__s0, __s1, __s2, __s4, __s5)>();
            type Machine = ::saga_core::__private::Machine<12, 17>;
            fn body<'a>(
                __saga: &'a mut ::saga_core::Saga,
                __inputs: &::saga_core::__private::InputReader<'_>,
            ) -> ::saga_core::__private::Begun<'a, Self> {
                async fn order(
                    cx: &mut Saga,
                    order: Order,
                    rush: bool,
                ) -> Result<Receipt, Refusal> {
                    let slot = reserve(cx, &order).await?;
                    for line in &order.lines {
                        if rush && line.rare {
                            break;
                        }
                        check_stock(cx, line).await?;
                    }
                    let payment = match pay(
                            cx,
                            &order.card,
                            &order.lines,
                            slot,
                            order.total,
                        )
                        .await
                    {
                        Ok(payment) => payment,
                        Err(refused) => return Err(refused.into()),
                    };
                    match signal::<Decision>(cx).within(days(3)).await {
                        Some(Decision::Ship) => {}
                        Some(Decision::Cancel) | None => return Err(Refusal::Expired),
                    }
                    let Ok(parcel) = shipping::ship(cx, &payment).await else {
                        return Err(Refusal::NoCarrier);
                    };
                    notify(cx)
                        .await
                        .map(|_| Receipt::new(parcel.into_inner()))
                        .map_err(Refusal::from)
                }
                ::saga_core::__private::generated::begin2(
                    __saga,
                    __inputs,
                    order,
                    ::saga_core::__private::owned::<Order>("order"),
                    ::saga_core::__private::owned::<bool>("rush"),
                )
            }
        }
        impl<P> ::saga_core::RunsOn<P> for order
        where
            (__s0, __s1, __s2, __s4, __s5): ::saga_core::__private::StepsOn<P>,
        {
            fn register(__table: &mut ::saga_core::__private::StepTable<P>) {
                <(
                    __s0,
                    __s1,
                    __s2,
                    __s4,
                    __s5,
                ) as ::saga_core::__private::StepsOn<P>>::register(__table);
                __table.ignore_outputs(<Self as ::saga_core::SagaType>::STEPS, &[1]);
            }
        }
        impl ::saga_core::__private::Site for order {}
        impl<P> ::saga_core::__private::SiteOn<P> for order {}
        #[allow(unused_macros)]
        macro_rules! reserve {
            () => {};
        }
        #[allow(unused_macros)]
        macro_rules! check_stock {
            () => {};
        }
        #[allow(unused_macros)]
        macro_rules! pay {
            () => {};
        }
        #[allow(unused_macros)]
        macro_rules! signal {
            () => {};
        }
        #[allow(unused_macros)]
        macro_rules! notify {
            () => {};
        }
        #[allow(unreachable_patterns, unused_variables)]
        const __ORDER: ::saga_core::__private::Order = ::saga_core::__private::Order::of::<
            order,
            (__s0, __s1, __s2, __s4, __s5),
        >(
                match (1u8, 1u8, 1u8, 1u8, 1u8) {
                    (__s0, __s1, __s2, __s3, __s5) => true,
                    _ => false,
                },
            )
            .with_lines(&[0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
        impl ::saga_core::Awaits<Decision> for order {}
        #[doc(hidden)]
        impl<P> ::saga_core::ChildrenRunOn<P> for order {}
        #[allow(unused_imports)]
        use {
            reserve as __s0, check_stock as __s1, pay as __s2, signal as __s3,
            shipping::ship as __s4, notify as __s5,
        };
        {
            const order: () = __ORDER.at(1usize, "reserve");
        }
        {
            const order: () = __ORDER.at(5usize, "check_stock");
        }
        {
            const order: () = __ORDER.at(6usize, "pay");
        }
        {
            const order: () = __ORDER.at(7usize, "signal::<Decision>");
        }
        {
            const order: () = __ORDER.at(8usize, "returnErr(Refusal::Expired)");
        }
        {
            const order: () = __ORDER.at(9usize, "shipping::ship");
        }
        {
            const order: () = __ORDER.at(10usize, "notify");
        }
        #[allow(unused_parens, clippy::all)]
        impl order {
            const __WARNS_0: bool = {
                #[allow(unused_imports)]
                use ::saga_core::__private::generated::IsNot as _;
                <::saga_core::__private::generated::Is<__s1>>::READS_AN_ANSWER
            };
        }
    }
};
#[allow(
    dead_code,
    nonstandard_style,
    unused_parens,
    clippy::all,
    clippy::pedantic,
    clippy::as_conversions
)]
fn __order() {
    struct __Silent {
        dropped_answer: (),
    }
    trait __Select<W> {
        type Type;
    }
    impl<W> __Select<W> for [(); 0] {
        type Type = __Silent;
    }
    impl<W> __Select<W> for [(); 1] {
        type Type = W;
    }
    fn __select<C: __Select<W>, W>() -> C::Type {
        loop {}
    }
    {
        type __If = [(); (order::__WARNS_0) as usize];
        {
            struct warning {
                #[deprecated(
                    note = "\nthe value of `check_stock` is unused\nnote: `?` handles only the error, and the saga continues in the same way with any value\nhelp: use the value, or write `let _ =` if any value will do\nhelp: to allow this, write `#[saga(allow(dropped_answer))]`"
                )]
                dropped_answer: (),
            }
            __select::<__If, warning>().dropped_answer
        }
    }
}
