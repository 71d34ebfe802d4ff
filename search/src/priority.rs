//! Runs index commits at a lower CPU priority than the rest of the server.

use anyhow::{Result, anyhow};

/// About a tenth of a normal thread's CPU share. That fits into the spare time of a busy core, and still advances on a saturated one.
const NICE: i32 = 10;

/// Blocks until `work` returns. It gets a new thread, because raising a priority again needs privileges.
/// Threads that it starts inherit the priority.
pub(crate) fn at_low_priority<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("search-write".into()).spawn_scoped(scope, || {
            // On other systems the priority belongs to the whole process.
            if cfg!(target_os = "linux")
                && let Err(error) = rustix::process::nice(NICE)
            {
                tracing::warn!(%error, "cannot lower the priority of the search index writer");
            }
            work()
        });
        thread?.join().map_err(|_| anyhow!("the search index writer panicked"))
    })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_work_and_its_threads_run_at_the_lower_priority() {
        const NICE_MAX: i32 = 19;
        let niceness = || rustix::process::nice(0).unwrap();
        let before = niceness();
        let inside = at_low_priority(|| std::thread::spawn(niceness).join().unwrap()).unwrap();
        assert_eq!((inside, niceness()), ((before + NICE).min(NICE_MAX), before));
    }
}
