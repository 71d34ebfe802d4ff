//! The process's limit on open files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Tried in this order if the system refuses the hard limit, as macOS does when it is unlimited.
const FALLBACKS: [u64; 3] = [1 << 20, 1 << 16, 10_240];

/// Raises the soft limit as far as the hard limit allows, and returns it.
pub fn raise_limit() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.unwrap_or(u64::MAX);
    let mut higher = maximum.into_iter().chain(FALLBACKS).filter(|limit| *limit > current);
    higher.find(|limit| setrlimit(Resource::Nofile, Rlimit { current: Some(*limit), maximum }).is_ok()).unwrap_or(current)
}
