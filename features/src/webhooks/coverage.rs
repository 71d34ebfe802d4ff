//! Pure. From when a webhook receives the events of each room. A room that is added to its filter starts at that moment.

use schema::RoomId;
use schema::record::{FullWebhookRecord, WebhookExtra};

use super::delivery::covers_room;

pub fn starts_at(stored: &FullWebhookRecord, room: RoomId) -> u64 {
    let own = stored.extra.room_starts.iter().find(|(other, _)| *other == room);
    own.map_or(stored.extra.others_start, |(_, start)| *start).max(stored.record.webhook.created_at)
}

/// The coverage after the `rooms` filter is set.
pub fn with_rooms(stored: &FullWebhookRecord, rooms: &[RoomId], now: u64) -> WebhookExtra {
    let webhook = &stored.record.webhook;
    if webhook.rooms == rooms {
        return stored.extra.clone();
    }
    let named = if rooms.is_empty() { &webhook.rooms[..] } else { rooms };
    let kept = named.iter().filter(|room| covers_room(webhook, **room));
    WebhookExtra { room_starts: kept.map(|room| (*room, starts_at(stored, *room))).collect(), others_start: now, ..stored.extra }
}

#[cfg(test)]
mod tests {
    use schema::IntegrationId;
    use schema::record::WebhookTarget;
    use schema::record::{Record, WebhookRecord};

    use super::*;

    #[test]
    fn a_room_keeps_its_start_while_the_filter_covers_it() {
        let [a, b, c] = [1, 2, 3].map(|byte| RoomId::from_bytes([byte; 16]));
        let (id, url) = (IntegrationId::default(), String::new());
        let webhook = WebhookTarget { id, url, events: Vec::new(), rooms: vec![a], paused: false, created_at: 10 };
        let released = WebhookRecord { webhook, secret: String::new(), previous: None }.encode_row();
        let mut stored = FullWebhookRecord::decode_row(&released).unwrap();
        let mut change = |rooms: Vec<RoomId>, now| {
            stored.extra = with_rooms(&stored, &rooms, now);
            stored.record.webhook.rooms = rooms;
            stored = FullWebhookRecord::decode_row(&stored.encode_row()).unwrap();
            [a, b, c].map(|room| starts_at(&stored, room))
        };
        assert_eq!(change(vec![a, b], 20)[..2], [10, 20]);
        assert_eq!(change(vec![], 30), [10, 20, 30]);
        assert_eq!(change(vec![], 40), [10, 20, 30]);
        assert_eq!(change(vec![c], 50)[2], 30);
        assert_eq!(change(vec![], 60), [60, 60, 30]);
    }
}
