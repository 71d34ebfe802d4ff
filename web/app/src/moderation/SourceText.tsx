// A message as it was typed. Markdown is not rendered, because it can hide a link's target or a spoiler from the moderator.

import type { UserId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { PersonName } from '../components/PersonName';

export function SourceText({ user, text }: { user: UserId; text: string }): ReactNode {
  const parts = text.split(/<@([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})>/);
  return (
    <p className="wrap-anywhere whitespace-pre-wrap">
      <b className="font-semibold">
        <PersonName id={user} />
      </b>{' '}
      <bdi>
        {parts.map((part, index) =>
          index % 2 === 0 ? (
            part
          ) : (
            <span key={index}>
              @<PersonName id={part} />
            </span>
          ),
        )}
      </bdi>
    </p>
  );
}
