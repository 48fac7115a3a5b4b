#[doc(hidden)]
#[allow(non_camel_case_types, missing_docs, unreachable_pub)]
pub enum look {}
#[diagnostic::do_not_recommend]
impl ::saga_core::__private::generated::Compensable for look {}
impl ::saga_core::Step for look {
    const DOWNCAST: ::saga_core::__private::generated::Downcast = ::saga_core::__private::http_failure;
    type Env = Gateway;
    type Lookup = ::saga_core::__private::ProvidedEnvironment;
    type Output = bool;
    type Error = ::saga_core::__private::generated::StoredError<
        Refused,
        {
            #[allow(unused_imports)]
            use ::saga_core::__private::generated::IsNot as _;
            <::saga_core::__private::generated::Is<Refused>>::DYNAMIC_ERROR
        },
    >;
    const OUTLINE: &'static str = ::core::concat!(
        "ri-sq 004 0000 look  ", ::core::module_path!()
    );
    fn act(
        __attempt: ::saga_core::__private::Attempt<'_, Self>,
    ) -> ::saga_core::__private::Attempt<'_, Self> {
        async fn look(cx: &StepCx<Gateway>) -> Result<bool, Refused> {
            cx.env().look().await
        }
        __attempt.run0(look)
    }
}
#[cfg_attr(
    any(doc, rust_analyzer),
    doc = "\n\n# Step contract\n\n| property | value |\n| --- | --- |\n| name | `look` |\n| reversibility | `read_only`: the step has no effect |\n| idempotency | `idempotent`: the step may be sent again after an unknown outcome |\n| context | `&StepCx<Gateway>` |\n| result | `Result<bool, Refused>` |"
)]
pub fn look<'saga>(cx: &'saga mut ::saga_core::Saga) -> ::saga_core::Call<'saga, look> {
    ::saga_core::__private::generated::call0(cx)
}
#[doc(hidden)]
#[allow(non_camel_case_types, missing_docs, unreachable_pub)]
pub enum glance {}
#[cfg_attr(
    any(doc, rust_analyzer),
    doc = "\n\n# Saga contract\n\n| property | value |\n| --- | --- |\n| name | `glance` |\n| `version` | `1` |\n| `owner` | `me` |\n| calls | `look` |\n| result | `Result<bool, StepError<Refused>>` |"
)]
pub fn glance() -> ::saga_core::Start<glance> {
    ::saga_core::__private::generated::start0()
}
const _: () = {
    #[allow(unused_imports)]
    use ::saga_core::__private::fallback::*;
    {
        impl ::saga_core::SagaType for glance {
            const SIGNATURE: &'static str = "\n-> bool\n";
            type Output = bool;
            type Error = StepError<Refused>;
            const OUTLINE: &'static str = "!\u{1f}glance\u{1f}1\u{1f}\u{1f}^1s0:2e0o0\u{1f}1.2-3+\u{1f}\u{1f}me";
            const STEPS: ::saga_core::__private::outline::Chain<
                ::saga_core::definition::NodeKind,
            > = ::saga_core::__private::nodes::<(__s0,)>();
            type Machine = ::saga_core::__private::Machine<4, 3>;
            fn body<'a>(
                __saga: &'a mut ::saga_core::Saga,
                __inputs: &::saga_core::__private::InputReader<'_>,
            ) -> ::saga_core::__private::Begun<'a, Self> {
                async fn glance(cx: &mut Saga) -> Result<bool, StepError<Refused>> {
                    Ok(look(cx).await?.into_inner())
                }
                ::saga_core::__private::generated::begin0(__saga, __inputs, glance)
            }
        }
        impl<P> ::saga_core::RunsOn<P> for glance
        where
            (__s0,): ::saga_core::__private::StepsOn<P>,
        {
            fn register(__table: &mut ::saga_core::__private::StepTable<P>) {
                <(__s0,) as ::saga_core::__private::StepsOn<P>>::register(__table);
            }
        }
        impl ::saga_core::__private::Site for glance {}
        impl<P> ::saga_core::__private::SiteOn<P> for glance {}
        #[allow(unused_macros)]
        macro_rules! look {
            () => {};
        }
        #[allow(unreachable_patterns, unused_variables)]
        const __ORDER: ::saga_core::__private::Order = ::saga_core::__private::Order::of::<
            glance,
            (__s0,),
        >(
                match (1u8,) {
                    (__s0,) => true,
                    _ => false,
                },
            )
            .with_lines(&[0, 0, 0, 0]);
        #[doc(hidden)]
        impl<P> ::saga_core::ChildrenRunOn<P> for glance {}
        #[allow(unused_imports)]
        use look as __s0;
        {
            const glance: () = __ORDER.at(1usize, "look");
        }
    }
};
