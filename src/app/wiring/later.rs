//! Starts scheduled messages, reminders, sidebar sections and hidden rooms.

use std::sync::Arc;

use features::files::Files;
use features::inbox::HiddenRooms;
use features::later::{Reminders, Scheduled};
use features::notify::Notifier;
use features::sections::Sections;
use features::webhooks::BeforeSend;
use futures_util::FutureExt;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, hook: &BeforeSend, files: &Files, notifier: &Arc<Notifier>) -> (Scheduled, Reminders, Sections) {
    let scheduled = Scheduled::new(cx.host.clone(), hook.clone(), files.clone());
    cx.tasks.spawn(scheduled.clone().work().boxed());
    cx.personal_data.push(Arc::new(scheduled.clone()));

    let reminders = Reminders::new(cx.host.clone(), notifier.clone());
    cx.tasks.spawn(reminders.clone().work().boxed());
    cx.personal_data.push(Arc::new(reminders.clone()));

    let sections = Sections::new(cx.host.clone());
    cx.personal_data.push(Arc::new(sections.clone()));
    cx.personal_data.push(Arc::new(HiddenRooms::new(cx.host.clone())));
    (scheduled, reminders, sections)
}
