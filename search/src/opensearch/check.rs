//! Runs everything that a node asks of OpenSearch on a scratch index.

use std::time::Duration;

use anyhow::Result;
use uuid::Uuid;

use super::{IndexPolicy, OpenSearch};
use crate::condition::Condition;
use crate::document::{Change, Document, Lookup, Position};

impl OpenSearch {
    /// Fails unless an index can be created, written and searched. Returns the error of its clean-up or maintenance, which does not fail
    /// the check. The scratch alias starts with the configured one, so the same permissions apply.
    pub async fn check(mut self) -> Result<Option<anyhow::Error>> {
        self.config.index = format!("{}-check-{}", self.config.index, Uuid::new_v4().simple());
        // A rollover and a purge are then due at once.
        self.policy = IndexPolicy { rollover_documents: 0, purge_interval: Duration::from_millis(1), ..self.policy };
        self.create_first().await?;
        let author = Uuid::new_v4();
        let used = self.write_and_find(author).await;
        let maintained = if used.is_ok() { self.erase_and_maintain(author).await } else { Ok(()) };
        let cleared = self.clear().await.map_err(|error| error.context(format!("cannot delete the indices {}*", self.config.index)));
        used?;
        Ok(cleared.and(maintained).err())
    }

    async fn write_and_find(&self, author: Uuid) -> Result<()> {
        let position = Position { at: 1, room: Uuid::new_v4(), seq: 1 };
        self.indices().await?;
        self.apply(&[&Change::Put(Document { position, version: 1, author, has: Vec::new(), tokens: "check".into() })]).await?;
        let lookup = Lookup {
            phrases: Vec::new(),
            rooms: [position.room].into(),
            authors: Vec::new(),
            has: Vec::new(),
            since: 0,
            before: Position { at: Position::NUMBER_MAX, ..position },
            limit: 1,
        };
        self.find(&lookup, &Condition::TRUE).await.map(drop)
    }

    async fn erase_and_maintain(&self, author: Uuid) -> Result<()> {
        self.erase_author(author).await.map_err(|error| error.context("cannot delete a document"))?;
        self.maintain(1).await.map_err(|error| error.context("cannot roll over or purge an index"))
    }
}
