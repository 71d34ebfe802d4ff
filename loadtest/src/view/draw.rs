//! Pure. Renders the dashboard.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, LineGauge, Paragraph, Row, Sparkline, Table, Wrap};

use super::dashboard::{Dashboard, Stage};
use super::interrupt::STOPPING_HINT;
use super::lines::fault_line;
use crate::report::judge::{CPU_PERCENT_MAX, LAG_US_MAX};
use crate::report::screen::ms;

const SHOWN_ACTIONS: [&str; 7] = ["deliver", "viewer_deliver", "post", "replay", "resume", "page", "connect"];

pub fn draw(frame: &mut Frame<'_>, dashboard: &Dashboard, is_stopping: bool) {
    let rows = [
        Constraint::Length(2),
        Constraint::Length(8),
        Constraint::Length(5),
        Constraint::Length(7),
        Constraint::Min(0),
        // The hint about a second Ctrl-C may wrap and must stay fully visible.
        Constraint::Length(if is_stopping { 2 } else { 1 }),
    ];
    let [header, latencies, spark, panels, faults, footer] = Layout::vertical(rows).areas(frame.area());
    draw_header(frame, header, dashboard, is_stopping);
    draw_latencies(frame, latencies, dashboard);
    draw_sparkline(frame, spark, dashboard);
    let [rate, nodes, checker] = Layout::horizontal([Constraint::Ratio(1, 3); 3]).areas(panels);
    draw_rate(frame, rate, dashboard);
    draw_nodes(frame, nodes, dashboard);
    draw_checker(frame, checker, dashboard);
    draw_faults(frame, faults, dashboard);
    let (hint, style) = match dashboard.stage {
        _ if is_stopping => (STOPPING_HINT, Style::new().fg(Color::Yellow)),
        Stage::Preparing { .. } => ("q or Ctrl-C to stop; nothing has been measured yet", Style::new().dim()),
        _ => ("q or Ctrl-C to stop and report the results so far", Style::new().dim()),
    };
    frame.render_widget(Paragraph::new(hint).style(style).wrap(Wrap { trim: true }), footer);
}

fn draw_header(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard, is_stopping: bool) {
    let [title, gauge] = Layout::vertical([Constraint::Length(1); 2]).areas(area);
    let stage = match &dashboard.stage {
        Stage::Preparing { step, done, total } => format!("{step}: {done} of {total}"),
        Stage::Running => {
            let (phase, index, total) = dashboard.phase();
            let at_s = dashboard.latest().map_or(0.0, |moment| moment.at_s);
            let users = dashboard.planned_users(at_s);
            format!("phase {phase}, {index} of {total} · {at_s:.0} of {:.0} s · {users} users", dashboard.duration_s())
        }
        Stage::Converging => "waiting for deliveries and auditing".to_owned(),
        Stage::Auditing => "checking the history".to_owned(),
    };
    let mut line =
        vec![Span::styled(dashboard.name().to_owned(), Style::new().add_modifier(Modifier::BOLD)), Span::raw(format!(" · {stage}"))];
    if is_stopping {
        line.push(Span::styled(" · stopping", Style::new().fg(Color::Yellow)));
    }
    frame.render_widget(Paragraph::new(Line::from(line)), title);
    frame.render_widget(LineGauge::default().ratio(dashboard.progress()).filled_style(Style::new().fg(Color::Cyan)), gauge);
}

fn draw_latencies(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    let actions = dashboard.latest().map(|moment| &moment.actions);
    let rows = SHOWN_ACTIONS.iter().filter_map(|name| {
        let stats = actions?.get(*name)?;
        let cells = [(*name).to_owned(), stats.count.to_string(), ms(stats.p50_us), ms(stats.p99_us), ms(stats.max_us)];
        Some(Row::new(cells))
    });
    let header = Row::new(["", "per second", "p50 ms", "p99 ms", "max ms"]).style(Style::new().add_modifier(Modifier::DIM));
    let widths = [Constraint::Length(10), Constraint::Length(10), Constraint::Length(10), Constraint::Length(10), Constraint::Length(10)];
    let table = Table::new(rows, widths).header(header).block(Block::bordered().title(" last second, from intended time "));
    frame.render_widget(table, area);
}

fn draw_sparkline(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    let p99 = |name: &str| dashboard.timeline.iter().map(|it| it.actions.get(name).map_or(0, |stats| stats.p99_us)).collect::<Vec<_>>();
    let width = usize::from(area.width.saturating_sub(2));
    let values = p99("deliver");
    let visible = &values[values.len().saturating_sub(width)..];
    let max = visible.iter().copied().max().unwrap_or(0);
    let title = format!(" delivery p99 per second; full scale {} ms ", ms(max));
    let spark = Sparkline::default().data(visible.iter().copied()).style(Style::new().fg(Color::Cyan));
    frame.render_widget(spark.block(Block::bordered().title(title)), area);
}

fn draw_rate(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    let Some(latest) = dashboard.latest() else { return frame.render_widget(Block::bordered().title(" load "), area) };
    let is_late = latest.lag_p99_us > LAG_US_MAX;
    let is_busy = latest.generator_cpu_percent > CPU_PERCENT_MAX;
    let warn = |is_bad: bool| if is_bad { Style::new().fg(Color::Yellow) } else { Style::new() };
    let lines = vec![
        Line::raw(format!("intended {:.0}/s, sent {}/s", dashboard.intended, dashboard.sent)),
        Line::raw(format!("in flight {}", latest.unanswered)),
        Line::raw(format!("connections {}", latest.connections)),
        Line::styled(format!("harness lag p99 {} ms", ms(latest.lag_p99_us)), warn(is_late)),
        Line::styled(format!("harness CPU {:.0} %", latest.generator_cpu_percent), warn(is_busy)),
    ];
    frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" load ")), area);
}

