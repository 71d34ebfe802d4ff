// Opens every dashboard in the Grafana at GRAFANA_URL, which Compose's `observability` profile has just started.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../src/browser';
import { DASHBOARDS } from './dashboards';

const GRID_ROW_PX = 38;
const url = process.env.GRAFANA_URL ?? '';
const headers = { authorization: `Basic ${btoa('admin:admin')}` };
const statusOf = async (path: string) => (await fetch(url + path, { headers })).status;

let browser: Browser;

beforeAll(async () => {
  if (!url) throw new Error('set GRAFANA_URL to the address of a new Grafana that uses grafana/provisioning');
  browser = await openBrowser();
});
afterAll(() => browser?.close());

test.each(DASHBOARDS)('$uid is provisioned, and its panels load without errors', async ({ uid, panels }) => {
  await eventually(() => statusOf('/api/datasources/uid/hubbub/health'), 90_000).toBe(200);
  await eventually(() => statusOf(`/api/dashboards/uid/${uid}`)).toBe(200);
  // Grafana loads only the panels in view.
  const height = 600 + GRID_ROW_PX * Math.max(...panels.map(({ gridPos }) => gridPos.y + gridPos.h));
  const tab = await Tab.open(browser, url, { extraHTTPHeaders: headers, viewport: { width: 1920, height } });
  onTestFinished(() => tab.close());
  tab.reportOnFailure();
  const statuses: number[] = [];
  tab.page.on('response', (response) => response.url().includes('/api/ds/query') && statuses.push(response.status()));
  await tab.page.goto(`${url}/d/${uid}`);
  const charts = panels.filter(({ type }) => type !== 'row');
  for (const { title } of charts) await tab.page.getByRole('heading', { name: title, exact: true }).first().waitFor();
  // The annotations add queries.
  await eventually(() => statuses.length, 60_000).toBeGreaterThan(charts.length);
  expect(statuses.filter((status) => status !== 200)).toEqual([]);
  expect(await tab.page.getByTestId('data-testid Panel status error').count()).toBe(0);
});
