//! `hubbub-bench report`: regenerates a run's HTML report from its JSON report.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::output;
use crate::report::file::ReportFile;
use crate::report::{FORMAT, html, judge, screen};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// A report written by --json
    run: PathBuf,
    /// Output file; by default it is written next to the JSON report
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

/// Reads a JSON report. Errors name the file and the problem.
pub fn read(path: &Path) -> Result<ReportFile> {
    let text = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let report = ReportFile::parse(&text).with_context(|| format!("{} is not a run report", path.display()))?;
    ensure!(report.run.format == FORMAT, "{} has format {}, but this version reads {FORMAT}", path.display(), report.run.format);
    Ok(report)
}

/// Returns exit code 0 if the HTML report was written, regardless of the run's own result.
pub fn report(options: &Options) -> Result<u8> {
    let ReportFile { run, diagnosis } = read(&options.run)?;
    let file = options.html.clone().unwrap_or_else(|| options.run.with_extension("html"));
    output::print(&screen::screen_with(&run, &diagnosis));
    output::write(&file, html::page_with(&run, &diagnosis).as_bytes())?;
    println!("HTML report: {}", file.display());
    Ok(judge::GREEN)
}
