/** The version of this package. A constant, because the program is also run from bundles. */
export const RELEASE = '0.6.0';
