//! Delivers a bulk change of a room's members. Most connections share the same two frames.

use std::rc::Rc;

use actors::worker_queue::{MemberRun, WorkerCommand};
use schema::RoomId;

use super::IoWorker;
use super::attention::user_of;
use super::batch::FrameBatch;
use super::fan_out::FanOut;
use super::work::Work;
use crate::outbox::Pull;
use crate::rooms::Subscriber;

impl IoWorker {
    /// Like `accept_events`. The room must have no tick in progress. The removed members leave directly after the returned fan-out.
    pub(super) fn accept_member_run(&mut self, room: RoomId, run: &MemberRun) -> Option<FanOut> {
        let number = self.rooms.number(room)?;
        let previous_head = self.rooms.at(number).head;
        let head = previous_head.max(run.last_seq());
        self.rooms.at(number).head = head;
        let has_missed_events = previous_head > 0 && run.first_seq() > previous_head + 1;
        let mut fan_out = FanOut { room, ..FanOut::default() };
        let mut for_viewers: Option<Rc<[Rc<FrameBatch>]>> = None;
        for subscriber in self.rooms.at(number).members.clone() {
            let index = subscriber.index();
            let member = user_of(&mut self.slab, subscriber).filter(|user| subscriber.has(Subscriber::MEMBER) && run.concerns(*user));
            if subscriber.has(Subscriber::VIEWER) {
                let batches = for_viewers.get_or_insert_with(|| self.build_batches(number, run.all_frames().to_vec()).into());
                fan_out.late.insert(index, batches.clone());
            } else if let Some(user) = member {
                fan_out.late.insert(index, self.build_batches(number, run.frames_for(user)).into());
            }
            if member.is_some_and(|user| run.removes(user)) {
                let connection = self.id(index);
                self.work_queue.push_front(Work::Command(WorkerCommand::Leave { connection, room }));
            }
        }
        if has_missed_events {
            fan_out.late.clear();
            fan_out.batches = vec![FrameBatch::pull(Pull { room: number, head, open: false })];
        } else {
            fan_out.batches = self.build_batches(number, run.frames_for_others());
        }
        Some(fan_out)
    }
}
