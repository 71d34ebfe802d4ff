//! Turns an uploaded image into a copy without metadata, a preview and a placeholder, within fixed memory limits.

mod colour;
pub mod metadata;
mod vips;

use std::io::Cursor;

use image::codecs::jpeg::JpegEncoder;
use image::codecs::png::{CompressionType, FilterType, PngEncoder};
use image::metadata::Orientation;
use image::{DynamicImage, ExtendedColorType, GrayImage, ImageDecoder, ImageEncoder, ImageReader, Limits, RgbImage};
use jpeg_decoder::{CodingProcess, PixelFormat};

pub use colour::Colour;
use metadata::Stripped;
pub use vips::{Converted, Vips};

/// The largest file that [`process`] should be given.
pub const FILE_BYTES_MAX: u64 = 64 << 20;
/// Above the largest phone sensors, which have 200 megapixels.
const PIXELS_MAX: u64 = 300_000_000;
const FRAMES_MAX: usize = 10_000;
const DECODER_BYTES_MAX: u64 = 256 << 20;
/// A progressive JPEG needs up to 6 bytes a pixel at any scale. This admits the common 50-megapixel sensors.
const PROGRESSIVE_PIXELS_MAX: u64 = 51_000_000;
/// The largest image that can serve as its own preview.
const OWN_PREVIEW_PIXELS_MAX: u64 = 16_000_000;
const PREVIEW_EDGE: u32 = 960;
const LONG_EDGE_MAX: u64 = 12_000;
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

#[derive(Clone, Copy)]
enum Size {
    Fixed(Fit),
    /// See [`long_edge`].
    Readable(u32),
}

impl Size {
    fn fit(self, (width, height): (u32, u32)) -> Fit {
        match self {
            Self::Fixed(fit) => fit,
            Self::Readable(edge) => Fit::Within(long_edge(width, height, edge)),
        }
    }
}

/// `edge`, or more for a long screenshot or a panorama, so that its short side gets half of `edge`.
fn long_edge(width: u32, height: u32, edge: u32) -> u32 {
    let wanted = u64::from(width.max(height)) * u64::from(edge / 2) / u64::from(width.min(height).max(1));
    edge.max(wanted.min(LONG_EDGE_MAX) as u32)
}

/// What is known about an image without decoding it.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Header {
    pub content_type: &'static str,
    pub width: u32,
    pub height: u32,
    pub animated: bool,
    pub colour: Option<Colour>,
}

impl Header {
    /// `None` unless the bytes start a JPEG, PNG, WebP or GIF image within the pixel limit.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let (width, height) = open(bytes)?.dimensions();
        Self::new(crate::sniff::content_type(bytes, "")?, width.into(), height.into())
    }

    pub fn new(content_type: &'static str, width: u64, height: u64) -> Option<Self> {
        let header = Self { content_type, width: width as u32, height: height as u32, animated: false, colour: None };
        (1..=PIXELS_MAX).contains(&width.saturating_mul(height)).then_some(header)
    }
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

impl Preview {
    fn new(small: DynamicImage, profile: Option<Vec<u8>>, (width, height): (u32, u32)) -> Option<Self> {
        let (bytes, content_type) = encode(&small, profile)?;
        let placeholder = png(&shrink(small, Fit::Within(PLACEHOLDER_PIXELS)), None)?;
        Some(Self { bytes, content_type, width, height, placeholder })
    }

    /// A transparent preview is lossless, so it can have many times the bytes of a lossy original.
    fn prefer_smaller_original(&mut self, original: &Stripped) {
        if self.content_type == "image/png"
            && original.bytes.len() < self.bytes.len()
            && original.frames <= 1
            && matches!(original.orientation, None | Some(Orientation::NoTransforms))
            && u64::from(self.width) * u64::from(self.height) <= OWN_PREVIEW_PIXELS_MAX
            && let Some(content_type) = crate::sniff::content_type(&original.bytes, "")
        {
            (self.bytes, self.content_type) = (original.bytes.clone(), content_type);
        }
    }
}

