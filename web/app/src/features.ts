// The features that add to the room views. Their entries appear in this order.

import { assistant } from './assistant/register';
import { audience } from './audience/register';
import { bots } from './bots/register';
import { calls } from './calls/register';
import { documents } from './documents/register';
import { e2ee } from './e2ee/register';
import { files } from './files/register';
import { integrations } from './integrations/register';
import { later } from './later/register';
import { moderation } from './moderation/register';
import { notify } from './notify/register';
import { people } from './people/register';
import { previews } from './previews/register';
import { privacy } from './privacy/register';
import type { Feature } from './room/extensions';
import { search } from './search/register';
import { sections } from './sections/register';
import { sharing } from './sharing/register';
import { threads } from './threads/register';
import { unsent } from './unsent/register';
import { workspace } from './workspace/register';

export const FEATURES: readonly Feature[] = [
  e2ee,
  audience,
  privacy,
  calls,
  search,
  assistant,
  bots,
  files,
  previews,
  documents,
  threads,
  sharing,
  notify,
  later,
  sections,
  integrations,
  people,
  moderation,
  workspace,
  unsent,
];
