//! Finds the running calls among several rooms from their stored rows, without asking each room's owner.

use schema::authz::Action;
use schema::error::RequestError;
use schema::record::{CallRow, Record};
use schema::rest::{CallState, RunningCalls};
use schema::{RoomId, UserId};
use store::Range;
use store::records::decode;

use super::Calls;

impl Calls {
    /// Leaves out the rooms that the user may not read.
    pub async fn running(&self, user: UserId, rooms: &[RoomId]) -> Result<RunningCalls, RequestError> {
        let ranges = rooms.iter().map(|room| Range::one(CallRow::empty(*room).key())).collect();
        let mut calls = Vec::new();
        for found in self.host.records().scan_all(ranges).await? {
            let Some(stored) = found.first() else { continue };
            let CallRow { room, call, ended, .. } = decode(stored)?;
            if call.is_some() && ended.is_none() && self.host.may(user, room, Action::Read).await? {
                calls.push(CallState { room, version: stored.stamp, call });
            }
        }
        Ok(RunningCalls { calls })
    }
}
