/** The suites of `npm run test:suite`, with what each runs. Each is a mode of vitest.config.ts. */
export const SUITES = {
  extended: "the tests that need no other program, but take too long for npm test",
  integration: "the tests that need PostgreSQL, a browser, a broker or another program",
  slow: "the slow files, the scaled files at a larger size, the heaviest files of watches, and the mutants",
  guarantees: "the part of slow with payments, payouts, the simulation, kills and releases",
  "other-slow": "the rest of slow, of which .ci/run runs one shard",
  mutants: "the part of slow that breaks rules on purpose",
  installs: "installations of both packages, the documented programs, and the files for deployments",
  tarball: "the part of installs that installs the packed packages",
  "postgres-15": "the tests that can use PostgreSQL, on version 15",
  "postgres-18": "the same on version 18",
  soak: "every test at its largest size, with a new seed",
}

export type SuiteName = keyof typeof SUITES
