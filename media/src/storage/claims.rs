//! The objects through which a restored installation learns that another one still uses its storage.
//!
//! A restore leaves the empty object `hubbub-restored/<installation ID>`. An installation contests that claim by writing to it.

use std::io;

use futures_util::TryStreamExt;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStoreExt, PutPayload};
use uuid::Uuid;

use super::Storage;

const PREFIX: &str = "hubbub-restored/";

pub struct Claim {
    pub installation: Uuid,
    pub is_contested: bool,
    /// Unix time in milliseconds.
    pub written_at: u64,
}

impl Claim {
    pub fn object(&self) -> String {
        path(self.installation).into()
    }

    fn parse(object: &ObjectMeta) -> Option<Self> {
        let name: &str = object.location.as_ref();
        Some(Self {
            installation: Uuid::try_parse(name.strip_prefix(PREFIX)?).ok()?,
            is_contested: object.size > 0,
            written_at: object.last_modified.timestamp_millis().try_into().unwrap_or(0),
        })
    }
}

impl Storage {
    pub async fn claims(&self) -> io::Result<Vec<Claim>> {
        let objects: Vec<ObjectMeta> = self.objects.list(Some(&Path::from(PREFIX))).try_collect().await?;
        Ok(objects.iter().filter_map(Claim::parse).collect())
    }

    pub async fn claim(&self, installation: Uuid) -> io::Result<()> {
        self.objects.put(&path(installation), PutPayload::new()).await?;
        Ok(())
    }

    pub async fn contest(&self, claim: &Claim, by: Uuid) -> io::Result<()> {
        self.objects.put(&path(claim.installation), format!("in use by installation {by}\n").into()).await?;
        Ok(())
    }
}

fn path(installation: Uuid) -> Path {
    Path::from(format!("{PREFIX}{installation}"))
}
