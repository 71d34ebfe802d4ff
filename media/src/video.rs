//! Runs ffmpeg on untrusted video, with limits on time, memory, output size and what it may open.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt;

use crate::tool;

pub const POSTER_TIME: Duration = Duration::from_secs(60);
pub const TRANSCODE_TIME: Duration = Duration::from_secs(20 * 60);
pub const OUTPUT_BYTES_MAX: u64 = 1 << 30;

const PROBE_TIME: Duration = Duration::from_secs(15);
const PROBE_BYTES_MAX: u64 = 256 << 10;
const INPUT_OPTIONS: &str = "-nostdin -y -hide_banner -filter_threads 1 -threads 2 -max_pixels 36000000 \
    -protocol_whitelist file -format_whitelist mov,matroska -i";
const SCALE: &str = "scale='min(1280,iw)':'min(1280,ih)':force_original_aspect_ratio=decrease:force_divisible_by=2";
/// Maps HDR to BT.709, with white paper at 203 nits and highlights of up to 1,000 (ITU-R BT.2408).
const TONE_MAP: &str = "zscale=t=linear:npl=203,format=gbrpf32le,zscale=p=bt709,tonemap=mobius:param=0.5:desat=0:peak=5,\
    zscale=t=bt709:m=bt709:r=tv,format=yuv420p,sidedata=delete";
/// Two frames a second from the first ten seconds.
const POSTER_CANDIDATES: &str = "trim=duration=10,select='isnan(prev_selected_t)+gte(t-prev_selected_t,0.5)'";
/// The most typical of the first six candidates that are not black.
const POSTER_CHOICE: &str = "format=yuv420p,signalstats,metadata=select:key=lavfi.signalstats.YMAX:value=64:function=greater,thumbnail=6";
const POSTER_OPTIONS: &str = "-frames:v 1 -c:v png -f image2pipe";
const WEB_OPTIONS: &str = "-map 0:a:0? -c:v libx264 -preset veryfast -crf 26 -pix_fmt yuv420p -fpsmax 60 \
    -c:a aac -ac 2 -b:a 128k -movflags +faststart -f mp4";

#[derive(Clone, Debug)]
pub struct Ffmpeg(PathBuf);

impl Ffmpeg {
    /// Looks up a path, or a program name in `PATH`.
    pub fn find(program: &Path) -> Option<Self> {
        tool::find(program).map(Self)
    }

    /// Writes an early frame as PNG. Paths must be absolute.
    pub async fn poster(&self, input: &Path, output: &Path) -> io::Result<()> {
        let filters = self.filters(input).await;
        let choice = format!("{POSTER_CANDIDATES},{filters},{POSTER_CHOICE}");
        if self.run(input, &choice, POSTER_OPTIONS, output, POSTER_TIME / 2).await.is_ok() && tokio::fs::metadata(output).await?.len() > 0 {
            return Ok(());
        }
        self.run(input, &filters, POSTER_OPTIONS, output, POSTER_TIME / 2).await
    }

    /// Writes H.264 and AAC in MP4: SDR, at most 1280 pixels a side and without metadata. Paths must be absolute.
    pub async fn transcode(&self, input: &Path, output: &Path) -> io::Result<()> {
        self.run(input, &self.filters(input).await, WEB_OPTIONS, output, TRANSCODE_TIME).await
    }

    /// Includes tone mapping if the video needs it and it works on one frame. Not every build of ffmpeg has `zscale`.
    async fn filters(&self, input: &Path) -> String {
        let mapped = format!("{SCALE},{TONE_MAP}");
        let is_mapped = self.is_hdr(input).await.unwrap_or(false)
            && self.run(input, &mapped, "-frames:v 1 -f null", Path::new("/dev/null"), PROBE_TIME).await.is_ok();
        if is_mapped { mapped } else { SCALE.to_owned() }
    }

    /// Without an output, ffmpeg describes the streams and exits.
    async fn is_hdr(&self, input: &Path) -> io::Result<bool> {
        let mut child = tool::command(&self.0).args(INPUT_OPTIONS.split(' ')).arg(input).stderr(Stdio::piped()).spawn()?;
        let mut log = child.stderr.take().ok_or(io::ErrorKind::BrokenPipe)?.take(PROBE_BYTES_MAX);
        let mut text = Vec::new();
        tokio::time::timeout(PROBE_TIME, log.read_to_end(&mut text)).await??;
        let text = String::from_utf8_lossy(&text);
        let stream = text.lines().find(|line| line.trim_start().starts_with("Stream #") && line.contains(": Video: "));
        Ok(stream.is_some_and(|line| line.contains("arib-std-b67") || line.contains("smpte2084")))
    }

    async fn run(&self, input: &Path, filters: &str, options: &str, output: &Path, time: Duration) -> io::Result<()> {
        let mut command = tool::command(&self.0);
        command.args(["-v", "quiet"]).args(INPUT_OPTIONS.split(' ')).arg(input);
        command.args(["-map", "0:v:0", "-map_metadata", "-1", "-threads", "2", "-vf", filters]).args(options.split(' '));
        tool::run("ffmpeg", command.arg("-fs").arg(OUTPUT_BYTES_MAX.to_string()).arg(output), time).await?;
        if tokio::fs::metadata(output).await?.len() >= OUTPUT_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, "the converted video exceeds the size limit"));
        }
        Ok(())
    }
}
