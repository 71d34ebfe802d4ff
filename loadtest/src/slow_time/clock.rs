//! The file that defines the virtual clock. The harness writes it, and `library.c` maps it in every process.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// The file starts with the index of the latest change in one byte, and the two fields of `Settings` at these offsets.
const WALL_OFFSET_AT: u64 = 8;
const FACTOR_AT: u64 = 16;
/// A ring of 256 changes follows, so a reader never sees one that is being written.
const CHANGES_AT: u64 = 24;
const CHANGE_BYTES: u64 = 32;
/// A change is published this long before it applies, in real time. Otherwise a reader could see the clock step back.
const NOTICE: Duration = Duration::from_millis(100);

/// Bypasses libc, and therefore the library.
pub(crate) fn real_ns(clock: ClockId) -> i64 {
    let time = clock_gettime(clock);
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// What stays the same during a run.
#[derive(Clone, Copy)]
pub struct Settings {
    /// The wall clock less the monotonic one.
    pub wall_offset_ns: i64,
    /// The factor outside the set-up.
    pub factor: u32,
}

impl Settings {
    pub fn read(file: &File) -> io::Result<Self> {
        let read = |offset| {
            let mut bytes = [0; 8];
            file.read_exact_at(&mut bytes, offset).map(|()| i64::from_ne_bytes(bytes))
        };
        Ok(Self { wall_offset_ns: read(WALL_OFFSET_AT)?, factor: read(FACTOR_AT)? as u32 })
    }
}

/// The virtual monotonic clock reads `virtual_ns` when the real one reads `real_ns`. The factors apply on either side of that moment.
#[derive(Clone, Copy)]
struct Change {
    real_ns: i64,
    virtual_ns: i64,
    before: f64,
    after: f64,
}

impl Change {
    /// Until the first change, both clocks agree.
    const NONE: Self = Self { real_ns: 0, virtual_ns: 0, before: 1.0, after: 1.0 };

    fn next(self, real_ns: i64, factor: f64) -> Self {
        let virtual_ns = self.virtual_ns + ((real_ns - self.real_ns) as f64 / self.after) as i64;
        Self { real_ns, virtual_ns, before: self.after, after: factor }
    }

    fn write(self, file: &File, index: u8) -> io::Result<()> {
        let fields = [self.real_ns.to_ne_bytes(), self.virtual_ns.to_ne_bytes(), self.before.to_ne_bytes(), self.after.to_ne_bytes()];
        file.write_all_at(fields.as_flattened(), CHANGES_AT + u64::from(index) * CHANGE_BYTES)?;
        file.write_all_at(&[index], 0)
    }
}

/// The only writer of a clock's file. Its process must have preloaded the library.
pub struct Clock {
    file: File,
    index: u8,
    latest: Change,
}

impl Clock {
    /// Fills an empty file with a clock that runs in real time until `set_factor`.
    pub(crate) fn initialise(file: &File, factor: u32) -> io::Result<()> {
        let wall_offset_ns = real_ns(ClockId::Realtime) - real_ns(ClockId::Monotonic);
        file.set_len(CHANGES_AT + 256 * CHANGE_BYTES)?;
        file.write_all_at(&wall_offset_ns.to_ne_bytes(), WALL_OFFSET_AT)?;
        file.write_all_at(&i64::from(factor).to_ne_bytes(), FACTOR_AT)?;
        Change::NONE.write(file, 0)
    }

    /// `file` must be as `initialise` left it.
    pub fn new(file: File) -> Self {
        Self { file, index: 0, latest: Change::NONE }
    }

    pub fn factor(&self) -> f64 {
        self.latest.after
    }

    /// Blocks until the factor applies. Waits that have already begun keep their real duration, so a lower factor makes them end late.
    pub(crate) fn set_factor(&mut self, factor: f64) {
        if factor == self.factor() {
            return;
        }
        self.latest = self.latest.next(real_ns(ClockId::Monotonic) + NOTICE.as_nanos() as i64, factor);
        self.index = self.index.wrapping_add(1);
        self.latest.write(&self.file, self.index).expect("the clock's file is in memory");
        std::thread::sleep(NOTICE.div_f64(self.latest.before));
    }
}
