//! Pure. Compares what a user's connections and the REST routes say with what was acknowledged, and with each other.

use std::collections::BTreeMap;

use schema::client::Status;
use schema::{RoomId, UserId};

use super::expected::{Expected, ExpectedRoom, Position};
use super::view::{RoomView, View};

/// The part of the promise that was broken, in the order of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fact {
    Delivery,
    Removal,
    RoomList,
    Availability,
    Status,
    Draft,
    Unread,
    Marker,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Breach {
    pub fact: Fact,
    pub room: Option<RoomId>,
    /// The connection or route, with its node.
    pub source: String,
    pub expected: String,
    pub found: String,
}

impl Breach {
    pub fn unavailable(source: &str, found: String) -> Self {
        let expected = "a healthy cluster to serve every request".to_owned();
        Self { fact: Fact::Availability, room: None, source: source.to_owned(), expected, found }
    }
}

/// The view of one connection or route.
#[derive(Clone, Debug)]
pub struct Observation {
    pub source: String,
    /// Whether it is a connection that was open when the probes were posted.
    pub is_live: bool,
    pub view: View,
}

/// The message that a check has posted in each room. Nothing follows it, and the checked users never post.
pub type Probes = BTreeMap<RoomId, Position>;

/// Collects the breaches of one observation.
struct Recorder<'a, 'b> {
    observation: &'a Observation,
    room: Option<RoomId>,
    breaches: &'b mut Vec<Breach>,
}

impl Recorder<'_, '_> {
    fn add(&mut self, fact: Fact, expected: String, found: String) {
        self.breaches.push(Breach { fact, room: self.room, source: self.observation.source.clone(), expected, found });
    }
}

/// Checks one user's rooms, markers, unread counts and drafts.
pub fn rooms(expected: &Expected, probes: &Probes, observations: &[Observation]) -> Vec<Breach> {
    let mut breaches = Vec::new();
    for (id, room) in &expected.rooms {
        // An uncertain write allows several values. The first valid one is then the reference for the other observations.
        let mut reference: Option<(&str, &RoomView)> = None;
        for observation in observations.iter().filter(|observation| !observation.view.behind.contains(id)) {
            let mut recorder = Recorder { observation, room: Some(*id), breaches: &mut breaches };
            let Some(found) = check_listed(*id, room, &mut recorder) else { continue };
            if let Some(probe) = probes.get(id) {
                check_head(*id, *probe, found, &mut recorder);
            }
            if check_own_state(room, found, &mut recorder) {
                let (source, other) = *reference.get_or_insert((&observation.source, found));
                check_agreement(source, other, found, &mut recorder);
            }
        }
    }
    breaches
}

/// Returns the room's view if it is listed, and rightly so.
fn check_listed<'a>(id: RoomId, room: &ExpectedRoom, recorder: &mut Recorder<'a, '_>) -> Option<&'a RoomView> {
    let view = &recorder.observation.view;
    let since = room.changed_at();
    match (room.is_member(), view.rooms.get(&id)) {
        (true, Some(found)) => return Some(found),
        (true, None) => recorder.add(Fact::RoomList, format!("the room to be listed (added at seq {since})"), "it missing".into()),
        (false, Some(_)) if !view.is_in_gap(id, since) => {
            recorder.add(Fact::RoomList, format!("the room to be gone (removed at seq {since})"), "it listed".into());
        }
        (false, _) => {}
    }
    None
}

fn check_head(id: RoomId, probe: Position, found: &RoomView, recorder: &mut Recorder<'_, '_>) {
    let observation = recorder.observation;
    if observation.is_live {
        if found.head.seq < probe.seq && !observation.view.is_in_gap(id, probe.seq) {
            let found = format!("nothing after seq {}, and no `behind` or `gap`", found.head.seq);
            recorder.add(Fact::Delivery, format!("the message at seq {}", probe.seq), found);
        }
        return;
    }
    // A read may lag behind another client's write, so it need not include the probe yet.
    if found.head.ordinal + 1 < probe.ordinal {
        recorder.add(Fact::Unread, format!("{} messages in the room", probe.ordinal), found.head.ordinal.to_string());
    }
    let above_marker = found.head.ordinal.saturating_sub(found.marker.ordinal).min(schema::limits::UNREAD_MAX);
    if let Some(unread) = found.unread.filter(|unread| *unread != above_marker) {
        recorder.add(Fact::Unread, format!("{above_marker} unread messages"), unread.to_string());
    }
}

