//! One reaction per emoji, however it is spelled. Keyboards and pickers disagree about variation selectors.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::client::{RequestHeader, RoomCommand};
use schema::emoji::same;
use schema::record::Annotation;
use schema::{Cmid, Event, EventBody, RoomId, UserId};
use store::{Range, Records, RecordsExt};
use tokio::sync::oneshot;
use uuid::Uuid;

use super::reply::{Destination, Responder};
use super::{Request, Rooms};
use crate::history::{Reader, canonical_emoji};

/// Stored reactions of one user to one message that start with the same character.
const SPELLINGS_MAX: usize = 1_000;

/// Each reaction that the user has added to or removed from the message, and whether it is on.
pub(super) async fn of_user(
    reader: &Reader,
    records: &dyn Records,
    room: RoomId,
    target: u64,
    user: UserId,
) -> Result<Vec<(String, bool)>, store::Error> {
    // The tail is read first, because projection moves events from it to the store.
    let tail = reader.tail_outline(room).await?;
    let prefix = Annotation::key_of(room, target, &[b"r", user.as_bytes().as_slice()].concat());
    let range = Range::all(prefix.clone(), SPELLINGS_MAX).to([&prefix.sort[..], &[u8::MAX]].concat()).from(prefix.sort);
    let mut stored = records.list::<Annotation>(range).await?;
    stored.sort_by_key(|(Annotation(event), _)| event.seq);
    let events = stored.iter().map(|(Annotation(event), _)| event).chain(tail.iter().map(|event| &**event));
    let reactions = events.filter_map(|event| match &event.body {
        EventBody::React { target: other, emoji, on } if *other == target && event.user == user => Some((emoji.clone(), *on)),
        _ => None,
    });
    Ok(reactions.collect::<BTreeMap<_, _>>().into_iter().collect())
}

impl Rooms {
    /// Follows each removed reaction with removals of the other spellings that history holds for its user. The state hash tells
    /// spellings apart, so each needs its own event. New reactions are always canonical, so this cannot undo a later one.
    pub(super) fn remove_other_spellings(self: &Arc<Self>, room: RoomId, events: &[Arc<Event>]) {
        let is_removal = |event: &&Arc<Event>| matches!(event.body, EventBody::React { on: false, .. });
        let removals: Vec<Arc<Event>> = events.iter().filter(is_removal).cloned().collect();
        if removals.is_empty() {
            return;
        }
        let rooms = self.clone();
        tokio::spawn(async move {
            for removal in removals {
                match rooms.follow_up_requests(&removal).await {
                    Ok(requests) => rooms.route_requests(room, requests),
                    Err(error) => return tracing::warn!(%error, %room, "failed to look up other spellings of a removed reaction"),
                }
            }
        });
    }

    async fn follow_up_requests(&self, removal: &Event) -> Result<Vec<Request>, store::Error> {
        let &Event { room, user, seq, body: EventBody::React { target, ref emoji, .. }, .. } = removal else { return Ok(Vec::new()) };
        // A follow-up is not canonical, and so has no follow-ups of its own.
        let Some(first) = emoji.chars().next().filter(|_| canonical_emoji(emoji) == Some(emoji.as_str())) else { return Ok(Vec::new()) };
        let prefix = Annotation::key_of(room, target, &[b"r", user.as_bytes().as_slice(), first.to_string().as_bytes()].concat());
        let range = Range::all(prefix.clone(), SPELLINGS_MAX).to([&prefix.sort[..], &[u8::MAX]].concat()).from(prefix.sort);
        let mut requests = Vec::new();
        for (Annotation(stored), _) in self.env.records.list::<Annotation>(range).await? {
            if let EventBody::React { emoji: spelling, on: true, .. } = stored.body
                && spelling != *emoji
                && same(&spelling, emoji)
            {
                let header = RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after: seq, prev: None };
                let responder = Responder::to(Destination::Caller(oneshot::channel().0), room, header.cmid, self.subscribers.clone());
                requests.push(Request { user, header, command: RoomCommand::React { target, emoji: spelling, on: false }, responder });
            }
        }
        Ok(requests)
    }
}
