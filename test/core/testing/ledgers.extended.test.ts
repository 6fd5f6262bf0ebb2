import { expect, it } from "vitest"
import { LEDGER_TESTS } from "./ledgers.ts"

// test/installs/installs.extended.test.ts runs them for every chain.
it.for(LEDGER_TESTS.filter(({ title }) => title.endsWith("evm-rpc")))("judges $title", ({ run, failure }) =>
  failure === null ? run() : expect(run()).rejects.toThrow(failure),
)
