//! The final audit: one member of each room reads its full history through the API, which is recorded. A gap between pages is an error.

use std::time::Duration;

use schema::{Event, RoomId};

use crate::client::{Api, Error, is_temporary};
use crate::history::{Clock, Entry, Recorder};

pub use crate::compat::aliases::audit::*;

const PAGE_SIZE: usize = 200;

/// A room and an API client of one of its members.
#[derive(Clone, Debug)]
pub struct AuditTarget {
    pub room: RoomId,
    pub reader: Api,
}

/// Reads the room from seq 1 to its head.
pub async fn read(target: &AuditTarget) -> Result<Vec<Event>, Error> {
    let mut events: Vec<Event> = Vec::new();
    loop {
        let page = match target.reader.page_after(target.room, events.len() as u64, PAGE_SIZE).await {
            Err(error) if is_temporary(&error) => {
                tokio::time::sleep(Duration::from_millis(20)).await;
                continue;
            }
            page => page?,
        };
        let head = page.head;
        for event in page.events {
            let expected = events.len() as u64 + 1;
            if event.seq != expected {
                return Err(Error::Hole { room: target.room, due: expected, came: event.seq });
            }
            events.push(event);
        }
        let last_seq = events.len() as u64;
        if last_seq >= head {
            return Ok(events);
        }
        if page.to < last_seq || page.from > page.to {
            return Err(Error::Hole { room: target.room, due: last_seq + 1, came: page.from });
        }
    }
}

/// Reads and records every room. Returns the rooms' heads.
pub async fn write(rooms: &[AuditTarget], clock: Clock, recorder: &mut Recorder) -> Result<Vec<(RoomId, u64)>, Error> {
    let mut heads = Vec::with_capacity(rooms.len());
    for target in rooms {
        let events = read(target).await?;
        let head = events.len() as u64;
        heads.push((target.room, head));
        recorder.write(clock.now_us(), &Entry::Final { room: target.room, base: 0, head, events });
    }
    Ok(heads)
}
