//! Pure. The end of an open room's history, held in memory so that a subscription reads nothing from the store.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use schema::limits::{PAGE_DEFAULT, RESUME_ROOM_EVENTS_MAX};
use schema::viewer::Author;
use schema::{Event, EventBody, UserId};

use super::reaction_buffer::is_reaction;
use super::summary::Summary;
use crate::history::erased;
use crate::journal::weight;

/// The messages that a new viewer gets.
pub const RECENT_MESSAGES: usize = PAGE_DEFAULT;
/// More are retained, so that deletions do not empty the list.
const MESSAGES_MAX: usize = 2 * RECENT_MESSAGES;
const REACTIONS_MAX: usize = 500;
/// A frequent author's name is read again after this long, in case it has changed.
const NAME_TTL_MS: u64 = 60_000;
/// Limits the replay, and separately the recent messages.
const BYTES_MAX: usize = 256 * 1024;

#[derive(Debug, Default)]
pub struct Window {
    /// Invariant: contiguous, and ends at the room's broadcast head.
    all: Log,
    /// The events other than reactions, so that viewers of level 5 can resume after any number of those.
    others: Log,
    /// Every viewer of level 5 has been sent the seqs up to this one.
    announced: u64,
    pub summary: Summary,
    messages: BTreeMap<u64, Arc<Event>>,
    /// The latest annotations of `messages`, by [`Event::annotation_key`].
    annotations: BTreeMap<(u64, Vec<u8>), Arc<Event>>,
    ordinal: u64,
    /// Invariant: every viewer has the names of the authors of the last `RECENT_MESSAGES` messages, or gets them once they are read.
    authors: HashMap<UserId, KnownAuthor>,
    /// The authors whose names must be read and announced.
    wanted: Vec<UserId>,
}

/// The latest events. It holds neither deleted nor edited-out text.
#[derive(Debug, Default)]
struct Log {
    events: VecDeque<Arc<Event>>,
    bytes: usize,
    /// The log is complete after this seq.
    floor: u64,
}

impl Log {
    fn push(&mut self, event: &Arc<Event>) {
        self.bytes += weight(event);
        self.events.push_back(event.clone());
        while self.events.len() as u64 > RESUME_ROOM_EVENTS_MAX || self.bytes > BYTES_MAX {
            let Some(oldest) = self.events.pop_front() else { break };
            self.bytes -= weight(&oldest);
            self.floor = oldest.seq;
        }
    }

    fn last_seq(&self) -> u64 {
        self.events.back().map_or(self.floor, |event| event.seq)
    }

    fn after(&self, after: u64) -> Vec<Event> {
        self.events.iter().filter(|event| event.seq > after).map(|event| Event::clone(event)).collect()
    }

    fn supersede(&mut self, target: u64, edit: &Event) {
        for event in self.events.iter_mut().rev().take_while(|event| event.seq >= target) {
            if let Some(superseded) = event.superseded_by(edit) {
                self.bytes = self.bytes - weight(event) + weight(&superseded);
                *event = Arc::new(superseded);
            }
        }
    }

    /// Erases a message and its edits. Returns the author of the last of them.
    fn erase(&mut self, target: u64) -> Option<UserId> {
        let mut author = None;
        for event in self.events.iter_mut().filter(|event| event.seq == target || event.body.edited() == Some(target)) {
            author = Some(event.user);
            self.bytes -= weight(event);
            *event = Arc::new(erased(event));
            self.bytes += weight(event);
        }
        author
    }
}

#[derive(Debug)]
struct KnownAuthor {
    /// The ordinal of the author's latest message.
    ordinal: u64,
    name: Option<String>,
    /// The time of the message for which the name was last requested.
    requested_at: u64,
}

impl Window {
    /// `older` holds messages and their annotations from before `events`, which are contiguous and end at the broadcast head.
    /// The caller must replace `summary`.
    pub fn new(older: Vec<Event>, events: &[Arc<Event>]) -> Self {
        let mut window = Self::default();
        window.others.floor = events.first().map_or(0, |first| first.seq - 1);
        older.into_iter().for_each(|event| window.fold(&Arc::new(event)));
        events.iter().for_each(|event| window.apply(event));
        window.announced = window.head();
        let recent = window.authors.iter().filter(|(_, author)| window.is_recent(author)).map(|(user, _)| *user);
        window.wanted = recent.chain(window.latest_messages().map(|message| message.user)).collect();
        window
    }

