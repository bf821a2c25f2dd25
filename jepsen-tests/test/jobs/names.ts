// What tests and the processes of their workers agree on.

export type Role = 'pipeline' | 'limited';

/** Three handlers connect these topics. Each has a consumer group with the name of its output. */
export const STAGES = ['ordered', 'paid', 'packed', 'shipped'] as const;
export const LIMITED = { group: 'crawlers', jobs: 'pages', reports: 'visits' } as const;
export const WORKERS_PER_PROCESS = 5;

/** The same in all processes of a machine, ms. */
export const machineTime = (): number => Number(process.hrtime.bigint()) / 1e6;
