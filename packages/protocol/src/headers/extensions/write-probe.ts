/**
 * Field of GET_MAX_OFFSET: the master commits an empty entry before it responds. The same field of the response is `healthy` if that was
 * quick and the master is not overloaded, and `slow` otherwise. RocketMQ ignores the field.
 */
export const WRITE_PROBE = 'writeProbe';
export const WRITES_HEALTHY = 'healthy';
export const WRITES_SLOW = 'slow';
