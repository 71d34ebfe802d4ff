//! Threads and saved messages.
//!
//! A reply is an ordinary message of its room. A feed consumer numbers each thread's replies and updates its followers' lists, so
//! posting costs nothing extra. Clients receive the signals `thread` (a room's summary changed), `thread_read`, `threads` and `saved`.

mod consumer;
mod dropped;
mod following;
mod list;
mod markers;
mod read;
mod receipts;
mod replied;
mod rows;
mod saved;

use std::collections::BTreeSet;

use schema::record::Record;
use schema::{RoomId, UserId};

pub use self::following::followers;
pub(crate) use self::following::following;
pub(crate) use self::list::mark_room_read;
pub use self::list::read_seq;
use crate::Host;
use crate::platform::lifecycle::{BoxFuture, PersonalData};

/// Public methods check the user's permissions.
#[derive(Clone)]
pub struct Threads {
    host: Host,
}

impl Threads {
    pub fn new(host: Host) -> Self {
        Self { host }
    }
}

impl PersonalData for Threads {
    fn name(&self) -> &'static str {
        "threads"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>> {
        Box::pin(async move {
            let threads = list::load(&self.host, user).await?;
            let (followed, read): (Vec<_>, Vec<_>) = threads.into_iter().partition(markers::is_followed);
            let saved = rows::load(&self.host, rows::saved(user)).await?.messages;
            let saved: Vec<_> =
                saved.iter().map(|(room, seq, at)| serde_json::json!({ "room": room, "seq": seq, "saved_at": at })).collect();
            Ok(serde_json::json!({ "followed": followed, "read": read, "saved": saved }))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let updates = list::updates(&self.host, user).await?;
            let listed = rows::load(&self.host, rows::followed(user)).await?.threads;
            let mut threads: BTreeSet<(RoomId, u64)> = listed.iter().map(|thread| (thread.room, thread.root)).collect();
            threads.extend(updates.iter().map(|update| (update.room, update.root)));
            for (room, root) in threads {
                rows::update(&self.host, rows::followers(room, root), |row| row.following.retain(|each| *each != user)).await?;
            }
            list::delete_updates(&self.host, &updates).await?;
            self.host.records().delete(rows::followed(user).key()).await?;
            self.host.records().delete(rows::saved(user).key()).await?;
            Ok(())
        })
    }
}
