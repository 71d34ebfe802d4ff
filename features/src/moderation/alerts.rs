//! Tells moderators about new reports. Best effort: the queue is the record.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use schema::error::RequestError;
use schema::record::{ReportWatchers, User};
use schema::{Role, RoomId, UserId};
use store::memory::Bounds;
use tokio::time::Instant;

use super::{Reports, SERVER};
use crate::platform::cache::Expiring;
use crate::platform::lifecycle::BoxFuture;
use crate::platform::rows;

/// Its data is the scope: `server`, or a workspace id.
const SIGNAL: &str = "reports";
/// A scope's moderators are listed, and get a push, at most this often per node.
const PUSH_EVERY: Duration = Duration::from_secs(60);
const WATCHERS_MAX: usize = 200;

type Push = Box<dyn Fn(RoomId, Vec<UserId>) -> BoxFuture<'static, Result<(), RequestError>> + Send + Sync>;

pub struct Alerts {
    push: OnceLock<Push>,
    /// By scope.
    moderators: Expiring<RoomId, Arc<[UserId]>>,
}

impl Default for Alerts {
    fn default() -> Self {
        Self {
            push: OnceLock::new(),
            moderators: Expiring::new(Bounds::SMALL, PUSH_EVERY, |_, users: &Arc<[UserId]>| size_of_val(&users[..])),
        }
    }
}

impl Reports {
    /// Sets how a scope's moderators get a push notification. Only the first call has an effect.
    pub fn on_alert(&self, push: Push) {
        let _ = self.alerts.push.set(push);
    }

    /// Subscribes an administrator to the server's queue. The server has no index of its administrators.
    pub async fn watch_server_queue(&self, admin: UserId) -> Result<(), RequestError> {
        let add = |row: &mut ReportWatchers| {
            if !row.users.contains(&admin) {
                row.users.insert(0, admin);
                row.users.truncate(WATCHERS_MAX);
            }
        };
        let (before, after) = rows::edit(&self.host, ReportWatchers::default(), add).await?;
        if before != after {
            self.alerts.moderators.remove(&SERVER);
        }
        Ok(())
    }

    pub(super) fn alert(&self, scope: RoomId, accused: UserId) {
        let reports = self.clone();
        crate::task::spawn(async move {
            if let Err(error) = reports.send_alert(scope, accused).await {
                tracing::warn!(%scope, %error, "cannot alert moderators to a report");
            }
        });
    }

    async fn send_alert(&self, scope: RoomId, accused: UserId) -> Result<(), RequestError> {
        let now = Instant::now();
        let cached = self.alerts.moderators.get(&scope);
        let is_due = cached.is_none();
        let moderators = match cached {
            Some(moderators) => moderators,
            None => self.moderators(scope).await?.into(),
        };
        let recipients: Vec<UserId> = moderators.iter().copied().filter(|user| *user != accused).collect();
        let name = if scope == SERVER { "server".to_owned() } else { scope.to_string() };
        recipients.iter().for_each(|user| self.host.signal_user(*user, SIGNAL, &name));
        if is_due {
            self.alerts.moderators.insert(scope, moderators, now);
        }
        match self.alerts.push.get().filter(|_| is_due) {
            Some(push) => push(scope, recipients).await,
            None => Ok(()),
        }
    }

    async fn moderators(&self, scope: RoomId) -> Result<Vec<UserId>, RequestError> {
        if scope == SERVER {
            let mut found = Vec::new();
            for user in rows::load(&self.host, ReportWatchers::default()).await?.users {
                found.extend(rows::get::<User>(&self.host, User::key_of(user)).await?.filter(|user| user.admin).map(|user| user.id));
            }
            return Ok(found);
        }
        let members = self.host.all_members_unchecked(scope).await?;
        Ok(members.into_iter().filter(|(_, role)| *role >= Role::Moderator).map(|(user, _)| user).collect())
    }
}
