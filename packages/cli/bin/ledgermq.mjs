#!/usr/bin/env node
import './check-node.mjs';

await import('../dist/program/main.js');
