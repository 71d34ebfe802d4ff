//! Draws the dashboard on the terminal and handles `q` and Ctrl-C. The terminal is restored on drop and after a panic.

use std::io::{self, Stderr, stderr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::cursor::{Hide, Show};
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use ratatui::crossterm::execute;
use ratatui::crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};

use super::dashboard::Dashboard;
use super::draw::draw;
use crate::run::{RunEvent, StopSignal};

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) struct LiveScreen {
    dashboard: Arc<Mutex<Dashboard>>,
    is_closed: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl LiveScreen {
    /// Fails if the terminal cannot be set up.
    pub fn open(dashboard: Dashboard, stop: StopSignal) -> io::Result<Self> {
        enable_raw_mode()?;
        let terminal = enter().inspect_err(|_| restore())?;
        let dashboard = Arc::new(Mutex::new(dashboard));
        let is_closed = Arc::new(AtomicBool::new(false));
        let shared_dashboard = Arc::clone(&dashboard);
        let closed = Arc::clone(&is_closed);
        let thread = std::thread::spawn(move || run_ui(terminal, &shared_dashboard, &stop, &closed));
        Ok(Self { dashboard, is_closed, thread: Some(thread) })
    }

    pub fn on_event(&self, event: RunEvent) {
        if let Ok(mut dashboard) = self.dashboard.lock() {
            dashboard.on_event(event);
        }
    }
}

impl Drop for LiveScreen {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
        restore();
    }
}

fn enter() -> io::Result<Terminal<CrosstermBackend<Stderr>>> {
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        restore();
        previous_hook(panic);
    }));
    execute!(stderr(), EnterAlternateScreen, Hide)?;
    Terminal::new(CrosstermBackend::new(stderr()))
}

fn restore() {
    // Errors are ignored: a closed terminal needs no restoring.
    disable_raw_mode().ok();
    execute!(stderr(), LeaveAlternateScreen, Show).ok();
}

fn run_ui(mut terminal: Terminal<CrosstermBackend<Stderr>>, dashboard: &Mutex<Dashboard>, stop: &StopSignal, is_closed: &AtomicBool) {
    while !is_closed.load(Ordering::Relaxed) {
        let drawn = match dashboard.lock() {
            Ok(dashboard) => terminal.draw(|frame| draw(frame, &dashboard, stop.is_requested())).is_ok(),
            Err(_) => false,
        };
        // A closed terminal stops the drawing but not the run.
        if !drawn {
            return;
        }
        match event::poll(REDRAW_INTERVAL).and_then(|has_event| if has_event { event::read().map(Some) } else { Ok(None) }) {
            Ok(Some(Event::Key(key))) if is_stop_key(key) => stop.request(),
            Ok(_) => {}
            Err(_) => return,
        }
    }
}

fn is_stop_key(key: KeyEvent) -> bool {
    let is_control_c = key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL);
    key.kind == KeyEventKind::Press && (key.code == KeyCode::Char('q') || is_control_c)
}
