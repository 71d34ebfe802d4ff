//! Turns an uploaded image into a copy without metadata, a preview and a placeholder, within fixed memory limits.

pub mod metadata;

use std::io::Cursor;

use image::codecs::jpeg::JpegEncoder;
use image::{DynamicImage, ExtendedColorType, ImageDecoder, ImageEncoder, ImageFormat, ImageReader, Limits};

use metadata::Stripped;

/// The largest file that is treated as an image.
pub const FILE_BYTES_MAX: u64 = 64 << 20;
/// Above the largest phone sensors, which have 200 megapixels.
const PIXELS_MAX: u64 = 300_000_000;
const FRAMES_MAX: usize = 10_000;
const DECODER_BYTES_MAX: u64 = 256 << 20;
const PROFILE_BYTES_MAX: usize = 64 << 10;
const PLACEHOLDER_PIXELS: u32 = 6;
const JPEG_QUALITY: u8 = 80;

/// An image that would exhaust the memory of a client that opens it.
#[derive(Debug, thiserror::Error)]
pub enum Excessive {
    #[error("the image has {0} × {1} pixels; the limit is 300 megapixels")]
    Pixels(u32, u32),
    #[error("the animation has {0} frames; the limit is 10,000")]
    Frames(usize),
}

/// The size of a preview, in pixels. Images are never enlarged.
#[derive(Clone, Copy, Debug)]
pub enum Fit {
    Within(u32),
    /// Crops to the centre.
    Square(u32),
}

pub struct Picture {
    pub stripped: Stripped,
    /// `None` if the image is damaged or too large to decode.
    pub preview: Option<Preview>,
}

pub struct Preview {
    pub bytes: Vec<u8>,
    pub content_type: &'static str,
    /// The dimensions of the upright original.
    pub width: u32,
    pub height: u32,
    /// A PNG of a few pixels.
    pub placeholder: Vec<u8>,
}

/// Blocks while it decodes. `None` if the input is not an image in a supported format.
pub fn process(input: Vec<u8>, fit: Fit) -> Result<Option<Picture>, Excessive> {
    let Some(stripped) = metadata::strip(&input) else { return Ok(None) };
    drop(input);
    if stripped.frames > FRAMES_MAX {
        return Err(Excessive::Frames(stripped.frames));
    }
    let preview = match open(&stripped.bytes) {
        Some(decoder) => {
            let (width, height) = decoder.dimensions();
            if u64::from(width) * u64::from(height) > PIXELS_MAX {
                return Err(Excessive::Pixels(width, height));
            }
            render(decoder, &stripped, fit)
        }
        None => None,
    };
    Ok(Some(Picture { stripped, preview }))
}

fn open(bytes: &[u8]) -> Option<impl ImageDecoder + '_> {
    let mut limits = Limits::default();
    limits.max_alloc = Some(DECODER_BYTES_MAX / 4);
    let mut reader = ImageReader::new(Cursor::new(bytes)).with_guessed_format().ok()?;
    reader.limits(limits);
    reader.into_decoder().ok()
}

fn render(mut decoder: impl ImageDecoder, stripped: &Stripped, fit: Fit) -> Option<Preview> {
    // Progressive JPEG and WebP need working memory of about twice the output.
    let copies = if stripped.progressive || stripped.bytes.starts_with(b"RIFF") { 3 } else { 1 };
    if !(1..=DECODER_BYTES_MAX / copies).contains(&decoder.total_bytes()) {
        return None;
    }
    let profile = decoder.icc_profile().ok().flatten();
    let profile = profile.filter(|profile| profile.len() <= PROFILE_BYTES_MAX && profile.get(16..19) == Some(&b"RGB"[..]));
    let (mut width, mut height) = decoder.dimensions();
    let mut small = shrink(DynamicImage::from_decoder(decoder).ok()?, fit);
    if let Some(orientation) = stripped.orientation {
        small.apply_orientation(orientation);
        // EXIF values 5 to 8 turn the image by a quarter.
        if orientation.to_exif() >= 5 {
            std::mem::swap(&mut width, &mut height);
        }
    }
    let is_transparent = small.color().has_alpha() && small.to_rgba8().pixels().any(|pixel| pixel[3] < u8::MAX);
    let (bytes, content_type) = if is_transparent { (png(&small)?, "image/png") } else { (jpeg(&small, profile)?, "image/jpeg") };
    let placeholder = png(&shrink(small, Fit::Within(PLACEHOLDER_PIXELS)))?;
    Some(Preview { bytes, content_type, width, height, placeholder })
}

fn shrink(image: DynamicImage, fit: Fit) -> DynamicImage {
    match fit {
        Fit::Within(edge) if image.width().max(image.height()) <= edge => image,
        Fit::Within(edge) => image.thumbnail(edge, edge),
        Fit::Square(edge) => {
            // Cropping first would copy the full-size image.
            let image = shrink(image, Fit::Within(edge * 4));
            let side = image.width().min(image.height());
            shrink(image.crop_imm((image.width() - side) / 2, (image.height() - side) / 2, side, side), Fit::Within(edge))
        }
    }
}

fn png(image: &DynamicImage) -> Option<Vec<u8>> {
    let mut output = Cursor::new(Vec::new());
    image.to_rgba8().write_to(&mut output, ImageFormat::Png).ok()?;
    Some(output.into_inner())
}

fn jpeg(image: &DynamicImage, profile: Option<Vec<u8>>) -> Option<Vec<u8>> {
    let mut output = Vec::new();
    let mut encoder = JpegEncoder::new_with_quality(&mut output, JPEG_QUALITY);
    if let Some(profile) = profile {
        encoder.set_icc_profile(profile).ok()?;
    }
    encoder.write_image(image.to_rgb8().as_raw(), image.width(), image.height(), ExtendedColorType::Rgb8).ok()?;
    Some(output)
}
