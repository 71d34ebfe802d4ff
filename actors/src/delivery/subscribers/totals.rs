//! Pure. Counts the reactions to an open room's messages.
//!
//! A room accepts a repeated reaction, and the removal of one that does not exist, so exact totals need the set of users for each emoji.
//! Only the last event of each user and emoji matters. A set that was read from the store therefore becomes exact once the events since
//! the start of the read are applied to it, whether or not the read saw them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use schema::snapshot::{EmojiTotal, MessageTotals, OwnReaction};
use schema::{Event, EventBody, UserId};

/// The emoji of one message that viewers are sent.
const SHOWN_EMOJI_MAX: usize = 20;
/// Limits on one message, beyond which further reactions are not counted. Unicode has fewer emoji than this.
const EMOJI_MAX: usize = 4_096;
const MESSAGE_REACTIONS_MAX: usize = 500_000;
/// Limits on one room, beyond which the least recently used messages are forgotten until they are needed again.
const MESSAGES_MAX: usize = 1_000;
const ROOM_REACTIONS_MAX: usize = 1_000_000;
/// The messages in one announcement, or in one read for an announcement.
const CHANGES_MAX: usize = 100;

#[derive(Debug, Default)]
pub struct Totals {
    /// The totals of a message are known if it has an entry in `messages`, or if its seq is at least this.
    floor: u64,
    messages: BTreeMap<u64, Reactions>,
    /// The messages whose totals must be announced, including unknown ones.
    changed: BTreeSet<u64>,
    /// Counts uses, to order them.
    uses: u64,
}

#[derive(Debug, Default)]
struct Reactions {
    users: HashMap<String, HashSet<UserId>>,
    /// The sum of the sets' sizes.
    count: usize,
    last_use: u64,
}

impl Reactions {
    fn add(&mut self, emoji: &str, user: UserId) {
        if self.count < MESSAGE_REACTIONS_MAX && (self.users.len() < EMOJI_MAX || self.users.contains_key(emoji)) {
            self.count += usize::from(self.users.entry(emoji.to_owned()).or_default().insert(user));
        }
    }

    fn remove(&mut self, emoji: &str, user: UserId) {
        let Some(users) = self.users.get_mut(emoji) else { return };
        self.count -= usize::from(users.remove(&user));
        if users.is_empty() {
            self.users.remove(emoji);
        }
    }

    fn counts(&self) -> Vec<EmojiTotal> {
        let mut counts: Vec<(Reverse<usize>, &String)> = self.users.iter().map(|(emoji, users)| (Reverse(users.len()), emoji)).collect();
        counts.sort_unstable();
        counts.truncate(SHOWN_EMOJI_MAX);
        counts.into_iter().map(|(Reverse(count), emoji)| EmojiTotal { emoji: emoji.clone(), count: count as u32 }).collect()
    }
}

impl Totals {
    /// Knows only these messages, and no reactions to them yet.
    pub fn of(messages: &BTreeSet<u64>) -> Self {
        Self { floor: u64::MAX, messages: messages.iter().map(|seq| (*seq, Reactions::default())).collect(), ..Self::default() }
    }

    /// Declares that the messages from `floor` on have no other reactions than those that are counted.
    pub fn with_floor(self, floor: u64) -> Self {
        Self { floor, ..self }
    }

    pub fn floor(&self) -> u64 {
        self.floor
    }

    pub fn is_known(&self, seq: u64) -> bool {
        seq >= self.floor || self.messages.contains_key(&seq)
    }

    /// Applies an event without announcing its effect.
    pub fn count(&mut self, event: &Event) {
        match &event.body {
            EventBody::React { target, emoji, on } if self.is_known(*target) => {
                let reactions = self.messages.entry(*target).or_default();
                if *on {
                    reactions.add(emoji, event.user)
                } else {
                    reactions.remove(emoji, event.user)
                }
                self.touch(*target);
            }
            EventBody::Delete { target, .. } => self.clear(*target, *target),
            EventBody::HistoryDropped { through, .. } => self.clear(0, *through),
            _ => {}
        }
    }

    /// Applies the room's next event. Even a reaction that changes nothing is announced, because a read may have counted it early.
    pub fn apply(&mut self, event: &Event) {
        self.count(event);
        if let EventBody::React { target, .. } = event.body {
            self.changed.insert(target);
        }
    }

