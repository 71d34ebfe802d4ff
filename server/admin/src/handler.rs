//! Executes admin commands. The same code serves a running node and offline data.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use actors::{Node, Submission};
use features::integrations::Registry;
use features::privacy::Erasures;
use features::room_list::{self, ListedRoom};
use features::server_api::ApiKeys;
use futures_util::FutureExt;
use hubbub_auth::{self as auth, Auth, NewUser, Origin};
use hubbub_telemetry::logs;
use hubbub_telemetry::traces::journey;
use schema::error::RequestError;
use schema::peer::trace::TraceTarget;
use schema::{Cmid, DeviceId, ErrorCode, RoomId, RoomKind, RoomSettings, UserId, client, rest};
use store::Records;
use store::encryption::keyring;
use uuid::Uuid;

use super::command::{RoomEntry, TraceSubject, UserEntry};
use super::transfer::{Chunk, Transfers, chunk_of};
use super::{AdminCommand, AdminResponse, Refused, users};
use crate::cluster::{ClusterHandle, command};
use crate::import::export;
use crate::observe::Observer;
use crate::plan::{self, Measurements, StoreUsage, UsageSampler};

const USERS_PAGE_MAX: usize = 1000;
/// Events per response, which limits its text to 64 × 16 KiB.
const EXPORT_PAGE: u64 = 64;

#[derive(Clone)]
pub struct AdminHandler {
    pub auth: Auth,
    pub records: Arc<dyn Records>,
    pub node: Node,
    /// This node's cluster. `None` for offline data.
    pub cluster: Option<ClusterHandle>,
    pub observer: Observer,
    /// Samples usage for `hubbub plan`. `None` for offline data.
    pub watch: Option<UsageSampler>,
    pub transfers: Option<Transfers>,
    /// The cluster's slot count. Each slot has its own partition of rooms.
    pub slots: u16,
}

/// A target for admin socket commands. `execute_command` executes one.
pub trait ExecuteCommand: Clone + Send + Sync + 'static {
    fn execute_command(&self, command: AdminCommand) -> impl Future<Output = Result<AdminResponse, Refused>> + Send;
}

pub fn set_log_level(level: &str) -> Result<AdminResponse, Refused> {
    logs::set_level(level).map_err(|error| Refused::new(ErrorCode::BadRequest, error.to_string()))?;
    Ok(AdminResponse::Done {})
}

impl ExecuteCommand for AdminHandler {
    async fn execute_command(&self, command: AdminCommand) -> Result<AdminResponse, Refused> {
        let entry = super::audit::Entry::for_command(self, &command).await;
        let response = self.execute(command).boxed().await?;
        if let Some(entry) = entry {
            entry.record(self, &response).await;
        }
        Ok(response)
    }
}

fn transfer_response(result: Result<Chunk, RequestError>) -> Result<AdminResponse, Refused> {
    result.map(AdminResponse::Transfer).map_err(|error| Refused::new(error.code, error.message))
}

impl AdminHandler {
    fn transfer_service(&self) -> Result<&Transfers, Refused> {
        self.transfers.as_ref().ok_or_else(|| Refused::new(ErrorCode::Unavailable, "start a node and retry"))
    }