    pub fn apply(&mut self, event: &Arc<Event>) {
        self.fold(event);
        self.summary.apply(event);
        self.all.push(event);
        if !is_reaction(event) {
            self.others.push(event);
            self.announced = event.seq;
        }
    }

    fn fold(&mut self, event: &Arc<Event>) {
        self.ordinal = self.ordinal.max(event.ordinal);
        if let EventBody::Edit { target, .. } = event.body {
            self.supersede(target, event);
        }
        match (&event.body, event.annotation_key()) {
            (EventBody::Message(_), _) => self.add_message(event),
            (EventBody::Delete { target, .. }, _) => self.delete(*target),
            (EventBody::HistoryDropped { through, .. }, _) => {
                let logged = self.all.events.iter().chain(&self.others.events);
                let logged = logged.filter_map(|event| event.body.is_message().then_some(event.seq).or(event.body.edited()));
                let dropped: HashSet<u64> = self.messages.keys().copied().chain(logged).filter(|seq| seq <= through).collect();
                dropped.into_iter().for_each(|target| self.delete(target));
            }
            (EventBody::React { on: false, .. } | EventBody::Pin { on: false, .. }, Some(key)) => _ = self.annotations.remove(&key),
            (EventBody::React { .. }, Some(key)) if self.annotations.len() >= REACTIONS_MAX && self.messages.contains_key(&key.0) => {
                // Reactions to older messages make way.
                let older = self
                    .annotations
                    .range(..(key.0, Vec::new()))
                    .find(|(_, annotation)| matches!(annotation.body, EventBody::React { .. }));
                if let Some(older) = older.map(|(key, _)| key.clone()) {
                    self.annotations.remove(&older);
                    self.annotations.insert(key, event.clone());
                }
            }
            (_, Some(key)) if self.messages.contains_key(&key.0) => _ = self.annotations.insert(key, event.clone()),
            _ => {}
        }
    }

    fn add_message(&mut self, event: &Arc<Event>) {
        self.messages.insert(event.seq, event.clone());
        if self.messages.len() > MESSAGES_MAX
            && let Some((oldest, _)) = self.messages.pop_first()
        {
            self.annotations.retain(|(target, _), _| *target != oldest);
        }
        let author = self.authors.entry(event.user).or_insert(KnownAuthor { ordinal: 0, name: None, requested_at: 0 });
        let previous = std::mem::replace(&mut author.ordinal, event.ordinal);
        if previous == 0 || previous + (RECENT_MESSAGES as u64) < event.ordinal || author.requested_at + NAME_TTL_MS < event.at {
            author.requested_at = event.at;
            self.wanted.push(event.user);
        }
        if self.authors.len() > 2 * RESUME_ROOM_EVENTS_MAX as usize {
            self.authors.retain(|_, author| author.ordinal + RESUME_ROOM_EVENTS_MAX > event.ordinal);
        }
    }

    fn supersede(&mut self, target: u64, edit: &Event) {
        if let Some(message) = self.messages.get_mut(&target)
            && let Some(superseded) = message.superseded_by(edit)
        {
            *message = Arc::new(superseded);
        }
        self.all.supersede(target, edit);
        self.others.supersede(target, edit);
    }

    fn delete(&mut self, target: u64) {
        self.annotations.retain(|(annotated, _), _| *annotated != target);
        let author = self.messages.remove(&target).map(|message| message.user);
        self.all.erase(target);
        let author = author.or(self.others.erase(target));
        // An erased account loses all its messages, and must not leave its name behind.
        if let Some(author) = author.filter(|author| self.messages.values().all(|message| message.user != *author)) {
            self.authors.remove(&author);
        }
    }

    fn latest_messages(&self) -> impl Iterator<Item = &Arc<Event>> {
        let mut bytes = 0;
        self.messages.values().rev().take(RECENT_MESSAGES).take_while(move |message| {
            bytes += weight(message);
            bytes <= BYTES_MAX
        })
    }

    /// The latest messages, oldest first, and their annotations.
    pub fn recent(&self) -> (Vec<Event>, Vec<Event>) {
        let mut messages: Vec<Event> = self.latest_messages().map(|message| Event::clone(message)).collect();
        messages.reverse();
        let first = messages.first().map_or(u64::MAX, |message| message.seq);
        let mut annotations: Vec<Event> =
            self.annotations.range((first, Vec::new())..).map(|(_, annotation)| Event::clone(annotation)).collect();
        annotations.sort_by_key(|annotation| annotation.seq);
        (messages, annotations)
    }

