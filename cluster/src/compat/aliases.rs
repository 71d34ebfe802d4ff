//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use bytes::Bytes;
use schema::SlotId;
use crate::{Member, Membership, MembershipStatus, NodeId, Ring, State, Status, Table};
use crate::detector::{Detector, Suspect};
use crate::link::{Authority, AuthorityError, CallError, CertificateRequest, ConnectionObserver, Credentials, Decoder, Frame};
use crate::link::{FrameError, Hello, Inbound, InboundEvent, Mesh, Outbound, Peer, ReceivedRequest, Refusal, ResponseBody, SendError};
use crate::link::{SimNet, VersionRange};
use crate::member::{Error, MembershipQuery, Token};
use crate::member::probe::MembershipResponse;
use crate::membership::{Identity, RaftStorage};
use crate::ring::StaleGrants;

pub mod root {
    #[deprecated(note = "use `MembershipStatus`")] pub use crate::MembershipStatus as Standing;
}

pub mod detector {
    #[deprecated(note = "use `CHECK_GAP_MAX_MS`")] pub const GAP_MS: u64 = crate::detector::CHECK_GAP_MAX_MS;
    #[deprecated(note = "use `CHECK_INTERVAL_MS`")] pub const LOOK_MS: u64 = crate::detector::CHECK_INTERVAL_MS;
    #[deprecated(note = "use `TIMEOUT_MAX_MS`")] pub const SILENCE_MAX_MS: u64 = crate::detector::TIMEOUT_MAX_MS;
    #[deprecated(note = "use `TIMEOUT_MS`")] pub const SILENCE_MS: u64 = crate::detector::TIMEOUT_MS;
}

pub mod link {
    use std::time::Duration;
    use bytes::Bytes;
    use crate::link::Transport;
    #[deprecated(note = "use `NODE_CERTIFICATE_LIFETIME`")] pub const NODE_LASTS: Duration = crate::link::NODE_CERTIFICATE_LIFETIME;
    #[deprecated(note = "use `ResponseBody`")] pub use crate::link::ResponseBody as Answered;
    #[deprecated(note = "use `CallError`")] pub use crate::link::CallError as AskError;
    #[deprecated(note = "use `InboundEvent`")] pub use crate::link::InboundEvent as Heard;
    #[deprecated(note = "use `SendError`")] pub use crate::link::SendError as SayError;
    #[deprecated(note = "use `send_bootstrap_request`")]
    pub async fn knock<T: Transport>(transport: &T, address: &str, authority: [u8; 32], body: Bytes) -> std::io::Result<Bytes> {
        crate::link::send_bootstrap_request::<T>(transport, address, authority, body).await
    }
    #[deprecated(note = "use `ReceivedRequest`")] pub type Asked = crate::link::ReceivedRequest;
    #[deprecated(note = "use `BootstrapRequest`")] pub type Knock = crate::link::BootstrapRequest;
    #[deprecated(note = "use `DialTarget`")] pub type Line = crate::link::DialTarget;
    #[deprecated(note = "use `CertificateRequest`")] pub type Request = crate::link::CertificateRequest;
    #[deprecated(note = "use `ReceivedMessage`")] pub type Said = crate::link::ReceivedMessage;
    #[deprecated(note = "use `VersionRange`")] pub type Speaks = crate::link::VersionRange;
    #[deprecated(note = "use `SenderInfo`")] pub type Whence = crate::link::SenderInfo;
    #[deprecated(note = "use `ConnectionObserver`")] pub use crate::link::ConnectionObserver as Meet;
    #[deprecated(note = "use `LinkHandler`")] pub use crate::link::LinkHandler as Receive;
}

