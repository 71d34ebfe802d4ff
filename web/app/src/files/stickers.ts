// The built-in sticker pack, and turning any sticker into a file to send.

export interface Sticker {
  name: string;
  url: string;
}

const PIXELS = 320;
const EYES = '<path d="M24 27v3M40 27v3" stroke-width="4"/>';
const HAPPY_EYES = '<path d="M20 29q4-6 8 0M36 29q4-6 8 0"/>';
const SMILE = '<path d="M26 36q6 6 12 0"/>';
const GRIN = '<path d="M24 34h16a8 8 0 0 1-16 0Z" fill="#fff"/>';
const heart = (x: number): string => `<path d="M${x} 33c-11-7-4-14 0-8 4-6 11 1 0 8Z" fill="#d7263d" stroke="none"/>`;

/** The colour of the speech bubble, and its face. */
const FACES = {
  hello: ['#3fbfae', `${EYES}${SMILE}<path d="M53 9l3-4M57 14l4-2" stroke="#f4a27a"/>`],
  laugh: ['#ffd166', HAPPY_EYES + GRIN],
  love: ['#ffb3c1', heart(23) + heart(41) + SMILE],
  done: ['#9be08a', `${HAPPY_EYES}${SMILE}<circle cx="50" cy="48" r="10" fill="#fff"/><path d="M45 48l4 4 6-8"/>`],
  party: ['#f4a27a', `${EYES}${GRIN}<path d="M34 15l12-12 2 17Z" fill="#a78bfa"/><path d="M8 9l3 3M21 4v3M58 12l3-2" stroke="#3fbfae"/>`],
  thinking: ['#c4b5fd', `${EYES}<path d="M27 39l10-2M36 21q4-3 8 0"/>`],
  surprised: ['#ffd166', `${EYES}<ellipse cx="32" cy="39" rx="3.5" ry="4.5" fill="#fff"/>`],
  sad: ['#93c5fd', `${EYES}<path d="M27 41q5-5 10 0"/><path d="M44 33c-7 10 7 10 0 0Z" fill="#fff" stroke="none"/>`],
} as const;

export const BUILT_IN = Object.entries(FACES).map(([name, [colour, face]]) => {
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="${PIXELS}" height="${PIXELS}" viewBox="0 0 64 64" fill="none" stroke="#12312e"
    stroke-width="2.2" stroke-linecap="round" stroke-linejoin="round">
    <path d="M25 13h14a18 18 0 0 1 0 36H27L14 59l2-12a18 18 0 0 1 9-34Z" fill="${colour}"/>${face}</svg>`;
  return { name: name as keyof typeof FACES, url: `data:image/svg+xml,${encodeURIComponent(svg)}` };
});

/** A sticker is sent as a copy, so the message survives the pack and needs no access to its workspace. */
export async function stickerFile({ name, url }: Sticker): Promise<File> {
  const image = url.startsWith('data:') ? await rasterise(url) : await download(url);
  return new File([image], `${name}.${image.type.replace('image/', '')}`, { type: image.type });
}

async function download(url: string): Promise<Blob> {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`the sticker download failed with status ${response.status}`);
  return response.blob();
}

/** The server does not display SVG. */
async function rasterise(url: string): Promise<Blob> {
  const [image, canvas] = [Object.assign(new Image(), { src: url }), new OffscreenCanvas(PIXELS, PIXELS)];
  await image.decode();
  canvas.getContext('2d')?.drawImage(image, 0, 0);
  return canvas.convertToBlob();
}