    /// Whether all events after `after` are in memory.
    pub(crate) fn can_replay(&self, after: u64, head: u64) -> bool {
        after <= head && head - after <= self.all.events.len() as u64
    }

    pub(crate) fn events_after(&self, after: u64) -> Vec<Event> {
        self.all.after(after)
    }

    pub(crate) fn can_replay_without_reactions(&self, after: u64) -> bool {
        (self.others.floor..=self.head()).contains(&after)
    }

    pub(crate) fn events_without_reactions(&self, after: u64) -> Vec<Event> {
        self.others.after(after)
    }

    pub fn head(&self) -> u64 {
        self.all.last_seq()
    }

    pub(crate) fn message_seqs(&self) -> impl Iterator<Item = u64> {
        self.messages.keys().copied()
    }

    /// The window holds every undeleted message from this seq on.
    pub(crate) fn oldest_message(&self) -> u64 {
        self.message_seqs().next().unwrap_or(self.head() + 1)
    }

    pub(crate) fn evict_totals(&mut self) {
        self.summary.evict(self.oldest_message());
    }

    pub(crate) fn has_unannounced_seqs(&self) -> bool {
        self.announced < self.head()
    }

    /// Returns the first and last seq of the reactions since the last other event, which the caller must announce.
    pub(crate) fn announce_seqs(&mut self) -> (u64, u64) {
        self.announced = self.head();
        (self.others.last_seq() + 1, self.announced)
    }

    /// The names that a new viewer needs: those of the authors of `events`, and those that will not be announced again.
    pub fn authors(&self, events: &[Event]) -> Vec<Author> {
        let listed: HashSet<UserId> = events.iter().map(|event| event.user).collect();
        let needed = self.authors.iter().filter(|(user, author)| self.is_recent(author) || listed.contains(user));
        needed.filter_map(|(user, author)| Some(Author { user: *user, name: author.name.clone()? })).collect()
    }

    fn is_recent(&self, author: &KnownAuthor) -> bool {
        author.ordinal + RECENT_MESSAGES as u64 > self.ordinal
    }

    pub(crate) fn wants_names(&self) -> bool {
        !self.wanted.is_empty()
    }

    /// The authors whose names must be read and passed to `set_names`.
    pub(crate) fn take_wanted(&mut self) -> Vec<UserId> {
        let mut wanted = std::mem::take(&mut self.wanted);
        wanted.sort_unstable();
        wanted.dedup();
        wanted
    }

    /// Stores names, and removes from `authors` those whose messages were deleted meanwhile.
    pub fn set_names(&mut self, authors: &mut Vec<Author>) {
        authors.retain(|Author { user, name }| self.authors.get_mut(user).map(|author| author.name = Some(name.clone())).is_some());
    }

    /// Makes the next message of each of these authors request the name again.
    pub(crate) fn forget_authors(&mut self, users: &[UserId]) {
        users.iter().for_each(|user| _ = self.authors.remove(user));
    }
}

#[cfg(test)]
mod tests {
    use schema::event::Message;
    use schema::{Cmid, RoomId};

    use super::*;

    #[derive(Default)]
    struct Room {
        window: Window,
        head: u64,
        ordinal: u64,
    }

    fn user(n: u8) -> UserId {
        UserId::from_bytes([n; 16])
    }

    impl Room {
        fn add(&mut self, author: u8, body: EventBody) -> u64 {
            (self.head, self.ordinal) = (self.head + 1, self.ordinal + u64::from(body.is_message()));
            let (room, cmid) = (RoomId::default(), Cmid::default());
            self.window.apply(&Arc::new(Event { room, seq: self.head, ordinal: self.ordinal, at: 0, user: user(author), cmid, body }));
            self.head
        }
        fn post(&mut self, author: u8, text: &str) -> u64 {
            self.add(author, EventBody::Message(Message { text: text.into(), ..Message::default() }))
        }
        fn read_names(&mut self) -> Vec<UserId> {
            let wanted = self.window.take_wanted();
            self.window.set_names(&mut wanted.iter().map(|user| Author { user: *user, name: "name".into() }).collect());
            wanted
        }
    }

    fn seqs(events: &[Event]) -> Vec<u64> {
        events.iter().map(|event| event.seq).collect()
    }

