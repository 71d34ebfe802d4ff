//! Runs ffmpeg on untrusted video, with limits on time, memory, output size and what it may open.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

pub const POSTER_TIME: Duration = Duration::from_secs(60);
pub const TRANSCODE_TIME: Duration = Duration::from_secs(20 * 60);
pub const OUTPUT_BYTES_MAX: u64 = 1 << 30;

/// 1 GiB of memory, a low priority, and a CPU limit that also ends a process that outlives its node.
const LAUNCHER: &str = r#"ulimit -d 1048576; ulimit -t 3600; exec nice -n 10 "$@""#;
const INPUT_OPTIONS: &str = "-nostdin -y -v quiet -filter_threads 1 -threads 2 -max_pixels 36000000 \
    -protocol_whitelist file -format_whitelist mov,matroska -i";
const SCALE: &str = "scale='min(1280,iw)':'min(1280,ih)':force_original_aspect_ratio=decrease:force_divisible_by=2";
const POSTER_OPTIONS: &str = "-frames:v 1 -c:v png -f image2pipe";
const WEB_OPTIONS: &str = "-map 0:a:0? -c:v libx264 -preset veryfast -crf 26 -pix_fmt yuv420p -fpsmax 60 \
    -c:a aac -ac 2 -b:a 128k -movflags +faststart -f mp4";

#[derive(Clone, Debug)]
pub struct Ffmpeg(PathBuf);

impl Ffmpeg {
    /// Looks up a path, or a program name in `PATH`.
    pub fn find(program: &Path) -> Option<Self> {
        if program.components().count() > 1 {
            return program.is_file().then(|| Self(program.to_owned()));
        }
        std::env::split_paths(&std::env::var_os("PATH")?).map(|directory| directory.join(program)).find(|path| path.is_file()).map(Self)
    }

    /// Writes the first frame as PNG. Paths must be absolute.
    pub async fn poster(&self, input: &Path, output: &Path) -> io::Result<()> {
        self.run(input, POSTER_OPTIONS, output, POSTER_TIME).await
    }

    /// Writes H.264 and AAC in MP4, at most 1280 pixels a side and without metadata. Paths must be absolute.
    pub async fn transcode(&self, input: &Path, output: &Path) -> io::Result<()> {
        self.run(input, WEB_OPTIONS, output, TRANSCODE_TIME).await
    }

    async fn run(&self, input: &Path, options: &str, output: &Path, time: Duration) -> io::Result<()> {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", LAUNCHER, "sh"]).arg(&self.0).args(INPUT_OPTIONS.split(' ')).arg(input);
        command.args(["-map", "0:v:0", "-map_metadata", "-1", "-threads", "2", "-vf", SCALE]).args(options.split(' '));
        command.arg("-fs").arg(OUTPUT_BYTES_MAX.to_string()).arg(output);
        // The node's environment contains secrets.
        command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        let status = tokio::time::timeout(time, command.status()).await??;
        if !status.success() {
            return Err(io::Error::other(format!("ffmpeg failed ({status})")));
        }
        if tokio::fs::metadata(output).await?.len() >= OUTPUT_BYTES_MAX {
            return Err(io::Error::other("the converted video exceeds the size limit"));
        }
        Ok(())
    }
}
