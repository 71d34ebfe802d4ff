// How a page looks, for tests of its form: kept as a picture, judged by axe, searched for what does not fit.

import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Tab } from './browser';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

// A rule's impact is fixed, so skipping the rules below "serious" changes no result. Selectors are never reported.
const skipLesserRules = `axe.configure({ rules: axe._audit.rules.filter(({ impact }) => impact === 'minor' || impact === 'moderate').map(({ id }) => ({ id, enabled: false })) })`;

/** With PICTURES=<folder> the pages are kept, to be looked at. */
export async function picture(tab: Tab, name: string): Promise<void> {
  if (!process.env.PICTURES) return;
  mkdirSync(process.env.PICTURES, { recursive: true });
  await tab.page.screenshot({ path: `${process.env.PICTURES}/${name}.png` });
}

/** What axe finds serious. */
export async function serious(tab: Tab): Promise<string[]> {
  if (!(await tab.page.evaluate(() => 'axe' in window))) await tab.page.evaluate(`${axe}\n;${skipLesserRules}`);
  return tab.page.evaluate(async () => {
    // A bottom sheet dims the page behind it, whose contrast then does not matter.
    const sheet = [...document.querySelectorAll('.sheet:popover-open, [data-radix-popper-content-wrapper]')].find((each) => each.getBoundingClientRect().height >= innerHeight);
    const check = async (context: Node, options: object) => (await (window as never as { axe: { run(context: Node, options: object): Promise<{ violations: { id: string; impact: string; nodes: { html: string; failureSummary: string }[] }[] }> } }).axe.run(context, { resultTypes: ['violations'], selectors: false, ...options })).violations;
    const violations = sheet ? [...(await check(document, { rules: { 'color-contrast': { enabled: false } } })), ...(await check(sheet, { runOnly: ['color-contrast'] }))] : await check(document, {});
    return violations.filter((each) => each.impact === 'serious' || each.impact === 'critical').map((each) => `${each.id}: ${each.nodes[0]!.html} ${each.nodes[0]!.failureSummary}`);
  });
}

/** Own words that are cut off or out of the window. Names and texts of people may be cut, with an ellipsis. */
export const misfits = (tab: Tab): Promise<string[]> => tab.page.evaluate(() => {
  const width = document.documentElement.clientWidth;
  const badged = (each: HTMLElement) => [...each.children].some((child) => getComputedStyle(child).position === 'absolute');
  const own = [...document.querySelectorAll<HTMLElement>('button, label, legend, h1, h2, h3, p, dt, dd, [role="separator"] span, select')].filter((each) => !each.closest('article, .truncate, .sr-only, [inert]') && !each.querySelector('.truncate, .line-clamp-3') && !badged(each));
  const cut = own.filter((each) => each.getClientRects().length > 0 && each.scrollWidth > each.clientWidth + 1 && getComputedStyle(each).display !== 'inline');
  const outside = own.filter((each) => { const { left, right, width: w } = each.getBoundingClientRect(); return w > 0 && (left < -1 || right > width + 1) && !each.closest('[aria-hidden="true"]'); });
  const tell = (word: string) => (each: HTMLElement) => `${word}: ${each.tagName} ${each.getAttribute('aria-label') ?? each.textContent}`;
  return [...cut.map(tell('cut')), ...outside.map(tell('outside')), ...(document.documentElement.scrollWidth > width ? ['the page is wider than the window'] : [])];
});
