import { assert, describe, it } from "@effect/vitest"
import { type Change, type Match, receive, type Store } from "../../client/index.ts"
import { LEDGER_SECRET, signed } from "../support/guide-receiver.ts"
import { type Choices, choices } from "../support/seed.ts"

interface Report {
  readonly id: string
  readonly network: string
  readonly block: number
  readonly life: number
  readonly payment: string | undefined
}

type Request = ReturnType<typeof signed>

const report = (id: string, over: Partial<Report> = {}): Report => ({
  id,
  network: "eth",
  block: 5,
  life: 1,
  payment: "p",
  ...over,
})

const NOW = Date.now()

/** A match, or a digest. Every event has the same `payment.id` of its own, which must not matter. */
const matches = (reports: ReadonlyArray<Report>, database = 1): Request => {
  const event = { payment: { id: "own" } }
  const all = reports.map(({ id, network, payment }) => ({ id, monitor: "m", network, payment_id: payment, event }))
  const body = all.length === 1 ? { type: "match", ...all[0] } : { type: "digest", matches: all }
  const context = { matches: reports.map(({ life, block }) => [1, life, block, 0]), database }
  return signed("id", JSON.stringify(body), JSON.stringify(context), NOW)
}

const NETWORKS = ["eth", "traces"]

const retraction = ({ id, life, payment }: Report, networks = NETWORKS, database = 1, sentAt = NOW): Request =>
  signed(
    "id",
    JSON.stringify({ type: "retracted", match_id: id }),
    JSON.stringify({ life, database, payment, networks }),
    sentAt,
  )

const reset = (network: string, primary: number, generation = 100): Request =>
  signed(
    "id",
    JSON.stringify({ type: "reset", network, after: { primary, secondary: 0 } }),
    JSON.stringify({ generation }),
  )

const wordsOf = (change: Change) =>
  change.type === "reset" ? "reset" : change.type === "apply" ? `+${change.match.id}` : `-${change.matchId}`

/** The changes of each request, in short. */
const play = async (requests: ReadonlyArray<Request>, store: Store = new Map(), inherited = "") => {
  const options = { secrets: LEDGER_SECRET, store, holds: (id: string) => id === inherited }
  const results: Array<string> = []
  for (const request of requests) results.push((await receive(request, options)).map(wordsOf).join(" "))
  return results
}

const [a, b, c] = [report("a"), report("b", { network: "traces" }), report("c", { network: "mainnet" })]

describe("receive", () => {
  it("holds one of a payment's matches that arrive at once", async () => {
    const store = new Map()
    const results = await Promise.all([a, b, a, c].map((one) => play([matches([one])], store)))
    assert.match(results.flat().join(""), /^\+[abc]$/)
  })

  it("keeps the new network's match after a late retraction of a match that never arrived", async () => {
    assert.deepStrictEqual(await play([matches([c]), retraction(a, NETWORKS, 1, NOW - 5_000)]), ["+c", ""])
    assert.deepStrictEqual(await play([matches([b], 2), retraction(a, NETWORKS, 1, NOW - 5_000)]), ["+b", ""])
  })

  it("learns the payment of a match that 0.9.0 or earlier code has counted", async () => {
    const stored = '{"life":1,"applied":{"network":"eth","cursor":{"primary":5,"secondary":0},"resets":0}}'
    const afterUpgrade = (...requests: Array<Request>) => play(requests, new Map([["match:a", stored]]))
    assert.deepStrictEqual(await afterUpgrade(retraction(a)), ["-a"])
    assert.deepStrictEqual(await afterUpgrade(matches([a, b]), retraction(a)), ["", "-a +b"])
    assert.deepStrictEqual(await afterUpgrade(matches([{ ...a, life: 2 }, b]), retraction(a)), ["-a +a", ""])
    const requests = [matches([b]), matches([a]), retraction(b)]
    assert.deepStrictEqual(await afterUpgrade(...requests), ["+b", "-a", "-b +a"])
    assert.deepStrictEqual(await play(requests, new Map(), "a"), ["+b", "-a", "-b +a"])
  })

  it("reads only the payments after a reset's cursor", async () => {
    const store = new Map<string, string>()
    const reports = Array.from({ length: 200 }, (_, block) =>
      NETWORKS.map((network) => report(`${network}${block}`, { network, block, payment: `${block}` })),
    )
    await play([matches(reports.flat())], store)
    const read: Array<string> = []
    const watched = { get: (key: string) => read.push(key) && store.get(key), set: store.set.bind(store) }
    assert.deepStrictEqual(await play([reset("eth", 197)], watched), ["reset +traces198 +traces199"])
    assert.isBelow(read.length, 20)
  })

  const renamed = retraction(c, ["mainnet"])
  const renumbered = report("d")
  it.for([
    ["ends the match of a deleted network", [matches([a, b, c]), renamed], "+a,-a"],
    ["does so although that match came second", [matches([c, a]), retraction(c, ["mainnet"], 1, NOW + 1000)], "+c,-c"],
    ["does so when it overtakes its own match", [matches([a]), renamed, matches([c])], "+a,-a,"],
    ["does so only once", [renamed, matches([a]), renamed], ",+a,"],
    ["of a deleted network ends no match of its successor", [matches([a, c]), retraction(a, ["eth"])], "+a,-a +c"],
    [
      "ends the match of a replaced database, until the new one sends it",
      [matches([a]), matches([renumbered], 2), retraction(renumbered, NETWORKS, 2), matches([a], 2)],
      "+a,,-a,+a",
    ],
    [
      "keeps a match that both databases have sent",
      [matches([a]), matches([a, b], 2), retraction(b, NETWORKS, 2)],
      "+a,,",
    ],
  ] as const)("a retraction %s", async ([, requests, expected]) =>
    assert.strictEqual((await play(requests)).join(), expected),
  )
})

