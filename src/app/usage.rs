//! Samples resource usage for the metrics, and applies the response to memory pressure.

use std::sync::{Arc, Weak};
use std::time::Duration;

use actors::Node;
use hubbub_edge::{IoWorkers, Listener};

use crate::control::memory::{Measures, Memory};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Samples immediately, then periodically for as long as the node runs.
pub(crate) fn sample_usage(memory: Memory, node: Node, listener: &Arc<Listener>, workers: &Arc<IoWorkers>) {
    sample(&memory, &node, listener, workers);
    features::task::spawn(run(memory, node, Arc::downgrade(listener), Arc::downgrade(workers)));
}

async fn run(memory: Memory, node: Node, listener: Weak<Listener>, workers: Weak<IoWorkers>) {
    let mut ticks = actors::tick::interval(SAMPLE_INTERVAL);
    while let (Some(listener), Some(workers)) = (listener.upgrade(), workers.upgrade()) {
        sample(&memory, &node, &listener, &workers);
        drop((listener, workers));
        ticks.tick().await;
    }
}

fn sample(memory: &Memory, node: &Node, listener: &Listener, workers: &IoWorkers) {
    let Measures { level, close_bytes } = memory.sample();
    node.apply_memory_limit();
    listener.set_accept_sockets(level.accepts_sockets());
    node.shed(level.classes_shed());
    workers.close_slowest(close_bytes);
    node.measure();
    metrics::gauge!("hubbub_queue_used_ratio", "queue" => "connections").set(listener.budget_used());
}
