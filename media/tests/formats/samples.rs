//! Small files with location data in each place where cameras put it. They are also the seeds of the `location` fuzz target.

/// Stands wherever a location does.
pub const SECRET: &[u8] = b"+47.1234+008.567";
/// Stands for content that must survive.
pub const KEPT: &[u8] = b"pixels and title";

pub fn atom(kind: &[u8], body: &[&[u8]]) -> Vec<u8> {
    let body = body.concat();
    [&words(&[body.len() + 8]), kind, &body].concat()
}

fn words(values: &[usize]) -> Vec<u8> {
    values.iter().flat_map(|value| (*value as u32).to_be_bytes()).collect()
}

/// The media data starts at offset 24.
pub fn container(brand: &[u8], data: &[&[u8]], rest: &[&[u8]]) -> Vec<u8> {
    [atom(b"ftyp", &[brand, &[0; 4]]), atom(b"mdat", data), rest.concat()].concat()
}

fn movie(data: &[&[u8]], header: &[u8]) -> Vec<u8> {
    container(b"mp42", data, &[&atom(b"moov", &[&atom(b"mvhd", &[&[0; 100]]), header])])
}

pub fn user_data(kind: &[u8], body: &[u8]) -> Vec<u8> {
    atom(b"udta", &[&atom(b"\xa9nam", &[KEPT]), &atom(kind, &[body])])
}

/// Has one sample in each chunk.
fn track(handler: &[u8], description: &[u8], sample_bytes: usize, offsets: &[usize]) -> Vec<u8> {
    let table = [
        atom(b"stsd", &[&words(&[0, 1]), description]),
        atom(b"stsc", &[&words(&[0, 1, 1, 1, 1])]),
        atom(b"stsz", &[&words(&[0, sample_bytes, offsets.len()])]),
        atom(b"stco", &[&words(&[0, offsets.len()]), &words(offsets)]),
    ];
    let media = atom(b"mdia", &[&atom(b"hdlr", &[&[0; 8], handler]), &atom(b"minf", &[&atom(b"stbl", &[&table.concat()])])]);
    atom(b"trak", &[&atom(b"tkhd", &[&words(&[0, 0, 0, 1])]), &media])
}

fn fragmented() -> Vec<u8> {
    let run = [atom(b"tfhd", &[&words(&[0x2_0000, 1])]), atom(b"trun", &[&words(&[0x201, 1, 64 + KEPT.len(), SECRET.len()])])];
    let header = movie(&[], &track(b"meta", &atom(b"camm", &[]), 0, &[]));
    [header, atom(b"moof", &[&atom(b"traf", &[&run.concat()])]), atom(b"mdat", &[KEPT, SECRET, KEPT])].concat()
}

fn keys(version: &[u8]) -> Vec<u8> {
    let names = [atom(b"mdta", &[b"com.apple.quicktime.make"]), atom(b"mdta", &[b"com.apple.quicktime.location.ISO6709"])];
    let item = |index, value| atom(&words(&[index]), &[&atom(b"data", &[&words(&[1, 0]), value])]);
    atom(b"meta", &[version, &atom(b"keys", &[&words(&[0, 2]), &names.concat()]), &atom(b"ilst", &[&item(1, KEPT), &item(2, SECRET)])])
}

/// The first directory names itself as the next one.
fn exif() -> Vec<u8> {
    [b"MM\0*\0\0\0\x08\0\x01\x88\x25\0\x04", &words(&[1, 26, 8])[..], b"\0\x01\0\x02\0\x05", &words(&[2, 44, 0]), SECRET, KEPT].concat()
}

fn big_tiff() -> Vec<u8> {
    let long = |values: &[u64]| values.iter().flat_map(|value| value.to_le_bytes()).collect::<Vec<u8>>();
    let directories = [&long(&[16, 1])[..], b"\x25\x88\x12\0", &long(&[1, 52, 0, 1]), b"\x02\0\x05\0", &long(&[2, 88, 0])].concat();
    [b"II+\0\x08\0\0\0", &directories[..], SECRET, KEPT].concat()
}

