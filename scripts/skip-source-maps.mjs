// Loaded before each test file. Ava makes Node read the source map of every module, which costs about half a second per file.
// run-ava.mjs maps the stacks of failures instead.
process.setSourceMapsEnabled(false);
