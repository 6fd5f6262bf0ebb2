import { assert, it } from "@effect/vitest"
import { KeyShares } from "../../../../core/actions/runner/shares.ts"

const KEYS = Array.from({ length: 12 }, (_, i) => `${i}`)

/** Processes that claim every key they may. */
const processes = (...holders: ReadonlyArray<string>) => {
  const shares = new Map(holders.map((holder) => [holder, new KeyShares(holder)]))
  let held: Array<{ key: string; holder: string }> = []
  const commit = (holder: string) => void (held = held.filter((one) => one.holder !== holder))
  const claim = (holder: string) => {
    const spared = shares.get(holder)!.spared(held, [])
    const got = KEYS.filter((key) => !spared.has(key) && !held.some((one) => one.key === key))
    shares.get(holder)!.note(held, got)
    held = [...held, ...got.map((key) => ({ key, holder }))]
  }
  const counts = () => holders.map((holder) => held.filter((one) => one.holder === holder).length)
  return { commit, claim, counts }
}

it("processes end up with similar shares of keys, even if they always claim between another's commit and claim", () => {
  for (const holders of [
    ["a", "b"],
    ["a", "b", "c"],
  ]) {
    const { commit, claim, counts } = processes(...holders)
    holders.forEach(claim)
    for (let round = 0; round < 5; round++) {
      for (const holder of holders) {
        holders.forEach(claim)
        commit(holder)
        holders.filter((other) => other !== holder).forEach(claim)
        claim(holder)
      }
    }
    for (const count of counts()) assert.closeTo(count, KEYS.length / holders.length, 1, `${counts()}`)
  }
})

it("the keys of a process that has stopped are passed over only once", () => {
  const { commit, claim, counts } = processes("a", "b")
  claim("a")
  claim("b")
  commit("a")
  claim("b")
  assert.deepStrictEqual(counts(), [0, 6])
  claim("b")
  assert.deepStrictEqual(counts(), [0, 12])
})

it("a delivery that the key's process does not run is passed over only once", () => {
  const shares = new KeyShares("b")
  const own = [{ key: "own", holder: "b" }]
  /** Two claims of b: while a holds the key, and between the commit and the next claim of a. */
  const isSpared = (oldest: number) => {
    const due = [oldest, 9].map((pk) => ({ pk, awaitedKey: "busy" }))
    const held = [...own, { key: "busy", holder: "a" }]
    shares.spared(held, due)
    shares.note(held, [])
    const spared = shares.spared(own, due)
    shares.note(own, [])
    return spared.has("busy")
  }
  assert.deepStrictEqual([1, 2, 3, 3].map(isSpared), [true, true, true, false])
})
