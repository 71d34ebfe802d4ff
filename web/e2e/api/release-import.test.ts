// Release 0.1.0 gave imported messages ids from the file's hash and the line number. A later import must still recognise them.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { messageOf, type Event, type ImportReport } from '@hubbub/sdk';
import { expect, test } from 'vitest';
import { Api } from '../src/api';
import { jsonLines } from '../src/exports';
import { HubbubNode } from '../src/node';
import { fixturePath } from '../src/release/fixture';

/** The messages of the fixture's channel. */
const OLD = ['gone', 'hi <@lee>', '+1', '+1', 'also gone', 'z'];

test('a room from the first importer gains only the new lines', async ({ onTestFinished }) => {
  const node = await HubbubNode.create();
  onTestFinished(() => node.stop());
  execFileSync('tar', ['-xzf', fixturePath('de634bc3', 'line-import.tar.gz'), '-C', node.directory]);
  node.command(['restore', join(node.directory, 'backup'), '--no-ledger']);
  await node.run();
  const api = new Api(node.url);
  const ann = await api.person('Ann');
  const again = (...texts: string[]) => {
    const file = node.file('input', jsonLines(texts.map((text) => ({ ts: '2024-03-01T10:00:00', user: 'kim', text }))));
    const flags = ['--owner', ann.name, '--workspace', 'old', '--room', 'talk'];
    return JSON.parse(node.command(['--json', 'import', file, ...flags])) as ImportReport;
  };
  const { room } = again(...OLD);
  const posts = () =>
    node
      .command(['export', '--events', room])
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line) as Event)
      .filter(messageOf)
      .map((event) => ({ seq: event.seq, text: messageOf(event)!.text }));

  for (const { seq } of posts().filter(({ text }) => text.endsWith('gone')))
    await api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, ann);
  expect(again(...OLD, 'grown')).toMatchObject({ messages: 1, existing: 6 });
  expect(again(...OLD.slice(0, 3))).toMatchObject({ messages: 0, existing: 3 });
  expect(again('unrelated')).toMatchObject({ messages: 1, existing: 0 });
  expect(again(...OLD.slice(2), '+1')).toMatchObject({ messages: 1, existing: 4 });
  const texts = posts().map(({ text }) => text);
  expect(texts.slice(1)).toEqual(['+1', '+1', 'z', 'grown', 'unrelated', '+1']);
});
