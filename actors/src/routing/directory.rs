//! Tracks this node's virtual actors of one kind: active, activating or passivating. A passive actor has no entry.
//!
//! Every queued message passes through here under its shard's lock, so none is reordered or lost between two activations. Messages that arrive
//! during activation or passivation are queued and delivered in order.

use std::collections::HashMap;
use std::hash::{BuildHasher, Hash};

use parking_lot::Mutex;
use ractor::{ActorId, ActorRef, Message};
use schema::hash::FastMap;

const SHARDS: usize = 64;

/// Releases the memory of a map that has mostly emptied after a burst.
pub(crate) fn shrink_if_sparse<K: Eq + Hash, V>(map: &mut HashMap<K, V, impl BuildHasher>) {
    if map.capacity() > 16 && map.len() * 4 < map.capacity() {
        map.shrink_to(map.len() * 2);
    }
}

/// The address of an active actor.
pub trait Mailbox: Clone {
    type Message;

    /// Queues the message. A dead actor's supervisor is about to be notified; its messages are dropped, which responds to them.
    fn send(&self, message: Self::Message);
    fn id(&self) -> ActorId;
}

impl<M: Message> Mailbox for ActorRef<M> {
    type Message = M;

    fn send(&self, message: M) {
        let _ = self.cast(message);
    }

    fn id(&self) -> ActorId {
        self.get_id()
    }
}

pub struct Directory<K, A: Mailbox> {
    shards: Vec<Mutex<FastMap<K, Entry<A>>>>,
}

enum Entry<A: Mailbox> {
    Active(A),
    /// Activation was requested. Holds the actor's first messages.
    Activating(Vec<A::Message>),
    /// The actor was asked to passivate. Holds the messages that arrived since.
    Passivating(A, Vec<A::Message>),
}

/// What the caller of `send` must do next.
#[derive(Debug, PartialEq, Eq)]
pub enum SendOutcome {
    Done,
    /// The actor is passive: activate it, then call `finish_activation`.
    Wake,
}

impl<K: Eq + Hash + Copy + AsRef<[u8]>, M, A: Mailbox<Message = M>> Directory<K, A> {
    pub(crate) fn new() -> Self {
        Self { shards: (0..SHARDS).map(|_| Mutex::default()).collect() }
    }
    fn shard(&self, key: K) -> &Mutex<FastMap<K, Entry<A>>> {
        let id = key.as_ref();
        &self.shards[(usize::from(id[15]) ^ usize::from(id[7])) % SHARDS]
    }

    pub fn send(&self, key: K, message: M) -> SendOutcome {
        let mut shard = self.shard(key).lock();
        match shard.get_mut(&key) {
            Some(Entry::Active(actor)) => actor.send(message),
            Some(Entry::Activating(queue) | Entry::Passivating(_, queue)) => queue.push(message),
            None => {
                shard.insert(key, Entry::Activating(vec![message]));
                return SendOutcome::Wake;
            }
        }
        SendOutcome::Done
    }

    /// Like `send`, but returns false for a passive actor, which reads the change from the store when it activates.
    pub(crate) fn send_if_active(&self, key: K, message: M) -> bool {
        let mut shard = self.shard(key).lock();
        match shard.get_mut(&key) {
            Some(Entry::Active(actor)) => actor.send(message),
            Some(Entry::Activating(queue) | Entry::Passivating(_, queue)) => queue.push(message),
            None => return false,
        }
        true
    }

    /// The actor, unless it is passive, activating or passivating. A caller that uses it must be able to tell that it has stopped since.
    pub(crate) fn active(&self, key: K) -> Option<A> {
        match self.shard(key).lock().get(&key) {
            Some(Entry::Active(actor)) => Some(actor.clone()),
            _ => None,
        }
    }

    pub(crate) fn is_passive(&self, key: K) -> bool {
        !self.shard(key).lock().contains_key(&key)
    }

    pub(crate) fn finish_activation(&self, key: K, actor: A) {
        let mut shard = self.shard(key).lock();
        if let Some(Entry::Activating(queue)) = shard.get_mut(&key) {
            for message in std::mem::take(queue) {
                actor.send(message);
            }
            shard.insert(key, Entry::Active(actor));
        }
    }

    /// Sends `last` to the actor and queues later messages until `finish_passivation`.
    pub(crate) fn start_passivation(&self, key: K, last: M) {
        let mut shard = self.shard(key).lock();
        if let Some(Entry::Active(actor)) = shard.get(&key) {
            let actor = actor.clone();
            actor.send(last);
            shard.insert(key, Entry::Passivating(actor, Vec::new()));
        }
    }

    /// Called by the actor when it handles that last message. Returns true if it may stop; otherwise it becomes active again.
    pub(crate) fn finish_passivation(&self, key: K, is_idle: bool) -> bool {
        let mut shard = self.shard(key).lock();
        let Some(Entry::Passivating(actor, queue)) = shard.get_mut(&key) else { return false };
        if is_idle && queue.is_empty() {
            shard.remove(&key);
            shrink_if_sparse(&mut shard);
            return true;
        }
        let actor = actor.clone();
        for message in std::mem::take(queue) {
            actor.send(message);
        }
        shard.insert(key, Entry::Active(actor));
        false
    }

    /// Removes a stopped actor and returns its queued messages, for the caller to respond to or drop.
    pub fn remove(&self, key: K) -> Vec<M> {
        match self.shard(key).lock().remove(&key) {
            Some(Entry::Activating(queue) | Entry::Passivating(_, queue)) => queue,
            _ => Vec::new(),
        }
    }

    /// Whether the entry still belongs to this actor rather than a successor.
    pub fn is_current(&self, key: K, actor: ActorId) -> bool {
        match self.shard(key).lock().get(&key) {
            Some(Entry::Active(current) | Entry::Passivating(current, _)) => current.id() == actor,
            _ => false,
        }
    }

    /// Removes the matching actors, which have stopped or moved, and drops their queued messages. Returns the keys that had any.
    pub fn remove_where(&self, filter: impl Fn(&K) -> bool) -> Vec<K> {
        let mut keys = Vec::new();
        for shard in &self.shards {
            let mut shard = shard.lock();
            let removed = shard.extract_if(|key, _| filter(key)).collect::<Vec<_>>();
            shrink_if_sparse(&mut shard);
            drop(shard);
            let has_mail = |entry: &Entry<A>| matches!(entry, Entry::Activating(queue) | Entry::Passivating(_, queue) if !queue.is_empty());
            keys.extend(removed.iter().filter(|(_, entry)| has_mail(entry)).map(|(key, _)| *key));
        }
        keys
    }

    pub(crate) fn for_each_active(&self, mut visit: impl FnMut(K, &A)) {
        for shard in &self.shards {
            for (key, entry) in shard.lock().iter() {
                if let Entry::Active(actor) = entry {
                    visit(*key, actor);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_mostly_empty_map_is_shrunk() {
        let mut map: HashMap<u32, u32> = (0..10_000).map(|n| (n, n)).collect();
        map.retain(|n, _| *n < 5_000);
        shrink_if_sparse(&mut map);
        assert!(map.capacity() >= 10_000);
        map.retain(|n, _| *n < 100);
        shrink_if_sparse(&mut map);
        assert!(map.capacity() < 500 && map.len() == 100);
    }
}
