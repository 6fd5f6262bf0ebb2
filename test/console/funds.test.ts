import { assert, it } from "vitest"
import { eachOnce } from "../../server/console/app/pages/contracts/funds.ts"

const cash = { network: "main", address: "vault", asset: "GOLD", isTotal: false }
const total = { ...cash, isTotal: true }

it("keeps the larger of a vault's total assets and its cash", () => {
  assert.deepEqual(eachOnce([total, cash]), [total])
  assert.deepEqual(eachOnce([cash, total]), [cash])
})

it("keeps other assets, holders and networks, and two tokens with one symbol", () => {
  const others = [total, { ...cash, asset: "ETH" }, { ...cash, address: "safe" }, { ...cash, network: "side" }]
  assert.deepEqual(eachOnce(others), others)
  assert.lengthOf(eachOnce([cash, { ...cash }]), 2)
})