fn draw_nodes(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    let nodes = dashboard.latest().map(|moment| moment.nodes.as_slice()).unwrap_or_default();
    let line = |(index, node): (usize, &crate::report::NodeMoment)| {
        Line::raw(format!("{}: {:.0} %, {} MiB", index + 1, node.cpu_percent, node.memory_bytes >> 20))
    };
    let lines: Vec<_> = nodes.iter().enumerate().map(line).collect();
    let lines = if lines.is_empty() && dashboard.latest().is_some() { vec![Line::raw("not on this machine")] } else { lines };
    frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" nodes ")), area);
}

fn draw_checker(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    let violations = dashboard.latest().map_or(0, |moment| moment.violations);
    let status = match violations {
        0 => Line::styled("no violations so far", Style::new().fg(Color::Green)),
        violations => Line::styled(format!("VIOLATIONS: {violations}"), Style::new().fg(Color::Red).add_modifier(Modifier::BOLD)),
    };
    let more =
        dashboard.rejections.iter().map(|(name, (refused, deferred))| Line::raw(format!("{name}: {refused} refused, {deferred} retried")));
    let lines: Vec<_> = [status].into_iter().chain(more).collect();
    frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" checker and errors ")), area);
}

fn draw_faults(frame: &mut Frame<'_>, area: Rect, dashboard: &Dashboard) {
    if let (Stage::Preparing { .. }, Some(instruction)) = (&dashboard.stage, &dashboard.instruction) {
        let paragraph = Paragraph::new(instruction.as_str()).wrap(Wrap { trim: true }).style(Style::new().fg(Color::Yellow));
        return frame.render_widget(paragraph.block(Block::bordered().title(" manual steps ")), area);
    }
    let rows = usize::from(area.height.saturating_sub(2));
    let lines: Vec<_> = dashboard.faults.iter().rev().take(rows).map(|fault| Line::raw(fault_line(fault))).collect();
    frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" faults, latest first ")), area);
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;

    use super::*;
    use crate::measure::{ActionKind, Tally};
    use crate::report::{Fault, Moment, NodeMoment};
    use crate::run::RunEvent;
    use crate::scenario::built_in;

    fn screen(dashboard: &Dashboard, width: u16, height: u16) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| draw(frame, dashboard, false)).unwrap();
        terminal.backend().to_string()
    }

    #[test]
    fn screen_shows_progress_latencies_and_faults() {
        let mut dashboard = Dashboard::of(&built_in("quick").unwrap());
        dashboard.on_event(RunEvent::Preparing { step: "signing up", done: 3, total: 200 });
        assert!(screen(&dashboard, 80, 30).contains("signing up: 3 of 200"));
        dashboard.on_event(RunEvent::Instruction("start a worker there".to_owned()));
        assert!(screen(&dashboard, 80, 30).contains("start a worker there"));
        dashboard.on_event(RunEvent::Started { duration_s: 47.0, phases: Vec::new() });
        let mut tally = Tally::default();
        (0..50).for_each(|_| tally.record_start(ActionKind::Post));
        (1..=100).for_each(|n| tally.record_done(ActionKind::Deliver, n * 1_000, n));
        let nodes = vec![NodeMoment { cpu_percent: 42.0, memory_bytes: 64 << 20 }];
        let moment = Moment {
            at_s: 7.0,
            actions: tally.samples().collect(),
            connections: 200,
            unanswered: 9,
            violations: 2,
            nodes,
            ..Moment::default()
        };
        dashboard.on_event(RunEvent::Second(Box::new((moment, tally))));
        dashboard.on_event(RunEvent::Fault(Fault { name: "cut".into(), at_s: 6.5, ..Fault::default() }));
        let output = screen(&dashboard, 80, 30);
        for text in [
            "phase ",
            "7 of 47 s",
            "deliver",
            "99.",
            "sent 50/s",
            "in flight 9",
            "connections 200",
            "1: 42 %, 64 MiB",
            "VIOLATIONS: 2",
            "fault at 6.50 s: cut",
            "q or Ctrl-C",
        ] {
            assert!(output.contains(text), "no {text} in\n{output}");
        }
    }

    #[test]
    fn first_stop_request_explains_how_to_abort() {
        let mut dashboard = Dashboard::of(&built_in("quick").unwrap());
        assert!(screen(&dashboard, 80, 24).contains("nothing has been measured yet"));
        dashboard.on_event(RunEvent::Started { duration_s: 47.0, phases: Vec::new() });
        let mut terminal = Terminal::new(TestBackend::new(80, 24)).unwrap();
        terminal.draw(|frame| draw(frame, &dashboard, true)).unwrap();
        let output = terminal.backend().to_string().replace(['"', '\n'], " ");
        let output = output.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(output.contains(STOPPING_HINT), "{output}");
    }

    #[test]
    fn drawing_works_at_any_terminal_size() {
        let dashboard = Dashboard::of(&built_in("quick").unwrap());
        for (width, height) in [(1, 1), (10, 5), (40, 12), (300, 100)] {
            screen(&dashboard, width, height);
        }
    }
}
