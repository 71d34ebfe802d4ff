//! Images outside messages: profile and room pictures, and a workspace's custom emoji and stickers.

use schema::error::RequestError;
use schema::limits::NAME_CHARS_MAX;
use schema::record::{AssetEntry, AssetList, AssetScope, Record};
use schema::rest::CustomEmoji;
use schema::{ErrorCode, FileId, RoomId, UserId};
use store::RecordsExt;

use super::{ByteStream, Destination, Files, NewUpload};
use crate::derive_cmid;

const EMOJI_MAX: usize = 5000;
const EMOJI_NAME_MAX: usize = 48;

impl Files {
    pub async fn picture_url(&self, scope: AssetScope) -> Result<Option<String>, RequestError> {
        Ok(self.entries(scope).await?.first().map(|entry| self.asset_link(entry.file)))
    }

    pub async fn set_picture(&self, owner: UserId, scope: AssetScope, length: u64, body: ByteStream) -> Result<(), RequestError> {
        let new = NewUpload { owner, destination: Destination::Asset(scope), name: "picture", declared_type: "", length };
        let entry = AssetEntry { file: self.upload(new, body).await?.id, name: String::new(), pack: None };
        let (before, _) = self.modify(AssetList::empty(scope), |list| list.entries = vec![entry.clone()]).await?;
        self.keep(scope, entry.file).await?;
        for replaced in before.entries {
            if replaced != entry {
                self.remove_asset(scope, replaced.file).await?;
            }
        }
        Ok(())
    }

    /// Also true after the picture was removed.
    pub(crate) async fn has_had_picture(&self, user: UserId) -> Result<bool, RequestError> {
        Ok(self.0.host.records().get(AssetList::empty(AssetScope::UserPicture(user)).key()).await?.is_some())
    }

    /// Returns false, and keeps nothing, if the user has ever had a picture.
    pub(crate) async fn set_first_picture(&self, user: UserId, length: u64, body: ByteStream) -> Result<bool, RequestError> {
        let scope = AssetScope::UserPicture(user);
        let new = NewUpload { owner: user, destination: Destination::Asset(scope), name: "picture", declared_type: "", length };
        let file = self.upload(new, body).await?.id;
        let first = AssetList { scope, entries: vec![AssetEntry { file, name: String::new(), pack: None }] };
        let stored = crate::platform::rows::update(&self.0.host, first.key(), |list| Ok(list.unwrap_or_else(|| first.clone()))).await?;
        if stored == first {
            self.keep(scope, file).await?;
        } else {
            self.discard(file, user).await?;
        }
        Ok(stored == first)
    }

    /// Sets a picture that no user uploaded. Each room has an owner id of its own, so that rooms share no storage quota.
    pub async fn set_unowned_picture(&self, room: RoomId, length: u64, body: ByteStream) -> Result<(), RequestError> {
        let owner = UserId(derive_cmid(&[b"room picture", room.as_bytes()]).0);
        self.set_picture(owner, AssetScope::RoomPicture(room), length, body).await
    }

    pub async fn remove_picture(&self, scope: AssetScope) -> Result<(), RequestError> {
        for entry in self.entries(scope).await? {
            self.remove_asset(scope, entry.file).await?;
        }
        Ok(())
    }

    pub async fn emoji(&self, workspace: RoomId) -> Result<Vec<CustomEmoji>, RequestError> {
        Ok(self.entries(AssetScope::Emoji(workspace)).await?.into_iter().map(|entry| self.describe_emoji(entry)).collect())
    }

    /// With a `pack`, adds a sticker.
    pub async fn add_emoji(
        &self,
        owner: UserId,
        workspace: RoomId,
        name: &str,
        pack: Option<&str>,
        length: u64,
        body: ByteStream,
    ) -> Result<CustomEmoji, RequestError> {
        let scope = AssetScope::Emoji(workspace);
        let (name, pack) = validate_names(name, pack)?;
        let new = NewUpload { owner, destination: Destination::Asset(scope), name: &name, declared_type: "", length };
        let file = self.upload(new, body).await?.id;
        let entry = AssetEntry { file, name, pack };
        let is_taken = |list: &AssetList| list.entries.iter().any(|other| other.name == entry.name && other.pack == entry.pack);
        let add = |list: &mut AssetList| {
            if !is_taken(list) && list.entries.len() < EMOJI_MAX {
                list.entries.push(entry.clone());
            }
        };
        let (_, list) = self.modify(AssetList::empty(scope), add).await?;
        if !list.entries.contains(&entry) {
            self.discard(file, owner).await?;
            let full =
                RequestError::new(ErrorCode::TooLong, format!("a workspace can have {EMOJI_MAX} emoji and stickers; remove some first"));
            return Err(if is_taken(&list) { ErrorCode::NameTaken.into() } else { full });
        }
        self.keep(scope, file).await?;
        Ok(self.describe_emoji(entry))
    }

    /// Does nothing to a file of another scope.
    pub async fn remove_asset(&self, scope: AssetScope, id: FileId) -> Result<(), RequestError> {
        match self.record(id).await? {
            Some(file) if file.asset == Some(scope) => self.discard(id, file.owner).await,
            _ => self.unlink(scope, id).await,
        }
    }

    pub(super) async fn unlink(&self, scope: AssetScope, file: FileId) -> Result<(), RequestError> {
        let (before, after) = self.modify(AssetList::empty(scope), |list| list.entries.retain(|entry| entry.file != file)).await?;
        if before != after {
            self.announce_assets(scope);
        }
        Ok(())
    }

    async fn keep(&self, scope: AssetScope, id: FileId) -> Result<(), RequestError> {
        self.update(id, |file| file.expires_at = None).await?;
        self.announce_assets(scope);
        Ok(())
    }

    fn announce_assets(&self, scope: AssetScope) {
        match scope {
            AssetScope::UserPicture(user) => {
                self.0.host.signal_user(user, "picture", format!("users/{user}"));
                crate::people::changes::publish(&self.0.host, user);
            }
            AssetScope::RoomPicture(room) => self.0.host.signal_room(room, "picture", format!("rooms/{room}")),
            AssetScope::Emoji(workspace) => self.0.host.signal_room(workspace, "emoji", ""),
        }
    }

    async fn entries(&self, scope: AssetScope) -> Result<Vec<AssetEntry>, RequestError> {
        let list = self.0.host.records().fetch::<AssetList>(AssetList::empty(scope).key()).await?;
        Ok(list.map(|(list, _)| list.entries).unwrap_or_default())
    }

    fn describe_emoji(&self, AssetEntry { file, name, pack }: AssetEntry) -> CustomEmoji {
        CustomEmoji { file, name, pack, url: self.asset_link(file) }
    }
}

fn validate_names(name: &str, pack: Option<&str>) -> Result<(String, Option<String>), RequestError> {
    let name = name.trim().trim_matches(':').to_ascii_lowercase();
    if !(1..=EMOJI_NAME_MAX).contains(&name.len()) || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_+-".contains(c)) {
        return Err(RequestError::new(ErrorCode::BadRequest, format!("`name` must have 1 to {EMOJI_NAME_MAX} of a-z, 0-9, _, + and -")));
    }
    let pack = pack.map(str::trim).filter(|pack| !pack.is_empty());
    if pack.is_some_and(|pack| pack.chars().count() > NAME_CHARS_MAX || pack.contains(char::is_control)) {
        return Err(RequestError::new(ErrorCode::BadRequest, format!("`pack` must be one line of at most {NAME_CHARS_MAX} characters")));
    }
    Ok((name, pack.map(str::to_owned)))
}
