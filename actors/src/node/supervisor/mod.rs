//! The root supervisor of a node's actors: spawns the slot actors and replaces any that fail.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;

use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};
use schema::SlotId;

use crate::node::services::Services;
use crate::slot::SlotActor;

pub struct Supervisor;

pub struct State {
    services: Arc<Services>,
    slots: HashMap<ActorId, SlotId>,
}

impl Actor for Supervisor {
    type Msg = ();
    type State = State;
    type Arguments = Arc<Services>;

    async fn pre_start(&self, myself: ActorRef<()>, services: Arc<Services>) -> Result<State, ActorProcessingErr> {
        let mut state = State { services, slots: HashMap::new() };
        for slot in (0..state.services.env.config.slots).map(SlotId) {
            let actor = Actor::spawn_linked(None, SlotActor, (state.services.slot_context.clone(), slot), myself.get_cell()).await?.0;
            state.slots.insert(actor.get_id(), slot);
            state.services.env.router.slots.write().push(actor);
        }
        Ok(state)
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<()>,
        event: SupervisionEvent,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorFailed(cell, reason) => {
                tracing::error!(%reason, "slot actor failed; restarting it");
                state.replace(&myself, &cell).await?;
            }
            SupervisionEvent::ActorTerminated(cell, _, _) => state.replace(&myself, &cell).await?,
            _ => {}
        }
        Ok(())
    }
}

impl State {
    /// The slot's rooms and sessions stopped with it and reactivate on demand. Dropping their queued requests responds to them.
    async fn replace(&mut self, myself: &ActorRef<()>, cell: &ActorCell) -> Result<(), ActorProcessingErr> {
        let Some(slot) = self.slots.remove(&cell.get_id()) else { return Ok(()) };
        let actor = Actor::spawn_linked(None, SlotActor, (self.services.slot_context.clone(), slot), myself.get_cell()).await?.0;
        self.slots.insert(actor.get_id(), slot);
        self.services.env.router.slots.write()[usize::from(slot.0)] = actor;
        self.services.rooms.directory.remove_where(|room| self.services.reader.slot(*room) == slot);
        self.services.sessions.directory.remove_where(|user| self.services.env.router.session_slot(*user) == slot);
        Ok(())
    }
}
