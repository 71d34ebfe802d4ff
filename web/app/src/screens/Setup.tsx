// The second step of first-run setup: creating the first workspace.

import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { SetupDefaults } from '../admin/SetupDefaults';
import { say } from '../words';
import { CreateWorkspace } from '../workspace/CreateWorkspace';
import { AuthLayout } from './AuthLayout';

export default function Setup(): ReactNode {
  return (
    <AuthLayout
      step={say('setup.step', { step: 2, steps: 2 })}
      title={say('setup.workspace')}
      text={say('workspace.hint', { channel: `#${say('workspace.firstChannel')}` })}
    >
      <SetupDefaults />
      <CreateWorkspace />
      <Link href="/" replace className="btn w-full text-ink-2 hover:bg-hover">
        {say('setup.skip')}
      </Link>
    </AuthLayout>
  );
}
