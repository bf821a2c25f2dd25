// The types of the server's schemas. None of its code reaches the page.
export type * from '../../../src/api/types.ts';