/** Draws requests, and keeps a row for each match that stands after them. */
const makeModel = ({ between, chance }: Choices) => {
  const standing = new Map<string, Report>()
  const seen = new Map<string, number>()
  const drawn = new Map<string, Report>()
  let generation = 0

  /** One of a few lives of a few matches. Now and then, a life has another cursor or payment than the others. */
  const draw = (): Report => {
    const [n, life] = [between(0, 7), generation + between(1, 3)]
    const payment = ["p", "p", "p", "p", "q", "q", undefined, undefined][chance(0.2) ? between(0, 7) : n]
    const block = chance(0.2) ? between(0, 2) : n % 3
    const key = `${n} ${life}`
    if (!drawn.has(key)) drawn.set(key, { id: `m${n}`, network: NETWORKS[n % 2]!, block, life, payment })
    return drawn.get(key)!
  }

  const next = (): Request => {
    if (chance(0.12)) {
      const [network, after] = [NETWORKS[between(0, 1)]!, between(-1, 1)]
      for (const [id, one] of standing) if (one.network === network && one.block > after) standing.delete(id)
      return reset(network, after, (generation += 10))
    }
    if (chance(0.4)) {
      const one = draw()
      if (one.life >= (seen.get(one.id) ?? 0)) {
        seen.set(one.id, one.life)
        standing.delete(one.id)
      }
      return retraction(one)
    }
    const reports = Array.from({ length: between(1, 3) }, draw)
    for (const one of reports) {
      if (one.life <= (seen.get(one.id) ?? 0)) continue
      seen.set(one.id, one.life)
      standing.set(one.id, one)
    }
    return matches(reports)
  }
  return { standing, next }
}

/** Carries out a change in a ledger whose rows are keyed by their payment, and which takes no key twice. */
const carryOut = (rows: Map<string, Match>, change: Change) => {
  if (change.type === "apply") {
    const key = change.match.payment_id ?? change.match.id
    assert.isFalse(rows.has(key), `${key} is applied twice`)
    return void rows.set(key, change.match)
  }
  const undone = [...rows].filter(([, { id, network, cursor }]) =>
    change.type === "revert"
      ? id === change.matchId
      : network === change.network && cursor.primary > change.after.primary,
  )
  if (change.type === "revert") assert.lengthOf(undone, 1)
  for (const [key] of undone) rows.delete(key)
}

it("a caller holds one standing match of each payment, after any requests, repeats and failed commits", async () => {
  for (let run = 0; run < 25; run++) {
    const random = choices(run)
    const { standing, next } = makeModel(random)
    const [store, rows, sent] = [new Map(), new Map<string, Match>(), new Array<Request>()]
    const options = { secrets: LEDGER_SECRET, store, holds: () => false }
    for (let step = 0; step < 50; step++) {
      const request = next()
      sent.push(request)
      if (random.chance(0.1)) await receive(request, { ...options, store: new Map(store) })
      for (const change of await receive(request, options)) carryOut(rows, change)
      if (random.chance(0.3)) assert.isEmpty(await receive(sent[random.between(0, step)]!, options))
      const expected = new Set(standing.values().map(({ id, payment }) => payment ?? id))
      assert.sameMembers([...rows.keys()], [...expected], `run ${run}, step ${step}`)
      for (const { id, cursor, payment_id: payment } of rows.values())
        assert.deepInclude(standing.get(id), { block: cursor.primary, payment })
    }
  }
})
