//! What viewers can do besides following events: reports, attachments, floating reactions, names and tokens.

use std::sync::Arc;

use features::files::{Destination, Files, NewUpload, Settings, Storage, Variant};
use features::integrations::Registry;
use features::moderation::{Moderation, SERVER};
use features::server_api::{ApiKeys, AppData, ServerRooms};
use features::tenants::{self, Tenants, room_id_in};
use features::viewers::{ReactionRelay, Viewer, Viewers};
use features::{Caller, Host, RoomService};
use futures_util::{StreamExt, stream};
use schema::access::{RoomAccess, ViewerPolicy, ViewerSettings};
use schema::client::RoomCommand;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::event::Message;
use schema::record::TenancyKind;
use schema::rest::{ApiScope, CreateApiKey, FloatingReactions, PutSanction, RoomAccessSettings, SanctionKind};
use schema::{ErrorCode, FileId, RoomId, RoomKind, RoomSettings, UserId};
use tempfile::TempDir;
use tokio::task::JoinSet;

use crate::fixture::DEADLINE;
use crate::moderation::{create, run, submit, user};

const ANONYMOUS: Viewer = Viewer { user: None, has_token: false };
const WITH_TOKEN: Viewer = Viewer { user: None, has_token: true };
const HIDDEN: Result<(), ErrorCode> = Err(ErrorCode::NotFound);
const FORBIDDEN: Result<(), ErrorCode> = Err(ErrorCode::Forbidden);

struct Stage {
    host: Host,
    files: Files,
    owner: UserId,
    room: RoomId,
    _folder: TempDir,
}

impl Stage {
    async fn new(host: &Host) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let settings = Settings {
            storage: Some(Storage::local(&folder.path().join("files"), 0).unwrap()),
            link_secret: [7; 32],
            link_s: 60,
            file_bytes_max: 1_000,
            user_bytes_max: 0,
            upload_expiry_ms: 600_000,
            images_parallel: 1,
            ffmpeg: None,
            scratch_dir: folder.path().to_owned(),
            reserve_bytes: 0,
        };
        let files = Files::start(host.clone(), settings, None, &mut JoinSet::new());
        let owner = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        Self { host: host.clone(), files, owner, room, _folder: folder }
    }

    /// Each has empty caches, as if a second had passed.
    fn viewers(&self) -> Arc<Viewers> {
        Viewers::start(self.host.clone(), ApiKeys::new(Registry::new(self.host.clone())), self.files.clone())
    }

    async fn open(&self, viewers: ViewerPolicy, react: bool, show_attachments: bool) {
        let settings = ViewerSettings { show_attachments, ..ViewerSettings::default() };
        let access = RoomAccessSettings::new(RoomAccess { viewers, post: false, react }, settings);
        ServerRooms::new(self.host.clone(), AppData::new(self.host.clone())).set_access_settings(self.room, access).await.unwrap();
    }

    async fn upload(&self, owner: UserId, room: RoomId) -> FileId {
        let new = NewUpload { owner, destination: Destination::Room(room), name: "notes.txt", declared_type: "text/plain", length: 5 };
        self.files.upload(new, stream::iter([Ok("hello".into())]).boxed()).await.unwrap().id
    }

    async fn download(&self, viewer: Viewer, seq: u64, file: FileId) -> Result<(), ErrorCode> {
        code(self.viewers().attachment(viewer, self.room, seq, file, Variant::Original).await.map(|content| assert_eq!(content.size, 5)))
    }

    async fn sanctioned(&self, moderation: &Moderation, kind: SanctionKind) -> UserId {
        let user = user(&self.host).await;
        let request = PutSanction { kind, seconds: (kind != SanctionKind::Ban).then_some(600), reason: String::new() };
        moderation.settings.impose(SERVER, Some(self.room), user, self.owner, request).await.unwrap();
        user
    }
}

fn code(result: Result<(), RequestError>) -> Result<(), ErrorCode> {
    result.map_err(|error| error.code)
}

