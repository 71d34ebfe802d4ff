//! Imports and exports over the admin socket: one command starts a transfer, and further ones read its output.

use std::collections::HashMap;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use features::transfer::{self, Input, Options, Output};
use parking_lot::Mutex;
use schema::error::RequestError;
use schema::rest::InviteAuthors;
use schema::{ErrorCode, RoomId, UserId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Beyond this limit, the oldest output is dropped, because its CLI command must have been interrupted.
const OUTPUTS_MAX: usize = 8;

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TransferCommand {
    /// Errors: `NotFound` if the node cannot read the path, or sees another file there.
    Import {
        path: PathBuf,
        inode: u64,
        options: Options,
    },
    Export {
        room: RoomId,
    },
    Read {
        id: Uuid,
    },
    ListImports {},
    CancelImport {
        id: Uuid,
    },
    InviteAuthors(InviteAuthors),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    pub id: Uuid,
    /// In base64. `None` at the end.
    pub data: Option<String>,
}

#[derive(Clone)]
pub struct Transfers {
    service: transfer::Transfers,
    outputs: Arc<Mutex<HashMap<Uuid, Output>>>,
}

impl Transfers {
    pub fn new(service: transfer::Transfers) -> Self {
        Self { service, outputs: Arc::default() }
    }

    pub async fn execute(&self, command: TransferCommand) -> Result<Chunk, RequestError> {
        let mut output = match command {
            TransferCommand::Import { path, inode, options } => {
                let opened = std::fs::File::open(&path).and_then(|file| file.metadata());
                if !opened.is_ok_and(|metadata| metadata.ino() == inode) {
                    return Err(RequestError::new(ErrorCode::NotFound, format!("the node cannot read {}", path.display())));
                }
                self.service.import(Input::Path(path), options)?
            }
            TransferCommand::Export { room } => self.service.export(room, None).await?,
            TransferCommand::Read { id } => self.take(id)?,
            TransferCommand::ListImports {} => output_of(&self.service.running().await?),
            TransferCommand::CancelImport { id } => output_of(&self.service.cancel(id).await?),
            TransferCommand::InviteAuthors(request) => output_of(&self.service.invite(UserId::SYSTEM, &request).await?),
        };
        let bytes = output.recv().await.transpose().map_err(|error| RequestError::new(ErrorCode::Unavailable, error.to_string()))?;
        let id = Uuid::now_v7();
        let mut outputs = self.outputs.lock();
        outputs.extend(bytes.is_some().then_some((id, output)));
        if let Some(oldest) = outputs.keys().min().copied().filter(|_| outputs.len() > OUTPUTS_MAX) {
            outputs.remove(&oldest);
        }
        Ok(Chunk { id, data: bytes.map(|bytes| STANDARD.encode(bytes)) })
    }

    pub(crate) async fn queue_invitations(&self, request: &InviteAuthors) -> Result<Chunk, RequestError> {
        Ok(chunk_of(&self.service.queue_invitations(UserId::SYSTEM, request).await?))
    }

    pub(crate) async fn deliveries(&self, users: &[UserId]) -> Result<Chunk, RequestError> {
        Ok(chunk_of(&self.service.deliveries(users).await?))
    }

    fn take(&self, id: Uuid) -> Result<Output, RequestError> {
        self.outputs
            .lock()
            .remove(&id)
            .ok_or_else(|| RequestError::new(ErrorCode::Unavailable, "the node has restarted; run the command again"))
    }
}

pub(crate) fn chunk_of(value: &impl Serialize) -> Chunk {
    Chunk { id: Uuid::nil(), data: Some(STANDARD.encode(schema::wire::to_json(value))) }
}

/// An output that consists of one JSON value.
fn output_of(value: &impl Serialize) -> Output {
    let (sender, output) = tokio::sync::mpsc::channel(1);
    let _ = sender.try_send(Ok(schema::wire::to_json(value)));
    output
}