    fn clear(&mut self, from: u64, to: u64) {
        self.messages.range_mut(from..=to).for_each(|(_, reactions)| *reactions = Reactions::default());
    }

    /// Postpones the message's eviction.
    pub fn touch(&mut self, seq: u64) {
        self.uses += 1;
        if let Some(reactions) = self.messages.get_mut(&seq) {
            reactions.last_use = self.uses;
        }
    }

    /// Adds the messages of `loaded` that are unknown.
    pub fn merge(&mut self, loaded: Self) {
        for (seq, reactions) in loaded.messages {
            if !self.is_known(seq) {
                self.messages.insert(seq, reactions);
                self.touch(seq);
            }
        }
    }

    /// The changed messages that must be read before their totals can be announced.
    pub fn missing(&self) -> impl Iterator<Item = u64> {
        self.changed.iter().rev().copied().filter(|seq| !self.is_known(*seq)).take(CHANGES_MAX)
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.changed.iter().any(|seq| self.is_known(*seq))
    }

    /// The totals to announce now, newest message first.
    pub fn take_changes(&mut self) -> Vec<MessageTotals> {
        let known = self.changed.iter().rev().filter(|seq| self.is_known(**seq));
        let totals: Vec<MessageTotals> = known.take(CHANGES_MAX).map(|seq| self.get(*seq)).collect();
        totals.iter().for_each(|totals| _ = self.changed.remove(&totals.seq));
        totals
    }

    /// The message must be known.
    pub fn get(&self, seq: u64) -> MessageTotals {
        debug_assert!(self.is_known(seq));
        MessageTotals { seq, counts: self.messages.get(&seq).map(Reactions::counts).unwrap_or_default() }
    }

    /// The seqs from `from` on that may have reactions.
    pub(crate) fn seqs_from(&self, from: u64) -> impl Iterator<Item = u64> {
        self.messages.range(from..).map(|(seq, _)| *seq)
    }

    /// The totals of those of `messages` that have reactions. A pinned message without any becomes unknown when the floor passes it.
    pub fn list(&self, messages: &BTreeSet<u64>) -> Vec<MessageTotals> {
        messages.iter().filter(|seq| self.is_known(**seq)).map(|seq| self.get(*seq)).filter(|totals| !totals.counts.is_empty()).collect()
    }

    pub fn own(&self, messages: &BTreeSet<u64>, user: UserId) -> Vec<OwnReaction> {
        let mut own = Vec::new();
        for (seq, reactions) in messages.iter().filter_map(|seq| self.messages.get_key_value(seq)) {
            let used = reactions.users.iter().filter(|(_, users)| users.contains(&user));
            own.extend(used.map(|(emoji, _)| OwnReaction { seq: *seq, emoji: emoji.clone() }));
        }
        own
    }

    /// Forgets messages until the room is within its limits, except those that are needed or not announced yet.
    pub fn evict(&mut self, is_needed: impl Fn(u64) -> bool) {
        let mut count: usize = self.messages.values().map(|reactions| reactions.count).sum();
        while self.messages.len() > MESSAGES_MAX || count > ROOM_REACTIONS_MAX {
            let unneeded = self.messages.iter().filter(|(seq, _)| !is_needed(**seq) && !self.changed.contains(*seq));
            let Some((&seq, reactions)) = unneeded.min_by_key(|(_, reactions)| reactions.last_use) else { return };
            count -= reactions.count;
            self.messages.remove(&seq);
            self.floor = self.floor.max(seq + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};
    use schema::{Cmid, RoomId};

    use super::*;

    const EMOJI: [&str; 3] = ["👍", "🎉", "party"];

    fn event(user: u32, body: EventBody) -> Event {
        let user = UserId::from_bytes(u128::from(user).to_be_bytes());
        Event { room: RoomId::default(), seq: 0, ordinal: 0, at: 0, user, cmid: Cmid::default(), body }
    }

    fn react(user: u32, target: u64, emoji: &str, on: bool) -> Event {
        event(user, EventBody::React { target, emoji: emoji.into(), on })
    }

    /// For each emoji, the users whose last event after the message's last removal adds it.
    fn model(events: &[Event], seq: u64) -> BTreeMap<String, u32> {
        let mut last = HashMap::new();
        for event in events {
            match &event.body {
                EventBody::React { target, emoji, on } if *target == seq => _ = last.insert((event.user, emoji.clone()), *on),
                EventBody::Delete { target, .. } if *target == seq => last.clear(),
                EventBody::HistoryDropped { through, .. } if *through >= seq => last.clear(),
                _ => {}
            }
        }
        let mut counts: BTreeMap<String, u32> = BTreeMap::new();
        last.into_iter().filter(|(_, on)| *on).for_each(|((_, emoji), _)| *counts.entry(emoji).or_default() += 1);
        counts
    }

    fn as_map(totals: MessageTotals) -> BTreeMap<String, u32> {
        totals.counts.into_iter().map(|total| (total.emoji, total.count)).collect()
    }

    fn any_event() -> impl Strategy<Value = Event> {
        (0..60u8, 0..4u32, 1..=4u64, 0..EMOJI.len()).prop_map(|(kind, user, target, emoji)| match kind {
            0 => event(user, EventBody::Delete { target, reason: None }),
            1 => event(user, EventBody::HistoryDropped { after: 0, through: target, ordinal: 0 }),
            _ => react(user, target, EMOJI[emoji], kind < 40),
        })
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(7), failure_persistence: None, ..Config::default() })]

