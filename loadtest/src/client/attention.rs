//! Attention reports over the socket, which hold back pushes to a user who is at a device.

use std::time::Duration;

use schema::client::{ATTENTION_SERVICE, Rpc};
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent};

use super::{Error, Socket, Target};
use crate::users::TestUser;

/// As in the SDKs.
pub(crate) const INTERVAL: Duration = Duration::from_secs(60);

pub(crate) fn report(id: u32, is_active: bool) -> ClientEvent {
    let data = format!(r#"{{"active":{is_active}}}"#);
    ClientEvent::Rpc(Rpc { id, room: RoomId::default(), service: ATTENTION_SERVICE.to_owned(), data })
}

/// Returns false for a node that takes reports only over REST. Reports that `user` is not active.
pub(crate) async fn is_supported(target: Target, user: &TestUser) -> Result<bool, Error> {
    let (mut socket, _) = Socket::sign_in(target, user).await?;
    socket.push(&report(1, false));
    loop {
        match socket.next_event().await? {
            ServerEvent::Rpc(_) => return Ok(true),
            ServerEvent::Error(refusal) => return Ok(refusal.code != ErrorCode::NotFound),
            _ => {}
        }
    }
}