fn xmp() -> Vec<u8> {
    let attributes = [b"<r:D xmlns:e='e' e:GPSLatitude = '", SECRET, b"' e:Opacity=\"", KEPT, b"\">"].concat();
    [&attributes[..], b"<e:City/>", KEPT, b"<e:LocationShown><r:li>", SECRET, b"</r:li></e:LocationShown>", KEPT, b"</r:D>"].concat()
}

/// 4032 × 3024 pixels, turned by a quarter, with one metadata item.
pub fn heic(kind: &[u8], item: &[u8], is_inline: bool) -> Vec<u8> {
    let properties = atom(b"ipco", &[&atom(b"ispe", &[&words(&[0, 4032, 3024])]), &atom(b"irot", &[&[3]])]);
    let (in_file, inline, offset) = if is_inline { (&[][..], item, 0) } else { (item, &[][..], 24) };
    let meta = [
        atom(b"pitm", &[b"\0\0\0\0\0\x01"]),
        atom(b"iinf", &[b"\0\0\0\0\0\x01", &atom(b"infe", &[b"\x02\0\0\0\0\x02\0\0", kind])]),
        atom(b"iloc", &[b"\x01\0\0\0\x44\0\0\x01\0\x02\0", &[is_inline.into()], &words(&[1, offset, item.len()])]),
        atom(b"iprp", &[&properties, &atom(b"ipma", &[&words(&[0, 1]), b"\0\x01\x02\x01\x82"])]),
        atom(b"idat", &[inline]),
    ];
    container(b"heic", &[in_file, KEPT], &[&atom(b"meta", &[&[0; 4], &meta.concat()])])
}

fn element(id: &[u8], body: &[&[u8]]) -> Vec<u8> {
    let body = body.concat();
    [id, &words(&[0x1000_0000 + body.len()]), &body].concat()
}

fn tag(name: &[u8], value: &[u8], nested: &[u8]) -> Vec<u8> {
    let simple = element(b"\x67\xc8", &[&element(b"\x45\xa3", &[name]), &element(b"\x44\x87", &[value]), nested]);
    element(b"\x12\x54\xc3\x67", &[&element(b"\xbf", &[&[0; 4]]), &element(b"\x73\x73", &[&simple])])
}

/// A live recording, whose segment and cluster have no size.
fn matroska(after_cluster: &[u8]) -> Vec<u8> {
    let block = element(b"\xa3", &[b"\x81\0\0\0", KEPT]);
    [b"\x1a\x45\xdf\xa3\x80\x18\x53\x80\x67\xff\x1f\x43\xb6\x75\xff", &block[..], &tag(b"TITLE", KEPT, &[]), after_cluster].concat()
}

