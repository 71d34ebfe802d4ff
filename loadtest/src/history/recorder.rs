//! Writes history files.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Instant;

use schema::{DeviceId, UserId};

use super::{Entry, Line};

/// The clock that all of a run's histories share.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant);

impl Clock {
    pub fn start() -> Self {
        Self(Instant::now())
    }
    pub fn now_us(&self) -> u64 {
        self.0.elapsed().as_micros() as u64
    }
}

/// Writes one history file, or nothing if disabled. `finish` reports the first write error, because a client must not stop for it but an
/// incomplete history must not pass.
#[derive(Debug, Default)]
pub struct Recorder {
    file: Option<BufWriter<File>>,
    error: Option<io::Error>,
}

impl Recorder {
    pub fn disabled() -> Self {
        Self::default()
    }

    /// Opens a device's file in the run's directory, which is created if necessary. An existing file is appended to.
    pub fn device(folder: &Path, user: UserId, device: DeviceId) -> io::Result<Self> {
        let mut recorder = Self::open(folder, &format!("device-{device}"))?;
        recorder.write(0, &Entry::Client { user, device });
        Ok(recorder)
    }

    /// Opens the harness's own file.
    pub fn harness(folder: &Path) -> io::Result<Self> {
        Self::open(folder, "harness")
    }

    /// Opens the file of a worker, which records many devices and separates their lines with `Entry::Client`.
    pub fn worker(folder: &Path, worker: u32) -> io::Result<Self> {
        Self::open(folder, &format!("worker-{worker}"))
    }

    fn open(folder: &Path, name: &str) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let file = File::options().create(true).append(true).open(folder.join(format!("{name}.jsonl")))?;
        Ok(Self { file: Some(BufWriter::new(file)), error: None })
    }

    pub fn is_enabled(&self) -> bool {
        self.file.is_some()
    }

    pub fn write(&mut self, at_us: u64, entry: &Entry) {
        let Some(file) = &mut self.file else { return };
        let line = serde_json::to_writer(&mut *file, &(at_us, entry)).map_err(io::Error::from).and_then(|()| file.write_all(b"\n"));
        if let Err(error) = line {
            self.error.get_or_insert(error);
        }
    }

    pub fn finish(mut self) -> io::Result<()> {
        if let Some(mut file) = self.file.take() {
            file.flush()?;
        }
        self.error.map_or(Ok(()), Err)
    }
}

/// Parses a line that `write` wrote.
pub(super) fn parse_line(text: &str) -> Result<Line, serde_json::Error> {
    serde_json::from_str(text)
}
