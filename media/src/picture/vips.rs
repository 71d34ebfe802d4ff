//! Runs libvips on the images that the node cannot decode itself: HEIC, AVIF, TIFF and very large ones.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use image::DynamicImage;
use tokio::process::Command;

use super::{Header, LONG_EDGE_MAX, PREVIEW_EDGE, Preview, Size, encode, long_edge, shrink};
use crate::tool;

const TIME: Duration = Duration::from_secs(40);
const WEB_EDGE: u32 = 2560;
/// The most that [`long_edge`] allows, with rounding.
const OUTPUT_PIXELS_MAX: u64 = LONG_EDGE_MAX * (WEB_EDGE as u64 / 2 + 1);
const OUTPUT: &str = "output.png";
const OUTPUT_OPTIONS: &str = "[compression=0,strip]";

#[derive(Clone, Debug)]
pub struct Vips(PathBuf);

pub struct Converted {
    pub preview: Preview,
    /// A version for the full-screen viewer, and its content type.
    pub web: (Vec<u8>, &'static str),
}

impl Vips {
    /// Looks up a path, or a program name in `PATH`.
    pub fn find(program: &Path) -> Option<Self> {
        tool::find(program).and_then(|path| std::path::absolute(path).ok()).map(Self)
    }

    /// Converts the file `input` in `directory`, and leaves working files there. The directory's path must be absolute.
    pub async fn convert(&self, directory: &Path, input: &str, header: Header) -> io::Result<Converted> {
        let edge = long_edge(header.width, header.height, WEB_EDGE).to_string();
        let output = format!("{OUTPUT}{OUTPUT_OPTIONS}");
        let options = [&output, &edge, "--size=down", "--export-profile=srgb", "--fail-on=truncated"];
        if let Err(error) = tool::run("vips", self.command(directory).args(["thumbnail", input]).args(options), TIME).await {
            // HEIC is decoded as a whole, so the largest photos exceed the memory limit. Phones embed a small version.
            let mut extract = self.command(directory);
            tool::run("vips", extract.args(["heifload", input, "small.png", "--thumbnail"]), TIME / 8).await.or(Err(error))?;
            tool::run("vips", self.command(directory).args(["thumbnail", "small.png"]).args(options), TIME / 8).await?;
        }
        let png = directory.join(OUTPUT);
        tokio::task::spawn_blocking(move || render(&png, header))
            .await?
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "vips wrote no readable image"))
    }

    fn command(&self, directory: &Path) -> Command {
        let mut command = tool::command(&self.0);
        // The last variable disables the loaders that libvips does not fuzz, such as those for SVG, PDF and ImageMagick.
        command.current_dir(directory).env("TMPDIR", directory).env("VIPS_CONCURRENCY", "1").env("VIPS_BLOCK_UNTRUSTED", "1");
        command
    }
}

fn render(png: &Path, header: Header) -> Option<Converted> {
    // A damaged file can declare two sizes, and libvips may have used the other one.
    image::image_dimensions(png).ok().filter(|&(width, height)| u64::from(width) * u64::from(height) <= OUTPUT_PIXELS_MAX)?;
    let mut pixels = image::open(png).ok()?.into_rgba8();
    if let Some(colour) = header.colour {
        colour.convert_to_srgb(&mut pixels);
    }
    let short = header.width.min(header.height);
    let long = header.width.max(header.height);
    // libvips has applied the orientation.
    let upright = if pixels.width() < pixels.height() { (short, long) } else { (long, short) };
    let image = DynamicImage::from(pixels);
    let web = encode(&image, None)?;
    Some(Converted { web, preview: Preview::new(shrink(image, Size::Readable(PREVIEW_EDGE).fit(upright)), None, upright)? })
}
