//! Pure. A room's members, each with a role and the seq of the event that set it.

use schema::hash::FastMap;
use schema::{Event, EventBody, Role, UserId};

#[derive(Clone, Debug, Default)]
pub struct Members {
    /// The role and the seq that set it. An older event never overwrites a row.
    rows: FastMap<UserId, (Option<Role>, u64)>,
    present: u32,
    owners: u32,
}

impl Members {
    pub fn role(&self, user: UserId) -> Option<Role> {
        self.rows.get(&user).and_then(|(role, _)| *role)
    }
    /// The seq of the event that set a current member's role.
    pub(crate) fn role_seq(&self, user: UserId) -> Option<u64> {
        self.rows.get(&user).and_then(|(role, seq)| role.and(Some(*seq)))
    }
    pub fn count(&self) -> u32 {
        self.present
    }
    pub(super) fn memory_bytes(&self) -> usize {
        self.rows.capacity() * size_of::<(UserId, (Option<Role>, u64))>()
    }
    pub fn owners(&self) -> u32 {
        self.owners
    }
    pub fn iter(&self) -> impl Iterator<Item = (UserId, Role)> + '_ {
        self.rows.iter().filter_map(|(user, (role, _))| role.map(|role| (*user, role)))
    }
    /// Each member with the seq that set the role.
    pub fn rows(&self) -> impl Iterator<Item = (UserId, Role, u64)> + '_ {
        self.rows.iter().filter_map(|(user, (role, seq))| role.map(|role| (*user, role, *seq)))
    }

    pub fn set(&mut self, user: UserId, role: Option<Role>, seq: u64) {
        let before = self.rows.get(&user).copied();
        if before.is_some_and(|(_, current_seq)| current_seq > seq) {
            return;
        }
        let before = before.and_then(|(role, _)| role);
        self.present = self.present + u32::from(role.is_some()) - u32::from(before.is_some());
        self.owners = self.owners + u32::from(role == Some(Role::Owner)) - u32::from(before == Some(Role::Owner));
        self.rows.insert(user, (role, seq));
    }

    pub fn apply(&mut self, event: &Event) {
        match &event.body {
            EventBody::Created { members, .. } => members.iter().for_each(|m| self.set(m.user, Some(m.role), event.seq)),
            EventBody::Member { user, role, .. } => self.set(*user, *role, event.seq),
            _ => {}
        }
    }

    /// Drops the rows of former members. Safe once no older event can arrive.
    pub(crate) fn prune_former_members(&mut self) {
        self.rows.retain(|_, (role, _)| role.is_some());
    }
}
