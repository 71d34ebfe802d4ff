//! Records moderator actions from the change feed, which sees them whether they came over a socket or over REST.

use std::sync::Arc;

use schema::rest::AuditActor;
use schema::{Event, EventBody, Role, RoomId, UserId};
use uuid::Uuid;

use super::{Audit, entry};
use crate::derive_cmid;
use crate::feed::Consumer;

impl Consumer for Audit {
    fn name(&self) -> &'static str {
        "audit"
    }

    fn wants(&self, event: &Event) -> bool {
        let is_relevant = match &event.body {
            // Users who make themselves owner are recovering a channel.
            EventBody::Member { user, role, .. } => *user != event.user || *role == Some(Role::Owner),
            body => matches!(body, EventBody::Delete { .. } | EventBody::Settings(_) | EventBody::RoomDeleted { .. }),
        };
        is_relevant && event.user != UserId::SYSTEM && !event.room.is_direct()
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let mut entries = Vec::new();
        for event in events {
            let (action, mut targets) = match &event.body {
                EventBody::Delete { target, .. } => {
                    let message = self.host.event_unchecked(room, *target).await?;
                    let Some(message) = message.filter(|message| message.user != event.user) else { continue };
                    ("room.deleteMessage", vec![("user", message.user.to_string()), ("seq", target.to_string())])
                }
                EventBody::Member { user, role: None, .. } => ("room.removeMember", vec![("user", user.to_string())]),
                EventBody::Member { user, role: Some(role), .. } => {
                    let mut targets = vec![("user", user.to_string()), ("role", format!("{role:?}").to_lowercase())];
                    targets.extend(event.cmid.is_link_join().then(|| ("by_link", true.to_string())));
                    ("room.setMember", targets)
                }
                EventBody::Settings(settings) => {
                    ("room.changeSettings", vec![("public", settings.public.to_string()), ("archived", settings.archived.to_string())])
                }
                EventBody::RoomDeleted { .. } => ("room.delete", Vec::new()),
                _ => continue,
            };
            targets.push(("room", room.to_string()));
            let previous = self.host.event_unchecked(room, event.seq - 1).await?;
            let unique = entry_suffix(room, event.seq, previous.is_some_and(|previous| previous.at == event.at));
            entries.push(entry(event.at, unique, AuditActor::User(event.user), action, &targets));
        }
        if !entries.is_empty() {
            self.write(Some(room), &entries).await?;
        }
        Ok(())
    }
}

/// The part of an entry's id that follows its time. It depends on the history alone, so a replay writes the same row, also after an
/// upgrade. An event that shares its time with the previous one gets a suffix that sorts after that one's.
fn entry_suffix(room: RoomId, seq: u64, shares_time: bool) -> Uuid {
    let hash = derive_cmid(&[room.as_bytes(), &seq.to_be_bytes()]).0;
    if !shares_time {
        return hash;
    }
    let order = (u128::from(u32::MAX) << 96) | (u128::from(seq) << 48);
    Uuid::from_u128(order | (hash.as_u128() >> 80))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_with_the_same_time_sort_in_the_order_of_their_events() {
        let room = RoomId::from_bytes([1; 16]);
        let id = |seq, shares_time| entry(1_000, entry_suffix(room, seq, shares_time), AuditActor::System, "room.setMember", &[]).id;
        for first in 2..300 {
            let ids = [id(first, false), id(first + 1, true), id(first + 2, true)];
            assert!(ids.is_sorted_by(|earlier, later| earlier < later), "{ids:?}");
        }
    }
}
