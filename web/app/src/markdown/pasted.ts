// Turns clipboard content into message text that keeps its links. Pure.
// The plain text is kept as it is, so that code and logs do not change. The HTML is only scanned, and never given to the DOM.

interface Run {
  text: string;
  url?: string;
}

const TOKEN = /<!--[^]*?-->|<(head|style|script)\b[^]*?<\/\1>|<(\/?[a-z][\w:-]*)((?:"[^"]*"|'[^']*'|[^'">])*)>|([^<]+)/gi;
const HREF = /\shref\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S+))/i;
const LINKABLE = /^(?:https?:\/\/|mailto:)\S/i;
const ENTITIES: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", nbsp: ' ' };
const CODE_POINT_MAX = 0x10ffff;

function decode(html: string): string {
  return html.replace(/&(?:#(x[\da-f]+|\d+)|(amp|lt|gt|quot|apos|nbsp));/gi, (_, number: string | undefined, name: string) =>
    number ? String.fromCodePoint(Math.min(Number(`0${number}`), CODE_POINT_MAX)) : ENTITIES[name.toLowerCase()]!,
  );
}

/** The document's text in order. All the text of one link is one run. */
function runsOf(html: string): Run[] {
  const runs: Run[] = [];
  let link: Run | undefined;
  for (const [, , tag, attributes = '', text] of html.matchAll(TOKEN)) {
    if (text && link) link.text += decode(text);
    else if (text) runs.push({ text: decode(text) });
    if (!/^\/?a$/i.test(tag ?? '')) continue;
    const url = decode(HREF.exec(attributes)?.slice(1).join('') ?? '').trim();
    link = LINKABLE.test(url) ? { text: '', url } : undefined;
    if (link) runs.push(link);
  }
  return runs;
}

/** Lower case that keeps every offset. A style sheet can change the case of the plain text. */
const lowered = (text: string): string => text.replace(/[^İ]+/g, (part) => part.toLowerCase());
const bare = (url: string): string => url.replace(/^(?:https?:\/\/|mailto:)|\/$/gi, '');
const escaped = (url: string): string =>
  url.replace(/[\s()<>`]/g, (sign) => (sign === '(' ? '%28' : sign === ')' ? '%29' : encodeURIComponent(sign)));

function markdownLink(label: string, url: string): string {
  if (bare(label) === bare(url) && /^(?:https?:\/\/|www\.)|@/i.test(label)) return label;
  // A label cannot hold a line break or a single bracket.
  return /[\n[\]]/.test(label) ? `${label} (${escaped(url)})` : `[${label}](${escaped(url)})`;
}

/** Returns `plain` with the links of `html`. A link whose label is not found in it is added at the end. */
export function withLinks(plain: string, html: string): string {
  if (!/<a\s/i.test(html)) return plain;
  // The two formats differ in white space, so labels are searched for without it.
  const offsets = Array.from(plain.matchAll(/\S/g), ({ index }) => index);
  const letters = lowered(plain.replace(/\s/g, ''));
  let result = '';
  let unplaced = '';
  let copied = 0;
  let searched = 0;
  for (const { text, url } of runsOf(html)) {
    const label = lowered(text.replace(/\s/g, ''));
    const found = label ? letters.indexOf(label, searched) : -1;
    if (found < 0) {
      if (label && url && !plain.includes(url)) unplaced += `\n${escaped(url)}`;
      continue;
    }
    searched = found + label.length;
    if (!url) continue;
    const from = offsets[found]!;
    const to = offsets[searched - 1]! + 1;
    result += plain.slice(copied, from) + markdownLink(plain.slice(from, to), url);
    copied = to;
  }
  return result + plain.slice(copied) + unplaced;
}

/** What a paste inserts in place of `selected`. A URL that is pasted over words turns them into a link. */
export function pastedText(plain: string, html: string, selected: string): string {
  const url = plain.trim();
  const label = selected.trim();
  const makesLink = /^https?:\/\/\S+$/i.test(url) && label !== '' && !/[\n[\]]|:\/\/|^www\./.test(label);
  return makesLink ? selected.replace(label, () => markdownLink(label, url)) : withLinks(plain, html);
}
