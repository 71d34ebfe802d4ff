//! Record samples for scheduled messages, reminders and sidebar sections.

use schema::ErrorCode;
use schema::content::{Attachment, Thread};
use schema::id::{ScheduledId, SectionId};
use schema::record::*;
use schema::rest::{ScheduledFailure, ScheduledMessage, ScheduledState, SidebarSection};

use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

pub fn records() {
    let message = |state| ScheduledMessage {
        id: ScheduledId::from_bytes([7; 16]),
        room: room(),
        at: AT,
        text: "Good morning".into(),
        reply: Some(8),
        attachments: vec![Attachment { name: "plan.txt".into(), ..Attachment::default() }],
        thread: Some(Thread { root: 7, broadcast: true }),
        custom: None,
        state,
        failure: (state == ScheduledState::Failed).then(|| ScheduledFailure { code: ErrorCode::Archived, detail: "archived".into() }),
    };
    let messages = [ScheduledState::Waiting, ScheduledState::Sending, ScheduledState::Failed].map(message).to_vec();
    let record = ScheduledRow { user: ann(), messages, grants: Vec::new() };
    check("scheduled_messages", &record);
    let grant = Grant { account: Some(Basis { user: ann(), epoch: AT }), issuer: Issuer::Server, ceiling: Ceiling::Full, proved_at: AT };
    let granted = ScheduledRow { grants: vec![(record.messages[0].id, grant)], ..record.clone() };
    check_added("scheduled_grants", &record, &granted);
    check("reminders", &RemindersRow { user: ann(), reminders: vec![StoredReminder { room: room(), seq: 7, at: AT, due: true }] });
    let id = SectionId::from_bytes([8; 16]);
    let section = SidebarSection { id, workspace: Some(room()), name: "Projects".into(), collapsed: true, rooms: vec![room()] };
    let record = SectionsRow { user: ann(), version: 3, sections: vec![section], hidden: Vec::new() };
    check("sidebar_sections", &record);
    check_added("hidden_rooms", &record, &SectionsRow { hidden: vec![(room(), 7)], ..record.clone() });
}
