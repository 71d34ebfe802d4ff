//! Limits how many items of one kind a user can have. Files have their own quota in bytes.

use schema::error::RequestError;
use schema::record::{QuotaUsage, Record};
use schema::{ErrorCode, UserId};
use uuid::Uuid;

use super::rows;
use crate::Host;

pub struct Quota {
    /// Part of the stored key.
    pub name: String,
    pub max: usize,
    /// Completes "you already have 100 …".
    pub refusal: &'static str,
}

impl Quota {
    /// Counts the item once, however often it is claimed. Errors: `QuotaExceeded`.
    pub async fn claim(&self, host: &Host, user: UserId, item: Uuid) -> Result<(), RequestError> {
        let claim = |usage: &mut QuotaUsage| {
            if !usage.items.contains(&item) {
                if usage.items.len() >= self.max {
                    return Err(RequestError::new(ErrorCode::QuotaExceeded, format!("you already have {} {}", self.max, self.refusal)));
                }
                usage.items.push(item);
            }
            Ok(())
        };
        rows::modify(host, self.empty(user), claim).await
    }

    pub async fn release(&self, host: &Host, user: UserId, item: Uuid) -> Result<(), store::Error> {
        rows::edit(host, self.empty(user), |usage| usage.items.retain(|other| *other != item)).await.map(drop)
    }

    fn empty(&self, user: UserId) -> QuotaUsage {
        QuotaUsage { user, quota: self.name.clone(), items: Vec::new() }
    }
}

pub async fn erase(host: &Host, user: UserId) -> Result<(), store::Error> {
    rows::delete_where(host.records(), QuotaUsage { user, ..QuotaUsage::default() }.key(), |_: &QuotaUsage| true).await
}