pub mod member {
    use std::path::Path;
    use std::time::Duration;
    use crate::member::{Error, StartMode};
    #[deprecated(note = "use `NODE_CERTIFICATE_LIFETIME`")]
    pub const CERTIFICATES_LAST: Duration = crate::member::NODE_CERTIFICATE_LIFETIME;
    #[deprecated(note = "use `StartMode`")] pub use crate::member::StartMode as Begins;
    #[deprecated(note = "use `start_mode`")]
    pub async fn begins(dir: &Path) -> Result<StartMode, Error> { crate::member::start_mode(dir).await }
    #[deprecated(note = "use `InvalidToken`")] pub use crate::member::InvalidToken as NoToken;
    #[deprecated(note = "use `MembershipQuery`")] pub type Question = crate::member::MembershipQuery;
    #[deprecated(note = "use `JoinRequest`")] pub type Wish = crate::member::JoinRequest;
}

pub mod membership {
    #[deprecated(note = "use `OPENRAFT_LOG_FILTER`")] pub const CHATTY: (&str, &str) = crate::membership::OPENRAFT_LOG_FILTER;
    #[deprecated(note = "use `RaftStorage`")] pub type Folder = crate::membership::RaftStorage;
    #[deprecated(note = "use `ClusterStatus`")] pub type GroupStatus = crate::membership::ClusterStatus;
}

pub mod plan {
    use crate::State;
    use crate::plan::Move;
    #[deprecated(note = "use `in_flight`")] pub fn under_way(state: &State) -> impl Iterator<Item = Move> { crate::plan::in_flight(state) }
}

pub mod ring {
    #[deprecated(note = "use `StaleGrants`")] pub type Outgrown = crate::ring::StaleGrants;
}

pub mod state {
    #[deprecated(note = "use `MembershipStatus`")] pub use crate::state::MembershipStatus as Standing;
}

impl Member {
    #[deprecated(note = "use `chat_mesh`")]
    pub fn chat(&self, observer: Arc<dyn ConnectionObserver>) -> Arc<Mesh> { self.chat_mesh(observer) }
    #[deprecated(note = "use `keep_mesh_updated`")] pub fn follow(&self, mesh: Arc<Mesh>) { self.keep_mesh_updated(mesh) }
    #[deprecated(note = "use `derive_secret`")]
    pub fn secret(&self, purpose: &str) -> Result<[u8; 32], Error> { self.derive_secret(purpose) }
    #[deprecated(note = "use `create_token`")] pub async fn token(&self) -> Result<Token, Error> { self.create_token().await }
}

impl Membership {
    #[deprecated(note = "use `wait_until_active`")]
    pub async fn active(&self) -> Result<(), crate::membership::Error> { self.wait_until_active().await }
    #[deprecated(note = "use `wait_for_new_leader`")]
    pub async fn led_by_another(&self, previous: Option<NodeId>) -> NodeId { self.wait_for_new_leader(previous).await }
    #[deprecated(note = "use `on_node_discovered`")]
    pub fn met(&self, node: NodeId, address: String) { self.on_node_discovered(node, address) }
    #[deprecated(note = "use `start_on_thread`")]
    pub async fn on_thread<F, M, E>(
        start: impl FnOnce() -> F + Send + 'static,
    ) -> Result<(Self, M), E> where F: Future<Output = Result<(Self, M), E>>, M: Send + 'static, E: From<crate::membership::Error> + Send + 'static {
        Self::start_on_thread::<F, M, E>(start).await
    }
    #[deprecated(note = "use `set_moves_in_flight`")]
    pub async fn pace(&self, moves_in_flight: u16) -> Result<(), crate::membership::Error> {
        self.set_moves_in_flight(moves_in_flight).await
    }
    #[deprecated(note = "use `raise_grant`")]
    pub async fn raise(&self, slot: SlotId, epoch: u64) -> Result<bool, crate::membership::Error> { self.raise_grant(slot, epoch).await }
    #[deprecated(note = "use `renew_fingerprint`")]
    pub async fn renew(&self, fingerprint: [u8; 32]) -> Result<(), crate::membership::Error> { self.renew_fingerprint(fingerprint).await }
    #[deprecated(note = "use `membership_status`")]
    pub fn standing(&self, node: NodeId) -> MembershipStatus { self.membership_status(node) }
}

impl Ring {
    #[deprecated(note = "use `is_local`")] pub fn is_ours(&self, slot: SlotId) -> bool { self.is_local(slot) }
}