pub fn videos() -> Vec<(&'static str, Vec<u8>)> {
    let with = |header: &[u8]| movie(&[KEPT], header);
    let route = |description: &[u8]| movie(&[SECRET, KEPT, SECRET, KEPT], &track(b"meta", description, 16, &[24, 56]));
    let (android, orientation) = (with(&user_data(b"\xa9xyz", SECRET)), track(b"meta", &atom(b"mebx", &[b"orientation"]), 16, &[24]));
    let cover = atom(b"covr", &[&atom(b"data", &[&words(&[14, 0]), b"\x89PNG\r\n\x1a\n\0\0\0\x10eXIf", SECRET])]);
    vec![
        ("truncated PNG cover art", with(&user_data(b"meta", &atom(b"ilst", &[&cover, KEPT])))),
        ("3GPP", with(&user_data(b"loci", SECRET))),
        ("private box in a track", with(&atom(b"trak", &[&user_data(b"GPMF", SECRET)]))),
        ("QuickTime keys", with(&[keys(&[]), orientation].concat())),
        ("MP4 keys", with(&atom(b"udta", &[&keys(&[0; 4])]))),
        ("item list", with(&user_data(b"meta", &atom(b"ilst", &[&atom(b"\xa9xyz", &[SECRET])])))),
        ("XMP in user data", with(&user_data(b"XMP_", &xmp()))),
        ("XMP in a uuid box", [with(&[]), atom(b"uuid", &[b"\xbe\x7a\xcf\xcb", &[0; 12], &xmp()])].concat()),
        ("padding", with(&atom(b"free", &[b"\xa9xyz", SECRET]))),
        ("stale header", movie(&[KEPT, &atom(b"hoov", &[&atom(b"mvhd", &[&[0; 100]]), &keys(&[])])], &[])),
        ("camera motion track", route(&atom(b"camm", &[]))),
        ("Apple location track", route(&atom(b"mebx", &[b"com.apple.quicktime.location.ISO6709"]))),
        ("subtitles", movie(&[b"GPS ", KEPT, b"GPS ", SECRET], &track(b"sbtl", &atom(b"tx3g", &[]), 20, &[24, 44]))),
        ("fragments", fragmented()),
        ("WebM", matroska(&tag(b"LOCATION-eng", SECRET, &[]))),
        ("nested Matroska tag", matroska(&tag(b"RECORDING_LOCATION", &[], &element(b"\x67\xc8", &[&element(b"\x44\x87", &[SECRET])])))),
        ("Matroska cover", matroska(&element(b"\x19\x41\xa4\x69", &[&element(b"\x46\x5c", &[b"..Exif\0\0", &exif()])]))),
        ("ID3", [b"ID3\x03\0\0\0\0\0\x24TXXX\0\0\0\x1a\0\0\0location\0", SECRET, KEPT].concat()),
        ("FLAC", [b"fLaC\x84\0\0\x25\0\0\0\0\x01\0\0\0\x19\0\0\0location=", SECRET, KEPT].concat()),
        ("Ogg", [b"OggS", &[0; 22][..], b"\x01\x3dOpusTags\0\0\0\0\x01\0\0\0\x19\0\0\0location=", SECRET, KEPT].concat()),
        ("no file type", android[16..].to_vec()),
        ("truncated", android[..android.len() - 1].to_vec()),
        ("Android", android),
    ]
}

pub fn photos() -> Vec<(&'static str, Vec<u8>)> {
    let (exif, xmp) = (exif(), xmp());
    let clip = movie(&[SECRET, KEPT], &[track(b"meta", &atom(b"mett", &[]), 16, &[24]), user_data(b"\xa9xyz", SECRET)].concat());
    let photo = heic(b"Exif", &[&[0; 4], &exif[..]].concat(), false);
    let segment = |body: &[u8]| [b"\xff\xe1", &words(&[body.len() + 2])[2..], body].concat();
    let segments = [segment(&[b"Exif\0\0", &exif[..]].concat()), segment(SECRET)].concat();
    let jpeg_xl: &[u8] = b"\0\0\0\x0cJXL \r\n\x87\n";
    let gps = atom(b"CMT4", &[b"MM\0*\0\0\0\x08\0\x01\0\x1c\0\x07", &words(&[16, 26, 0]), SECRET]);
    let canon = atom(b"uuid", &[b"\x85\xc0\xb6\x87", &[0; 12], &atom(b"CMT3", &[KEPT]), &gps]);
    vec![
        ("inline Exif", heic(b"Exif", &exif, true)),
        ("XMP item", heic(b"mime\0application/rdf+xml\0", &xmp, false)),
        ("motion photo", [photo.clone(), atom(b"mpvd", &[&clip])].concat()),
        ("Samsung motion photo", [photo.clone(), atom(b"sefd", &[b"MotionPhoto_Data", &clip, KEPT])].concat()),
        ("HEIC", photo),
        ("BigTIFF", big_tiff()),
        ("IPTC", [b"MM\0*\0\0\0\x08\0\x01\x83\xbb\0\x07", &words(&[21, 26, 0])[..], b"\x1c\x02\x5a\0\x10", SECRET, KEPT].concat()),
        ("JPEG", [b"\xff\xd8", &segments[..], b"\xff\xda\0\x02", KEPT, b"\xff\xd9", &clip].concat()),
        ("PNG", [b"\x89PNG\r\n\x1a\n\0\0\0\x10eXIf", SECRET, b"....\0\0\x10\0IDAT", KEPT].concat()),
        ("WebP", [b"RIFF\0\0\0\x01WEBPEXIF\x4c\0\0\0", &exif[..], b"XMP \0\x10\0\0", &xmp].concat()),
        ("JPEG XL", [jpeg_xl, &atom(b"Exif", &[&[0; 4], &exif]), &atom(b"xml ", &[&xmp]), &atom(b"brob", &[b"Exif", SECRET])].concat()),
        ("CR3", container(b"crx ", &[KEPT], &[&atom(b"moov", &[&canon]), &atom(b"uuid", &[b"\xbe\x7a\xcf\xcb", &[0; 12], &xmp])])),
        ("ORF", [b"MMOR", &exif[4..]].concat()),
        ("RAF", [b"FUJIFILMCCD-RAW Exif\0\0", &exif[..]].concat()),
        ("TIFF", exif),
    ]
}

