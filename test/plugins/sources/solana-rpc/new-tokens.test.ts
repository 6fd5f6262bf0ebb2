import { assert, it } from "@effect/vitest"
import type { Json } from "../../../../core/plugin/index.ts"
import { judgeHoldings } from "../../../../plugins/sources/solana-rpc/funds/new-tokens.ts"
import { DOLLARS } from "../../../../plugins/sources/solana-rpc/funds/tokens.ts"

const tokenOf = (mint: string) => ({ mint, decimals: 6, amount: 1n, accounts: [] })

const holding = (...mints: ReadonlyArray<string>) => {
  const all = mints.map(tokenOf)
  return { all, watched: all, blindSpots: [] }
}

const airdropsOf = (day: number) => Array.from({ length: 20 }, (_, i) => `airdrop ${i} of day ${day}`)

const judge = (found: Parameters<typeof judgeHoldings>[0], memory: Json, vouched: ReadonlyArray<string> = []) =>
  judgeHoldings(found, true, { refresh: { memory, clues: [] }, vouched }, 0)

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
  assert.isEmpty(judge(holding(...spam), second.memory).holdings.watched.slice(20))
})

it("tokens that only warn make room when they are gone or excluded, and their monitors stay bounded", () => {
  let memory = judge(holding(), null).memory
  const refresh = (day: number, mints: ReadonlyArray<string>, chosen: ReadonlyArray<string> = []) => {
    const found = { ...holding(...mints), watched: [], revocable: mints.map(tokenOf) }
    const judged = judgeHoldings(found, true, { refresh: { memory, clues: [] }, vouched: [], chosen }, day * 86_400_000)
    memory = judged.memory
    return judged
  }
  const monitors = new Set<string>()
  for (let day = 0; day < 9; day++) {
    const { holdings, displaced = [] } = refresh(day, airdropsOf(day))
    assert.lengthOf(holdings.watched, 20)
    for (const { mint } of holdings.watched) monitors.add(`the token ${mint}`)
    for (const token of displaced) monitors.delete(token)
    assert.isAtMost(monitors.size, 40)
  }
  const mints = [...airdropsOf(8), "grant"]
  assert.deepStrictEqual(refresh(9, mints).unwatched, ["the token grant"])
  assert.deepInclude(refresh(9, mints, [mints[0]!]).holdings.watched, { ...tokenOf("grant"), warnsOnly: true })
})

it("an empty token that pages is never displaced, and takes no place until there are 150", () => {
  let { memory } = judge(holding(), null)
  for (const [day, unwatched] of [0, 0, 0, 0, 0, 0, 0, 0, 10, 20].entries()) {
    const judged = judgeHoldings(
      holding(...airdropsOf(day)),
      true,
      { refresh: { memory, clues: [] } },
      day * 86_400_000,
    )
    assert.isEmpty(judged.displaced)
    assert.lengthOf(judged.unwatched!, unwatched)
    memory = judged.memory
  }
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
