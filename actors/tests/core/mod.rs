//! Tests of the pure cores, without a real store, runtime or clock: scripts of inputs and printed effects (`check`), and property tests.

mod clock;
mod fold;
mod handover;
mod projector;
mod room;
mod rules;
mod session;
mod slot;
mod unread;

use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Compares the printed lines with `expected`, ignoring indentation and blank lines.
fn assert_lines_eq(printed: &[String], expected: &str) {
    let expected: Vec<&str> = expected.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    assert_eq!(printed, expected, "\n{}\n", printed.join("\n"));
}

/// Polls a future to completion. The future may yield, but may wait only for the simulated store, which responds at once.
fn run_to_completion<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    for _ in 0..10_000 {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return output;
        }
    }
    panic!("the future is still pending")
}
