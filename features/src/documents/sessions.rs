//! The editors that have a document open, with their cursors and partly received updates.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schema::error::RequestError;
use schema::{ErrorCode, UserId};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::protocol::{Cursor, Edit, from_base64};

const TIMEOUT: Duration = Duration::from_secs(30);
const SESSIONS_MAX: usize = 500;
const SESSIONS_PER_USER_MAX: usize = 20;
const UPDATE_BYTES_MAX: usize = 2 << 20;
const BUFFERED_BYTES_MAX: usize = 2 * UPDATE_BYTES_MAX;

pub type SessionId = (UserId, u32);

struct Session {
    seen: Instant,
    cursor: Option<Cursor>,
    parts: Vec<u8>,
}

#[derive(Default)]
pub struct Sessions {
    open: BTreeMap<SessionId, Session>,
    changed: BTreeSet<SessionId>,
}

impl Sessions {
    pub fn join(&mut self, id: SessionId) -> Result<(), RequestError> {
        let cursor = self.open.remove(&id).and_then(|session| session.cursor);
        if self.open.len() >= SESSIONS_MAX || self.open.range((id.0, 0)..=(id.0, u32::MAX)).count() >= SESSIONS_PER_USER_MAX {
            return Err(RequestError::new(ErrorCode::Busy, "the document is open in too many editors; retry later"));
        }
        self.open.insert(id, Session { seen: Instant::now(), cursor, parts: Vec::new() });
        self.changed.insert(id);
        Ok(())
    }

    pub fn remove(&mut self, id: SessionId) {
        if self.open.remove(&id).is_some() {
            self.changed.insert(id);
        }
    }

    pub fn remove_user(&mut self, user: UserId) {
        self.changed.extend(self.open.extract_if(.., |id, _| id.0 == user).map(|(id, _)| id));
    }

    pub fn expire(&mut self) {
        self.changed.extend(self.open.extract_if(.., |_, session| session.seen.elapsed() > TIMEOUT).map(|(id, _)| id));
    }

    /// Returns the update once it is complete.
    pub fn receive(&mut self, id: SessionId, edit: &Edit) -> Result<Option<Vec<u8>>, RequestError> {
        if edit.more && self.open.values().map(|session| session.parts.len()).sum::<usize>() > BUFFERED_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::Busy, "too many large updates are arriving; retry later"));
        }
        let session = self.open.get_mut(&id).filter(|session| session.parts.len() == edit.offset).ok_or_else(ended)?;
        session.seen = Instant::now();
        if std::mem::replace(&mut session.cursor, edit.cursor) != edit.cursor {
            self.changed.insert(id);
        }
        let mut update = std::mem::take(&mut session.parts);
        update.extend(from_base64(&edit.update)?);
        if update.len() > UPDATE_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, format!("an update can have at most {UPDATE_BYTES_MAX} bytes")));
        }
        if edit.more || update.is_empty() {
            session.parts = update;
            return Ok(None);
        }
        Ok(Some(update))
    }

    pub fn users(&self) -> Vec<UserId> {
        let mut users: Vec<UserId> = self.open.keys().map(|id| id.0).collect();
        users.dedup();
        users
    }

    pub fn all(&self) -> Vec<Value> {
        self.open.keys().map(|id| self.describe(*id)).collect()
    }

    pub fn take_changes(&mut self) -> Vec<Value> {
        std::mem::take(&mut self.changed).into_iter().map(|id| self.describe(id)).collect()
    }

    fn describe(&self, id: SessionId) -> Value {
        match self.open.get(&id) {
            Some(session) => json!({ "user": id.0, "session": id.1, "cursor": session.cursor }),
            None => json!({ "user": id.0, "session": id.1, "left": true }),
        }
    }
}

fn ended() -> RequestError {
    RequestError::new(ErrorCode::OutOfOrder, "the editing session has ended or a part is missing; send `sync`")
}
