// Measures what the assistant adds to a model's first token, with a model that responds at once. MESSAGES sets the room's history.

import { readFileSync } from 'node:fs';
import { ServerClient, type CreatedApiKey } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Asker, MENTION } from '../src/assistant';
import { range } from '../src/backend';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { connect } from '../src/privacy';
import { searchAs, soon } from '../src/search';

const MESSAGES = Number(process.env.MESSAGES ?? 2_000);
const QUESTIONS = 60;

/** User and system time. Unlike latency, it hardly depends on the machine's other load. */
function cpuMs(node: HubbubNode) {
  const fields = readFileSync(`/proc/${node.pid}/stat`, 'utf8').split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

test.each(['true', 'false'])('time to the first token, search.index = %s', { timeout: 600_000 }, async (index) => {
  const model = await ModelServer.start();
  const node = await HubbubNode.start([], { ...model.env, HUBBUB_SEARCH_INDEX: index, HUBBUB_SEARCH_COMMIT_MS: '1000' });
  onTestFinished(() => node.stop().finally(() => model.stop()));
  await Asker.signUp(node.url, 'Admin');
  const ann = await Asker.signUp(node.url, 'Ann');
  const room = await ann.group();
  const { secret: apiKey } = JSON.parse(node.command(['--json', 'apikey', 'create'])) as CreatedApiKey;
  for (let from = 1; from <= MESSAGES; from += 100) {
    const batch = range(from, from + 99).map((n) => ({
      room,
      user: ann.person.id,
      text: `The deadline of project p${n} depends on the next review`,
    }));
    expect((await new ServerClient({ base: node.url, apiKey }).postBatch(batch, `from ${from}`)).failed).toBe(0);
  }
  await soon(async () => JSON.stringify(await searchAs(node.url, ann.person).search(`p${MESSAGES}`))).toContain('deadline');
  const client = await connect(node.url, ann.person);
  onTestFinished(() => client.connection.stop());
  const signalled = (text: string) =>
    new Promise<number>((resolve) => {
      const stop = client.on('said', (event) => {
        if (!('signal' in event) || !event.signal.data.includes(text)) return;
        stop();
        resolve(performance.now());
      });
    });

  const samples: number[] = [];
  const cpuBefore = cpuMs(node);
  for (const n of range(1, QUESTIONS)) {
    const [firstToken, finished, sent] = [signalled('Soon'), signalled('complete'), performance.now()];
    const posted = client.now(room, { post: { text: `${MENTION} When is the deadline of project p${MESSAGES - n * 7}?` } });
    const call = (await model.next()).send('Soon');
    samples.push((await firstToken) - sent);
    expect(call.prompt).toContain('[1] ');
    call.finish('.');
    await Promise.all([posted, finished]);
  }
  console.log(`node CPU time per question and answer: ${((cpuMs(node) - cpuBefore) / QUESTIONS).toFixed(1)} ms`);
  samples.sort((a, b) => a - b);
  const at = (quantile: number) => samples[Math.ceil(quantile * QUESTIONS) - 1]!.toFixed(1);
  console.log(
    `index ${index}, ${MESSAGES} messages: question sent to first token received: median ${at(0.5)} ms, p95 ${at(0.95)} ms, max ${at(1)} ms`,
  );
});
