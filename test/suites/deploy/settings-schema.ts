/** Derives the JSON Schema of a configuration file from the node's settings. */
import { z } from 'zod';
import { MAX_MEMBERS, MAX_PREFIX_QUOTAS, MAX_QUOTA } from '../../../src/base/limits.js';
import { FIELDS, SPELLINGS, unitlessName } from '../../../src/server/config/fields.js';
import type { NodeConfig } from '../../../src/server/config/types.js';
import { BOOLEANS } from '../../../src/server/config/values.js';

type Schema = Readonly<Record<string, unknown>>;

/** JSON Schema has no flag for letter case. */
const anyCase = (pattern: string): string =>
  pattern.replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);
const matching = (pattern: string): Schema => ({ type: 'string', pattern: `^(${pattern})$` });
const object = (properties: Schema): Schema => ({
  type: 'object',
  properties,
  required: Object.keys(properties),
  additionalProperties: false,
});

const AMOUNT = '([0-9]*\\.)?[0-9]+ ?';
const TIME_UNIT = 'ms|msecs?|millis(econds?)?|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?';
const WITH_UNIT = {
  duration: matching(`(${AMOUNT}(${anyCase(TIME_UNIT)}) ?)+`),
  size: matching(`${AMOUNT}(${anyCase('b|(k|m|g|t)(b|ib?)')})`),
};
const DIGITS = matching('[0-9]+');
const ADDRESS = '.+:[0-9]{1,5}';
/** A YAML file may leave a name such as 1 unquoted. */
const NAME = { anyOf: [matching('[A-Za-z0-9._-]{1,63}'), { type: 'number' }] };
const COUNT = { anyOf: [{ type: 'integer', minimum: 0, maximum: MAX_QUOTA }, DIGITS] };
const HOST = '(\\*\\.)?[A-Za-z0-9_.-]+';
const MEMBER = matching(`.+=${ADDRESS},?`);
const QUOTA = matching('.*=[0-9]+/[0-9]+,?');

const TEXTS: Partial<Record<keyof NodeConfig, Schema>> = {
  cluster: NAME,
  nodeId: NAME,
  clientAddress: matching(ADDRESS),
  peerAddress: matching(ADDRESS),
  floor: { anyOf: [matching('[1-9][0-9]{0,15}'), { type: 'integer', minimum: 1 }] },
};

function formsOf(key: string, name: keyof NodeConfig): readonly Schema[] {
  const { kind, schema } = FIELDS[name];
  const { minimum, maximum, enum: words = [] } = z.toJSONSchema(schema, { unrepresentable: 'any' });
  const integers = [{ type: 'integer', minimum, maximum }, DIGITS];
  switch (kind) {
    case 'text': {
      const form = TEXTS[name];
      if (form === undefined) throw new Error(`Add the form of ${name} to TEXTS.`);
      return [form];
    }
    case 'path':
      return [{ type: 'string', minLength: 1 }];
    case 'optionalAddress':
      return [matching(`${ADDRESS}|${anyCase('none')}`)];
    case 'choice':
      // Editors offer the enum for completion.
      return [{ enum: words }, matching(anyCase(words.join('|')))];
    case 'boolean':
      return [{ type: 'boolean' }, matching(anyCase([...BOOLEANS.keys()].join('|')))];
    case 'integer':
      return integers;
    case 'duration':
    case 'size':
      return key !== unitlessName(key) ? [...integers, WITH_UNIT[kind]] : [WITH_UNIT[kind]];
    case 'members': {
      const items = { anyOf: [object({ nodeId: NAME, peerAddress: matching(ADDRESS) }), MEMBER] };
      return [{ type: 'array', minItems: 1, maxItems: MAX_MEMBERS, items }, MEMBER];
    }
    case 'hosts':
      return [{ type: 'array', items: matching(HOST) }, matching(`${HOST}(,\\s*${HOST})*,?`)];
    case 'texts':
      return [{ type: 'array', items: { type: 'string' } }, { type: 'string' }];
    case 'quotas': {
      const items = { anyOf: [object({ prefix: { type: 'string' }, leases: COUNT, waiters: COUNT }), QUOTA] };
      return [{ type: 'array', maxItems: MAX_PREFIX_QUOTAS, items }, QUOTA, matching(anyCase('none'))];
    }
  }
}

/** Returns the schema. It requires no setting, because a variable or a flag may supply any of them. */
export function settingsSchema(): Schema {
  const settings = [...SPELLINGS].map(([key, name]) => {
    const { about, fallback, protective } = FIELDS[name];
    const anyOf = [...formsOf(key, name), ...(protective ? [] : [{ type: 'null' }])];
    const hasDefault = key === name && name !== 'floor' && fallback !== undefined && fallback !== '';
    return [key, { description: about, ...(hasDefault && { default: fallback }), anyOf }] as const;
  });
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Fencepost node configuration',
    description: 'The form of each setting. `fencepost config check` also validates the rules between settings.',
    allowComments: true,
    allowTrailingCommas: true,
    type: 'object',
    properties: { $schema: { type: 'string' }, ...Object.fromEntries(settings) },
    additionalProperties: false,
  };
}
