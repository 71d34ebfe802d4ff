//! Applies the cluster's slot placement to the node: passes on every table, hands over moving slots, and drains all slots at shutdown.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use actors::routing::Peers;
use actors::{ClusterContext, Node};
use cluster::{Member, NodeId, State, Status, Table};
use hubbub_admin::cluster::StandaloneReason;
use parking_lot::Mutex;
use schema::SlotId;
use store::Records;
use tokio::sync::{Notify, mpsc};

use crate::storage::binding::claim::is_superseded;

/// How long a slot's owner prepares for a handover. The new owner recovers unfinished work from the journal.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long shutdown waits for other nodes to take all slots.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the ring and the peers, which are connected unless the node is standalone.
pub(crate) fn cluster_context(member: &Member, peers: Arc<Peers>, standalone: StandaloneReason) -> ClusterContext {
    if standalone.is_none() {
        let mesh = member.chat_mesh(peers.clone());
        peers.set_transport(mesh.clone());
        member.keep_mesh_updated(mesh);
    }
    ClusterContext { ring: member.ring(), peers }
}

/// Applies every table to the node from now on. `before` is the table that the node started with, or an older one.
pub(crate) fn watch_tables(member: Arc<Member>, node: Node, before: Arc<Table>) {
    features::task::spawn(raise_stale_grants(member.clone(), node.env().records.clone()));
    // Each slot is in the channel at most once.
    let (prepared, prepared_rx) = mpsc::channel(usize::from(member.ring().slots()));
    let moving = Arc::new(Mutex::new(HashSet::new()));
    // Notified when the table has changed the target of a moving slot.
    let retargeted = Arc::new(Notify::new());
    features::task::spawn(end_moves(member.clone(), prepared_rx, moving.clone(), retargeted.clone()));
    features::task::spawn(async move {
        let mut state = member.membership().watch();
        let mut before = before;
        loop {
            let table = state.borrow_and_update().table();
            // The task of `Membership::ring` also updates the ring, but may not have run yet. `apply_table` reads the ring.
            member.ring().update(table.clone());
            node.apply_table_yielding(&before).await;
            let local = member.membership().node();
            for (slot, placement) in (0..).map(SlotId).zip(&table.slots).filter(|(_, placement)| placement.owner == local) {
                if let Some(to) = placement.moving
                    && moving.lock().insert(slot)
                {
                    let node = node.clone();
                    let prepared = prepared.clone();
                    features::task::spawn(async move {
                        prepare_handover(&node, slot).await;
                        let _ = prepared.send((slot, to)).await;
                    });
                }
            }
            before = Arc::new(table);
            tokio::select! {
                changed = state.changed() => if changed.is_err() { return },
                () = retargeted.notified() => {}
            }
        }
    });
}

/// Prepares the slot's handover, for at most `HANDOVER_TIMEOUT`. The move proceeds even if that fails.
async fn prepare_handover(node: &Node, slot: SlotId) {
    match tokio::time::timeout(HANDOVER_TIMEOUT, node.prepare_handover(slot)).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::warn!(slot = slot.0, %error, "handing over a slot before its journal is fully projected"),
        Err(_) => tracing::warn!(slot = slot.0, "handing over a slot before its journal is fully projected"),
    }
}

/// Commits `EndMoves`, which changes the owner, for the slots that are prepared for handover. Slots that became ready during the previous
/// commit share one entry. A slot stays in `moving` until its commit ends, so it is queued only once.
async fn end_moves(
    member: Arc<Member>,
    mut prepared: mpsc::Receiver<(SlotId, NodeId)>,
    moving: Arc<Mutex<HashSet<SlotId>>>,
    retargeted: Arc<Notify>,
) {
    let membership = member.membership();
    while let Some(first) = prepared.recv().await {
        let mut moves = vec![first];
        while let Ok(next) = prepared.try_recv() {
            moves.push(next);
        }
        let requested = moves.clone();
        // Retries while the cluster is unavailable. A rejection means that the plan has changed.
        while let Err(cluster::membership::Error::Unavailable) = membership.end_moves(moves.clone()).await {
            let state = membership.state();
            moves.retain(|(slot, to)| state.slot(*slot).is_some_and(|placement| placement.moving == Some(*to)));
            if moves.is_empty() {
                break;
            }
        }
        requested.iter().for_each(|(slot, _)| _ = moving.lock().remove(slot));
        // A table that arrived meanwhile skipped these slots, because they were still in `moving`.
        let state = membership.state();
        let has_new_target = |slot: SlotId, to| state.slot(slot).and_then(|placement| placement.moving).is_some_and(|now| now != to);
        if requested.iter().any(|(slot, to)| has_new_target(*slot, *to)) {
            retargeted.notify_one();
        }
    }
}

/// Requests a higher grant for a slot that this node owns in the newest table, but whose epoch in the store is higher. This happens when
/// the cluster is newer than its store. If another cluster has taken the store over, the node stops instead.
async fn raise_stale_grants(member: Arc<Member>, records: Arc<dyn Records>) {
    let ring = member.ring();
    loop {
        let stale = ring.outgrown.next_batch().await;
        match is_superseded(&*records, &member).await {
            Ok(false) => {}
            Ok(true) => {
                tracing::error!("the store no longer belongs to this cluster; restart this node to join its new one");
                return member.membership().stop().await;
            }
            // The slots report their epochs again.
            Err(_) => continue,
        }
        for (slot, epoch) in stale {
            match member.membership().raise_grant(slot, epoch).await {
                Ok(true) => {
                    tracing::warn!(slot = slot.0, epoch, "the store has a higher epoch than the cluster; granting the slot above it")
                }
                Ok(false) => {}
                Err(error) => tracing::debug!(slot = slot.0, %error, "failed to renew a slot grant"),
            }
        }
    }
}

/// Moves this node's slots to other nodes, if there are any, before shutdown. Returns whether all slots have moved.
pub(crate) async fn drain_slots(member: &Member) -> bool {
    let membership = member.membership();
    let local = member.membership().node();
    // Another draining node takes no slots, but must learn that this node takes none either.
    if !has_other_node(&membership.state(), local, &[Status::Active, Status::Draining]) {
        return false;
    }
    let drained = async {
        membership.drain(local).await?;
        let mut state = membership.watch();
        let _ = state.wait_for(|state| state.slot_count_of(local) == 0 || !has_other_node(state, local, &[Status::Active])).await;
        Ok::<_, cluster::membership::Error>(())
    };
    // Without a quorum, as when all nodes stop at once, no slot can move.
    let mut quorum = membership.watch_quorum();
    tokio::select! {
        drained = tokio::time::timeout(DRAIN_TIMEOUT, drained) => match drained {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(%error, "failed to request a drain; slots will fail over after this node stops"),
            Err(_) => tracing::warn!("drain timed out; the remaining slots will fail over after this node stops"),
        },
        _ = quorum.wait_for(Option::is_some) => tracing::info!("too few nodes remain to take over this node's slots"),
    }
    is_drained(member)
}

/// Returns whether this node has handed all of its slots to nodes that remain active.
pub fn is_drained(member: &Member) -> bool {
    let state = member.membership().state();
    let local = member.membership().node();
    has_other_node(&state, local, &[Status::Active]) && state.has_status(local, Status::Draining) && state.slot_count_of(local) == 0
}

fn has_other_node(state: &State, local: NodeId, statuses: &[Status]) -> bool {
    state.nodes.iter().any(|(id, node)| *id != local && statuses.contains(&node.status))
}