/// Returns whether the marker and the draft are both valid.
fn check_own_state(room: &ExpectedRoom, found: &RoomView, recorder: &mut Recorder<'_, '_>) -> bool {
    let is_marker_valid = room.allows_marker(found.marker);
    if !is_marker_valid {
        let expected = format!("the read marker at {} of a member since seq {}", describe(room.marker()), room.changed_at());
        recorder.add(Fact::Marker, expected, describe(found.marker));
    }
    let is_draft_valid = room.draft.allows(|text| *text == found.draft);
    if !is_draft_valid {
        recorder.add(Fact::Draft, format!("the draft {:?}", room.draft.acknowledged), format!("{:?}", found.draft));
    }
    is_marker_valid && is_draft_valid
}

fn check_agreement(source: &str, other: &RoomView, found: &RoomView, recorder: &mut Recorder<'_, '_>) {
    if found.marker != other.marker {
        recorder.add(Fact::Marker, format!("the read marker at {}, as on {source}", describe(other.marker)), describe(found.marker));
    }
    if found.draft != other.draft {
        recorder.add(Fact::Draft, format!("the draft {:?}, as on {source}", other.draft), format!("{:?}", found.draft));
    }
}

fn describe(marker: Position) -> String {
    format!("seq {} (message {})", marker.seq, marker.ordinal)
}

/// Checks that a connection has received no event from a time at which its user was not a member.
pub fn removals(expected: &Expected, observation: &Observation) -> Vec<Breach> {
    let mut breaches = Vec::new();
    for (id, room) in &expected.rooms {
        let mut received = observation.view.received.iter();
        if let Some((_, seq)) = received.find(|(event_room, seq)| event_room == id && !room.may_receive(*seq)) {
            let mut recorder = Recorder { observation, room: Some(*id), breaches: &mut breaches };
            recorder.add(Fact::Removal, "no event while not a member".into(), format!("the event at seq {seq}"));
        }
    }
    breaches
}

/// Checks that a connection has missed no event without being told.
pub(crate) fn continuity(observation: &Observation) -> Vec<Breach> {
    let mut breaches = Vec::new();
    for (room, seqs) in &observation.view.skipped {
        let mut recorder = Recorder { observation, room: Some(*room), breaches: &mut breaches };
        let found = format!("seq {} next, and no `behind` or `gap`", seqs.end() + 1);
        recorder.add(Fact::Delivery, format!("the event at seq {}", seqs.start()), found);
    }
    breaches
}

/// Checks the status of a connected user, as the connections that watch the user see it.
pub fn status<'a>(user: UserId, expected: &Expected, watchers: impl IntoIterator<Item = &'a Observation>) -> Vec<Breach> {
    let visible = |chosen: Status| if chosen == Status::Invisible { Status::Offline } else { chosen };
    let mut breaches = Vec::new();
    let mut reference = None;
    for observation in watchers {
        let mut recorder = Recorder { observation, room: None, breaches: &mut breaches };
        let found = observation.view.statuses.get(&user).copied();
        // After a cluster change, a node withholds `offline` for up to 20 s in case the user reconnects. Nobody appears online meanwhile.
        let shown = found.unwrap_or(Status::Offline);
        if !expected.status.allows(|chosen| visible(*chosen) == shown) {
            let chosen = expected.status.acknowledged;
            let found = found.map_or_else(|| "no status".to_owned(), |found| format!("{found:?}"));
            recorder.add(Fact::Status, format!("the status {:?} (chosen: {chosen:?})", visible(chosen)), found);
            continue;
        }
        let (source, other) = *reference.get_or_insert((&observation.source, shown));
        if shown != other {
            recorder.add(Fact::Status, format!("the status {other:?}, as on {source}"), format!("{shown:?}"));
        }
    }
    breaches
}

#[cfg(test)]
#[path = "judge_tests.rs"]
mod tests;
