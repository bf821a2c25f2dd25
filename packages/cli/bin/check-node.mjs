// Ends the process under a Node that is too old. Node parses and links all static imports of a program before it runs the first, so a
// program that imports this module must load the rest of LedgerMQ with `import()`.
// Before 26.10, zlib cuts or refuses a Zstandard body of several frames.
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 10)) {
  console.error(`LedgerMQ needs Node 26.10 or later, but this is Node ${process.versions.node}.`);
  process.exit(1);
}
