//! Bodies for outgoing webhooks and the before-send hook.

use serde::{Deserialize, Serialize};

use crate::{EventBody, IntegrationId, RoomId};

/// The `type` of a webhook payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub enum WebhookEventType {
    #[serde(rename = "message.created")]
    MessageCreated,
    #[serde(rename = "message.edited")]
    MessageEdited,
    #[serde(rename = "message.deleted")]
    MessageDeleted,
    #[serde(rename = "message.erased")]
    MessageErased,
    #[serde(rename = "reaction.changed")]
    ReactionChanged,
    #[serde(rename = "pin.changed")]
    PinChanged,
    #[serde(rename = "member.changed")]
    MemberChanged,
    #[serde(rename = "room.created")]
    RoomCreated,
    #[serde(rename = "room.updated")]
    RoomUpdated,
    #[serde(rename = "room.deleted")]
    RoomDeleted,
    #[serde(rename = "message.custom_changed")]
    MessageCustomChanged,
    #[serde(rename = "button.clicked")]
    ButtonClicked,
    #[serde(rename = "user.created")]
    UserCreated,
    #[serde(rename = "user.updated")]
    UserUpdated,
    #[serde(rename = "user.disabled")]
    UserDisabled,
    #[serde(rename = "user.enabled")]
    UserEnabled,
    #[serde(rename = "user.erased")]
    UserErased,
}

impl WebhookEventType {
    pub fn of(body: &EventBody) -> Self {
        match body {
            EventBody::Message(_) => Self::MessageCreated,
            EventBody::Edit { .. } | EventBody::EncryptedEdit { .. } => Self::MessageEdited,
            EventBody::EditCustom { .. } => Self::MessageCustomChanged,
            EventBody::Delete { .. } | EventBody::HistoryDropped { .. } => Self::MessageDeleted,
            EventBody::Erased => Self::MessageErased,
            EventBody::React { .. } => Self::ReactionChanged,
            EventBody::Pin { .. } => Self::PinChanged,
            EventBody::Member { .. } => Self::MemberChanged,
            EventBody::Created { .. } => Self::RoomCreated,
            EventBody::Settings(_) | EventBody::EncryptionEnabled {} | EventBody::DevicesChanged { .. } => Self::RoomUpdated,
            EventBody::AccessChanged(_) => Self::RoomUpdated,
            EventBody::RoomDeleted { .. } => Self::RoomDeleted,
        }
    }
}

/// What happens to a message when the before-send hook fails: `allow` posts it unchanged, and `block` returns the temporary error
/// `unavailable`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum HookFailurePolicy {
    Allow,
    #[default]
    Block,
}

request_bodies! {
    /// `POST /v1/webhooks`
    CreateWebhook {
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 2048)))]
        url: String,
        /// Empty for all room events. `button.clicked` and the `user` types are sent only if they are named.
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 32)))]
        #[serde(default)]
        events: Vec<WebhookEventType>,
        /// Empty for all rooms.
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 200)))]
        #[serde(default)]
        rooms: Vec<RoomId>,
        /// Sends room events in requests of the type `batch`, each with up to 100 events of one room.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        batch: bool,
    }
    /// `PATCH /v1/webhooks/{webhook}`: omitted fields keep their values.
    #[derive(Default)]
    UpdateWebhook {
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 2048)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        url: Option<String>,
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 32)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        events: Option<Vec<WebhookEventType>>,
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 200)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rooms: Option<Vec<RoomId>>,
        /// A paused webhook catches up when it is resumed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        paused: Option<bool>,
        /// Sends room events in requests of the type `batch`, each with up to 100 events of one room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        batch: Option<bool>,
    }
    /// `POST /v1/webhooks/{webhook}/replay`
    ReplayWebhook {
        room: RoomId,
        /// The first seq to send.
        from: u64,
        /// The last seq to send. Defaults to the room's latest.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<u64>,
    }
    /// `PUT /v1/webhooks/{webhook}/dead-letters/policy`
    DeadLetterPolicy {
        /// The number of refusals after which an event is set aside. Without it, retries never stop.
        #[cfg_attr(feature = "generate", schemars(range(min = 1, max = 10000)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after_attempts: Option<u32>,
    }
    /// `PUT /v1/webhooks/before-send`
    SetBeforeSendHook {
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 2048)))]
        url: String,
        /// Defaults to 1000.
        #[cfg_attr(feature = "generate", schemars(range(min = 50, max = 5000)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        timeout_ms: Option<u32>,
        /// Defaults to `block`.
        #[serde(default)]
        on_failure: HookFailurePolicy,
    }
}

response_bodies! {
    /// An endpoint that receives room events.
    Webhook {
        id: IntegrationId,
        url: String,
        events: Vec<WebhookEventType>,
        rooms: Vec<RoomId>,
        paused: bool,
        created_at: u64,
        /// Whether room events are sent in batches.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        batch: bool,
    }
    BeforeSendHook { url: String, timeout_ms: u32, on_failure: HookFailurePolicy }
    Webhooks {
        webhooks: Vec<Webhook>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before_send: Option<BeforeSendHook>,
        /// One entry for each webhook.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        status: Vec<WebhookStatus>,
    }
    /// How a webhook's deliveries of room events are going, across all nodes.
    WebhookStatus {
        webhook: IntegrationId,
        /// The rooms whose next event has failed and waits for a retry.
        failing_rooms: u64,
        /// The age of the oldest undelivered event.
        lag_ms: u64,
        dead_letters: u32,
        /// Present if the webhook sets refused events aside.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        dead_letter_after: Option<u32>,
    }
    /// An event that was set aside at the time `at`, because the endpoint kept refusing it with `status`.
    DeadLetter {
        room: RoomId,
        seq: u64,
        /// The expired message, if the event dropped several.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        target: Option<u64>,
        event: WebhookEventType,
        status: u16,
        at: u64,
    }
    /// Oldest first, and at most 1,000.
    DeadLetters { dead_letters: Vec<DeadLetter> }
    /// `secret` cannot be retrieved later.
    CreatedWebhook {
        webhook: Webhook,
        secret: String,
    }
    /// The secret that signs requests to an endpoint, as Standard Webhooks defines it.
    SigningSecret { secret: String }
    /// One delivery attempt. An account event has the nil `room` and the `seq` 0. A batch has the `seq` and `event` of its first event.
    WebhookDelivery {
        room: RoomId,
        seq: u64,
        event: WebhookEventType,
        at: u64,
        duration_ms: u32,
        replay: bool,
        /// The HTTP status, if the endpoint responded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status: Option<u16>,
        /// Absent if the attempt succeeded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<String>,
    }
    /// The latest 100 successful and 100 failed attempts, newest first.
    WebhookDeliveries { deliveries: Vec<WebhookDelivery> }
}
