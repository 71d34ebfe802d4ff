//! Bodies for push subscriptions, notification preferences and outcomes, the activity inbox and e-mail.

use serde::{Deserialize, Serialize};

use crate::{LoginId, RoomId, UserId};

macro_rules! choices {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $variant:ident),* $(,)? })*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            #[serde(rename_all = "snake_case")]
            pub enum $name { $($(#[$attribute])* $variant,)* }
        )*
    };
}

choices! {
    /// A push service: Web Push, Firebase Cloud Messaging or the Apple Push Notification service.
    PushProvider { Web, Fcm, Apns }
    /// Which messages notify. `default` inherits the level.
    NotifyLevel { Default, All, Mentions, Nothing }
    /// The state of a notification. `sent` means that a push service accepted it, or that an open page showed it.
    NotifyOutcome { Sent, Pending, Skipped, Failed }
    /// Why a message notified (`mention` to `all_messages`) or did not (the rest).
    NotifyReason {
        Mention, ChannelMention, Reply, Keyword, AllMessages,
        OwnMessage, Imported, Deleted, NoAccess, Blocked, Muted, LevelNothing, NotMentioned, NotFollowing, NoDevice, AlreadyRead,
        DoNotDisturb, QuietHours, Active, Expired, NotSubscribed, Silent,
    }
    /// The state of a push to one device. `removed`: the push service no longer knows the device.
    PushStatus { Sending, Retrying, Sent, Failed, Removed }
    /// The type of an inbox entry.
    ActivityKind { Mention, Reply, Reaction }
    /// What an open page may announce.
    AlertKind { Message, Call, Reminder }
}

request_bodies! {
    /// A browser's `PushSubscription.toJSON()`, or a mobile app's `provider` and `token`.
    CreatePushSubscription {
        /// `web` by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        provider: Option<PushProvider>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        endpoint: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        keys: Option<WebPushKeys>,
        /// Unix time in milliseconds.
        #[serde(default, rename = "expirationTime", skip_serializing_if = "Option::is_none")]
        expiration_time: Option<u64>,
        /// The FCM registration token, or the APNs device token in hex.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        /// FCM only. Android gets data messages, which the app displays itself, and which FCM does not collapse while the phone is offline.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        data_only: Option<bool>,
    }
    /// The keys of a Web Push subscription, in base64url.
    WebPushKeys { p256dh: String, auth: String }
    /// Omitted fields keep their value. See `NotifyPreferences`.
    UpdateNotifyPreferences {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        level: Option<NotifyLevel>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        keywords: Option<Vec<String>>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        quiet_hours: Option<QuietHours>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        paused_until: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        hide_previews: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        email_digest: Option<bool>,
    }
    /// Omitted fields keep their value.
    UpdateRoomPreference {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        level: Option<NotifyLevel>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        muted: Option<bool>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        favourite: Option<bool>,
    }
    /// The notification level of a thread.
    SetThreadLevel { level: NotifyLevel }
    /// Whether the user is using this device.
    ReportAttention { active: bool }
    /// Asks whether to announce a new message, a ringing call or a due reminder.
    RequestAlert {
        /// `message` by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        kind: Option<AlertKind>,
        /// The message. It is ignored for a call.
        seq: u64,
        /// Required for a call.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        caller: Option<UserId>,
        /// The page will show a notification, not only play a sound. It gets a preview, and a message's outcome is recorded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        notification: Option<bool>,
    }
    /// Marks inbox entries as read.
    MarkActivityRead {
        /// The `at` of the newest entry that the user saw.
        until: u64,
    }
    /// An address to verify.
    SetEmail {
        address: String,
        proof: super::Reauthentication,
    }
    /// The code in an e-mailed link.
    EmailCode { code: String }
    /// Asks for a password reset link.
    RequestPasswordReset {
        /// A username or a verified e-mail address.
        account: String,
    }
    /// Sends an existing invitation to one address.
    EmailInvitation {
        /// The code of a workspace link or sign-up invitation that you created.
        code: String,
        address: String,
    }
}

response_bodies! {
    /// What this server can send.
    NotifyCapabilities {
        /// The `applicationServerKey` for `pushManager.subscribe`, in base64url.
        vapid_key: String,
        providers: Vec<PushProvider>,
        email: bool,
    }
    /// A device that receives pushes. Its address and keys are never returned.
    PushSubscriptionInfo {
        id: String,
        provider: PushProvider,
        login: LoginId,
        /// The name of the signed-in device.
        label: String,
        created_at: u64,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        data_only: bool,
    }
    /// A user's push subscriptions.
    PushSubscriptions {
        subscriptions: Vec<PushSubscriptionInfo>,
    }
    /// A daily period without pushes. It can cross midnight.
    QuietHours {
        enabled: bool,
        /// Local time, `HH:MM`.
        start: String,
        end: String,
        /// An IANA name such as `Europe/Berlin`.
        time_zone: String,
    }
    /// A user's notification preferences.
    NotifyPreferences {
        /// For rooms without a level. `default` is `mentions` in channels and `all` elsewhere.
        level: NotifyLevel,
        /// Up to 100 words or phrases that notify like a mention.
        keywords: Vec<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        quiet_hours: Option<QuietHours>,
        /// Do not disturb until this Unix time in milliseconds.
        paused_until: u64,
        /// Leaves names and text out of pushes and digests.
        hide_previews: bool,
        email_digest: bool,
        rooms: Vec<RoomPreference>,
        threads: Vec<ThreadPreference>,
    }
    /// A user's preferences for one room.
    RoomPreference { room: RoomId, level: NotifyLevel, muted: bool, favourite: bool }
    /// A user's notification level for one thread.
    ThreadPreference { room: RoomId, root: u64, level: NotifyLevel }
    /// The latest attempt to push to one device.
    PushDelivery {
        /// `page` for a notification that an open page showed.
        subscription: String,
        provider: PushProvider,
        label: String,
        status: PushStatus,
        /// The push service's status or the network error.
        detail: String,
        attempts: u32,
        at: u64,
        /// The earliest time of the next attempt, if there can be one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        retry_at: Option<u64>,
    }
    /// The result of a test push on each device.
    PushTestResult { deliveries: Vec<PushDelivery> }
    /// Whether a message notified a user, and why.
    NotifyExplanation {
        outcome: NotifyOutcome,
        reason: NotifyReason,
        /// False if no decision is stored, so that the reason follows from the current settings.
        recorded: bool,
        deliveries: Vec<PushDelivery>,
    }
    /// Whether an open page announces something, and with which text.
    Alert {
        show: bool,
        /// The root's seq, if the message appears only in its thread.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        title: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        body: Option<String>,
    }
    /// A mention, reply or reaction.
    ActivityItem {
        kind: ActivityKind,
        room: RoomId,
        /// The message that mentions or replies, or that received the reaction.
        seq: u64,
        actor: UserId,
        at: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        emoji: Option<String>,
        /// The start of the message's current text, without formatting.
        preview: String,
        unread: bool,
    }
    /// Inbox entries, newest first. A page can be short and still have a `cursor`.
    ActivityPage {
        items: Vec<ActivityItem>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A user's e-mail addresses.
    EmailStatus {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        verified: Option<String>,
        /// An address whose verification link has not been opened.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pending: Option<String>,
    }
}

impl Default for NotifyPreferences {
    fn default() -> Self {
        Self {
            level: NotifyLevel::Default,
            keywords: Vec::new(),
            quiet_hours: None,
            paused_until: 0,
            hide_previews: false,
            email_digest: true,
            rooms: Vec::new(),
            threads: Vec::new(),
        }
    }
}
