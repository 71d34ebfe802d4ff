//! How an I/O worker sleeps and is woken. Waking a worker that is running costs no system call.
//!
//! Invariant: after `wake`, the worker's current or next sleep returns at once. The worker must check its queues after every sleep.

use std::io;
use std::time::{Duration, Instant};

use mio::{Events, Poll, Token, Waker};
use parking_lot::{Condvar, Mutex};

/// The waker's token. A connection's token is its index in the slab.
pub(crate) const WAKE: Token = Token(usize::MAX);

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Running,
    Woken,
    Polling,
    Paused,
}

pub struct Wake {
    state: Mutex<State>,
    waker: Waker,
    unpaused: Condvar,
}

impl Wake {
    pub fn new(poll: &Poll) -> io::Result<Self> {
        Ok(Self { state: Mutex::new(State::Running), waker: Waker::new(poll.registry(), WAKE)?, unpaused: Condvar::new() })
    }

    pub fn wake(&self) {
        let state = std::mem::replace(&mut *self.state.lock(), State::Woken);
        match state {
            // It fails only when the worker has ended.
            State::Polling => drop(self.waker.wake()),
            State::Paused => _ = self.unpaused.notify_one(),
            State::Running | State::Woken => {}
        }
    }

    /// Sleeps until a socket is ready, `wake` is called or the timeout passes.
    pub fn poll(&self, poll: &mut Poll, events: &mut Events, timeout: Option<Duration>) -> io::Result<()> {
        let was_woken = std::mem::replace(&mut *self.state.lock(), State::Polling) == State::Woken;
        let polled = poll.poll(events, if was_woken { Some(Duration::ZERO) } else { timeout });
        *self.state.lock() = State::Running;
        polled
    }

    /// Sleeps until `wake` is called or the deadline passes, ignoring sockets. Returns whether it was woken.
    pub fn pause(&self, deadline: Instant) -> bool {
        let mut state = self.state.lock();
        if *state != State::Woken {
            *state = State::Paused;
            self.unpaused.wait_until(&mut state, deadline);
        }
        std::mem::replace(&mut *state, State::Running) == State::Woken
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[test]
    fn no_wake_is_lost_in_either_kind_of_sleep() {
        const ROUNDS: u32 = 2_000;
        let (mut poll, mut events) = (Poll::new().unwrap(), Events::with_capacity(1));
        let (wake, sent) = (Wake::new(&poll).unwrap(), AtomicU32::new(0));
        let (seen, acknowledged) = std::sync::mpsc::channel();
        std::thread::scope(|scope| {
            scope.spawn(|| {
                for round in 1..=ROUNDS {
                    while sent.load(Ordering::SeqCst) < round {
                        if round % 2 == 0 {
                            wake.poll(&mut poll, &mut events, None).unwrap();
                        } else {
                            assert!(wake.pause(Instant::now() + Duration::from_secs(600)));
                        }
                    }
                    seen.send(round).unwrap();
                }
            });
            for round in 1..=ROUNDS {
                sent.store(round, Ordering::SeqCst);
                wake.wake();
                assert_eq!(acknowledged.recv(), Ok(round));
            }
        });
        wake.pause(Instant::now());
        assert!(!wake.pause(Instant::now()));
    }
}
