//! Runs jobs on a bounded number of threads.

use std::sync::mpsc;
use std::thread;

/// Starts the jobs in order, at most `limit` at a time, and returns their results in that order. Each runs on a thread with its name.
pub fn run<T: Send>(limit: usize, jobs: impl IntoIterator<Item = (&'static str, impl FnOnce() -> T + Send)>) -> Vec<T> {
    /// Reports the end of a job, even if it panics.
    struct Running(mpsc::Sender<()>);
    impl Drop for Running {
        fn drop(&mut self) {
            let _ = self.0.send(());
        }
    }

    let (sender, finished) = mpsc::channel();
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for (name, job) in jobs {
            if threads.len() >= limit {
                finished.recv().expect("the sender is in scope");
            }
            let running = Running(sender.clone());
            let thread = thread::Builder::new().name(name.to_owned()).spawn_scoped(scope, move || {
                let _running = running;
                job()
            });
            threads.push(thread.expect("a thread can be started"));
        }
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use super::*;

    #[test]
    fn jobs_overlap_up_to_the_limit_and_results_keep_their_order() {
        let (pair, running) = (&Barrier::new(2), &AtomicUsize::new(0));
        let job = || {
            assert!(running.fetch_add(1, SeqCst) < 2);
            pair.wait();
            running.fetch_sub(1, SeqCst);
            thread::current().name().unwrap().to_owned()
        };
        let names = ["a", "b", "c", "d", "e", "f"];
        assert_eq!(run(2, names.map(|name| (name, job))), names);
    }
}
