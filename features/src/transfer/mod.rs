//! Import and export of history. `read` turns each format into the items of `model`, `import` applies them, and `export` writes them.

mod context;
mod export;
pub(crate) mod import;
mod invitations;
pub mod model;
pub mod read;
mod report;
mod running;
pub mod skips;

use std::io;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::Mutex;
use schema::error::RequestError;
use schema::rest::{BatchResult, RunningImport, RunningImports};
use schema::{ErrorCode, RoomId, UserId};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;

use crate::notify::Notifier;
pub use context::{Accounts, Context};
pub use import::Input;
pub use import::batch::ImportedMessage;
use import::open_targets::OpenTargets;
pub use report::{Options, Report};

/// What one node runs at a time. A stalled download holds its export for up to a minute.
const IMPORTS_MAX: usize = 2;
const EXPORTS_MAX: usize = 16;
const EXPORTS_PER_USER_MAX: usize = 2;

/// What a running import or export produces. It ends with an error if the result is incomplete.
pub type Output = mpsc::Receiver<io::Result<Bytes>>;

#[derive(Clone)]
pub struct Transfers {
    context: Arc<Context>,
    /// `None` in an offline command.
    notifier: Option<Arc<Notifier>>,
    public_url: Arc<str>,
    imports: Arc<Semaphore>,
    exports: Arc<Semaphore>,
    /// One entry per running export, which ends with it. The operator counts as one user.
    readers: Arc<Mutex<Vec<Weak<Option<UserId>>>>>,
    open_targets: Arc<OpenTargets>,
}

impl Transfers {
    pub fn new(context: Context) -> Self {
        let imports = Arc::new(Semaphore::new(IMPORTS_MAX));
        let exports = Arc::new(Semaphore::new(EXPORTS_MAX));
        let context = Arc::new(context);
        Self { context, notifier: None, public_url: "".into(), imports, exports, readers: Arc::default(), open_targets: Arc::default() }
    }

    pub fn with_notifier(self, notifier: Arc<Notifier>) -> Self {
        Self { notifier: Some(notifier), ..self }
    }

    /// The address of the web client, for links between imported messages.
    pub fn with_public_url(self, url: &str) -> Self {
        Self { public_url: url.trim_end_matches('/').into(), ..self }
    }

    /// The imports of all nodes, oldest first.
    pub async fn running(&self) -> Result<RunningImports, RequestError> {
        Ok(RunningImports { imports: running::list(&self.context.host).await? })
    }

    /// The import stops at its next heartbeat. Errors: `NotFound`.
    pub async fn cancel(&self, id: uuid::Uuid) -> Result<RunningImport, RequestError> {
        running::cancel(&self.context.host, &id.to_string()).await
    }

    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Outputs one JSON [`Report`] per line. The import continues if the output is dropped.
    pub fn import(&self, input: Input, options: Options) -> Result<Output, RequestError> {
        let permit = self.admit(&self.imports)?;
        let context = self.context.clone();
        let (sender, output) = mpsc::channel(1);
        let public_url = self.public_url.clone();
        crate::task::spawn(async move {
            let report = import::run(&context, &public_url, input, options, &sender).await;
            drop(permit);
            let _ = sender.send(Ok(report.line())).await;
        });
        Ok(output)
    }

    /// Appends the messages to their rooms, each room's in order, and returns one result for each. It continues if the future is dropped,
    /// so that what was stored is also marked as read. With `ordered`, a room stops at its first refused message.
    pub async fn append(&self, messages: Vec<ImportedMessage>, ordered: bool, deadline: Instant) -> Result<Vec<BatchResult>, RequestError> {
        let context = self.context.clone();
        let open_targets = self.open_targets.clone();
        let task = crate::task::spawn(async move { import::batch::append(&context, &open_targets, messages, ordered, deadline).await });
        task.await.map_err(|_| ErrorCode::Unavailable.into())
    }

    /// Outputs a zip of the room, or of a workspace and its channels, limited to what `reader` may read.
    pub async fn export(&self, room: RoomId, reader: Option<UserId>) -> Result<Output, RequestError> {
        let rooms = export::rooms(&self.context.host, room, reader).await?;
        if let Err(error) = self.context.files.require_storage().await {
            for room in &rooms {
                if self.context.files.is_used_in(*room).await? {
                    return Err(error);
                }
            }
        }
        let permit = (self.admit_reader(reader)?, self.admit(&self.exports)?);
        let context = self.context.clone();
        let (sender, output) = mpsc::channel(2);
        crate::task::spawn(async move {
            let result = export::run(&context, rooms, reader, sender.clone()).await;
            drop(permit);
            if let Err(error) = result {
                let _ = sender.send(Err(io::Error::other(error))).await;
            }
        });
        Ok(output)
    }

    fn admit_reader(&self, reader: Option<UserId>) -> Result<Arc<Option<UserId>>, RequestError> {
        let mut readers = self.readers.lock();
        readers.retain(|other| other.strong_count() > 0);
        if readers.iter().filter_map(Weak::upgrade).filter(|other| **other == reader).count() >= EXPORTS_PER_USER_MAX {
            return Err(RequestError::new(ErrorCode::Busy, "your other exports are still running; retry later"));
        }
        let entry = Arc::new(reader);
        readers.push(Arc::downgrade(&entry));
        Ok(entry)
    }

    fn admit(&self, running: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, RequestError> {
        running
            .clone()
            .try_acquire_owned()
            .map_err(|_| RequestError::new(ErrorCode::Busy, "other imports or exports are running; retry later"))
    }
}
