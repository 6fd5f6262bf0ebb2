import { assert, it } from "@effect/vitest"
import type { Json } from "../../../../core/plugin/index.ts"
import { judgeHoldings } from "../../../../plugins/sources/solana-rpc/funds/new-tokens.ts"
import { DOLLARS } from "../../../../plugins/sources/solana-rpc/funds/tokens.ts"

const tokenOf = (mint: string) => ({ mint, decimals: 6, amount: 1n, accounts: [] })

const holding = (...mints: ReadonlyArray<string>) => {
  const all = mints.map(tokenOf)
  return { all, watched: all, blindSpots: [] }
}

const judge = (found: Parameters<typeof judgeHoldings>[0], memory: Json, vouched: ReadonlyArray<string> = []) =>
  judgeHoldings(found, true, { refresh: { memory, clues: [] }, vouched })

it("a flood of later tokens stays bounded, displaces no major token, and is named", () => {
  const dollar = DOLLARS.keys().next().value!
  const spam = Array.from({ length: 60 }, (_, i) => `spam${i}`)
  const unlisted = judge({ ...holding(), isUnlisted: true }, null)
  const first = judge(holding("own"), unlisted.memory)
  const second = judge(holding(...spam.slice(0, 21), "own", dollar), first.memory)
  assert.deepStrictEqual(
    second.holdings.watched.map(({ mint }) => mint),
    [...spam.slice(0, 20), "own", dollar],
  )
  assert.deepStrictEqual(second.unwatched, ["the token spam20"])
  assert.isEmpty(judge(holding(...spam.slice(30)), second.memory).holdings.watched)
})

it("before the watch and after it, a token only warns if its maker can take it back and it is not in the watch", () => {
  const found = { ...holding("bought"), revocable: [tokenOf("gift"), tokenOf("ours")] }
  for (const memory of [null, judge(holding(), null).memory]) {
    const { watched } = judge(found, memory, ["ours"]).holdings
    assert.deepStrictEqual(
      watched.map(({ mint, warnsOnly = false }) => `${mint} ${warnsOnly}`),
      ["bought false", "gift true", "ours false"],
    )
  }
})