fn signed_in(user: UserId) -> Viewer {
    Viewer { user: Some(user), has_token: false }
}

#[test]
fn a_viewer_is_admitted_by_the_policy_unless_banned_or_of_another_tenant() {
    run(async |host, moderation| {
        let stage = Stage::new(host).await;
        let (viewers, ada) = (stage.viewers(), user(host).await);
        assert_eq!(code(viewers.admit(signed_in(ada), stage.room).await), HIDDEN);
        stage.open(ViewerPolicy::Token, false, false).await;
        assert_eq!(code(viewers.admit(signed_in(ada), stage.room).await), HIDDEN);
        assert_eq!(code(viewers.admit(Viewer { has_token: true, ..signed_in(ada) }, stage.room).await), Ok(()));
        stage.open(ViewerPolicy::SignedIn, false, false).await;
        for (kind, expected) in [(SanctionKind::Timeout, Ok(())), (SanctionKind::Ban, FORBIDDEN)] {
            let viewer = signed_in(stage.sanctioned(&moderation, kind).await);
            assert_eq!(code(viewers.admit(viewer, stage.room).await), expected);
        }

        let own = create(host, stage.owner, RoomKind::Workspace, &[]).await.unwrap();
        let other = create(host, stage.owner, RoomKind::Workspace, &[]).await.unwrap();
        let room = room_id_in(Some(own), "keynote");
        tenants::assign(host, TenancyKind::Room, room.0, own).await.unwrap();
        let group = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
        submit(host, stage.owner, room, group).await.unwrap();
        let access = RoomAccess { viewers: ViewerPolicy::Anyone, ..RoomAccess::default() };
        submit(host, UserId::SYSTEM, room, RoomCommand::SetAccess(access)).await.unwrap();
        for (tenant, expected) in [(own, Ok(())), (other, HIDDEN)] {
            let customer = user(host).await;
            tenants::assign(host, TenancyKind::User, customer.0, tenant).await.unwrap();
            assert_eq!(code(viewers.admit(signed_in(customer), room).await), expected);
        }
        assert!(moderation.tenants.is_named(room, "keynote").await.unwrap());
        assert!(!moderation.tenants.is_named(room, "other").await.unwrap());
    });
}

#[test]
fn a_name_selects_a_tenant_only_with_a_line_feed() {
    run(async |host, _moderation| {
        let tenants = Tenants::new(host.clone());
        assert_eq!(tenants.room_named(None, "acme\nkeynote").await, Ok(room_id_in(Some(room_id_in(None, "acme")), "keynote")));
        assert_eq!(tenants.room_named(None, "acme/keynote").await, Ok(room_id_in(None, "acme/keynote")));
    });
}

#[test]
fn viewers_download_only_what_the_author_of_an_undeleted_message_uploaded_and_attached() {
    run(async |host, _moderation| {
        let stage = Stage::new(host).await;
        let (room, owner) = (stage.room, stage.owner);
        let private = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        let attached = stage.upload(owner, room).await;
        let unattached = stage.upload(owner, room).await;
        let of_another_user = stage.upload(user(host).await, room).await;
        let of_another_room = stage.upload(owner, private).await;
        let describe = |id| Attachment { id, name: "notes.txt".into(), ..Attachment::default() };
        let message = Message { attachments: [attached, of_another_user, of_another_room].map(describe).into(), ..Message::default() };
        let seq = submit(host, owner, room, RoomCommand::post(message)).await.unwrap();

        stage.open(ViewerPolicy::Anyone, false, false).await;
        assert_eq!(stage.download(ANONYMOUS, seq, attached).await, HIDDEN);
        stage.open(ViewerPolicy::Anyone, false, true).await;
        assert_eq!(stage.download(ANONYMOUS, seq, attached).await, Ok(()));
        for (seq, file) in [(seq, unattached), (seq, of_another_user), (seq, of_another_room), (1, attached), (seq + 100, attached)] {
            assert_eq!(stage.download(ANONYMOUS, seq, file).await, HIDDEN);
        }

        stage.open(ViewerPolicy::Closed, false, true).await;
        assert_eq!(stage.download(WITH_TOKEN, seq, attached).await, HIDDEN);
        stage.open(ViewerPolicy::Token, false, true).await;
        assert_eq!(stage.download(ANONYMOUS, seq, attached).await, HIDDEN);
        assert_eq!(stage.download(WITH_TOKEN, seq, attached).await, Ok(()));
        submit(host, owner, room, RoomCommand::Delete { target: seq, reason: None }).await.unwrap();
        assert_eq!(stage.download(WITH_TOKEN, seq, attached).await, HIDDEN);
    });
}

