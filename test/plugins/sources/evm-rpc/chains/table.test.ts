import { assert, it } from "vitest"
import { majorTokensOf } from "../../../../../plugins/sources/evm-rpc/chains/major-tokens.ts"
import { chainIdOf } from "../../../../../plugins/sources/evm-rpc/chains/names.ts"
import { CHAINS, knownChain } from "../../../../../plugins/sources/evm-rpc/chains/table.ts"
import { missedPayments } from "../../../../../plugins/sources/evm-rpc/setup/missed-payments.ts"

it("no row hides the id or a name of another", () => {
  for (const chain of CHAINS) {
    assert.strictEqual(knownChain(chain.id), chain)
    for (const name of chain.names ?? []) assert.strictEqual(chainIdOf(name), chain.id, name)
  }
})

it("a chain's major tokens are in lower case, and include its wrapped coin", () => {
  for (const { id, wrappedCoin } of CHAINS) {
    for (const token of majorTokensOf(id)) assert.match(token, /^0x[\da-f]{40}$/)
    if (wrappedCoin !== undefined) assert.include(majorTokensOf(id), wrappedCoin)
  }
})

it("a chain whose payments can be missed has a quirk for init to print", () => {
  const warned = CHAINS.filter(({ id }) => missedPayments({ kind: "native_transfer", depth: "any" }, id).length > 0)
  assert.isNotEmpty(warned)
  for (const { id, quirks = [] } of warned) assert.isNotEmpty(quirks, `chain ${id}`)
})
