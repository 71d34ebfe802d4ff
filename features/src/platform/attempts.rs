//! Counts attempts across a cluster that has no Redis: each key is counted in the memory of the node that owns its slot.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::Ephemeral;
use store::ephemeral::{Budget, Digest};

use crate::{Caller, Host, RoomService};

/// After this long the caller counts locally, so that sign-in survives the owner's failure.
const TIMEOUT: Duration = Duration::from_secs(2);

pub struct SharedAttempts {
    host: Host,
    local: Arc<dyn Ephemeral>,
    /// A budget's name is static. Nodes send only the few that the server defines.
    names: Mutex<Vec<&'static str>>,
}

#[derive(Serialize, Deserialize)]
pub struct Request {
    budget: (String, u32, u64),
    #[serde(rename = "who")]
    subject: Digest,
    give_back: bool,
}

impl SharedAttempts {
    pub fn start(host: Host, local: Arc<dyn Ephemeral>) -> Arc<Self> {
        let attempts = Arc::new(Self { host, local, names: Mutex::default() });
        attempts.host.serve(&attempts);
        attempts
    }

    /// Like `Ephemeral::count`. `None` if the key's owner did not answer.
    pub async fn count(&self, budget: Budget, who: Digest) -> Option<Result<(), u32>> {
        self.send(budget, who, false).await
    }

    /// Like `Ephemeral::refund`. `None` if the key's owner did not answer.
    pub async fn give_back(&self, budget: Budget, who: Digest) -> Option<()> {
        self.send(budget, who, true).await.map(drop)
    }

    async fn send(&self, budget: Budget, subject: Digest, give_back: bool) -> Option<Result<(), u32>> {
        let request = Request { budget: (budget.name.to_owned(), budget.burst, budget.interval_ms), subject, give_back };
        let room = RoomId::from_bytes(*subject.first_chunk()?);
        let call = Box::pin(self.host.rpc::<Self>(UserId::SYSTEM, room, &request));
        tokio::time::timeout(TIMEOUT, call).await.ok()?.ok()
    }

    fn intern(&self, name: String) -> &'static str {
        let mut names = self.names.lock();
        names.iter().copied().find(|known| *known == name).unwrap_or_else(|| {
            let name: &'static str = name.leak();
            names.push(name);
            name
        })
    }
}

impl RoomService for SharedAttempts {
    const NAME: &'static str = "attempts";
    type Request = Request;
    type Response = Result<(), u32>;

    async fn handle(self: Arc<Self>, caller: Caller, request: Request) -> Result<Result<(), u32>, RequestError> {
        if caller.from_client {
            return Err(ErrorCode::Forbidden.into());
        }
        let Request { budget: (name, burst, interval_ms), subject, give_back } = request;
        let budget = Budget { name: self.intern(name), burst, interval_ms };
        Ok(if give_back { Ok(self.local.refund(budget, subject).await?) } else { self.local.count(budget, subject).await? })
    }
}
