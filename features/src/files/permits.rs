//! Limits concurrent uploads on a node, since each buffers up to one part.

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::{ErrorCode, UserId};

use crate::platform::shares::{Share, Shares, Tenant};

const TENANT_MAX: usize = 128;
const USER_MAX: usize = 10;

pub(crate) struct UploadPermits {
    /// The owner of each upload in flight.
    owners: Mutex<Vec<UserId>>,
    shares: Shares,
}

pub struct Permit<'a> {
    permits: &'a UploadPermits,
    owner: UserId,
    _share: Share,
}

impl Default for UploadPermits {
    fn default() -> Self {
        Self { owners: Mutex::default(), shares: Shares::new("uploads", TENANT_MAX) }
    }
}

impl UploadPermits {
    pub fn acquire(&self, user: UserId, tenant: Tenant) -> Result<Permit<'_>, RequestError> {
        let mut owners = self.owners.lock();
        if owners.iter().filter(|owner| **owner == user).count() >= USER_MAX {
            return Err(RequestError::new(
                ErrorCode::RateLimited,
                format!("at most {USER_MAX} of your uploads can run at once; retry later"),
            ));
        }
        let full = || RequestError::new(ErrorCode::Busy, "too many uploads are in flight; retry later");
        let share = self.shares.try_acquire(tenant).ok_or_else(full)?;
        owners.push(user);
        Ok(Permit { permits: self, owner: user, _share: share })
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut owners = self.permits.owners.lock();
        if let Some(index) = owners.iter().position(|owner| *owner == self.owner) {
            owners.swap_remove(index);
        }
    }
}