    async fn execute(&self, command: AdminCommand) -> Result<AdminResponse, Refused> {
        match command {
            AdminCommand::AddUser { name, display, password, admin } => {
                let user = self.auth.sign_in.add_user(NewUser { name, display, password, admin }).await?;
                Ok(AdminResponse::User(user_entry(user)))
            }
            AdminCommand::EnsureUsers { users, sign_in_as } => users::ensure(&self.auth, users, sign_in_as).await,
            AdminCommand::ListUsers { after, limit } => {
                let users = self.auth.accounts.users(&after, limit.min(USERS_PAGE_MAX)).await?;
                Ok(AdminResponse::Users { users: users.into_iter().map(user_entry).collect() })
            }
            AdminCommand::SetPassword { name, password } => {
                self.auth.sign_in.set_password(&name, &password).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::DisableUser { name, disabled } => {
                self.auth.sign_in.set_disabled(&name, disabled).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::PromoteUser { name } => {
                let update = rest::UpdateUser { admin: Some(true), disabled: None };
                self.auth.sign_in.update_account(UserId::SYSTEM, self.find_user(&name).await?, update).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::ResetTotp { name } => {
                self.auth.sign_in.remove_totp(self.find_user(&name).await?).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::EraseUser { user } => self.erase(&user).await,
            AdminCommand::ErasureReceipt { receipt } => Ok(AdminResponse::Erasure(self.erasures().receipt(&receipt).await?)),
            AdminCommand::Invite(request) => Ok(AdminResponse::Invited(self.auth.invitations.create_invite(None, request).await?)),
            AdminCommand::Token { name, label } => self.issue_token(&name, label).await,
            AdminCommand::RotateKeys {} => Ok(AdminResponse::Key { kid: self.auth.tokens.rotate_keys().await? }),
            AdminCommand::AddMasterKey { current, new } => {
                keyring::add_key(&*self.records, &current, &new).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::RemoveOtherMasterKeys { current } => {
                keyring::remove_other_keys(&*self.records, &current).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::ApiKey(command) => super::api_keys::execute(&self.auth.sign_in, &self.node, command).await,
            AdminCommand::Transfer(command) => transfer_response(self.transfer_service()?.execute(command).await),
            AdminCommand::UserApiKeys { name } => {
                let keys = ApiKeys::new(Registry::new(features::Host::new(self.node.clone())));
                Ok(AdminResponse::ApiKeys { keys: self.auth.sign_in.api_keys_of(self.find_user(&name).await?, &keys).await? })
            }
            AdminCommand::RepairRoom(request) => Ok(super::repair::poll(&self.node, request).await),
            AdminCommand::MasterKeys { current } => {
                Ok(AdminResponse::Transfer(chunk_of(&keyring::fingerprints(&*self.records, &current).await?)))
            }
            AdminCommand::KeepOnlyMasterKey { current, remove_newer } => {
                Ok(AdminResponse::Transfer(chunk_of(&keyring::keep_only(&*self.records, &current, remove_newer).await?)))
            }
            AdminCommand::QueueInvitations(request) => {
                transfer_response(self.transfer_service()?.queue_invitations(&request).boxed().await)
            }
            AdminCommand::InvitationDeliveries { users } => transfer_response(self.transfer_service()?.deliveries(&users).await),
            AdminCommand::ResumeOutbound {} => {
                store::outbound_pause::resume(&*self.records).await?;
                Ok(AdminResponse::Done {})
            }
            AdminCommand::ListRoomsPage { cursor } => {
                let (rooms, next) = self.room_page(cursor).await?;
                Ok(AdminResponse::RoomPage { rooms, next })
            }
            AdminCommand::Export { room, after } => Ok(AdminResponse::Exported(self.export_page(room, after).await?)),
            AdminCommand::ExportLines { room, after } => {
                let page = self.export_page(room, after).await?;
                let mut names = HashMap::new();
                for user in export::referenced_users(&page) {
                    names.extend(self.auth.accounts.user(user).await?.map(|found| (user, found.name)));
                }
                Ok(AdminResponse::ExportedLines { lines: export::lines(&page, &names), to: page.to, head: page.head })
            }
            AdminCommand::CreateRoom { owner, kind, settings, members } => self.create_room(&owner, kind, settings, members).await,
            AdminCommand::CreateBackup(_)
            | AdminCommand::CheckFiles { .. }
            | AdminCommand::HealthNotes {}
            | AdminCommand::PlainFiles {}
            | AdminCommand::EncryptFiles {} => {
                Err(Refused::new(ErrorCode::BadRequest, "this command is available only on the admin socket and the command line"))
            }
            AdminCommand::SetLogLevel { level } => set_log_level(&level),
            AdminCommand::Top {} => Ok(AdminResponse::Top(self.observer.board().await)),
            AdminCommand::Trace { message } => match self.node.trace(message).await {
                Some(found) => Ok(AdminResponse::Traced(found)),
                None => Err(Refused::new(ErrorCode::NotFound, journey::NOT_TRACED)),
            },
            AdminCommand::Traces {} => Ok(AdminResponse::Traces(self.node.traces().await)),
            AdminCommand::StartTracing { subject: target, minutes } => {
                let target = match target {
                    TraceSubject::Room(room) => TraceTarget::Room(self.existing_room(room).await?),
                    TraceSubject::User(name) => TraceTarget::User(self.find_user(&name).await?),
                };
                let nodes = self.node.start_tracing(target, minutes.saturating_mul(60)).await;
                Ok(AdminResponse::TracingStarted { nodes, minutes })
            }
            AdminCommand::Measure {} => Ok(AdminResponse::Measured(self.measurements().await?)),
            AdminCommand::Cluster(command) => match &self.cluster {
                Some(cluster) => Ok(AdminResponse::Cluster(command::execute(cluster, command).await?)),
                None => Err(Refused::new(ErrorCode::BadRequest, "cluster commands require a running node")),
            },
        }
    }
}

impl AdminHandler {
    fn erasures(&self) -> Erasures {
        Erasures::new(features::Host::new(self.node.clone()))
    }

    async fn erase(&self, user: &str) -> Result<AdminResponse, Refused> {
        // An id without hyphens could also be a username.
        let user = match user.parse::<UserId>() {
            Ok(id) if user.contains('-') => id,
            _ => self.find_user(user).await?,
        };
        Ok(AdminResponse::Erasure(self.auth.sign_in.request_erasure(&self.erasures(), user, rest::ErasureRequester::Cli).await?))
    }

    async fn measurements(&self) -> Result<Measurements, Refused> {
        let no_node = || Refused::new(ErrorCode::BadRequest, "no measurements are available because no node is running");
        let (sampler, cluster) = self.watch.as_ref().zip(self.cluster.as_ref()).ok_or_else(no_node)?;
        let mut measurements = sampler.measurements();
        measurements.nodes = cluster.member.membership().state().nodes.len() as u32;
        if let Some(bytes) = sampler.store_bytes() {
            let (messages, text_bytes) = plan::messages(&*self.records, self.slots).await?;
            measurements.stored = Some(StoreUsage { messages, bytes, text_bytes });
        }
        Ok(measurements)
    }

    async fn export_page(&self, room: RoomId, after: u64) -> Result<rest::Page, Refused> {
        self.node.export(room, after, EXPORT_PAGE).await.map_err(|code| Refused::new(code, code.sentence()))
    }

    async fn issue_token(&self, name: &str, label: String) -> Result<AdminResponse, Refused> {
        let user = self.find_user(name).await?;
        let origin = Origin { address: IpAddr::V4(Ipv4Addr::LOCALHOST), device: DeviceId(Uuid::now_v7()), label };
        let signed_in = self.auth.tokens.start_login(user, origin).await?;
        let access = signed_in.access;
        let refresh = signed_in.refresh;
        Ok(AdminResponse::Token { user, access, expires_in_s: auth::ACCESS_S, refresh })
    }

    async fn create_room(&self, owner: &str, kind: RoomKind, settings: RoomSettings, names: Vec<String>) -> Result<AdminResponse, Refused> {
        let owner = self.find_user(owner).await?;
        let mut members = Vec::with_capacity(names.len());
        for name in &names {
            members.push(self.find_user(name).await?);
        }
        let room = match (kind, members.first()) {
            (RoomKind::Direct, Some(other)) => RoomId::direct(owner, *other),
            _ => RoomId(Uuid::now_v7()),
        };
        let header = client::RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after: 0, prev: None };
        let (submission, response) = Submission::new(owner, header, client::RoomCommand::Create { kind, settings, members });
        self.node.submit([submission]);
        let committed = response.await.map_err(|error| Refused::new(error.code, error.message))?;
        Ok(AdminResponse::Room { room: committed.room })
    }

    async fn find_user(&self, name: &str) -> Result<UserId, Refused> {
        let user = self.auth.accounts.user_named(name).await?;
        user.map(|user| user.id).ok_or_else(|| Refused::new(ErrorCode::NotFound, format!("there is no user named \"{name}\"")))
    }

    async fn existing_room(&self, room: RoomId) -> Result<RoomId, Refused> {
        self.node.head(room).await.map(|_| room).map_err(|code| match code {
            ErrorCode::NotFound => Refused::new(code, "no room has this id; see `hubbub room list`"),
            code => Refused::new(code, "room lookup is temporarily unavailable"),
        })
    }

    async fn room_page(&self, cursor: Option<String>) -> Result<(Vec<RoomEntry>, Option<String>), Refused> {
        let page = room_list::page(&features::Host::new(self.node.clone()), cursor.as_deref(), room_list::PAGE_MAX).await?;
        Ok((page.rooms.into_iter().map(room_entry).collect(), page.next))
    }
}

fn room_entry(room: ListedRoom) -> RoomEntry {
    let ListedRoom { row, settings, members, messages, at, .. } = room;
    RoomEntry { room: row.room, kind: row.kind, name: settings.name, messages, members, at }
}

fn user_entry(user: schema::record::User) -> UserEntry {
    let schema::record::User { id, name, display, admin, created_at, last_seen: _ } = user;
    UserEntry { id, name, display, admin, created_at }
}
