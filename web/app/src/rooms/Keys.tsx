// The shortcuts, listed.

import { Dialog } from '../components/Dialog';
import { FORMAT_KEYS, shortcutLabel } from '../room/formatKeys';
import { say } from '../words';
import { t } from '../words/features/keys';
import { sayNodes } from '../words/nodes';

const keys = (ctrl: string, shift: string, enter: string): [string, keyof typeof t.catalogues.en][] => [
  [`${ctrl} K / ⌘ K`, 'keys.switch'], [`${ctrl} ${shift} F`, 'keys.search'], ['Alt ↑ ↓', 'keys.rooms'], [`Alt ${shift} ↑ ↓`, 'keys.unread'],
  [enter, 'keys.send'], [`${shift} ${enter}`, 'keys.line'], ['↑', 'keys.edit'], ['@', 'keys.mention'], ['#', 'keys.channel'], [':', 'keys.emoji'],
  ['↑ ↓', 'keys.list'], ['R · E · P', 'keys.act'], ['F6', 'keys.regions'], ['Esc', 'keys.close'], ['?', 'keys.this'],
  ...FORMAT_KEYS.map((each): [string, typeof each.name] => [shortcutLabel(each.key, each.shift), each.name]),
];

export function Keys({ onClose }: { onClose: () => void }) {
  return (
    <Dialog title={say('keys.title')} onClose={onClose}>
      <dl tabIndex={0} className="divide-y divide-line text-sm">
        {keys(say('key.ctrl'), say('key.shift'), t('key.enter')).map(([key, does]) => <div key={key} className="flex items-center justify-between gap-4 py-2"><dt className="text-ink-2">{t(does)}</dt><dd className="rounded-md border border-line bg-panel px-2 py-0.5 text-xs font-medium whitespace-nowrap">{does === 'keys.list' ? sayNodes('keys.inList', { keys: <bdi dir="ltr">{key}</bdi> }) : <bdi dir="ltr">{key}</bdi>}</dd></div>)}
      </dl>
    </Dialog>
  );
}
