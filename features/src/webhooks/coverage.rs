//! Pure. From when a webhook receives the events of each room. A room that is added to its filter starts at that moment.

use schema::RoomId;
use schema::record::WebhookRecord;

use super::delivery::covers_room;

pub(crate) fn starts_at(stored: &WebhookRecord, room: RoomId) -> u64 {
    let own = stored.room_starts.iter().find(|(other, _)| *other == room);
    own.map_or(stored.others_start, |(_, start)| *start).max(stored.webhook.created_at)
}

/// Sets the `rooms` filter. A room that it already covered keeps its start.
pub fn set_rooms(stored: &mut WebhookRecord, rooms: Vec<RoomId>, now: u64) {
    let webhook = &stored.webhook;
    if webhook.rooms == rooms {
        return;
    }
    let named = if rooms.is_empty() { &webhook.rooms } else { &rooms };
    let kept = named.iter().filter(|room| covers_room(webhook, **room));
    stored.room_starts = kept.map(|room| (*room, starts_at(stored, *room))).collect();
    stored.others_start = now;
    stored.webhook.rooms = rooms;
}

#[cfg(test)]
mod tests {
    use schema::IntegrationId;
    use schema::record::{Record, WebhookTarget};

    use super::*;

    #[test]
    fn a_room_keeps_its_start_while_the_filter_covers_it() {
        let [a, b, c] = [1, 2, 3].map(|byte| RoomId::from_bytes([byte; 16]));
        let (id, url) = (IntegrationId::default(), String::new());
        let webhook = WebhookTarget { id, url, events: Vec::new(), rooms: vec![a], paused: false, created_at: 10 };
        let mut stored = WebhookRecord::new(webhook, String::new());
        let mut change = |rooms: Vec<RoomId>, now| {
            set_rooms(&mut stored, rooms, now);
            stored = WebhookRecord::decode_row(&stored.encode_row()).unwrap();
            [a, b, c].map(|room| starts_at(&stored, room))
        };
        assert_eq!(change(vec![a, b], 20)[..2], [10, 20]);
        assert_eq!(change(vec![], 30), [10, 20, 30]);
        assert_eq!(change(vec![], 40), [10, 20, 30]);
        assert_eq!(change(vec![c], 50)[2], 30);
        assert_eq!(change(vec![], 60), [60, 60, 30]);
    }
}
