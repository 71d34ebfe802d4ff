//! Returns the results of one commit to their callers.

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::Error;
use crate::op::Done;

pub struct Reply {
    pub sender: oneshot::Sender<Result<Done, Error>>,
    /// The caller's runtime.
    pub runtime: Option<Handle>,
}

pub type Completion = (Reply, Result<Done, Error>);

/// One task wakes all callers on a runtime. Waking each from the writer's thread would cost a thread switch.
pub fn send(completions: Vec<Completion>) {
    match shared_runtime(&completions) {
        Some(runtime) => drop(runtime.spawn(async move { send_each(completions) })),
        None => send_each(completions),
    }
}

fn shared_runtime(completions: &[Completion]) -> Option<Handle> {
    let ((first, _), others) = completions.split_first().filter(|(_, others)| !others.is_empty())?;
    let runtime = first.runtime.as_ref()?;
    others.iter().all(|(reply, _)| reply.runtime.as_ref().map(Handle::id) == Some(runtime.id())).then(|| runtime.clone())
}

fn send_each(completions: Vec<Completion>) {
    for (reply, result) in completions {
        // A cancelled caller learns the outcome from the journal when it retries.
        let _ = reply.sender.send(result);
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn an_idle_runtime_does_not_delay_callers_on_another() {
        let runtimes = [(); 2].map(|()| Builder::new_current_thread().build().unwrap());
        for callers in [[0, 1, 1], [1, 1, 1]] {
            let (mut completions, mut receivers) = (Vec::new(), Vec::new());
            for caller in callers {
                let (sender, receiver) = oneshot::channel();
                completions.push((Reply { sender, runtime: Some(runtimes[caller].handle().clone()) }, Ok(Done::Written)));
                receivers.push(receiver);
            }
            send(completions);
            for receiver in receivers {
                assert_eq!(runtimes[1].block_on(receiver).unwrap().unwrap(), Done::Written);
            }
        }
    }
}
