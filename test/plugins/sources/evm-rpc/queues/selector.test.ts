import { assert, it } from "@effect/vitest"
import { describeSelector, type Selector } from "../../../../../plugins/sources/evm-rpc/selectors/selector.ts"

const address = `0x${"13".repeat(20)}`
const each = { queue: "timelock", address } as const
const reads = { gas: { balance: address } }

const problemsOf = (keys: object) => {
  const described = describeSelector({ kind: "state", ...keys } as Selector)
  return "problems" in described ? described.problems.map(({ path, message }) => `${path}: ${message}`) : []
}

it("a selector of a queue needs an address, and takes no key that would do nothing", () => {
  assert.deepStrictEqual(problemsOf({ each, every: "30s" }), [])
  assert.deepStrictEqual(problemsOf({ each: { queue: "governor" } }), [
    "each.address: expected an address, but found nothing",
  ])
  assert.deepStrictEqual(problemsOf({ each: { ...each, list: "vaults" }, reads, window: "1h" }), [
    "each.list: cannot be combined with queue; leave it out",
    "reads: cannot be combined with each.queue; leave it out",
    "window: cannot be combined with each.queue; leave it out",
  ])
})

it("any other state selector needs reads, and has nothing to trust", () => {
  assert.deepStrictEqual(problemsOf({}), ["reads: is missing; expected at least one read"])
  assert.deepStrictEqual(problemsOf({ each: { list: "vaults", trusted: [address] }, reads }), [
    "each.trusted: needs queue; leave it out",
  ])
})
