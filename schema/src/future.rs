//! Keeps the code of a shared `async fn` in one place.

use std::pin::Pin;

/// An optimised build copies an `async fn`, and everything that it awaits, into each code generation unit that awaits it. A body that
/// is wrapped in this call is compiled once. The call allocates, so keep it off a post's path.
#[inline(never)]
pub fn boxed<'a, T>(body: impl Future<Output = T> + Send + 'a) -> Pin<Box<dyn Future<Output = T> + Send + 'a>> {
    Box::pin(body)
}
