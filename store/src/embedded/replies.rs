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

pub type Answer = (Reply, Result<Done, Error>);

/// Callers on one runtime are woken by one task. From the writer's thread, each would cost a thread switch.
pub fn send(answers: Vec<Answer>) {
    match shared_runtime(&answers) {
        Some(runtime) => drop(runtime.spawn(async move { send_each(answers) })),
        None => send_each(answers),
    }
}

fn shared_runtime(answers: &[Answer]) -> Option<Handle> {
    let ((first, _), others) = answers.split_first().filter(|(_, others)| !others.is_empty())?;
    let runtime = first.runtime.as_ref()?;
    others.iter().all(|(reply, _)| reply.runtime.as_ref().map(Handle::id) == Some(runtime.id())).then(|| runtime.clone())
}

fn send_each(answers: Vec<Answer>) {
    for (reply, result) in answers {
        // A caller that went away learns the outcome from the journal when it asks again.
        let _ = reply.sender.send(result);
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn a_runtime_that_is_not_running_delays_no_caller_of_another() {
        let runtimes = [(); 2].map(|()| Builder::new_current_thread().build().unwrap());
        for callers in [[0, 1, 1], [1, 1, 1]] {
            let (mut answers, mut receivers) = (Vec::new(), Vec::new());
            for caller in callers {
                let (sender, receiver) = oneshot::channel();
                answers.push((Reply { sender, runtime: Some(runtimes[caller].handle().clone()) }, Ok(Done::Written)));
                receivers.push(receiver);
            }
            send(answers);
            for receiver in receivers {
                assert_eq!(runtimes[1].block_on(receiver).unwrap().unwrap(), Done::Written);
            }
        }
    }
}
