//! The released API of `rcsim` and `rcsim-gateway` with all that they re-export. It is compiled and never run: a change
//! that breaks these files breaks users.
//!
//! Each macro below turns declarations into the code that a user could write with them. Add the new items of a release;
//! never change or remove a declaration.

#![allow(dead_code, reason = "compiling is the test")]
#![allow(deprecated, reason = "users may still have the old names")]
#![allow(clippy::all, reason = "the signatures are the released ones, and the bodies are never run")]

/// Stands for a value of exactly this type.
fn any<T>() -> T {
    unreachable!("nothing here is run")
}

/// Builds each struct by a literal: a new field is an error.
macro_rules! structs {
    ($($struct:ty { $($field:tt: $type:ty),* $(,)? })*) => {$(
        const _: fn() -> $struct = || {
            type Released = $struct;
            Released { $($field: super::any::<$type>()),* }
        };
    )*};
}

/// Reads the public fields of structs that users cannot build: new fields are allowed.
macro_rules! fields {
    ($($struct:ty { $($field:tt: $type:ty),* $(,)? })*) => {$(
        const _: fn($struct) = |value| {
            $(let _: $type = value.$field;)*
        };
    )*};
}

/// Builds each variant: a new variant is allowed, a new field of a variant is an error.
macro_rules! growing_enums {
    ($($enum:ty {
        $($variant:ident $(($($element:ty),*))? $({ $($field:ident: $type:ty),* $(,)? })?),* $(,)?
    })*) => {$(
        const _: fn() = || {
            type Released = $enum;
            $(let _: Released =
                Released::$variant $(($(super::any::<$element>()),*))? $({ $($field: super::any::<$type>()),* })?;)*
        };
    )*};
}

/// Also matches each enum in full: a new variant is an error.
macro_rules! enums {
    ($($enum:ty { $($variant:ident $(($($elements:tt)*))? $({ $($fields:tt)* })?),* $(,)? })*) => {$(
        growing_enums! { $enum { $($variant $(($($elements)*))? $({ $($fields)* })?),* } }
        const _: fn($enum) = |value| {
            type Released = $enum;
            match value {
                $(Released::$variant { .. } => {})*
            }
        };
    )*};
}

/// Uses each pair of names as one type.
macro_rules! aliases {
    ($($alias:ty = $type:ty;)*) => {$(
        const _: fn(Box<$alias>) -> Box<$type> = |value| value;
    )*};
}

/// Implements each trait with these methods alone: a new method without a default is an error.
macro_rules! traits {
    ($($trait:ident { $(fn $name:ident $parameters:tt $(-> $result:ty)?;)* })*) => {$(
        #[allow(unused_variables, reason = "the parameters have their released names")]
        const _: () = {
            struct UserType;
            impl $trait for UserType {
                $(fn $name $parameters $(-> $result)? { super::any() })*
            }
        };
    )*};
}

/// Calls the functions of each module from a function with the released signature.
macro_rules! functions {
    ($($($module:ident)::+ { $($declarations:tt)* })*) => {$(
        const _: () = {
            use $($module)::+ as released;
            functions!(@calls $($declarations)*);
        };
    )*};
    (@calls $(fn $name:ident($($parameter:ident: $type:ty),* $(,)?) -> $result:ty;)*) => {$(
        fn $name($($parameter: $type),*) -> $result {
            released::$name($($parameter),*)
        }
    )*};
}

/// Calls the methods of each type from a wrapper type with the released signatures. Generic parameters are written in
/// square brackets, because a macro cannot match angle brackets.
macro_rules! methods {
    ($($owner:ty { $($($word:ident)+ $([$($generics:tt)*])? ($($parameters:tt)*) $(-> $result:ty)?;)* })*) => {$(
        const _: () = {
            type Released = $owner;
            struct Wrapper(Released);
            impl Wrapper {
                $(method! { [$($word)+] [$($($generics)*)?] [$($result)?] $($parameters)* })*
            }
        };
    )*};
}

/// One method of [`methods`]: splits off its receiver and its name, then writes the call.
macro_rules! method {
    ($head:tt $generics:tt $result:tt &$($lifetime:lifetime)? mut self $(, $($rest:tt)*)?) => {
        method! { @call $head $generics $result [&$($lifetime)? mut self,] [&mut self.0,] $($($rest)*)? }
    };
    ($head:tt $generics:tt $result:tt &$($lifetime:lifetime)? self $(, $($rest:tt)*)?) => {
        method! { @call $head $generics $result [&$($lifetime)? self,] [&self.0,] $($($rest)*)? }
    };
    ($head:tt $generics:tt $result:tt self $(, $($rest:tt)*)?) => {
        method! { @call $head $generics $result [value: Released,] [value,] $($($rest)*)? }
    };
    (@call [const fn $name:ident] $($rest:tt)*) => { method! { @write [const] $name $($rest)* } };
    (@call [fn $name:ident] $($rest:tt)*) => { method! { @write [] $name $($rest)* } };
    (@write [$($const:ident)?] $name:ident [$($generics:tt)*] [$($result:ty)?] [$($receiver:tt)*] [$($argument:tt)*]
        $($parameter:ident: $type:ty),* $(,)?) => {
        $($const)? fn $name<$($generics)*>($($receiver)* $($parameter: $type),*) $(-> $result)? {
            Released::$name($($argument)* $($parameter),*)
        }
    };
    ($head:tt $generics:tt $result:tt $($rest:tt)*) => {
        method! { @call $head $generics $result [] [] $($rest)* }
    };
}

/// Reads the associated constants of each type.
macro_rules! constants {
    ($($owner:ty { $($name:ident: $type:ty),* $(,)? })*) => {$(
        $(const _: $type = <$owner>::$name;)*
    )*};
}

/// Requires these traits of each type.
macro_rules! implements {
    ($($type:ty { $($trait:path),* $(,)? })*) => {$(
        const _: () = {
            const fn require<T: $($trait +)*>() {}
            require::<$type>();
        };
    )*};
}

mod binaries;
mod gateway;
mod library;
mod names;
mod results;
mod scenario;
mod unnamed;
