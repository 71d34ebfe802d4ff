//! Handlers for notifications.

pub mod activity;
pub mod email;
pub mod preferences;
pub mod push;

type Notifications = super::service::Service<std::sync::Arc<features::notify::Notifier>>;
