// The main-thread CPU time that the web client needs in an account with 300 channels. It prints the times and judges none.

import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { openBrowser, Tab } from '../src/browser';
import { pooled } from '../src/exchange';
import { HubbubNode } from '../src/node';
import { summary } from './usage';

const CHANNELS = 300;
const WARM_UP = 4;
const SAMPLES = 10;

/** Runs in the page, and resolves after the first frame that has the room's last message, whose text is the room's ID. */
async function switchTo(room: string): Promise<void> {
  document.querySelector<HTMLElement>(`[data-room="${room}"]`)!.click();
  do await new Promise(requestAnimationFrame);
  while (!document.querySelector('[role="log"]')?.textContent.includes(room));
  await new Promise((resolve) => setTimeout(resolve));
}

test('a room switch and a message elsewhere', async () => {
  const [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  onTestFinished(() => browser.close().then(() => node.stop()));
  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const workspace = await api.room(ann, 'workspace', { name: 'Large' }, [ben]);
  const name = (index: number): string => `project-${String(index).padStart(3, '0')}`;
  const channels = await pooled(CHANNELS, 8, (index) => api.room(ann, 'channel', { name: name(index), workspace }, [ben]));
  for (const room of channels.slice(0, 2)) {
    await pooled(60, 8, (index) => api.post(index % 3 ? ben : ann, room, `Line **${index}** ${'and a few more words '.repeat(index % 9)}`));
    const { seq, ordinal } = await api.post(ann, room, room);
    await api.ask('PUT', `/v1/rooms/${room}/read`, ann, { seq, ordinal });
  }
  const tab = await Tab.signedIn(browser, node.url, ann, { serviceWorkers: 'block' });
  await tab.enter(channels[1]!);
  const devtools = await tab.context.newCDPSession(tab.page);
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
  const usedMs = async (): Promise<number> => {
    const { metrics } = await devtools.send('Performance.getMetrics');
    return metrics.find((metric) => metric.name === 'TaskDuration')!.value * 1000;
  };

  const switches = await pooled(WARM_UP + SAMPLES, 1, async (index) => {
    const before = await usedMs();
    await tab.page.evaluate(switchTo, channels[index % 2]!);
    const painted = (await usedMs()) - before;
    await sleep(700);
    return { painted, idle: (await usedMs()) - before };
  });
  for (const until of ['painted', 'idle'] as const)
    console.log(`cached room switch, until ${until}: ${summary(switches.slice(WARM_UP).map((each) => each[until]))}`);

  const messages = await pooled(SAMPLES, 1, async (index) => {
    const before = await usedMs();
    await api.post(ben, channels[index + 2]!, 'Elsewhere');
    await sleep(300);
    return (await usedMs()) - before;
  });
  console.log(`a message elsewhere: ${summary(messages)}`);
});
