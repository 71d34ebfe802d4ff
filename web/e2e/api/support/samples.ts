// Builds requests from the JSON Schemas of the API documents, so that a test covers new routes and fields without being changed.

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { uuidv7 } from '@hubbub/sdk';

export interface Schema {
  $ref?: string;
  type?: string | string[];
  format?: string;
  const?: unknown;
  enum?: unknown[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  items?: Schema;
  properties?: Record<string, Schema>;
  required?: string[];
  minimum?: number;
}

export interface Operation {
  operationId: string;
  parameters?: { name?: string; in?: string; required?: boolean }[];
  requestBody?: { content: Record<string, { schema: Schema }> };
}

export interface ApiDocument {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
}

export const readDocument = (name: 'openapi' | 'asyncapi'): ApiDocument =>
  JSON.parse(readFileSync(resolve(import.meta.dirname, `../../../../docs/api/${name}.json`), 'utf8')) as ApiDocument;

/** A value with every required field, and every optional field that names a user or a room. */
export function sample(document: ApiDocument, schema: Schema, ids: { user: string; room: string; device: string }): unknown {
  const of = (inner: Schema) => sample(document, inner, ids);
  const name = schema.$ref?.split('/').pop();
  if (name === 'UserId') return ids.user;
  if (name === 'DeviceId') return ids.device;
  if (name === 'RoomId') return ids.room;
  if (name) return name === 'Cmid' ? uuidv7() : of(document.components.schemas[name]!);
  const variant = (schema.anyOf ?? schema.oneOf ?? schema.allOf)?.[0];
  if (variant && !schema.properties) return of(variant);
  if (schema.const !== undefined || schema.enum) return schema.const ?? schema.enum![0];
  switch ([schema.type].flat()[0]) {
    case 'string':
      return schema.format === 'uuid' ? randomUUID() : 'text';
    case 'integer':
    case 'number':
      return Math.max(schema.minimum ?? 1, 1);
    case 'boolean':
      return true;
    case 'array':
      return [of(schema.items ?? {})];
    default: {
      const fields = Object.entries(schema.properties ?? {}).map(([field, inner]) => [field, of(inner)] as const);
      const namesId = (value: unknown) => [ids.user, ids.room].some((id) => JSON.stringify(value).includes(id));
      return Object.fromEntries(fields.filter(([field, value]) => schema.required?.includes(field) || namesId(value)));
    }
  }
}
