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
pub(crate) use lines::LineLogger;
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

fn is_terminal() -> bool {
    std::io::stderr().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb")
}

impl View {
    /// Fails if the `metrics` address cannot be bound.
    pub async fn open(scenario: &Scenario, stop: &StopSignal, metrics: Option<SocketAddr>) -> Result<Self> {
        let mut view = Self::plain(stop, metrics.map(|address| (address, scenario))).await?;
        view.go_live(scenario, stop, &[]);
        Ok(view)
    }

    /// Prints lines until `go_live`, so that earlier output stays in the terminal's scrollback.
    pub(crate) async fn plain(stop: &StopSignal, metrics: Option<(SocketAddr, &Scenario)>) -> Result<Self> {
        let endpoint = match metrics {
            Some((address, scenario)) => Some(Endpoint::open(address, &scenario.name).await?),
            None => None,
        };
        let has_started = Arc::new(AtomicBool::new(false));
        interrupt::handle_signals(stop, (!is_terminal()).then_some(&has_started));
        Ok(Self { renderer: Renderer::Plain(Mutex::default()), has_started, endpoint })
    }

    /// Switches to the live screen, if the terminal supports it.
    pub(crate) fn go_live(&mut self, scenario: &Scenario, stop: &StopSignal, warnings: &[String]) {
        let mut dashboard = Dashboard::of(scenario);
        dashboard.instruction = (!warnings.is_empty()).then(|| warnings.join("\n"));
        if is_terminal()
            && let Ok(live) = LiveScreen::open(dashboard, stop.clone())
        {
            self.renderer = Renderer::Live(live);
        }
    }

    pub fn on_event(&self, event: RunEvent) {
        if let Some(endpoint) = &self.endpoint {
            endpoint.on_event(&event);
        }
        if let RunEvent::Started { .. } = event {
            self.has_started.store(true, Ordering::Relaxed);
        }
        match &self.renderer {
            Renderer::Live(live) => live.on_event(event),
            Renderer::Plain(logger) => logger.lock().into_iter().for_each(|mut logger| logger.print(&event)),
        }
    }
}
