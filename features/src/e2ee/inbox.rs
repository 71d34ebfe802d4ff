//! The to-device inbox, which carries room keys and verification messages.

use schema::UserId;
use schema::error::RequestError;
use schema::record::KeyLogId;
use schema::rest::{DeviceAddress, DeviceInbox, DeviceMessage, SendToDevices, SentToDevices};

use super::log::{Entry, check_entry};
use super::writer::Change;
use super::{ADDRESSES_MAX, CALLS_AT_ONCE, KeyServer, OwnDevice, SIGNAL, check_count};
use crate::platform::batches::in_batches;

impl KeyServer {
    pub async fn send(&self, caller: UserId, request: SendToDevices) -> Result<SentToDevices, RequestError> {
        let SendToDevices { id, room, messages } = request;
        check_count("messages", messages.len(), ADDRESSES_MAX)?;
        messages.iter().try_for_each(|message| check_entry(&id, &message.data))?;
        let addresses: Vec<DeviceAddress> = messages.iter().map(|message| message.to.clone()).collect();
        let reachable = self.reachable(caller, room, &addresses).await?;
        let (known, unknown): (Vec<_>, Vec<_>) =
            messages.into_iter().partition(|message| reachable.contains(&(message.to.user, message.to.device)));
        let calls: Vec<_> = known.into_iter().map(|message| self.deliver(caller, &id, message)).collect();
        let full = in_batches(CALLS_AT_ONCE, calls).await?.into_iter().flatten().collect();
        Ok(SentToDevices { unknown: unknown.into_iter().map(|message| message.to).collect(), full })
    }

    /// Returns the address if its inbox is full.
    async fn deliver(&self, sender: UserId, request: &str, message: DeviceMessage) -> Result<Option<DeviceAddress>, RequestError> {
        let DeviceMessage { to, data } = message;
        let entry = Entry { sender, request: request.to_owned(), data };
        if !self.inboxes.change(to.user, to.device, Change::Append(entry)).await? {
            return Ok(Some(to));
        }
        self.host.signal_user(to.user, SIGNAL, to.device.to_string());
        Ok(None)
    }

    pub async fn inbox(&self, own: OwnDevice) -> Result<DeviceInbox, RequestError> {
        self.check_registered(own).await?;
        let (messages, more) = self.log(own.user, KeyLogId::Inbox(own.device)).read(0).await?;
        Ok(DeviceInbox { messages, more, counts: self.pre_key_counts(own).await? })
    }

    pub async fn acknowledge(&self, own: OwnDevice, seq: u64) -> Result<(), RequestError> {
        self.check_registered(own).await?;
        let deleted = self.log(own.user, KeyLogId::Inbox(own.device)).delete_segments(seq).await?;
        self.inboxes.change(own.user, own.device, Change::Trim { seq, deleted }).await.map(drop)
    }
}