    #[test]
    fn recent_messages_outlast_any_number_of_other_events() {
        let mut room = Room::default();
        let message = room.post(1, "hello");
        let edit = room.add(1, EventBody::Edit { target: message, text: "hello again".into(), silent: false });
        (0..2_000).for_each(|_| _ = room.add(2, EventBody::Member { user: user(2), role: None, members: 1, previous: None }));
        let (messages, annotations) = room.window.recent();
        assert_eq!((seqs(&messages), seqs(&annotations)), (vec![message], vec![edit]));
        assert!(room.window.can_replay(room.head - 500, room.head));
        assert!(!room.window.can_replay(room.head - 501, room.head));
        assert!(!room.window.can_replay(room.head + 1, room.head));
    }

    #[test]
    fn any_number_of_reactions_can_be_skipped() {
        let mut room = Room::default();
        let target = room.post(1, "popular");
        let like = |room: &mut Room| room.add(2, EventBody::React { target, emoji: "👍".into(), on: true });
        (0..15_000).for_each(|_| _ = like(&mut room));
        assert_eq!(room.window.announce_seqs(), (2, 15_001));
        let next = room.post(1, "next");
        assert!(!room.window.has_unannounced_seqs());
        assert_eq!((like(&mut room), room.window.announce_seqs()), (next + 1, (next + 1, next + 1)));
        assert!(room.window.can_replay_without_reactions(target) && !room.window.can_replay_without_reactions(room.head + 1));
        assert_eq!(seqs(&room.window.events_without_reactions(target)), [next]);
        (0..500).for_each(|_| _ = room.post(1, ""));
        assert!(!room.window.can_replay_without_reactions(next - 1));
    }

    #[test]
    fn retention_erases_the_replay_beyond_the_recent_messages() {
        let mut room = Room::default();
        let through = room.post(1, "secret");
        (0..MESSAGES_MAX).for_each(|_| _ = room.post(1, "later"));
        room.add(1, EventBody::HistoryDropped { after: 0, through, ordinal: 1 });
        assert!(!format!("{:?}", room.window).contains("secret"));
    }

    #[test]
    fn deletion_removes_the_text_the_edits_and_the_name() {
        let mut room = Room::default();
        let (kept, target) = (room.post(1, "kept"), room.post(2, "secret"));
        room.add(2, EventBody::Edit { target, text: "secret too".into(), silent: false });
        room.read_names();
        room.add(1, EventBody::Delete { target, reason: None });
        let replay = room.window.events_after(0);
        assert_eq!(seqs(&replay), [1, 2, 3, 4]);
        assert!(!format!("{:?}", room.window).contains("secret"));
        assert_eq!(seqs(&room.window.recent().0), [kept]);
        assert_eq!(room.window.authors(&replay).iter().map(|author| author.user).collect::<Vec<_>>(), [user(1)]);
    }

    #[test]
    fn name_is_announced_again_once_a_new_viewer_could_lack_it() {
        for others in [RECENT_MESSAGES - 1, RECENT_MESSAGES] {
            let mut room = Room::default();
            room.post(1, "first");
            (0..others).for_each(|_| _ = room.post(2, "other"));
            room.read_names();
            let new_viewer_has_it = room.window.authors(&[]).iter().any(|author| author.user == user(1));
            room.post(1, "second");
            assert_eq!(new_viewer_has_it, others < RECENT_MESSAGES);
            assert_eq!(room.read_names().contains(&user(1)), !new_viewer_has_it);
        }
    }

    #[test]
    fn reactions_are_limited_but_edits_are_not() {
        let mut room = Room::default();
        let target = room.post(1, "popular");
        (0..600).for_each(|n| _ = room.add(2, EventBody::React { target, emoji: format!("e{n}"), on: true }));
        let edit = room.add(1, EventBody::Edit { target, text: "edited".into(), silent: false });
        let annotations = room.window.recent().1;
        assert_eq!((annotations.len(), annotations.last().map(|annotation| annotation.seq)), (REACTIONS_MAX + 1, Some(edit)));
        let target = room.post(1, "newer");
        let reaction = room.add(2, EventBody::React { target, emoji: "e".into(), on: true });
        let annotations = room.window.recent().1;
        assert_eq!((annotations.len(), annotations.last().map(|annotation| annotation.seq)), (REACTIONS_MAX + 1, Some(reaction)));
    }
}
