//! Limits concurrent uploads on a node, since each buffers up to one part.

use parking_lot::Mutex;
use schema::{ErrorCode, UserId};

use crate::Error;

const NODE_MAX: usize = 128;
const USER_MAX: usize = 10;

/// The owner of each upload in flight.
#[derive(Default)]
pub struct UploadPermits(Mutex<Vec<UserId>>);

pub struct Permit<'a>(&'a UploadPermits, UserId);

impl UploadPermits {
    pub fn acquire(&self, user: UserId) -> Result<Permit<'_>, Error> {
        let mut active = self.0.lock();
        if active.iter().filter(|owner| **owner == user).count() >= USER_MAX {
            return Err(Error::new(ErrorCode::RateLimited, format!("at most {USER_MAX} of your uploads can run at once; retry later")));
        }
        if active.len() >= NODE_MAX {
            return Err(Error::new(ErrorCode::Busy, "too many uploads are in flight; retry later"));
        }
        active.push(user);
        Ok(Permit(self, user))
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut active = self.0.0.lock();
        if let Some(index) = active.iter().position(|owner| *owner == self.1) {
            active.swap_remove(index);
        }
    }
}
