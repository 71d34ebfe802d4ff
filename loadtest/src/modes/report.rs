//! `hubbub-bench report`: regenerates a run's HTML report from its JSON report, or draws the chart of a `scale-out` report.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::output;
use crate::report::{FORMAT, RunReport, html, judge, screen};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// A report written by --json
    run: PathBuf,
    /// Output file; by default it is written next to the JSON report
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Instead of the HTML report, write a chart of the estimated limits in a `scale-out` report to this SVG file
    #[arg(long, value_name = "FILE", conflicts_with = "html")]
    svg: Option<PathBuf>,
}

/// Reads a JSON report. Errors name the file and the problem.
pub fn read(path: &Path) -> Result<RunReport> {
    let text = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let report = RunReport::parse(&text).with_context(|| format!("{} is not a run report", path.display()))?;
    ensure!(report.format == FORMAT, "{} has format {}, but this version reads {FORMAT}", path.display(), report.format);
    Ok(report)
}

/// Returns exit code 0 if the file was written, regardless of the run's own result.
pub fn report(options: &Options) -> Result<u8> {
    let run = read(&options.run)?;
    if let Some(file) = &options.svg {
        let chart = html::scaling::chart(&run.metrics).with_context(|| format!("cannot draw {}", options.run.display()))?;
        output::write(file, chart.as_bytes())?;
        println!("Chart: {}", file.display());
        return Ok(judge::GREEN);
    }
    let file = options.html.clone().unwrap_or_else(|| options.run.with_extension("html"));
    output::print(&screen::screen(&run));
    output::write(&file, html::page(&run).as_bytes())?;
    println!("HTML report: {}", file.display());
    Ok(judge::GREEN)
}
