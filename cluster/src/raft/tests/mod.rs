//! Runs openraft's storage suite and a power-loss test against our storage.

mod power_cut;
mod suite;

use super::{Disk, LogStore, StateMachine, Stored, Writer};

/// Builds the storage as node start-up does.
pub fn storage((disk, mut stored): (Disk, Stored)) -> (LogStore, StateMachine) {
    let (writer, _task) = Writer::spawn(disk);
    let log = LogStore::new(&mut stored, writer.clone());
    let machine = StateMachine::new(&mut stored, writer).expect("the snapshot should decode");
    (log, machine)
}
