// Settings stored in this browser: appearance, colours, message layout, language and the Enter key. Changes apply immediately.

import { RadioGroup } from 'radix-ui';
import { useState, type ReactNode } from 'react';
import { LanguageField } from '../components/LanguageField';
import { Toggle } from '../components/Toggle';
import { colours, layout, LAYOUTS } from '../model/appearance';
import { PRESETS, sameColours, setColours, setLayout } from '../model/appearanceSettings';
import { enterSends, setEnterSends, setTheme, theme } from '../model/theme';
import { say, spoken } from '../words';
import { t } from '../words/features/appearance';
import { ColourPreview, LayoutPreview, ModePreview } from './previews';

const MODES = { system: 'settings.lookSystem', light: 'settings.lookLight', dark: 'settings.lookDark' } as const;
const PRESET_NAMES = Object.keys(PRESETS) as (keyof typeof PRESETS)[];

export function Preferences(): ReactNode {
  const [mode, changeMode] = useStored(theme, setTheme);
  const [palette, changePalette] = useStored(colours, setColours);
  const [messages, changeMessages] = useStored(layout, setLayout);
  const [sends, changeSends] = useStored(enterSends, setEnterSends);
  return (
    <div className="space-y-4">
      <Options label={t('settings.look')} options={['system', 'light', 'dark'] as const} value={mode} onChange={changeMode}>
        {(each) => (
          <>
            <ModePreview mode={each} />
            {say(MODES[each])}
          </>
        )}
      </Options>
      <div>
        <Options
          label={t('colours.title')}
          options={PRESET_NAMES}
          value={PRESET_NAMES.find((name) => sameColours(PRESETS[name], palette))}
          onChange={(name) => changePalette(PRESETS[name])}
        >
          {(each) => (
            <>
              <ColourPreview colours={PRESETS[each]} />
              {t(`colours.${each}`)}
            </>
          )}
        </Options>
        <div className="mt-1 flex flex-wrap gap-x-5">
          {(['accent', 'sidebar'] as const).map((part) => (
            <label key={part} className="flex min-h-11 cursor-pointer items-center gap-2 text-sm text-ink-2">
              <input
                type="color"
                className="size-7 cursor-pointer"
                value={palette[part]}
                onChange={(event) => changePalette({ ...palette, [part]: event.target.value })}
              />
              {t(`colours.${part}`)}
            </label>
          ))}
        </div>
      </div>
      <Options label={t('layout.title')} options={LAYOUTS} value={messages} onChange={changeMessages}>
        {(each) => (
          <>
            <LayoutPreview layout={each} />
            {t(`layout.${each}`)}
          </>
        )}
      </Options>
      <LanguageField />
      <Toggle
        label={t('settings.enter')}
        hint={t(sends ? 'settings.enterSends' : 'settings.enterBreaks')}
        checked={sends}
        onChange={changeSends}
      />
    </div>
  );
}

function useStored<T>(read: () => T, write: (value: T) => void): [T, (value: T) => void] {
  const [value, setValue] = useState(read);
  return [
    value,
    (next) => {
      write(next);
      setValue(next);
    },
  ];
}

interface OptionsProps<T> {
  label: string;
  options: readonly T[];
  value: T | undefined;
  onChange: (value: T) => void;
  children: (option: T) => ReactNode;
}

function Options<T extends string>({ label, options, value, onChange, children }: OptionsProps<T>): ReactNode {
  return (
    <div>
      <h3 className="mb-1.5 text-sm font-medium">{label}</h3>
      <RadioGroup.Root
        aria-label={label}
        dir={spoken().direction}
        value={value ?? null}
        onValueChange={(next) => onChange(next as T)}
        className="grid grid-cols-3 gap-2 sm:auto-cols-fr sm:grid-flow-col sm:grid-cols-none"
      >
        {options.map((option) => (
          <RadioGroup.Item key={option} value={option} className="option-card">
            {children(option)}
          </RadioGroup.Item>
        ))}
      </RadioGroup.Root>
    </div>
  );
}
