//! Finds the initial cursor of a consumer that starts at a point in time.

use schema::RoomId;

use crate::Host;

/// The seq of the room's last event before `time`, at most `head`, or 0 if there is none.
pub(crate) async fn last_seq_before(host: &Host, room: RoomId, head: u64, time: u64) -> anyhow::Result<u64> {
    // Most rooms have had no event since, so the binary search tries the head first.
    let mut low = 0;
    let mut high = head;
    let mut probe = head;
    while low < high {
        if host.event_unchecked(room, probe).await?.is_some_and(|event| event.at < time) {
            low = probe;
        } else {
            high = probe - 1;
        }
        probe = (low + high).div_ceil(2);
    }
    Ok(low)
}
