//! Writes reports to the terminal and to JSON, HTML and JUnit files.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::report::{RunReport, html, junit, screen, slow_time, summary};
use crate::scenario::Scenario;

#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "output_options")]
pub struct Options {
    /// Write the full report to this JSON file (see `hubbub-bench schema run`) and an HTML report next to it
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Write a self-contained HTML report to this file
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the result and each threshold as a test case to this JUnit XML file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Serve the harness's Prometheus metrics at http://ADDRESS/metrics during the run
    #[arg(long, value_name = "ADDRESS")]
    pub metrics: Option<SocketAddr>,
    /// Record each device's history in this new directory and check it (see `hubbub-bench check`)
    #[arg(long, value_name = "DIR")]
    pub history: Option<PathBuf>,
    /// Print only the summary instead of the full report.
    #[arg(skip)]
    pub is_brief: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Document {
    /// A scenario file
    Scenario,
    /// A report written by --json
    Run,
}

pub fn schema(document: Document) -> String {
    let schema = match document {
        Document::Scenario => schemars::schema_for!(Scenario),
        Document::Run => schemars::schema_for!(RunReport),
    };
    serde_json::to_string_pretty(&schema).unwrap_or_default()
}

/// Writes to stdout. Errors are ignored, because a reader such as `head` may close the pipe early.
pub fn print(text: &str) {
    let mut out = io::stdout();
    out.write_all(text.as_bytes()).and_then(|()| out.flush()).ok();
}

/// Replaces `file` atomically, so that a killed harness or a full disk does not destroy the earlier report.
pub fn write(file: &Path, bytes: &[u8]) -> Result<()> {
    replace(file, bytes).with_context(|| format!("cannot write {}", file.display()))
}

pub fn write_json(file: &Path, report: &impl serde::Serialize) -> Result<()> {
    write(file, &serde_json::to_vec_pretty(report)?)
}

/// What cannot be replaced is written in place: a link, a device, a mounted file, or a file in a read-only directory.
fn replace(file: &Path, bytes: &[u8]) -> io::Result<()> {
    let permissions = match file.symlink_metadata() {
        Ok(existing) if !existing.is_file() => return fs::write(file, bytes),
        Ok(existing) => existing.permissions(),
        Err(_) => Permissions::from_mode(0o666),
    };
    let created = tempfile::Builder::new().permissions(permissions).tempfile_in(file.with_file_name("."));
    let Ok(mut temporary) = created else { return fs::write(file, bytes) };
    temporary.write_all(bytes)?;
    temporary.persist(file).map(drop).or_else(|_| fs::write(file, bytes))
}

pub(crate) fn check_writable(file: &Path) -> Result<()> {
    let is_new = !file.exists();
    OpenOptions::new().append(true).create(true).open(file).with_context(|| format!("cannot write {}", file.display()))?;
    if is_new {
        fs::remove_file(file)?;
    }
    Ok(())
}

impl Options {
    /// Checks that the report files are writable, so that a long run does not fail at its end.
    pub fn check(&self) -> Result<()> {
        if let Some(json) = &self.json {
            ensure!(
                self.html_path().as_ref() != Some(json),
                "{} cannot be both the JSON and the HTML report; use a .json name for --json",
                json.display()
            );
        }
        self.json.iter().chain(&self.junit).chain(self.html_path().as_ref()).try_for_each(|file| check_writable(file))
    }

    fn html_path(&self) -> Option<PathBuf> {
        self.html.clone().or_else(|| self.json.as_ref().map(|json| json.with_extension("html")))
    }

    /// Prints the report, writes the requested files and returns the exit code.
    pub fn finish(&self, mut report: RunReport) -> Result<u8> {
        // A command with several stages has described each.
        if !report.metrics.iter().any(slow_time::is_condition) {
            report.metrics.extend(crate::slow_time::all_metrics());
        }
        // Another stage than the one that was judged may have saturated the machine.
        report.certify();
        print(&if self.is_brief { summary::summary(&report) } else { screen::screen(&report) });
        if let Some(file) = &self.json {
            write(file, &report.to_json()?)?;
        }
        if let Some(file) = &self.junit {
            write(file, junit::document(&report).as_bytes())?;
        }
        if let Some(file) = self.html_path() {
            write(&file, html::page(&report).as_bytes())?;
            print(&format!("HTML report: {}\n", file.display()));
        } else if self.is_brief {
            print("Full results:  hubbub-bench quick --html FILE\n");
        }
        Ok(report.exit_code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_schemas_match_the_types() {
        let files = [
            (Document::Run, "run", include_str!("../../run.schema.json")),
            (Document::Scenario, "scenario", include_str!("../../scenario.schema.json")),
        ];
        for (document, name, text) in files {
            assert_eq!(schema(document), text.trim_end(), "run `hubbub-bench schema {name} > loadtest/{name}.schema.json`");
        }
    }
}
