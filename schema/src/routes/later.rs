//! Routes for scheduled messages, reminders and sidebar sections.

use super::{Access, Action, Rate, Route, operation};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("later", "Scheduled messages and reminders."), ("sections", "A user's own groups of rooms.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_later_routes {
    ($callback:ident) => {
        $callback! {
            get "/v1/me/scheduled" => later::scheduled,
                operation("scheduledMessages", "later", Rate::Read, Access::User, "List your scheduled messages")
                .response::<ScheduledMessages>()
                .description("A message leaves the list once it is posted. After a change, your devices receive the signal `scheduled`.");
            put "/v1/me/scheduled/{scheduled}" => later::schedule,
                operation("scheduleMessage", "later", Rate::Event, Access::Delegated(Action::Post),
                    "Schedule a message, or replace a scheduled one")
                .request::<ScheduleMessage>().response::<ScheduledMessage>()
                .errors(&[NotFound, Forbidden, Archived, IdConflict, QuotaExceeded, ReadOnly])
                .description(concat!(
                    "The message is posted once, if you may still post at that time. Otherwise it stays listed as `failed`. ",
                    "`id_conflict` means that it is already being sent or was sent. Encrypted rooms are refused."));
            delete "/v1/me/scheduled/{scheduled}" => later::cancel,
                operation("cancelScheduledMessage", "later", Rate::Event, Access::User, "Cancel a scheduled message")
                .errors(&[NotFound, IdConflict, ReadOnly]);
            post "/v1/me/scheduled/{scheduled}/send" => later::send_now,
                operation("sendScheduledMessage", "later", Rate::Event, Access::User, "Send a scheduled or failed message now")
                .errors(&[NotFound, ReadOnly]).description("Makes the message due. It is posted in the background.");

            get "/v1/me/reminders" => later::reminders, operation("reminders", "later", Rate::Read, Access::User, "List your reminders")
                .response::<ReminderList>().description("After a change, your devices receive the signal `reminders`.");
            put "/v1/me/reminders/{room}/{seq}" => later::set_reminder,
                operation("setReminder", "later", Rate::Event, Access::Delegated(Action::Read), "Set or move a reminder about a message")
                .request::<SetReminder>().errors(&[NotFound, QuotaExceeded, ReadOnly]);
            delete "/v1/me/reminders/{room}/{seq}" => later::delete_reminder,
                operation("deleteReminder", "later", Rate::Event, Access::User, "Delete a reminder").errors(&[ReadOnly]);

            get "/v1/me/sections" => sections::get,
                operation("sidebarSections", "sections", Rate::Read, Access::User, "Get your sidebar sections")
                .response::<SidebarSections>();
            put "/v1/me/sections" => sections::set,
                operation("setSidebarSections", "sections", Rate::Event, Access::User, "Replace your sidebar sections")
                .request::<SetSidebarSections>().response::<SidebarSections>().errors(&[IdConflict, ReadOnly])
                .description("An outdated `version` gets `id_conflict`. After a change, your devices receive the signal `sections`.");
        }
    };
}

with_later_routes!(describe);
