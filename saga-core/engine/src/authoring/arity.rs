//! Macros that generate one method per number of inputs.
//!
//! Separate methods are the cheapest for the user to compile. They also let the compiler name the user's function if
//! its signature does not match. A module that invokes these macros must import the names that the methods use.
//!
//! The generated `Step::act` *offers* the step's function, check and undo to an `Attempt`, which picks the one that it
//! needs. `made` is the step's output, which an undo receives.

/// Invokes `$method!` once for each number of inputs from 0 to 12, with the matching name and the remaining tokens.
macro_rules! by_number_of_inputs {
    ($method:ident! $n0:ident $n1:ident $n2:ident $n3:ident $n4:ident $n5:ident $n6:ident $n7:ident $n8:ident $n9:ident $n10:ident
     $n11:ident $n12:ident $($rest:tt)*) => {
        $method!($n0 () $($rest)*);
        $method!($n1 (a: A) $($rest)*);
        $method!($n2 (a: A, b: B) $($rest)*);
        $method!($n3 (a: A, b: B, c: C) $($rest)*);
        $method!($n4 (a: A, b: B, c: C, d: D) $($rest)*);
        $method!($n5 (a: A, b: B, c: C, d: D, e: E) $($rest)*);
        $method!($n6 (a: A, b: B, c: C, d: D, e: E, f: F) $($rest)*);
        $method!($n7 (a: A, b: B, c: C, d: D, e: E, f: F, g: G) $($rest)*);
        $method!($n8 (a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H) $($rest)*);
        $method!($n9 (a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H, i: I) $($rest)*);
        $method!($n10 (a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H, i: I, j: J) $($rest)*);
        $method!($n11 (a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H, i: I, j: J, k: K) $($rest)*);
        $method!($n12 (a: A, b: B, c: C, d: D, e: E, f: F, g: G, h: H, i: I, j: J, k: K, l: L) $($rest)*);
    };
}
pub(crate) use by_number_of_inputs;

/// Generates a method that passes one of a step's functions to an `Attempt`, which calls it if the operation matches.
///
/// For example, with the name `work1` and one input, it generates `fn work1(self, function, a)`. If the attempt is for
/// the operation `$act`, that method reads the input `a` and calls `function(cx, a)`. `Operation::Read` only checks
/// that the inputs can be read.
///
/// The arguments after the name and the inputs are:
/// - `for $act`: a pattern for the operation that the function serves.
/// - `=> $cx $made: $Recorded`: the bindings of that pattern that the function gets besides its inputs. Only an undo
///   has `$made`.
/// - `answers<..> $Answer`: further type parameters of the method, and the output of the function's future.
/// - `$prepare`: the adapter that turns that future into an `OperationFuture`.
macro_rules! offer {
    ($name:ident ($($input:ident: $Input:ident),*)
     for $act:pat => $cx:ident $($made:ident: $Recorded:ty)?, answers<$($generic:ident: $bound:path),*> $Answer:ty, $prepare:expr) => {
        #[doc(hidden)]
        #[track_caller]
        #[allow(clippy::too_many_arguments, missing_docs, reason = "as many as the user's function has")]
        pub fn $name<$($Input: Input<'a>,)* Function $(, $generic: $bound)*>(
            self,
            function: impl FnOnce(&'a StepCx<S::Env> $(, $Input::Given)* $(, $Recorded)?) -> Function
            $(, $input: $Input)*
        ) -> Self
        where
            Function: Future<Output = $Answer> + Send + 'a,
        {
            let offered = self.declared_at(std::panic::Location::caller());
            match offered.act {
                $act => offered.found(|_inputs| Ok($prepare(function($cx $(, $input.read(_inputs)?)* $(, $made)?)))),
                Operation::Read => offered.found(|_inputs| {
                    #[cfg(feature = "testing")]
                    if let Some(_shapes) = &_inputs.shapes {
                        $(_shapes.lock().push($input.shape());)*
                    }
                    $($input.read(_inputs)?;)*
                    Ok(None)
                }),
                _ => offered,
            }
        }
    };
}
pub(crate) use offer;

/// Like `offer!`, for an undo. The undo's signature selects the types of its context and of the step's output.
macro_rules! undo {
    ($name:ident ($($input:ident: $Input:ident),*) for $act:pat => $cx:ident, $Recorded:ty = $made:expr $(, $Form:ident: $bound:path)?) => {
        #[doc(hidden)]
        #[allow(clippy::too_many_arguments, missing_docs, reason = "as many as the user's function has")]
        pub fn $name<$($Input: Input<'a>,)* Cx: UndoContext<'a, S::Env>, $($Form: $bound,)? Function, Error: ReturnedError<ErrorForm>, ErrorForm>(
            self,
            function: impl FnOnce(Cx $(, $Input::Given)*, $Recorded) -> Function
            $(, $input: $Input)*
        ) -> Self
        where
            Function: Future<Output = Result<(), Error>> + Send + 'a,
        {
            match self.act {
                $act => self.found(|_inputs| Ok(adapt_undo::<S, _, _>(function(Cx::of($cx) $(, $input.read(_inputs)?)*, $made)))),
                Operation::Read => self.found(|_inputs| {
                    $($input.read(_inputs)?;)*
                    Ok(None)
                }),
                _ => self,
            }
        }
    };
}

/// Like `offer!`, for a check. The check's signature selects the type of its context.
macro_rules! check {
    ($name:ident ($($input:ident: $Input:ident),*)) => {
        #[doc(hidden)]
        #[allow(clippy::too_many_arguments, missing_docs, reason = "as many as the user's function has")]
        pub fn $name<$($Input: Input<'a>,)* Cx: CheckContext<'a, S::Env>, Function, Error: ReturnedError<ErrorForm>, ErrorForm>(
            self,
            function: impl FnOnce(Cx $(, $Input::Given)*) -> Function
            $(, $input: $Input)*
        ) -> Self
        where
            Function: Future<Output = Result<CheckResult<S::Output>, Error>> + Send + 'a,
        {
            match self.act {
                Operation::Check(cx) => {
                    self.found(|_inputs| Ok(adapt_check::<S, _, _>(function(Cx::of(cx) $(, $input.read(_inputs)?)*))))
                }
                Operation::Read => self.found(|_inputs| {
                    $($input.read(_inputs)?;)*
                    Ok(None)
                }),
                _ => self,
            }
        }
    };
}
pub(crate) use {check, undo};
