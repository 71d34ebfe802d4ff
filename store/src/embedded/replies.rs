//! Returns the results of one commit to their callers.

use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::op::Done;
use crate::{AppendCallback, Error};

/// A callback acknowledges and broadcasts its events, so a large commit is spread over the runtime's threads.
const COMPLETIONS_PER_TASK: usize = 128;

/// Where a job's result goes. If it is dropped without one, because the writer died, the caller gets `Unknown`.
pub struct Reply {
    caller: Option<Caller>,
    /// The caller's runtime.
    runtime: Option<Handle>,
}

enum Caller {
    Channel(oneshot::Sender<Result<Done, Error>>),
    Callback(AppendCallback),
}

pub type Completion = (Reply, Result<Done, Error>);

impl Reply {
    pub fn channel(sender: oneshot::Sender<Result<Done, Error>>) -> Self {
        Self { caller: Some(Caller::Channel(sender)), runtime: Handle::try_current().ok() }
    }

    /// Panics outside a tokio runtime.
    pub fn callback(done: AppendCallback) -> Self {
        Self { caller: Some(Caller::Callback(done)), runtime: Some(Handle::current()) }
    }

    fn send(mut self, result: Result<Done, Error>) {
        match self.caller.take() {
            // A cancelled caller learns the outcome from the journal when it retries.
            Some(Caller::Channel(sender)) => _ = sender.send(result),
            Some(Caller::Callback(done)) => done(result.map(Done::appended)),
            None => {}
        }
    }

    fn is_callback(&self) -> bool {
        matches!(self.caller, Some(Caller::Callback(_)))
    }
}

impl Drop for Reply {
    fn drop(&mut self) {
        if let (Some(Caller::Callback(done)), Some(runtime)) = (self.caller.take(), &self.runtime) {
            runtime.spawn(async move { done(Err(no_response())) });
        }
    }
}

pub(crate) fn no_response() -> Error {
    Error::Unknown("the store stopped before responding".into())
}

/// One task serves many callers on a runtime. Waking each from the writer's thread would cost a thread switch.
pub fn send(mut completions: Vec<Completion>) {
    while let Some((first, _)) = completions.first() {
        let runtime = first.runtime.clone().filter(|_| completions.len() > 1 || first.is_callback());
        let id = first.runtime.as_ref().map(Handle::id);
        let others = completions.extract_if(.., |(reply, _)| reply.runtime.as_ref().map(Handle::id) != id).collect();
        let own = std::mem::replace(&mut completions, others);
        let mut own = own.into_iter();
        while own.len() > 0 {
            let part: Vec<Completion> = own.by_ref().take(COMPLETIONS_PER_TASK).collect();
            let send_part = move || part.into_iter().for_each(|(reply, result)| reply.send(result));
            match &runtime {
                Some(runtime) => drop(runtime.spawn(async move { send_part() })),
                None => send_part(),
            }
        }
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
                completions.push((runtimes[caller].block_on(async { Reply::channel(sender) }), Ok(Done::Written)));
                receivers.push(receiver);
            }
            send(completions);
            for (receiver, _) in receivers.into_iter().zip(callers).filter(|(_, caller)| *caller == 1) {
                assert_eq!(runtimes[1].block_on(receiver).unwrap().unwrap(), Done::Written);
            }
        }
    }

    #[tokio::test]
    async fn a_callback_gets_its_result_or_unknown_if_the_writer_drops_it() {
        let reply = || {
            let (sender, receiver) = oneshot::channel();
            (Reply::callback(Box::new(move |result| sender.send(result).unwrap())), receiver)
        };
        let ((answered, result), (dropped, no_result)) = (reply(), reply());
        std::thread::spawn(move || {
            send(vec![(answered, Ok(Done::Appended(crate::Appended::Applied)))]);
            drop(dropped);
        });
        assert_eq!(result.await.unwrap(), Ok(crate::Appended::Applied));
        assert_eq!(no_result.await.unwrap(), Err(no_response()));
    }
}
