//! `hubbub top`: a live view of all cluster nodes, fetched from the local node.

use std::time::Duration;

use hubbub_admin::observe::Board;
use hubbub_admin::observe::board::NodeRow;
use hubbub_admin::{AdminCommand, AdminResponse, client};
use hubbub_config::Config;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyModifiers};
use ratatui::layout::{Constraint, Layout};
use ratatui::prelude::{Frame, Style, Stylize};
use ratatui::widgets::{Block, Cell, Paragraph, Row, Table};

use super::output;

const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// Prints one snapshot if `once` is set or stdout is not a terminal. Otherwise refreshes until the user presses `q`.
pub async fn run(config: &Config, once: bool, json: bool) -> anyhow::Result<()> {
    let first = fetch_board(config).await?;
    if json {
        output::print(&format!("{}\n", serde_json::to_string(&first)?));
        return Ok(());
    }
    if once || !std::io::IsTerminal::is_terminal(&std::io::stdout()) {
        output::print(&first.to_string());
        return Ok(());
    }
    let mut terminal = ratatui::init();
    let watched = watch(&mut terminal, config, first).await;
    ratatui::restore();
    watched
}

async fn fetch_board(config: &Config) -> anyhow::Result<Board> {
    let data_dir = &config.node.data_dir;
    let Some(running) = client::connect(data_dir).await? else {
        anyhow::bail!("no node is running on {}; `hubbub top` requires one", data_dir.display());
    };
    match running.call(&AdminCommand::Top {}).await? {
        AdminResponse::Top(board) => Ok(board),
        _ => anyhow::bail!("unexpected response; the node may run a different version"),
    }
}

async fn watch(terminal: &mut ratatui::DefaultTerminal, config: &Config, first: Board) -> anyhow::Result<()> {
    let mut board = Ok(first);
    loop {
        terminal.draw(|frame| draw(frame, &board))?;
        if tokio::task::spawn_blocking(poll_quit).await?? {
            return Ok(());
        }
        board = fetch_board(config).await.map_err(|error| format!("{error:#}"));
    }
}

/// Waits up to one refresh interval for a key, and returns whether the user quit.
fn poll_quit() -> std::io::Result<bool> {
    if !event::poll(REFRESH_INTERVAL)? {
        return Ok(false);
    }
    let Event::Key(key) = event::read()? else { return Ok(false) };
    let is_interrupt = key.code == KeyCode::Char('c') && key.modifiers.contains(KeyModifiers::CONTROL);
    Ok(is_interrupt || matches!(key.code, KeyCode::Char('q') | KeyCode::Esc))
}

fn draw(frame: &mut Frame<'_>, board: &Result<Board, String>) {
    let board = match board {
        Ok(board) => board,
        Err(error) => return frame.render_widget(Paragraph::new(format!("{error}\n\nretrying; q to quit")), frame.area()),
    };
    let nodes = board.nodes.len() as u16 + 3;
    let [top, middle, bottom] =
        Layout::vertical([Constraint::Length(nodes), Constraint::Min(3), Constraint::Length(1)]).areas(frame.area());
    let rows = board.nodes.iter().map(|node| {
        let style = if node.state != "active" || node.failing > 0 { Style::new().red().bold() } else { Style::new() };
        Row::new(node.cells(board.leader).map(|cell| Cell::from(ratatui::text::Text::from(cell).right_aligned()))).style(style)
    });
    let head = Row::new(NodeRow::HEAD.map(|name| Cell::from(ratatui::text::Text::from(name).right_aligned()))).bold();
    let widths = [6, 10, 5, 8, 6, 10, 7, 8, 9, 10, 10, 8, 7].map(Constraint::Length);
    frame.render_widget(Table::new(rows, widths).header(head).block(Block::bordered().title(" nodes ")), top);
    let rooms = board.rooms.iter().map(|room| Row::new([room.room.to_string(), room.node.to_string(), format!("{:.1}", room.events)]));
    let rooms = Table::new(rooms, [Constraint::Length(36), Constraint::Length(6), Constraint::Length(10)])
        .header(Row::new(["room", "node", "events/s"]).bold())
        .block(Block::bordered().title(" busiest rooms "));
    frame.render_widget(rooms, middle);
    let moving = if board.moving > 0 { format!("{} slots moving; ", board.moving) } else { String::new() };
    frame.render_widget(Paragraph::new(format!(" {moving}* cluster leader; q to quit")).dim(), bottom);
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;

    use super::*;

    #[test]
    fn a_down_node_is_highlighted_in_red() {
        let node =
            |node, state: &str| NodeRow { node, state: state.into(), connections: 17_000, memory_bytes: 60 << 20, ..NodeRow::default() };
        let board = Board { seconds: 1.0, nodes: vec![node(1, "active"), node(2, "down")], rooms: Vec::new(), moving: 3, leader: Some(1) };
        let mut terminal = Terminal::new(TestBackend::new(130, 14)).unwrap();
        terminal.draw(|frame| draw(frame, &Ok(board))).unwrap();
        let buffer = terminal.backend().buffer();
        let text: String = buffer.content().iter().map(|cell| cell.symbol()).collect();
        assert!(text.contains("1*") && text.contains("down") && text.contains("17000") && text.contains("3 slots moving"), "{text}");
        let red =
            buffer.content().iter().filter(|cell| cell.fg == ratatui::style::Color::Red).map(|cell| cell.symbol()).collect::<String>();
        assert!(red.contains("down") && !red.contains("active"), "{red}");
    }
}
