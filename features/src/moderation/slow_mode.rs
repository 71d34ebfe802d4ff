//! Applies slow mode to the messages that the system posts for a user. They share a timer with the user's own posts.

use std::sync::Arc;

use parking_lot::Mutex;
use schema::authz::Action;
use schema::error::{Reason, RequestError};
use schema::{Cmid, ErrorCode};

use super::SERVER;
use super::enforce::Enforcer;
use super::restrictions::remaining_ms;
use crate::platform::host::SLOW_MODE_SERVICE;
use crate::{Caller, Host, RoomService, now_ms};

pub(super) struct SlowMode {
    host: Host,
    enforcer: Arc<Enforcer>,
    /// Requests run concurrently, and only one of them may find the interval over.
    timer_lock: Mutex<()>,
}

impl SlowMode {
    pub fn start(host: &Host, enforcer: Arc<Enforcer>) -> Arc<Self> {
        let service = Arc::new(Self { host: host.clone(), enforcer, timer_lock: Mutex::default() });
        host.serve(&service);
        service
    }
}

impl RoomService for SlowMode {
    const NAME: &'static str = SLOW_MODE_SERVICE;
    type Request = Cmid;
    type Response = ();

    async fn handle(self: Arc<Self>, caller: Caller, cmid: Cmid) -> Result<(), RequestError> {
        let Caller { user, room, from_client } = caller;
        if from_client {
            return Err(ErrorCode::Forbidden.into());
        }
        let mut limits = None;
        for scope in self.enforcer.tenants.of_room(room).await?.into_iter().chain([SERVER]) {
            limits = limits.or(self.enforcer.settings.cache.get(scope.0).await?.items.limits(room));
        }
        let Some(limits) = limits else { return Ok(()) };
        if self.host.may(user, room, Action::ReviewModeration).await? {
            return Ok(());
        }
        let _timer = self.timer_lock.lock();
        let now = now_ms();
        let wait_ms = remaining_ms(self.enforcer.last_posts.get(&(room, user)), Some(cmid), &limits, now);
        if wait_ms > 0 {
            return Err(RequestError::forbidden(Reason::SlowMode, Reason::SlowMode.message_with_wait(wait_ms.div_ceil(1000))));
        }
        self.enforcer.last_posts.insert((room, user), (now, cmid));
        Ok(())
    }
}
