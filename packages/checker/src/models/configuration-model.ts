import { isObject } from '@ledgermq/platform';
import { type Operation, invalidValue } from '../history/operation.ts';
import { partitionBy, type Model, type Step } from '../linearizability/model.ts';

type ActionType = 'put' | 'create' | 'delete' | 'get';

export interface ConfigurationAction {
  readonly object: string;
  readonly type: ActionType;
  /** Canonical text of the configuration written or read; null for none. */
  readonly config: string | null;
}

/**
 * The configuration of one topic or consumer group, for `kind` `topic` or `group`:
 *
 * - `put-topic`: `{topic, config}` replaces the configuration.
 * - `create-topic`: `{topic, config}`: automatic creation by a first send; no effect if the topic exists.
 * - `delete-topic`: `{topic}`; no effect if the topic does not exist.
 * - `get-topic`: `{topic}` -> `{config}`, null for none.
 *
 * A configuration is any JSON value, compared as a whole, regardless of the order of its fields.
 */
export function configurationModel(kind: 'topic' | 'group'): Model<string | null, ConfigurationAction> {
  const types: ReadonlyMap<string, ActionType> = new Map(
    (['put', 'create', 'delete', 'get'] as const).map((type) => [`${type}-${kind}`, type]),
  );
  return {
    name: `${kind} configuration`,
    initial: null,
    read(operation: Operation): ConfigurationAction | null {
      const type = types.get(operation.f);
      if (type === undefined) return null;
      const { [kind]: object, config } = (operation.input ?? {}) as Record<string, unknown>;
      const puts = type === 'put' || type === 'create';
      if (typeof object !== 'string' || (puts && (config === undefined || config === null)))
        throw invalidValue(operation, puts ? `{${kind}, config}` : `{${kind}}`);
      if (type !== 'get') return { object, type, config: puts ? canonical(config) : null };
      if (operation.outcome !== 'ok') return null;
      const { config: found } = (operation.output ?? {}) as Record<string, unknown>;
      if (found === undefined) throw invalidValue(operation, '{config}');
      return { object, type, config: found === null ? null : canonical(found) };
    },
    partition: (steps) => partitionBy(steps, ({ object }) => object),
    step(state: string | null, { action }: Step<ConfigurationAction>): readonly (string | null)[] {
      switch (action.type) {
        case 'put':
          return [action.config];
        case 'create':
          return [state ?? action.config];
        case 'delete':
          return [null];
        case 'get':
          return action.config === state ? [state] : [];
      }
    },
    keyOf: (state) => state ?? '',
    describe: (state) => state ?? `no ${kind}`,
  };
}

export const topicModel: Model<string | null, ConfigurationAction> = configurationModel('topic');
export const groupModel: Model<string | null, ConfigurationAction> = configurationModel('group');

function canonical(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) =>
    isObject(item) ? Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1))) : item,
  );
}
