//! The server API: what an application's backend does with an API key.

mod app_data;
pub mod batch;
mod direct;
mod keys;
mod labels;
mod list;
mod rooms;

pub use app_data::AppData;
pub use keys::{ApiKeys, KEY_PREFIX};
pub(crate) use labels::normalize_labels;
pub use list::RoomFilter;
pub use rooms::ServerRooms;
