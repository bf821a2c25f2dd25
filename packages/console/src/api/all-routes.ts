import type { Route } from './route.ts';

/** Every route below `/api/v1`, except those of the session. */
export const ROUTES: readonly Route[] = [];