        /// Messages 1 and 2 are old. Their read begins at one point, sees the store at a later one, and may end before or after that.
        #[test]
        fn announced_totals_match_the_model_however_a_read_overlaps_the_events(
            events in prop::collection::vec(any_event(), 120),
            (begin, seen, end) in (0..40usize, 40..120usize, 40..120usize),
            tick in 1..20usize,
        ) {
            let mut totals = Totals::default().with_floor(3);
            let mut announced: BTreeMap<u64, BTreeMap<String, u32>> = BTreeMap::new();
            for (index, event) in events.iter().enumerate() {
                if index == end {
                    let mut loaded = Totals::of(&BTreeSet::from([1, 2]));
                    events[..seen].iter().chain(&events[begin..end]).for_each(|event| loaded.count(event));
                    totals.merge(loaded);
                }
                totals.apply(event);
                match event.body {
                    EventBody::Delete { target, .. } => _ = announced.remove(&target),
                    EventBody::HistoryDropped { through, .. } => announced.retain(|seq, _| *seq > through),
                    _ => {}
                }
                if index % tick == 0 || index == events.len() - 1 {
                    announced.extend(totals.take_changes().into_iter().map(|totals| (totals.seq, as_map(totals))));
                }
            }
            prop_assert_eq!(totals.missing().count(), 0);
            for seq in 1..=4u64 {
                prop_assert_eq!(as_map(totals.get(seq)), model(&events, seq));
                prop_assert_eq!(announced.remove(&seq).unwrap_or_default(), model(&events, seq));
            }
        }
    }

    #[test]
    fn only_the_most_used_emoji_are_shown_and_the_kinds_are_limited() {
        let mut totals = Totals::default();
        (0..EMOJI_MAX + 10).for_each(|n| totals.apply(&react(1, 1, &format!("e{n}"), true)));
        totals.apply(&react(2, 1, "e999", true));
        let counts = totals.get(1).counts;
        assert_eq!((counts.len(), counts[0].emoji.as_str(), counts[0].count), (SHOWN_EMOJI_MAX, "e999", 2));
        assert_eq!(totals.messages[&1].users.len(), EMOJI_MAX);
        assert_eq!(totals.own(&BTreeSet::from([1]), react(2, 1, "", true).user), [OwnReaction { seq: 1, emoji: "e999".into() }]);
    }

    #[test]
    fn evicted_message_must_be_read_again_before_it_is_announced() {
        let mut totals = Totals::default();
        (1..=MESSAGES_MAX as u64 + 1).for_each(|seq| totals.apply(&react(1, seq, "👍", true)));
        totals.evict(|_| false);
        assert!(totals.is_known(1), "it is not announced yet");
        while totals.has_changes() {
            assert!(totals.take_changes().len() <= CHANGES_MAX);
        }
        totals.evict(|seq| seq == 1);
        assert_eq!([1, 2, 3].map(|seq| totals.is_known(seq)), [true, false, true]);
        assert_eq!(totals.list(&BTreeSet::from([1, 2])).len(), 1);
        totals.apply(&react(2, 2, "👍", true));
        assert!(totals.take_changes().is_empty());
        assert!(totals.missing().eq([2]));
    }
}
