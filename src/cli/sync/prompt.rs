//! Reads sign-in details from the terminal, or as lines from a redirected stdin.

use std::io::{IsTerminal, stdin};

use anyhow::{bail, ensure};
use ratatui::crossterm::event::{self, Event, KeyCode, KeyModifiers};
use ratatui::crossterm::terminal::{disable_raw_mode, enable_raw_mode};

pub fn line(label: &str) -> anyhow::Result<String> {
    if stdin().is_terminal() {
        eprint!("{label}: ");
    }
    let line = crate::cli::secret::stdin_line()?;
    ensure!(!line.is_empty(), "{label} is missing from stdin");
    Ok(line.trim_end_matches(['\r', '\n']).to_owned())
}

/// Like [`line`], without echo.
pub fn secret(label: &str) -> anyhow::Result<String> {
    if !stdin().is_terminal() {
        return line(label);
    }
    enable_raw_mode()?;
    eprint!("{label}: ");
    let typed = read_keys();
    disable_raw_mode()?;
    eprintln!();
    typed
}

fn read_keys() -> anyhow::Result<String> {
    let mut typed = String::new();
    loop {
        let Event::Key(key) = event::read()? else { continue };
        match (key.code, key.modifiers.contains(KeyModifiers::CONTROL)) {
            (KeyCode::Enter, _) | (KeyCode::Char('j'), true) => return Ok(typed),
            (KeyCode::Char('c' | 'd'), true) => bail!("sign-in cancelled"),
            (KeyCode::Char('u'), true) => typed.clear(),
            (KeyCode::Backspace, _) | (KeyCode::Char('h'), true) => {
                typed.pop();
            }
            (KeyCode::Char(character), false) => typed.push(character),
            _ => {}
        }
    }
}
