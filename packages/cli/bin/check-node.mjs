// Ends the process under a Node that is too old. Node parses and links all static imports of a program before it runs the first, so a
// program that imports this module must load the rest of LedgerMQ with `import()`.
if (Number(process.versions.node.split('.')[0]) < 26) {
  console.error(`LedgerMQ needs Node 26 or later, but this is Node ${process.versions.node}.`);
  process.exit(1);
}