impl State {
    #[deprecated(note = "use `has_status`")] pub fn is(&self, node: NodeId, status: Status) -> bool { self.has_status(node, status) }
    #[deprecated(note = "use `slot_count_of`")] pub fn owned_by(&self, node: NodeId) -> usize { self.slot_count_of(node) }
    #[deprecated(note = "use `membership_status`")]
    pub fn standing(&self, node: NodeId) -> MembershipStatus { self.membership_status(node) }
}

impl Table {
    #[deprecated(note = "use `single_node`")]
    pub fn alone(node: NodeId, grant: u64, slots: u16) -> Self { Self::single_node(node, grant, slots) }
}

impl Detector {
    #[deprecated(note = "use `on_heartbeat`")]
    pub fn heard(&mut self, node: NodeId, incarnation: u64, now_ms: u64) { self.on_heartbeat(node, incarnation, now_ms) }
    #[deprecated(note = "use `adopt_timeout`")]
    pub fn learn(&mut self, timeout_ms: u64, now_ms: u64) { self.adopt_timeout(timeout_ms, now_ms) }
    #[deprecated(note = "use `check`")]
    pub fn look(&mut self, state: &State, leader: Option<NodeId>, now_ms: u64) -> Vec<Suspect> { self.check(state, leader, now_ms) }
    #[deprecated(note = "use `timeout_ms`")] pub fn silence_ms(&self) -> u64 { self.timeout_ms() }
}

impl Authority {
    #[deprecated(note = "use `generate`")] pub fn make() -> Result<Self, AuthorityError> { Self::generate() }
    #[deprecated(note = "use `derive_secret`")] pub fn secret(&self, purpose: &str) -> [u8; 32] { self.derive_secret(purpose) }
}

impl CertificateRequest {
    #[deprecated(note = "use `generate`")] pub fn make() -> Result<Self, AuthorityError> { Self::generate() }
}

impl Credentials {
    #[deprecated(note = "use `expires_at`")] pub fn ends(&self) -> Result<SystemTime, AuthorityError> { self.expires_at() }
}

impl Decoder {
    #[deprecated(note = "use `next_frame`")] pub fn frame(&mut self) -> Result<Option<Frame>, FrameError> { self.next_frame() }
}

impl Frame {
    #[deprecated(note = "use `is_peer_message`")] pub fn is_word(&self) -> bool { self.is_peer_message() }
}

impl Inbound {
    #[deprecated(note = "use `respond`")] pub fn answer(&mut self, id: u64, response: ResponseBody) { self.respond(id, response) }
    #[deprecated(note = "use `release`")] pub fn consumed(&mut self, bytes: usize) { self.release(bytes) }
    #[deprecated(note = "use `handle_frame`")]
    pub fn hear(&mut self, frame: Frame) -> Result<InboundEvent, FrameError> { self.handle_frame(frame) }
    #[deprecated(note = "use `has_queued_frames`")] pub fn is_waiting(&self) -> bool { self.has_queued_frames() }
    #[deprecated(note = "use `take_frames`")]
    pub fn take(&mut self, bytes_max: usize, frames: &mut Vec<Frame>) -> bool { self.take_frames(bytes_max, frames) }
}

impl Mesh {
    #[deprecated(note = "use `request`")]
    pub fn ask(&self, to: NodeId, body: Bytes, timeout: Duration) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        self.request(to, body, timeout)
    }
    #[deprecated(note = "use `redial_now`")] pub fn call(&self, node: NodeId) { self.redial_now(node) }
    #[deprecated(note = "use `set_peers`")] pub fn follow(&self, addresses: &BTreeMap<NodeId, String>) { self.set_peers(addresses) }
    #[deprecated(note = "use `set_table_version`")] pub fn knows_table(&self, version: u64) { self.set_table_version(version) }
    #[deprecated(note = "use `send`")] pub fn say(&self, to: NodeId, body: Bytes) -> Result<(), SendError> { self.send(to, body) }
    #[deprecated(note = "use `connected_nodes`")] pub fn up(&self) -> Vec<NodeId> { self.connected_nodes() }
}

