//! Repairs a damaged room on its owner, which alone knows where history ends and the tail begins.
//!
//! A repair can outlast an RPC, so it runs as a task and the caller polls it. If the room moves, the next poll starts it on the new owner.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use parking_lot::Mutex;
use schema::error::RequestError;
use schema::peer::RoomRpc;
use schema::wire::{from_json, to_json};
use schema::{ErrorCode, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::recovery::{Position, on_all_replicas};
use store::{Error, Journal};
use tokio::sync::watch;
use uuid::Uuid;

use super::Node;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::recovery::{Repair, RepairReport, StoredRoom};

const SERVICE: &str = "room.repair";
/// How long a poll waits for the result.
const POLL_TIMEOUT: Duration = Duration::from_secs(1);
const RESULT_TTL: Duration = Duration::from_secs(60);
/// The report must fit into one response.
const LISTED_RANGES_MAX: usize = 4_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RepairRequest {
    pub room: RoomId,
    /// The same for all polls of one repair.
    pub id: Uuid,
    pub is_dry_run: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RepairStatus {
    Running { checked: u64, events: u64 },
    Done { report: RepairReport, unlisted_ranges: usize },
    Failed { reason: String },
}

struct Repairs {
    env: Arc<NodeEnv>,
    reader: Reader,
    journal: Arc<dyn Journal>,
    statuses: Mutex<HashMap<RepairRequest, watch::Receiver<RepairStatus>>>,
}

impl Node {
    /// Starts the repair on the room's owner, unless it runs already. The caller repeats the call while the status is `Running`.
    pub async fn repair_room(&self, request: RepairRequest) -> RepairStatus {
        let rpc = RoomRpc { room: request.room, user: UserId::SYSTEM, from_client: false, service: SERVICE.into(), data: json(&request) };
        let reason = match self.rpc(rpc).await.map(|data| from_json(data.as_bytes())) {
            Ok(Ok(status)) => return status,
            Ok(Err(_)) | Err(RequestError { code: ErrorCode::NotFound, .. }) => "the room's owner runs another release; finish the upgrade",
            Err(_) => "the room's owner did not respond; run the command again",
        };
        RepairStatus::Failed { reason: reason.into() }
    }

    /// Whether damage keeps the room from accepting requests.
    pub async fn is_blocked_by_damage(&self, room: RoomId) -> bool {
        matches!(crate::room::load::check_recent_events(self.reader(), room).await, Err(Error::Corrupt(_)))
    }

    pub(super) fn serve_repairs(&self) {
        let journal = self.projector.journal.clone();
        let repairs =
            Arc::new(Repairs { env: self.services.env.clone(), reader: self.reader().clone(), journal, statuses: Mutex::default() });
        self.set_rpc_handler(SERVICE, Box::new(move |rpc| repairs.clone().poll(rpc).boxed()));
    }
}

impl Repairs {
    async fn poll(self: Arc<Self>, rpc: RoomRpc) -> Result<String, RequestError> {
        if rpc.from_client {
            return Err(ErrorCode::NotFound.into());
        }
        let request: RepairRequest = from_json(rpc.data.as_bytes()).map_err(|_| RequestError::from(ErrorCode::BadRequest))?;
        let mut status = match self.statuses.lock().entry(request) {
            Entry::Occupied(entry) => entry.get().clone(),
            Entry::Vacant(entry) => {
                let (sender, receiver) = watch::channel(RepairStatus::Running { checked: 0, events: 0 });
                tokio::spawn(self.clone().run(request, sender));
                entry.insert(receiver).clone()
            }
        };
        let finished = status.wait_for(|status| !matches!(status, RepairStatus::Running { .. }));
        if matches!(tokio::time::timeout(POLL_TIMEOUT, finished).await, Ok(Err(_))) {
            return Err(ErrorCode::Internal.into());
        }
        Ok(json(&*status.borrow()))
    }

    async fn run(self: Arc<Self>, request: RepairRequest, status: watch::Sender<RepairStatus>) {
        let result = self.repair(request, &status).await;
        // A repair that fails may have written rows too.
        if !request.is_dry_run {
            self.reader.forget_room(request.room);
        }
        let outcome = match result {
            Ok(mut report) => {
                let unlisted_ranges = report.lost_events.len().saturating_sub(LISTED_RANGES_MAX);
                report.lost_events.truncate(LISTED_RANGES_MAX);
                RepairStatus::Done { report, unlisted_ranges }
            }
            Err(Error::Unknown(cause)) => {
                RepairStatus::Failed { reason: format!("{cause}; check that every database node is up, and run the command again") }
            }
            Err(error) => RepairStatus::Failed { reason: error.to_string() },
        };
        status.send_replace(outcome);
        tokio::time::sleep(RESULT_TTL).await;
        self.statuses.lock().remove(&request);
    }

    async fn repair(&self, request: RepairRequest, status: &watch::Sender<RepairStatus>) -> Result<RepairReport, Error> {
        let records = &*self.env.records;
        let room = StoredRoom { records, slot: self.reader.slot(request.room), id: request.room };
        let end = self.end_of_history(room).await?;
        if end.seq == 0 {
            return Ok(RepairReport::default());
        }
        let repair = Repair {
            room,
            end,
            id: request.id,
            journal: Some(&*self.journal),
            known_user: None,
            keeps_edit_history: self.reader.keeps_edit_history(),
            is_dry_run: request.is_dry_run,
            on_progress: &|checked| drop(status.send_replace(RepairStatus::Running { checked, events: end.seq })),
        };
        let barrier = records.write_barrier().await?;
        let (report, _) = on_all_replicas(repair.run()).await?;
        if !request.is_dry_run {
            barrier.unwrap_or_else(|| records.sync()).await?;
        }
        Ok(report)
    }

    /// The last event that has left the tail. The store is read first: if the tail is empty afterwards, all that was read is complete.
    async fn end_of_history(&self, room: StoredRoom<'_>) -> Result<Position, Error> {
        let stored = on_all_replicas(room.end()).await?;
        let is_owner = self.reader.is_confirmed_local(room.id).await?;
        let Some(tail) = self.reader.local_excerpt(room.id, &(0..0)).filter(|_| is_owner) else {
            return Err(Error::Unusable("the room has moved to another node; run the command again".into()));
        };
        match tail.first() {
            Some(first) => {
                let ordinal = first.ordinal - u64::from(first.body.is_message());
                Ok(Position { seq: first.seq - 1, ordinal, at: first.at.saturating_sub(1) })
            }
            None if stored.seq == 0 => Err(Error::Unusable("no room has this id; see `hubbub room list`".into())),
            None => Ok(stored),
        }
    }
}

fn json(value: &impl Serialize) -> String {
    String::from_utf8_lossy(&to_json(value)).into_owned()
}
