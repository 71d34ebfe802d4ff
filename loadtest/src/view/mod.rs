//! Shows a run's progress as a live screen or plain lines, and as Prometheus metrics. It affects the run only by requesting a stop.

mod dashboard;
mod draw;
mod endpoint;
mod exposition;
mod interrupt;
mod lines;
mod terminal;

use std::io::IsTerminal;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use anyhow::Result;

use crate::run::{RunEvent, StopSignal};
use crate::scenario::Scenario;
use dashboard::Dashboard;
use endpoint::Endpoint;
use lines::LineLogger;
use terminal::LiveScreen;

/// Dropping the view restores the terminal.
pub struct View {
    renderer: Renderer,
    /// Whether the first phase has started, so that there are results to report.
    has_started: Arc<AtomicBool>,
    endpoint: Option<Endpoint>,
}

enum Renderer {
    Live(LiveScreen),
    Plain(Mutex<LineLogger>),
}

impl View {
    /// Fails if the `metrics` address cannot be bound.
    pub async fn open(scenario: &Scenario, stop: &StopSignal, metrics: Option<SocketAddr>) -> Result<Self> {
        let endpoint = match metrics {
            Some(address) => Some(Endpoint::open(address).await?),
            None => None,
        };
        let is_terminal = std::io::stderr().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
        // Fall back to plain lines if the terminal does not support the live screen.
        let live = is_terminal.then(|| LiveScreen::open(Dashboard::of(scenario), stop.clone()).ok()).flatten();
        let has_started = Arc::new(AtomicBool::new(false));
        interrupt::handle_signals(stop, live.is_none().then_some(&has_started));
        let renderer = live.map_or_else(|| Renderer::Plain(Mutex::new(LineLogger::default())), Renderer::Live);
        Ok(Self { renderer, has_started, endpoint })
    }

    pub fn on_event(&self, event: RunEvent) {
        if let Some(endpoint) = &self.endpoint {
            endpoint.on_event(&event);
        }
        if let RunEvent::Begun { .. } = event {
            self.has_started.store(true, Ordering::Relaxed);
        }
        match &self.renderer {
            Renderer::Live(live) => live.on_event(event),
            Renderer::Plain(logger) => {
                let line = logger.lock().ok().and_then(|mut logger| logger.line(&event));
                line.iter().for_each(|line| eprintln!("{line}"));
            }
        }
    }
}
