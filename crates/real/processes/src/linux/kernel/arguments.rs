//! Typed arguments. The signature of a handler decides how [`Call::at`] reads each register.

use std::marker::PhantomData;

use super::call::{Call, Stores};

pub(super) trait Argument {
    fn from_register(register: u64) -> Self;
}

/// A structure that a call writes to the process.
pub(super) trait Stored {
    fn to_bytes(&self) -> Vec<u8>;
}

/// A pointer to a result, which may be null.
#[derive(Clone)]
pub(super) struct Out<T>(u64, PhantomData<T>);

impl Call<'_> {
    pub(super) fn at<T: Argument>(&self, index: usize) -> T {
        T::from_register(self.arguments[index])
    }
}

impl Stores {
    pub(super) fn write<T: Stored>(&mut self, pointer: Out<T>, value: T) {
        self.put(pointer.0, &value.to_bytes());
    }
}

impl Argument for i32 {
    fn from_register(register: u64) -> Self {
        register as Self
    }
}

impl<T> Argument for Out<T> {
    fn from_register(register: u64) -> Self {
        Self(register, PhantomData)
    }
}

impl Stored for i32 {
    fn to_bytes(&self) -> Vec<u8> {
        self.to_ne_bytes().into()
    }
}

impl Stored for u64 {
    fn to_bytes(&self) -> Vec<u8> {
        self.to_ne_bytes().into()
    }
}