/// Blocks while it decodes. `None` if the input is not an image in a supported format.
pub fn process(input: Vec<u8>, fit: Fit) -> Result<Option<Picture>, Excessive> {
    process_at(input, Size::Fixed(fit))
}

/// Like [`process`], with a preview for the message list.
pub fn process_attachment(input: Vec<u8>) -> Result<Option<Picture>, Excessive> {
    let mut picture = process_at(input, Size::Readable(PREVIEW_EDGE))?;
    if let Some(Picture { stripped, preview: Some(preview) }) = &mut picture {
        preview.prefer_smaller_original(stripped);
    }
    Ok(picture)
}

fn process_at(input: Vec<u8>, size: Size) -> Result<Option<Picture>, Excessive> {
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
            render(decoder, &stripped, size.fit((width, height)))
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
    let profile = decoder.icc_profile().ok().flatten();
    let profile = profile.filter(|profile| profile.len() <= PROFILE_BYTES_MAX && profile.get(16..19) == Some(&b"RGB"[..]));
    let (mut width, mut height) = decoder.dimensions();
    let image = if (1..=DECODER_BYTES_MAX / copies).contains(&decoder.total_bytes()) {
        DynamicImage::from_decoder(decoder).ok()?
    } else {
        drop(decoder);
        decode_reduced_jpeg(&stripped.bytes)?
    };
    let mut small = shrink(image, fit);
    if let Some(orientation) = stripped.orientation {
        small.apply_orientation(orientation);
        // EXIF values 5 to 8 turn the image by a quarter.
        if orientation.to_exif() >= 5 {
            std::mem::swap(&mut width, &mut height);
        }
    }
    Preview::new(small, profile, (width, height))
}

/// Decodes at an eighth of the width and height, or a quarter if that is less than a preview.
fn decode_reduced_jpeg(bytes: &[u8]) -> Option<DynamicImage> {
    let mut decoder = jpeg_decoder::Decoder::new(bytes);
    decoder.read_info().ok()?;
    let info = decoder.info().filter(|info| matches!(info.pixel_format, PixelFormat::L8 | PixelFormat::RGB24))?;
    let pixels_max = match info.coding_process {
        CodingProcess::DctSequential => PIXELS_MAX,
        CodingProcess::DctProgressive => PROGRESSIVE_PIXELS_MAX,
        CodingProcess::Lossless => 0,
    };
    if u64::from(info.width) * u64::from(info.height) > pixels_max {
        return None;
    }
    let (width, height) = decoder.scale(PREVIEW_EDGE as u16, PREVIEW_EDGE as u16).ok()?;
    let pixels = decoder.decode().ok()?;
    match info.pixel_format {
        PixelFormat::L8 => GrayImage::from_raw(width.into(), height.into(), pixels).map(DynamicImage::from),
        _ => RgbImage::from_raw(width.into(), height.into(), pixels).map(DynamicImage::from),
    }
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

/// Returns the bytes and their content type.
fn encode(image: &DynamicImage, profile: Option<Vec<u8>>) -> Option<(Vec<u8>, &'static str)> {
    let is_transparent = image.color().has_alpha() && image.to_rgba8().pixels().any(|pixel| pixel[3] < u8::MAX);
    Some(if is_transparent { (png(image, profile)?, "image/png") } else { (jpeg(image, profile)?, "image/jpeg") })
}

fn png(image: &DynamicImage, profile: Option<Vec<u8>>) -> Option<Vec<u8>> {
    let mut output = Vec::new();
    let mut encoder = PngEncoder::new_with_quality(&mut output, CompressionType::Default, FilterType::Adaptive);
    if let Some(profile) = profile {
        encoder.set_icc_profile(profile).ok()?;
    }
    encoder.write_image(image.to_rgba8().as_raw(), image.width(), image.height(), ExtendedColorType::Rgba8).ok()?;
    Some(output)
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
