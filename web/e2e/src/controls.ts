// Steps that several tests take through the English UI.

import type { Locator } from 'playwright-core';
import type { Tab } from './browser';
import { setupCode } from './setup-link';

export const PASSWORD = 'canary-q7x correct horse';

export const button = (tab: Tab, name: string | RegExp): Locator => tab.page.getByRole('button', { name, exact: true });
export const link = (tab: Tab, name: string): Locator => tab.page.getByRole('link', { name, exact: true });
export const field = (tab: Tab, label: string): Locator => tab.page.getByLabel(label, { exact: true });
export const row = (tab: Tab, text: string): Locator => tab.page.getByRole('main').getByRole('listitem').filter({ hasText: text });
export const sees = (tab: Tab, text: string | RegExp): Promise<void> => tab.page.getByText(text).first().waitFor();

/** Clicks a button of the topmost dialog. */
export const confirm = (tab: Tab, name: string): Promise<void> =>
  tab.page.locator('dialog[open]').last().getByRole('button', { name, exact: true }).click();

export async function rowAction(tab: Tab, name: string, action: string): Promise<void> {
  await button(tab, `Actions for ${name}`).click();
  await tab.page.getByRole('menuitem', { name: action }).click();
}

/** Chooses an item from the menu in the open room's header. */
export async function roomMenu(tab: Tab, item: string): Promise<void> {
  await tab.page.locator('main section > header').getByRole('button', { name: 'Actions for' }).click();
  await tab.page.getByRole('dialog', { name: 'Actions for' }).getByRole('button', { name: item, exact: true }).click();
}

export async function userMenu(tab: Tab, item: string | RegExp): Promise<void> {
  await tab.page.locator('nav button[aria-haspopup]').click();
  await button(tab, item).click();
}

export async function signUp(tab: Tab, display: string, username: string): Promise<void> {
  await field(tab, 'Display name').fill(display);
  await field(tab, 'Username').fill(username);
  await field(tab, 'Password').fill(PASSWORD);
  await button(tab, 'Sign up').click();
}

/** Reads the link that the open dialog shows, and closes the dialog. */
export async function takeLink(tab: Tab): Promise<string> {
  const url = await tab.page.locator('dialog input[readonly]').inputValue();
  await confirm(tab, 'Close');
  return url;
}

/** Follows the set-up link as Ann Lee, chooses who can sign up, and ends in #general of the workspace Acme. */
export async function setUp(tab: Tab, signup: 'open' | 'invite' = 'invite', code: string | undefined = setupCode(tab.url)): Promise<void> {
  await tab.page.goto(`${tab.url}/signup#${code ?? ''}`);
  await sees(tab, 'Set up Hubbub');
  await signUp(tab, 'Ann Lee', 'ann');
  await field(tab, 'Workspace name').fill('Acme');
  await field(tab, 'Who can sign up').selectOption(signup);
  await sees(tab, signup === 'open' ? 'Sign-up is open' : 'requires an invitation');
  await button(tab, 'Create workspace').click();
  await tab.page.getByPlaceholder('Message #general').waitFor();
}
