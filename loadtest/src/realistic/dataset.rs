//! The accounts and rooms of a workload. On a single node, each trial runs on its own copy of their data directory.

use std::path::Path;
use std::{fs, io};

use anyhow::{Context, Result};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use schema::rest::CreateRoom;
use schema::{RoomId, RoomKind, RoomSettings, UserId};
use serde_json::Value;
use tempfile::TempDir;
use uuid::Uuid;

use super::progress::Progress;
use super::workload::Workload;
use super::{Options, server};
use crate::client::{Api, Target};
use crate::process::{self, Process};
use crate::users::{TestUser, provision};

/// Enough concurrent requests to share each fsync.
const CONCURRENT_REQUESTS: usize = 64;

pub struct Dataset {
    pub workload: Workload,
    pub online: Vec<TestUser>,
    /// In the order of `workload.offline_rooms`.
    pub offline: Vec<TestUser>,
    /// An administrator who is in no room.
    pub admin: TestUser,
    /// Each room with its head, in the order of the plan.
    pub rooms: Vec<(RoomId, u64)>,
    /// `None` if the data is in a database.
    folder: Option<TempDir>,
}

impl Dataset {
    pub async fn create(workload: Workload, options: &Options, progress: &Progress) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let mut node = server::start(options, folder.path(), vec![("search", "index", "false".to_owned())]).await?;
        let dataset = Self::create_on(&node, node.target(), workload, progress).await?;
        node.terminate().await?;
        Ok(Self { folder: Some(folder), ..dataset })
    }

    /// Creates the data on a running node, which clients reach at `target`.
    pub(crate) async fn create_on(node: &Process, target: Target, workload: Workload, progress: &Progress) -> Result<Self> {
        progress.stage("creating accounts");
        let online = provision(node, "online-", workload.scenario.population.users, &|_| {}).await?;
        let offline = provision(node, "offline-", workload.offline_rooms.len() as u32, &|_| {}).await?;
        let admin = provision(node, "operator-", 1, &|_| {}).await?.remove(0);
        process::output(node.command(&["user", "promote", &admin.name])).await.context("cannot create an administrator")?;

        progress.stage("creating rooms");
        let requests = workload.population.rooms.iter().enumerate().map(|(number, room)| {
            let offline = workload.offline_rooms.binary_search(&number).ok().map(|index| &offline[index]);
            let others = room.members[1..].iter().map(|account| &online[*account as usize]).chain(offline);
            create_room(target, &online[room.members[0] as usize], others.map(|user| user.tokens.user).collect(), number)
        });
        let rooms = stream::iter(requests).buffered(CONCURRENT_REQUESTS).try_collect().await?;
        Ok(Self { workload, online, offline, admin, rooms, folder: None })
    }

    /// Copies the data to where a node that is started in `folder` expects it.
    pub fn copy_to(&self, folder: &Path) -> Result<()> {
        let source = self.folder.as_ref().context("the data has no directory")?;
        copy_directory(&source.path().join("data"), &folder.join("data")).context("cannot copy the prepared data")
    }
}

/// Creates a direct room for two users and a group for more. Its only event is its creation, so its head is 1.
async fn create_room(target: Target, owner: &TestUser, members: Vec<UserId>, number: usize) -> Result<(RoomId, u64)> {
    let (room, kind, name) = match members[..] {
        [other] => (RoomId::direct(owner.tokens.user, other), RoomKind::Direct, String::new()),
        _ => (RoomId(Uuid::now_v7()), RoomKind::Group, format!("group {number}")),
    };
    let request = CreateRoom { room: Some(room), kind, settings: RoomSettings { name, ..RoomSettings::default() }, members };
    let api = Api::signed_in(target, &owner.tokens.access);
    server::send::<Value>(&api, Method::POST, "/v1/rooms", &request).await.with_context(|| format!("cannot create room {number}"))?;
    Ok((room, 1))
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    fs::set_permissions(to, fs::metadata(from)?.permissions())?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        let copy = to.join(entry.file_name());
        if kind.is_dir() {
            copy_directory(&entry.path(), &copy)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), &copy)?;
            // Otherwise the server's first fsync would write the copy.
            fs::File::open(copy)?.sync_all()?;
        }
    }
    Ok(())
}