#[test]
fn floating_reactions_need_the_right_to_react_and_are_rate_limited_and_not_stored() {
    run(async |host, moderation| {
        let stage = Stage::new(host).await;
        let (room, ada) = (stage.room, user(host).await);
        let hearts = || FloatingReactions { counts: [("💙".to_owned(), 3)].into() };
        let relay = || ReactionRelay::start(stage.viewers(), moderation.clone());
        let send =
            async |relay: Arc<ReactionRelay>, user: UserId| code(relay.handle(Caller { room, user, from_client: true }, hearts()).await);
        assert_eq!(send(relay(), ada).await, HIDDEN);
        assert_eq!(send(relay(), stage.owner).await, Ok(()));
        stage.open(ViewerPolicy::SignedIn, false, false).await;
        assert_eq!(send(relay(), ada).await, FORBIDDEN);
        assert_eq!(send(relay(), stage.owner).await, Ok(()));
        stage.open(ViewerPolicy::SignedIn, true, false).await;
        for kind in [SanctionKind::Timeout, SanctionKind::Ban] {
            assert_eq!(send(relay(), stage.sanctioned(&moderation, kind).await).await, FORBIDDEN);
        }

        let (relay, head) = (relay(), host.room(room).await.unwrap().unwrap().head);
        assert_eq!(tokio::join!(send(relay.clone(), ada), send(relay.clone(), ada)), (Ok(()), Err(ErrorCode::RateLimited)));
        relay.send(room, &hearts()).await.unwrap();
        assert_eq!(host.room(room).await.unwrap().unwrap().head, head);
    });
}

#[test]
fn a_client_cannot_ask_for_the_viewer_count() {
    run(async |host, _moderation| {
        let stage = Stage::new(host).await;
        let viewers = stage.viewers();
        assert_eq!(viewers.count(stage.room).await, Ok(0));
        let caller = Caller { room: stage.room, user: stage.owner, from_client: true };
        assert_eq!(code(viewers.handle(caller, ()).await.map(drop)), HIDDEN);
    });
}

#[test]
fn earlier_and_later_revocations_of_keys_are_reported_once() {
    run(async |host, _moderation| {
        let keys = ApiKeys::new(Registry::new(host.clone()));
        let request = || CreateApiKey { name: "backend".into(), scopes: vec![ApiScope::Rooms], workspace: None };
        let earlier = keys.create(request()).await.unwrap().key.id;
        let later = keys.create(request()).await.unwrap().key.id;
        keys.create(request()).await.unwrap();
        keys.revoke(earlier).await.unwrap();
        let (report, mut reported) = tokio::sync::mpsc::unbounded_channel();
        let task = tokio::spawn(keys.clone().watch_revocations(move |key| report.send(key).unwrap()));
        assert_eq!(tokio::time::timeout(DEADLINE, reported.recv()).await.unwrap(), Some(earlier));

        keys.revoke(later).await.unwrap();
        assert_eq!(tokio::time::timeout(DEADLINE, reported.recv()).await.unwrap(), Some(later));
        task.abort();
        assert_eq!(reported.recv().await, None);
    });
}
