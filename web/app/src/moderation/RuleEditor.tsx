// The form for one rule.

import type { ModerationRule, ModerationScope, RuleAction, RuleKind, RuleSensitivity } from '@hubbub/sdk';
import { useId, useState, type ReactNode } from 'react';
import { Field, SelectField } from '../components/Form';
import { listOf, say, splitWords } from '../words';
import { codeOf } from '../words/errors';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { FormDialog } from './dialogs';
import { DryRun } from './DryRun';
import { DurationOptions, TIMEOUTS } from './Duration';

const KINDS: readonly RuleKind[] = ['words', 'profanity', 'patterns', 'blocked_links', 'allowed_links', 'duplicate_flood', 'mention_flood'];
const ACTIONS: readonly RuleAction[] = ['block', 'flag', 'timeout'];
const SENSITIVITIES: readonly RuleSensitivity[] = ['low', 'medium', 'high'];
const NEED_VALUES: ReadonlySet<RuleKind> = new Set(['words', 'patterns', 'blocked_links']);
const PIECES_SHOWN = 50;

export function RuleEditor({
  scope,
  initial,
  onSave,
  onClose,
}: {
  scope: ModerationScope;
  initial: ModerationRule;
  onSave: (rule: ModerationRule) => Promise<void>;
  onClose: () => void;
}): ReactNode {
  const id = useId();
  const [draft, setDraft] = useState<ModerationRule>({
    sensitivity: 'medium',
    limit: 5,
    window_seconds: 30,
    timeout_seconds: 600,
    ...initial,
  });
  const [list, setList] = useState<string | null>(null);
  const change = (fields: Partial<ModerationRule>): void => setDraft({ ...draft, ...fields });
  const { kind, action } = draft;
  const typed = list?.split(kind === 'patterns' ? '\n' : /[\n,،，]/);
  const split = (entry: string): string[] => (kind === 'patterns' ? [entry.trim()] : splitWords(entry));
  const values = typed?.flatMap(split).filter(Boolean) ?? initial.values;
  // The shortest pieces come first, because they are the likeliest to match innocent messages.
  const pieces = (typed ?? initial.values ?? [])
    .map(split)
    .flatMap((words) => (words.length > 1 ? words : []))
    .sort((a, b) => a.length - b.length);
  const rule = { ...draft, name: draft.name.trim() || t(`kind.${kind}`), values };
  const save = async (): Promise<void> => {
    if (NEED_VALUES.has(kind) && !values?.length) throw new Error(t('values.missing'));
    await onSave(rule).catch((error: unknown) => {
      if (codeOf(error) !== 'bad_request') throw error;
      // The server quotes the entry that it refuses.
      const { message } = error as Error;
      const value = values?.find((each) => message.includes(`"${each}" `) || message.includes(`\`${each}\`: `));
      throw new Error(value ? t(kind === 'patterns' ? 'values.badPattern' : 'values.invalid', { value }) : t('rules.tooLarge'));
    });
  };
  return (
    <FormDialog wide title={initial.name || t('rules.new')} action={say('save')} onSubmit={save} onClose={onClose}>
      <Field
        data-first
        label={say('name')}
        placeholder={rule.name}
        autoComplete="off"
        value={draft.name}
        onChange={({ target }) => change({ name: target.value })}
      />
      <SelectField label={t('kind')} value={kind} onChange={({ target }) => change({ kind: target.value as RuleKind })}>
        {KINDS.map((each) => (
          <option key={each} value={each}>
            {t(`kind.${each}`)}
          </option>
        ))}
      </SelectField>
      {kind === 'profanity' && (
        <SelectField
          label={t('sensitivity')}
          value={draft.sensitivity}
          onChange={({ target }) => change({ sensitivity: target.value as RuleSensitivity })}
        >
          {SENSITIVITIES.map((each) => (
            <option key={each} value={each}>
              {t(`sensitivity.${each}`)}
            </option>
          ))}
        </SelectField>
      )}
      {kind === 'duplicate_flood' || kind === 'mention_flood' ? (
        <div className="grid grid-cols-2 gap-3">
          <Field
            type="number"
            required
            min={1}
            max={100}
            label={t('limit')}
            value={draft.limit || ''}
            onChange={({ target }) => change({ limit: Number(target.value) })}
          />
          <SelectField
            label={t('window')}
            value={draft.window_seconds}
            onChange={({ target }) => change({ window_seconds: Number(target.value) })}
          >
            <DurationOptions seconds={[10, 30, 60, 600, 3600]} current={draft.window_seconds} />
          </SelectField>
        </div>
      ) : (
        <div>
          <label htmlFor={id} className="text-sm font-medium">
            {t(kind === 'profanity' ? 'values.permitted' : 'values')}
          </label>
          <textarea
            id={id}
            dir="auto"
            rows={3}
            spellCheck={false}
            className="field mt-1 py-2"
            aria-describedby={`${id}-hint`}
            value={list ?? initial.values?.join('\n') ?? ''}
            onChange={({ target }) => setList(target.value)}
          />
          <p id={`${id}-hint`} className="text-xs text-ink-2">
            {t(`hint.${kind}`)}
            {pieces.length > 0 && (
              <span className="line-clamp-2">{t('values.split', { words: listOf(pieces.slice(0, PIECES_SHOWN)) })}</span>
            )}
          </p>
        </div>
      )}
      <SelectField label={common('action')} value={action} onChange={({ target }) => change({ action: target.value as RuleAction })}>
        {ACTIONS.map((each) => (
          <option key={each} value={each}>
            {t(`action.${each}`)}
          </option>
        ))}
      </SelectField>
      {action === 'timeout' && (
        <SelectField
          label={common('duration')}
          value={draft.timeout_seconds}
          onChange={({ target }) => change({ timeout_seconds: Number(target.value) })}
        >
          <DurationOptions seconds={TIMEOUTS} current={draft.timeout_seconds} />
        </SelectField>
      )}
      {action !== 'flag' && (
        <Field
          label={common('reason')}
          hint={common('reason.hint')}
          placeholder={rule.name}
          autoComplete="off"
          value={draft.reason ?? ''}
          onChange={({ target }) => change({ reason: target.value })}
        />
      )}
      <DryRun key={JSON.stringify(rule)} scope={scope} rules={[rule]} />
    </FormDialog>
  );
}
