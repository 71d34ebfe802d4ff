//! The final audit: one member of each room reads its full history through the API, which is recorded. A gap between pages is an error.

use std::time::Duration;

use schema::rest::Page;
use schema::{Event, RoomId};
use tokio::time::{Instant, sleep};

use crate::client::{Api, Error, is_temporary};
use crate::history::{Clock, Entry, Recorder};

pub(crate) const PAGE_SIZE: usize = 200;
/// A page request that still fails after this time fails the audit.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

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
        let after = events.len() as u64;
        let page = retry(|| target.reader.page_after(target.room, after, PAGE_SIZE)).await?;
        let head = page.head;
        for event in page.events {
            let expected = events.len() as u64 + 1;
            if event.seq != expected {
                return Err(Error::Hole { room: target.room, expected, received: event.seq });
            }
            events.push(event);
        }
        let last_seq = events.len() as u64;
        if last_seq >= head {
            return Ok(events);
        }
        if page.to < last_seq || page.from > page.to {
            return Err(Error::Hole { room: target.room, expected: last_seq + 1, received: page.from });
        }
    }
}

async fn retry<F: Future<Output = Result<Page, Error>>>(request: impl Fn() -> F) -> Result<Page, Error> {
    let started = Instant::now();
    loop {
        match request().await {
            Err(error) if is_temporary(&error) && started.elapsed() < RETRY_TIMEOUT => sleep(Duration::from_millis(20)).await,
            page => return page,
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

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn reading_from_a_node_that_stays_down_fails() {
        let started = Instant::now();
        let refused = || async { Err(Error::Connect(ErrorKind::ConnectionRefused.into())) };
        let result = tokio::time::timeout(2 * RETRY_TIMEOUT, retry(refused)).await.expect("the audit never gave up");
        assert!(matches!(result, Err(Error::Connect(_))), "{result:?}");
        assert!(started.elapsed() >= RETRY_TIMEOUT);
    }
}
