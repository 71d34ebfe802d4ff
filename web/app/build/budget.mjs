// Fails the build when the first load grows over its budget: 200 KB of script and 15 KB of style, gzip. The words of one language belong to it:
// the longest catalogue counts. An idle, signed-in page adds the chunk of `signed-in.ts` and may load 200 KB,
// as the server sends it: Brotli. The <hubbub-chat> element may load 72 KB for any view, also Brotli.

import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, gzipSync } from 'node:zlib';

const dist = fileURLToPath(new URL('../dist/', import.meta.url));
const page = readFileSync(`${dist}index.html`, 'utf8');
const packed = (path) => gzipSync(readFileSync(dist + path)).length;
const size = (pattern) => [...page.matchAll(pattern)].reduce((sum, match) => sum + packed(match[1]), 0);
const words = readdirSync(`${dist}assets`).filter((name) => name.startsWith('words-')).map((name) => packed(`assets/${name}`));
const script = size(/(?:src|href)="\.\/(assets\/[^"]+\.js)"/g) + Math.max(...words);
const style = size(/href="\.\/(assets\/[^"]+\.css)"/g);
const sent = (pattern) => readdirSync(`${dist}assets`).filter((name) => pattern.test(name)).map((name) => brotliCompressSync(readFileSync(`${dist}assets/${name}`)).length);
const signedIn = sent(/^(index|signed-in)-.*\.js$/);
const idle = signedIn.reduce((sum, bytes) => sum + bytes, Math.max(...sent(/^words-.*\.js$/)));
const [shell, live, member] = ['', '-live', '-member'].map((part) => brotliCompressSync(readFileSync(`${dist}hubbub-chat${part}.js`)).length);
const element = shell + Math.max(live, member);
const kb = (bytes) => `${(bytes / 1024).toFixed(1)} KB`;
console.log(`first load: ${kb(script)} of script (at most 200, ${words.map(kb).join(' or ')} of it words), ${kb(style)} of style (at most 15)`);
console.log(`signed in and idle: ${kb(idle)} of script with Brotli (at most 200)`);
console.log(`<hubbub-chat> with Brotli (at most 72): ${kb(shell + live)} for a live chat, ${kb(shell + member)} for an inbox`);
if (signedIn.length !== 2) throw new Error('expected one entry script and one signed-in chunk');
if (!(script > 0) || style === 0) throw new Error('the built page names no script, no words or no style');
if (script > 200 * 1024 || idle > 200 * 1024 || style > 15 * 1024 || element > 72 * 1024) {
  console.error('over the budget: load what is not needed at first when it is first used');
  process.exit(1);
}
