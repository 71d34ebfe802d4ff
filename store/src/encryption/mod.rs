//! Encryption at rest: a decorator that encrypts row values and journal blocks under a data key, and the keyring that holds that key.

mod cipher;
mod decorator;
pub mod keyring;
#[cfg(test)]
mod tests;

pub use cipher::{Keys, OVERHEAD};
pub use decorator::Encrypted;
pub(crate) use decorator::{block_context, row_context};
