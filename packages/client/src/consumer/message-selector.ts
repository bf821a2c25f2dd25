import { ExpressionType } from '@ledgermq/protocol';
import { badOptions, identify } from '../errors.ts';

/** Selects the messages of a topic that a consumer receives. */
export class MessageSelector {
  static {
    identify(this, 'MessageSelector');
  }

  /** The language of `expression`: `TAG` or `SQL92`. */
  readonly type: string;
  /** Tags or an SQL92 condition. */
  readonly expression: string;
  /** Whether the tags are meant letter by letter, even if they look like a list, a pattern or a condition. */
  readonly isExact: boolean;

  private constructor(type: string, expression: string, isExact: boolean = false) {
    this.isExact = isExact;
    this.type = type;
    this.expression = expression;
  }

  /** Selects the messages that have one of these tags, separated by `||`. `*` selects all messages. */
  static byTag(tag: string): MessageSelector {
    return new MessageSelector(ExpressionType.tag, tag);
  }

  /**
   * Selects the messages that have one of these tags, letter by letter. Use it for a tag that looks like a list, a pattern or a
   * condition, such as `a,b`, which `subscribe` otherwise refuses.
   *
   * @throws MQClientException for what brokers cannot select: an empty tag, `*`, a tag with `||`, or one with a space at either end.
   */
  static byExactTags(...tags: readonly [string, ...string[]]): MessageSelector {
    const isSelectable = (tag: unknown): boolean =>
      typeof tag === 'string' && tag !== '' && tag !== '*' && tag === tag.trim() && !tag.includes('||');
    if (tags.length === 0 || !tags.every(isSelectable))
      throw badOptions(
        `the tags ${JSON.stringify(tags)} cannot be selected; use MessageSelector.bySql with TAGS`,
      );
    return new MessageSelector(ExpressionType.tag, tags.join(' || '), true);
  }

  /**
   * Selects the messages whose properties meet an SQL92 condition, such as
   * `region = 'EU' AND amount BETWEEN 10 AND 99`.
   */
  static bySql(sql: string): MessageSelector {
    return new MessageSelector(ExpressionType.sql92, sql);
  }
}
