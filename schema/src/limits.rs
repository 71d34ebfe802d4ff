//! Limits that are part of the protocol or of stored data. They are the same on every node and are announced to clients. Limits on one
//! node's memory and time are configuration (`server/config/src/limits.rs`).

/// A whole message after reassembly.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024;
pub const TEXT_BYTES_MAX: usize = 16 * 1024;
pub const ATTACHMENTS_MAX: usize = 10;
/// All attachment descriptors of a message, encoded.
pub const ATTACHMENT_BYTES_MAX: usize = 12 * 1024;
/// Custom data, as JSON.
pub const CUSTOM_BYTES_MAX: usize = 4 * 1024;
/// Well below `wire::DEPTH_MAX`, so that every block and peer message that contains custom data still decodes.
pub(crate) const CUSTOM_DEPTH_MAX: usize = 8;
pub const REASON_BYTES_MAX: usize = 500;
pub const EMOJI_BYTES_MAX: usize = 64;
/// Different reactions with text that one user can ever add to one message.
pub const TEXT_REACTIONS_MAX: usize = 50;
/// Room names and display names, in Unicode code points.
pub const NAME_CHARS_MAX: usize = 80;
pub const TOPIC_CHARS_MAX: usize = 500;
/// The kind of a signal.
pub const NAME_BYTES_MAX: usize = 80;
pub const USERNAME_BYTES_MAX: usize = 32;
pub const PASSWORD_BYTES_MIN: usize = 8;
pub const PASSWORD_BYTES_MAX: usize = 256;
pub const SIGNAL_BYTES_MAX: usize = 4 * 1024;
/// The initial members that a create request may list.
pub const CREATE_MEMBERS_MAX: usize = 200;
pub const WATCH_MAX: usize = 200;
/// The rooms that one `show` may list.
pub const SHOWN_ROOMS_MAX: usize = 32;
/// The rooms that one connection may view without being a member.
pub const SUBSCRIPTIONS_MAX: usize = 100;
/// Above this many members, a room's receipts go only to the authors they concern.
pub const RECEIPT_MEMBERS_MAX: u32 = 100;
/// The rooms that one connection receives. The IDs of that many rooms fit one frame between nodes, as presence requires.
pub const CONNECTED_ROOMS_MAX: usize = 55_000;
/// An unread count is exact below this number, which itself means "this many or more".
pub const UNREAD_MAX: u64 = 1_000;
pub const PAGE_MAX: usize = 200;
pub const PAGE_DEFAULT: usize = 50;
/// Limits on the replay after `hello`: events per room, events in total and bytes in total.
pub const RESUME_ROOM_EVENTS_MAX: u64 = 500;
pub const RESUME_EVENTS_MAX: usize = 800;
pub const RESUME_BYTES_MAX: usize = 512 * 1024;
/// Limits on a journal block.
pub const BLOCK_EVENTS_MAX: usize = 128;
pub const BLOCK_BYTES_MAX: usize = 64 * 1024;
/// A journal segment is sealed after this many blocks or milliseconds.
pub const SEGMENT_BLOCKS_MAX: u64 = 512;
pub const SEGMENT_MS_MAX: u64 = 5 * 60 * 1000;
/// The events that a cmid lookup may scan. A request that needs more is rejected with `expired_id`.
pub const CMID_SCAN_MAX: u64 = 50_000;
/// The number of history rows per partition.
pub const HISTORY_BUCKET: u64 = 4096;
/// The protocol level within `hubbub.v1`. It rises with each addition.
pub const LEVEL: u16 = 6;
/// Clients from this level on receive `events` batches. Older clients receive one `event` at a time.
pub const EVENTS_LEVEL: u16 = 2;
/// Limits on one `events` batch. The byte limit is approximate.
pub const EVENTS_FRAME_MAX: usize = 500;
pub const EVENTS_FRAME_BYTES_MAX: usize = 128 * 1024;
/// The maximum pending requests per connection. At the limit, the node stops reading the socket.
pub const REQUESTS_IN_FLIGHT_MAX: u16 = 16;
