// Measures backfill, query latency and freshness, and compares word searches with a brute-force scan of history.
// CORPUS is a directory of `.jsonl.gz` files for `hubbub import`. COPIES imports each that many times.

import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf, type Page, type RoomState } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { program } from '../src/program';
import { allHits, importer, searchAs, soon } from '../src/search';

const [CORPUS, COPIES] = [process.env.CORPUS ?? '', Number(process.env.COPIES ?? 1)];
const HOUR = 3_600_000;

/** Each word's messages, by a tokenizer that shares no code with the server's. */
async function bruteForce(api: Api, user: Person) {
  const words = new Map<string, string[]>();
  let total = 0;
  for (const { room, head } of (await api.ask<{ rooms: RoomState[] }>('GET', '/v1/rooms', user)).rooms) {
    for (let after = 0; after < head;) {
      const page = await api.ask<Page>('GET', `/v1/rooms/${room}/messages?after=${after}&limit=200`, user);
      for (const event of page.events.filter(messageOf)) {
        const runs =
          messageOf(event)!
            .text.replace(/<@[0-9a-f-]{36}>|&(lt|gt|amp);/g, ' ')
            .match(/[\p{L}\p{N}\p{M}]+/gu) ?? [];
        for (const word of new Set(runs.map((run) => run.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase()))) {
          if (!words.has(word)) words.set(word, []);
          words.get(word)!.push(`${room}/${event.seq}`);
        }
        total++;
      }
      after = page.to;
    }
  }
  return { total, ranked: [...words].filter(([word]) => /^[a-z]+$/.test(word)).sort((a, b) => b[1].length - a[1].length) };
}

async function timed(work: () => Promise<unknown>) {
  const start = performance.now();
  await work();
  return performance.now() - start;
}

test.runIf(CORPUS)('search over a corpus', { timeout: HOUR }, async ({ onTestFinished }) => {
  const node = await HubbubNode.start([], { HUBBUB_SEARCH_INDEX: 'false', HUBBUB_SEARCH_COMMIT_MS: '1000' });
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const owner = await api.person('Admin');
  const admin = searchAs(node.url, owner);
  const renew = async (person: Person) => {
    const login = { name: person.name, password: person.password, device: person.id };
    person.access = (await api.ask<{ access: string }>('POST', '/v1/auth/login', null, login)).access;
  };
  const cpuSeconds = async () =>
    Number(/^process_cpu_seconds_total\S* (\S+)/m.exec(await (await fetch(`${node.admin}/metrics`)).text())?.[1]);
  for (const [number, file] of readdirSync(CORPUS)
    .filter((name) => name.endsWith('.jsonl.gz'))
    .entries()) {
    for (let copy = 0; copy < COPIES; copy++) {
      await promisify(execFile)(program(), [
        'import',
        join(CORPUS, file),
        '--room',
        `corpus-${number}-${copy}`,
        '--config',
        join(node.directory, 'hubbub.toml'),
      ]);
    }
  }
  const user = await importer(node);
  const search = searchAs(node.url, user);
  const { total, ranked } = await bruteForce(api, user);

  await node.end();
  node.env.HUBBUB_SEARCH_INDEX = 'true';
  await node.run();
  await renew(owner);
  const progress = new Set<number | undefined>();
  const documents = async () => {
    const status = await admin.status();
    progress.add(status.indexed_percent);
    return status.documents;
  };
  const backfill = await timed(() => soon(documents, HOUR).toBe(total));
  console.log(`backfill: ${total} messages at ${Math.round((total / backfill) * 1000)}/s; progress ${[...progress].join(' ')}`);
  await renew(user);
  const backfillCpu = await cpuSeconds();

  // Ranks grow geometrically, from the most common words to the rarest.
  const sample = [...new Set(Array.from({ length: 200 }, (_, n) => ranked[Math.floor(ranked.length ** (n / 200)) - 1]!))];
  const queries = sample.flatMap(([word], n) => [word, n % 2 ? `"the ${word}"` : `${word.slice(0, 4)}*`]);
  const times: number[] = [];
  for (const query of queries) times.push(await timed(() => search.search(query)));
  times.sort((a, b) => a - b);
  console.log(
    `${times.length} queries: ${[50, 99].map((rank) => `p${rank} ${times[Math.floor((times.length * rank) / 100)]!.toFixed(1)} ms`).join(', ')}`,
  );

  console.log(`node CPU: ${backfillCpu} s for start-up and backfill, ${(await cpuSeconds()) - backfillCpu} s for the queries`);
  await renew(user);
  const compared = sample.filter(([, messages]) => messages.length <= 1_000);
  for (const [word, messages] of compared) {
    expect.soft((await allHits(search, word)).map(({ message }) => `${message.room}/${message.seq}`).sort(), word).toEqual(messages.sort());
  }
  console.log(`compared ${compared.length} words with ${compared.flatMap(([, messages]) => messages).length} results`);

  await api.post(user, await api.room(user, 'group', {}, []), 'freshlyposted');
  console.log(`searchable after ${Math.round(await timed(() => soon(() => allHits(search, 'freshlyposted')).toHaveLength(1)))} ms`);
});
