//! Routes for notifications.

use super::{Access, Action, Rate, Route, operation, optional, required};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[
    ("notifications", "Push notifications, their preferences and the activity inbox."),
    ("email", "E-mail addresses and e-mailed links."),
];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_notify_routes {
    ($callback:ident) => { $callback! {
        get "/v1/notifications/capabilities" => notify::push::capabilities,
            operation("notifyCapabilities", "notifications", Rate::Public, Access::Public, "Get the VAPID key and the configured channels")
            .response::<NotifyCapabilities>();
        get "/v1/push/subscriptions" => notify::push::list,
            operation("pushSubscriptions", "notifications", Rate::Read, Access::User, "List your push subscriptions")
            .response::<PushSubscriptions>();
        post "/v1/push/subscriptions" => notify::push::subscribe,
            operation("subscribePush", "notifications", Rate::Event, Access::User, "Receive pushes on this device")
            .request::<CreatePushSubscription>().response::<PushSubscriptionInfo>().errors(&[Forbidden, ReadOnly])
            .description("Replaces this login's earlier subscription with the same provider. The subscription ends with the login.");
        delete "/v1/push/subscriptions/{subscription}" => notify::push::unsubscribe,
            operation("unsubscribePush", "notifications", Rate::Write, Access::User, "Delete a push subscription").errors(&[NotFound, ReadOnly]);
        post "/v1/push/test" => notify::push::test,
            operation("testPush", "notifications", Rate::Write, Access::User, "Send a test push to your devices")
            .response::<PushTestResult>().description("Ignores your preferences, and returns each push service's response.");
        put "/v1/push/attention" => notify::push::attention,
            operation("reportAttention", "notifications", Rate::Write, Access::User, "Report that you are using this device")
            .request::<ReportAttention>().errors(&[ReadOnly])
            .description("`active` holds back pushes to all your devices for 90 seconds. Repeat it every minute, and send `false` when \
                the app loses focus. A user without a report in the last day is active while their presence is `online`.");
        get "/v1/notifications/preferences" => notify::preferences::get,
            operation("notifyPreferences", "notifications", Rate::Read, Access::User, "Get your notification preferences").response::<NotifyPreferences>()
            .description("After a change, your connected devices receive the signal `notify.preferences`.");
        patch "/v1/notifications/preferences" => notify::preferences::update,
            operation("updateNotifyPreferences", "notifications", Rate::Event, Access::User, "Change your notification preferences")
            .request::<UpdateNotifyPreferences>().response::<NotifyPreferences>().errors(&[ReadOnly]);
        patch "/v1/notifications/rooms/{room}" => notify::preferences::update_room,
            operation("updateRoomPreference", "notifications", Rate::Event, Access::Room(Action::Read),
                "Set a room's level, mute it or make it a favourite")
            .request::<UpdateRoomPreference>().response::<NotifyPreferences>().errors(&[NotFound, ReadOnly]);
        put "/v1/notifications/rooms/{room}/threads/{seq}" => notify::preferences::set_thread,
            operation("setThreadLevel", "notifications", Rate::Event, Access::Room(Action::Read), "Set a thread's notification level")
            .request::<SetThreadLevel>().response::<NotifyPreferences>().errors(&[NotFound, ReadOnly]);
        get "/v1/notifications/rooms/{room}/messages/{seq}" => notify::push::explain,
            operation("explainNotification", "notifications", Rate::Read, Access::Delegated(Action::Read),
                "Find out why a message did or did not notify")
            .query(&[optional("user", "string", "Another user's id. Requires a server administrator.")])
            .response::<NotifyExplanation>().errors(&[Forbidden, NotFound]);
        post "/v1/notifications/rooms/{room}/alerts" => notify::push::alert,
            operation("requestAlert", "notifications", Rate::Write, Access::Room(Action::Read), "Ask whether an open page should alert")
            .request::<RequestAlert>().response::<Alert>().errors(&[NotFound])
            .description("Decides as for a push to an idle device. A message alerts only in its first two minutes. Ask about each new \
                inbox entry, and about the messages of rooms and threads whose level is `all`.");
        get "/v1/activity" => notify::activity::list,
            operation("activity", "notifications", Rate::Read, Access::User, "List mentions, replies and reactions")
            .query(&[
                optional("kind", "string", "`mention`, `reply` or `reaction`."),
                optional("unread", "boolean", "Return only unread entries."),
                optional("cursor", "string", "The `cursor` of the previous page. Omit it for the first page."),
                optional("limit", "integer", "Page size: 50 by default, at most 200."),
            ])
            .response::<ActivityPage>()
            .description("Covers the last four weeks. A match of one of your keywords is listed as a `mention`. After your first call, \
                the signal `notify.activity` announces changes.");
        put "/v1/activity/read" => notify::activity::mark_read,
            operation("markActivityRead", "notifications", Rate::Write, Access::User, "Mark inbox entries as read")
            .request::<MarkActivityRead>().errors(&[ReadOnly]);
        get "/v1/email" => notify::email::status,
            operation("emailStatus", "email", Rate::Read, Access::User, "Get your e-mail address").response::<EmailStatus>();
        put "/v1/email" => notify::email::set,
            operation("setEmail", "email", Rate::Event, Access::User, "Send a verification link to a new address")
            .request::<SetEmail>().response::<EmailStatus>()
            .errors(&[WrongPassword, TotpRequired, WrongCode, ReauthenticationRequired, Forbidden, ReadOnly]).audited();
        delete "/v1/email" => notify::email::remove,
            operation("removeEmail", "email", Rate::Write, Access::User, "Remove your e-mail address").sensitive().errors(&[Forbidden, ReadOnly]);
        post "/v1/email/verify" => notify::email::verify,
            operation("verifyEmail", "email", Rate::Public, Access::Public, "Verify an address")
            .request::<EmailCode>().errors(&[NotFound, ReadOnly]);
        post "/v1/email/unsubscribe" => notify::email::unsubscribe,
            operation("unsubscribeEmail", "email", Rate::Public, Access::Public, "Turn the digest off")
            .query(&[required("code", "string", "The code in the digest's unsubscribe link.")]).errors(&[NotFound, ReadOnly])
            .description("The one-click target of RFC 8058. A request body is ignored.");
        get "/v1/email/unsubscribe" => notify::email::open_unsubscribe_page,
            operation("openUnsubscribePage", "email", Rate::Public, Access::Public, "Open the page that confirms unsubscribing")
            .query(&[required("code", "string", "The code in the digest's unsubscribe link.")]).redirects();
        post "/v1/email/password-reset" => notify::email::request_reset,
            operation("requestPasswordReset", "email", Rate::Public, Access::Public, "Send a password reset link")
            .request::<RequestPasswordReset>().errors(&[Forbidden])
            .description("The response is the same whether or not the account exists and has a verified address.");
        post "/v1/email/invitations" => notify::email::invite,
            operation("emailInvitation", "email", Rate::Admin, Access::User, "Send an invitation")
            .request::<EmailInvitation>().errors(&[Forbidden, NotFound]).audited();
    } };
}

with_notify_routes!(describe);
