// The field for a TOTP or recovery code.

import type { ComponentProps, ReactNode } from 'react';
import { Field } from '../components/Form';
import { t } from '../words/features/identity';

export default function CodeField(props: Partial<ComponentProps<typeof Field>>): ReactNode {
  return (
    <Field
      name="code"
      label={t('totp.code')}
      hint={t('totp.codeHint')}
      dir="ltr"
      autoComplete="one-time-code"
      autoCapitalize="none"
      spellCheck={false}
      required
      {...props}
    />
  );
}
