//! Builds the layers of a node, lowest first, and gives each the handles it uses.

use std::sync::Arc;
use std::sync::atomic::AtomicU16;

use parking_lot::Mutex;
use store::Journal;
use tokio::sync::Notify;

use crate::confirmations::Confirmations;
use crate::connect::Connector;
use crate::delivery::Delivery;
use crate::delivery::presence::Presence;
use crate::delivery::relay::Relay;
use crate::delivery::subscribers::Subscribers;
use crate::delivery::worker_queue::WorkerQueue;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::journal::Tails;
use crate::limits::admission::{Admission, AdmissionLimits};
use crate::limits::shed::Shed;
use crate::remote::Inbound;
use crate::room::Rooms;
use crate::routing::directory::Directory;
use crate::session::Sessions;
use crate::slot::SlotContext;
use crate::telemetry::hot::HotRooms;
use crate::telemetry::trace::Tracer;

/// What the node facade and the supervisor call into.
pub struct Services {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub confirmations: Arc<Confirmations>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub relay: Arc<Relay>,
    pub delivery: Arc<Delivery>,
    pub sessions: Arc<Sessions>,
    pub rooms: Arc<Rooms>,
    pub slot_context: Arc<SlotContext>,
    pub connector: Arc<Connector>,
    pub inbound: Arc<Inbound>,
    pub shed: Shed,
}

impl Services {
    pub fn new(env: Arc<NodeEnv>, journal: Arc<dyn Journal>, worker_queues: Vec<WorkerQueue>) -> Self {
        let NodeEnv { config, ring, peers, .. } = &*env;
        let slots = ring.slots();
        let tails = Arc::new(Tails::new(slots, Some(Arc::default())));
        // A standalone node owns all slots, so its reads need no ownership confirmation.
        let reader = Reader::new(env.clone(), tails.clone(), peers.is_clustered().then(|| journal.clone()));
        let confirmations = Arc::new(Confirmations::new(env.clone()));
        let projector_wakeup = Arc::new(Notify::new());
        let limits = AdmissionLimits {
            room_requests_max: config.room_requests_max,
            room_bytes_max: config.room_bytes_max,
            slot_bytes_max: config.slot_bytes_max,
            node_bytes_max: config.node_bytes_max,
        };
        let tracer = Tracer::new(config.trace);
        let subscribers = Arc::new(Subscribers::new(worker_queues, peers.clone()).with_slots(slots).with_tracer(tracer));
        let presence = Arc::<Presence>::default();
        let relay = Arc::<Relay>::default();
        let hot = Arc::<Mutex<HotRooms>>::default();
        let delivery = Arc::new(Delivery {
            env: env.clone(),
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            presence: presence.clone(),
            relay: relay.clone(),
            topics: Default::default(),
            rpc_handlers: Default::default(),
        });
        let sessions = Arc::new(Sessions {
            env: env.clone(),
            tails: tails.clone(),
            confirmations: confirmations.clone(),
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            presence: presence.clone(),
            delivery: delivery.clone(),
            directory: Directory::new(),
            snapshots: Default::default(),
            background_saves: Default::default(),
            ownership: Default::default(),
        });
        let rooms = Arc::new(Rooms {
            env: env.clone(),
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            sessions: sessions.clone(),
            directory: Directory::new(),
            forwards: Default::default(),
            policy: Default::default(),
            full_disk: Default::default(),
            memory: Default::default(),
            admission: Admission::new(limits, slots),
        });
        let slot_context = Arc::new(SlotContext {
            env: env.clone(),
            tails: tails.clone(),
            journal,
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            hot: hot.clone(),
            sessions: sessions.clone(),
            rooms: rooms.clone(),
            activations: (0..slots).map(|_| AtomicU16::new(0)).collect(),
            projector_wakeup,
        });
        let connector = Arc::new(Connector {
            env: env.clone(),
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            presence: presence.clone(),
            delivery: delivery.clone(),
            sessions: sessions.clone(),
        });
        let inbound = Arc::new(Inbound {
            env: env.clone(),
            tails: tails.clone(),
            confirmations: confirmations.clone(),
            reader: reader.clone(),
            subscribers: subscribers.clone(),
            presence: presence.clone(),
            relay: relay.clone(),
            hot: hot.clone(),
            delivery: delivery.clone(),
            sessions: sessions.clone(),
            rooms: rooms.clone(),
            connector: connector.clone(),
            early: Default::default(),
            subscribes: Default::default(),
            resubscriptions: Default::default(),
            rescans: Default::default(),
            link_changes: Default::default(),
            on_revoked: Default::default(),
            on_metrics: Default::default(),
            on_report: Default::default(),
            on_fallback: Default::default(),
        });
        Self {
            env,
            tails,
            confirmations,
            reader,
            subscribers,
            presence,
            relay,
            delivery,
            sessions,
            rooms,
            slot_context,
            connector,
            inbound,
            shed: Default::default(),
        }
    }
}