fn flv() -> Vec<u8> {
    let text = |text: &[u8]| [&words(&[text.len()])[2..], text].concat();
    let position = [&text(b"GPS")[..], b"\x03", &text(b"lat"), b"\0", &SECRET[4..12], b"\0\0\x09"].concat();
    let tags = [&text(b"location")[..], b"\x02", &text(SECRET), &position, &text(b"title"), b"\x02", &text(KEPT)].concat();
    let script = [&b"\x02"[..], &text(b"onMetaData"), b"\x08\0\0\0\x03", &tags, b"\0\0\x09"].concat();
    [&b"FLV\x01\x05\0\0\0\x09\0\0\0\0\x12"[..], &words(&[script.len()])[1..], &[0; 7], &script].concat()
}

fn asf() -> Vec<u8> {
    let object = |id: &[u8], body: &[u8]| [id, &vec![0; 16 - id.len()], &(body.len() as u64 + 24).to_le_bytes(), body].concat();
    let descriptors = [&b"\x02\0\x06\0G\0P\0S\0\0\0\x10\0"[..], SECRET, b"\x02\0T\0\0\0\x10\0", KEPT].concat();
    let records = [&b"\x01\0\0\0\0\0\x06\0\0\0\x10\0\0\0G\0P\0S\0"[..], SECRET].concat();
    let extension = [vec![0; 22], object(b"\x94\x1c\x23\x44", &records)].concat();
    let header = [vec![0; 6], object(b"\xb5\x03\xbf\x5f", &extension), object(b"\x40\xa4\xd0\xd2", &descriptors)].concat();
    object(b"\x30\x26\xb2\x75\x8e\x66\xcf\x11\xa6\xd9\x00\xaa\x00\x62\xce\x6c", &header)
}

/// Files with tags or cover art in other containers than MP4 and Matroska.
pub fn recordings() -> Vec<(&'static str, Vec<u8>)> {
    let jpeg = [&b"\0image/jpeg\0\x03\0\xff\xd8\xff\xe1\0\x54Exif\0\0"[..], &exif()].concat();
    let png = [&b"\0PNG\x03\0\x89PNG\r\n\x1a\n\0\0\0\x10eXIf"[..], SECRET, b"....\0\0\x10\0IDAT", KEPT].concat();
    let info = [&b"\0\0\0\x02location\0"[..], SECRET, b"\0title\0", KEPT, b"\0"].concat();
    vec![
        ("FLV", flv()),
        ("WMV", asf()),
        ("CAF", [&b"caff\0\x01\0\0info"[..], &words(&[0, info.len()]), &info].concat()),
        ("MP3 cover", [&b"ID3\x03\0\0\0\0\x02\0APIC"[..], &words(&[jpeg.len()]), b"\0\0", &jpeg].concat()),
        ("ID3v2.2 cover", [&b"ID3\x02\0\0\0\0\x02\0PIC"[..], &words(&[png.len()])[1..], &png].concat()),
        ("FLAC cover", [&b"fLaC\x86"[..], &words(&[jpeg.len()])[1..], &jpeg].concat()),
    ]
}
