// For scripts/test.mjs, which names the files in TEST_FILES.
import './report-cpu.mjs';

export default {
  files: JSON.parse(process.env.TEST_FILES),
  require: ['./scripts/skip-source-maps.mjs', './scripts/seed-properties.mjs'],
  // Nodes that tests start share their disk with other things. package.json has the same for single files.
  environmentVariables: { LEDGERMQ_SHARED_DISK: 'true' },
  timeout: '600s',
};