impl<T> Outbound<T> {
    #[deprecated(note = "use `request`")]
    pub fn ask(&mut self, body: Bytes, within_ms: u32, waiter: T, now_ms: u64) -> Result<(), (T, Result<Bytes, CallError>)> {
        self.request(body, within_ms, waiter, now_ms)
    }
    #[deprecated(note = "use `pending_requests`")] pub fn asks(&self) -> usize { self.pending_requests() }
    #[deprecated(note = "use `on_connected`")] pub fn connected(&mut self, hello: Hello, now_ms: u64) { self.on_connected(hello, now_ms) }
    #[deprecated(note = "use `handle_frame`")]
    #[allow(clippy::type_complexity)]
    pub fn hear(&mut self, frame: Frame, now_ms: u64) -> Result<(bool, Option<(T, Result<Bytes, CallError>)>), FrameError> {
        self.handle_frame(frame, now_ms)
    }
    #[deprecated(note = "use `has_queued_frames`")] pub fn is_waiting(&self) -> bool { self.has_queued_frames() }
    #[deprecated(note = "use `on_disconnected`")] pub fn lost(&mut self) -> Vec<(T, Result<Bytes, CallError>)> { self.on_disconnected() }
    #[deprecated(note = "use `enter_idle`")] pub fn rest(&mut self) -> Option<u64> { self.enter_idle() }
    #[deprecated(note = "use `leave_idle`")] pub fn rouse(&mut self) -> bool { self.leave_idle() }
    #[deprecated(note = "use `send`")] pub fn say(&mut self, body: Bytes) -> Result<(), SendError> { self.send(body) }
    #[deprecated(note = "use `take_frames`")]
    pub fn take(&mut self, bytes_max: usize, frames: &mut Vec<Frame>) { self.take_frames(bytes_max, frames) }
}

impl Peer {
    #[deprecated(note = "use `request`")]
    pub fn ask(&self, body: Bytes, timeout: Duration) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        self.request(body, timeout)
    }
    #[deprecated(note = "use `set_table_version`")] pub fn knows_table(&self, version: u64) { self.set_table_version(version) }
    #[deprecated(note = "use `send`")] pub fn say(&self, body: Bytes) -> Result<(), SendError> { self.send(body) }
}

impl ReceivedRequest {
    #[deprecated(note = "use `respond`")] pub fn answer(self, result: Result<Bytes, Refusal>, table: u64) { self.respond(result, table) }
}

impl SimNet {
    #[deprecated(note = "use `set_dns`")] pub fn name(&self, name: &str, addresses: &[&str]) { self.set_dns(name, addresses) }
    #[deprecated(note = "use `set_latency`")] pub fn slow(&self, delay: Duration) { self.set_latency(delay) }
}

impl VersionRange {
    #[deprecated(note = "use `SUPPORTED`")] pub const OURS: Self = Self::SUPPORTED;
    #[deprecated(note = "use `negotiate`")] pub fn agree(self, other: Self) -> Option<u16> { self.negotiate(other) }
}

impl MembershipQuery {
    #[deprecated(note = "use `respond`")]
    pub fn answer(&self, membership: &Membership) -> Option<MembershipResponse> { self.respond(membership) }
}

impl Token {
    #[deprecated(note = "use `hash_secret`")] pub fn invite(secret: &[u8; 32]) -> [u8; 32] { Self::hash_secret(secret) }
}

impl RaftStorage {
    #[deprecated(note = "use `save_identity`")]
    pub async fn remember(&mut self, identity: Identity) -> Result<(), crate::membership::Error> { self.save_identity(identity).await }
}

impl StaleGrants {
    #[deprecated(note = "use `report`")] pub fn meet(&self, slot: SlotId, epoch: u64) { self.report(slot, epoch) }
    #[deprecated(note = "use `next_batch`")] pub async fn next(&self) -> BTreeMap<SlotId, u64> { self.next_batch().await }
}
