//! Selects the rooms of an inbox page by their labels, and by whether the user has hidden them.

use std::collections::HashMap;

use futures_util::future::BoxFuture;
use schema::error::RequestError;
use schema::{RoomId, UserId};

use super::HiddenRooms;
use crate::Host;
use crate::platform::host::RoomSelection;
use crate::server_api::normalize_labels;

pub struct Selection {
    host: Host,
    /// A room must have all of them.
    labels: Vec<String>,
    hidden: HashMap<RoomId, u64>,
    lists_hidden: bool,
}

impl Selection {
    /// `labels` are separated by commas. It selects either the hidden rooms or the others. Errors: `bad_request` for invalid labels.
    pub async fn load(host: &Host, user: UserId, labels: &str, lists_hidden: bool) -> Result<Self, RequestError> {
        let labels = normalize_labels(labels.split_terminator(',').map(str::to_owned).collect())?;
        let hidden = HiddenRooms::new(host.clone()).list(user).await?.into_iter().collect();
        Ok(Self { host: host.clone(), labels, hidden, lists_hidden })
    }
}

impl RoomSelection for Selection {
    fn admits(&self, room: RoomId, ordinal: u64) -> bool {
        let is_hidden = self.hidden.get(&room).is_some_and(|hidden_at| ordinal <= *hidden_at);
        is_hidden == self.lists_hidden
    }

    fn matches<'a>(&'a self, rooms: &'a [RoomId]) -> BoxFuture<'a, Result<Vec<bool>, store::Error>> {
        if self.labels.is_empty() {
            return Box::pin(std::future::ready(Ok(vec![true; rooms.len()])));
        }
        Box::pin(self.host.have_labels(rooms, &self.labels))
    }
}
