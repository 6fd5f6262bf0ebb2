import { assert } from "@effect/vitest"
import { Effect, Result, Stream } from "effect"
import { Catalog } from "../../../../core/definitions/catalog/catalog.ts"
import { FeedHub } from "../../../../core/history/feed/hub.ts"
import type { MatchFilter, MatchPage } from "../../../../core/history/feed/item.ts"
import { defaultLimits, makeFeed } from "../../../../core/history/feed/make.ts"
import type { Severity } from "../../../../core/model/message.ts"
import { Generator } from "../../model/field-generator.ts"
import { at, batch, late, match, monitor } from "../builders.ts"
import { everything, rollBack, started, type Test } from "./steps.ts"

const NETWORKS = ["a", "b", "c"]
/** Each network has these monitors, and a deleted one. */
const SEVERITIES: Record<string, Severity> = { x: "info", y: "critical", z: "critical" }
const NAMES = [...Object.keys(SEVERITIES), "deleted"]

/** An item of the model's feed. */
interface Item {
  readonly kind: "+" | "-"
  readonly network: string
  readonly name: string
  readonly id: string
  readonly primary: number
  readonly time: number | null
  readonly life: number
  isRetracted: boolean
}

const wordOf = ({ kind, id, life }: Pick<Item, "kind" | "id" | "life">) => `${kind}${id}/${life}`

const wordsOf = ({ items }: MatchPage) =>
  items.map(({ match: { id }, life, retracted }) => `${wordOf({ kind: "+", id, life: life! })} ${retracted}`)

/** Networks are merged in an order of the query's choice, so only the order within each is compared. */
const byNetwork = (words: ReadonlyArray<string>) => words.toSorted((a, b) => a[1]!.localeCompare(b[1]!))

/** A network whose changes are made both in storage and in a list of items. */
const makeChain = Effect.fnUntraced(function* (network: string, random: Generator) {
  const { storage, owner } = yield* started(network)
  const items: Array<Item> = []
  let trimmed = 0
  let head = 0
  /** No reorg goes before this. */
  let final = 0

  const found = (primary: number, secondary: number, name = NAMES[random.below(NAMES.length)]!) => {
    const id = `${network}-${name}-${primary}-${secondary}`
    const time = random.below(10) === 0 ? null : primary
    const life = items.filter((item) => item.kind === "+" && item.id === id).length + 1
    items.push({ kind: "+", network, name, id, primary, time, life, isRetracted: false })
    return match(at(primary, secondary), { id, monitor: `${network}-${name}`, time, sinks: [] })
  }

  const mine = Effect.suspend(() => {
    const upTo = at(++head, 2_147_483_647)
    const matches = Array.from({ length: random.below(4) }, (_, i) => found(head, i))
    return storage.commitBatch(owner, batch(matches, { upTo, checkpoint: upTo }))
  })

  const findLate = Effect.suspend(() => {
    if (head === final) return Effect.void
    const primary = final + 1 + random.below(head - final)
    const anchors = [{ primary, hash: "hash" }]
    return storage.commitLate(owner, late([{ ...found(primary, 10 + items.length), hash: "hash" }], { anchors }))
  })

  const reorganise = Effect.gen(function* () {
    head = Math.max(final, head - 1 - random.below(2))
    const undone = items.filter(({ kind, primary, isRetracted }) => kind === "+" && primary > head && !isRetracted)
    for (const item of undone.toSorted((a, b) => a.primary - b.primary)) {
      item.isRetracted = true
      items.push({ ...item, kind: "-" })
    }
    yield* rollBack(owner, at(head, 2_147_483_647))
  })

  const prune = Effect.gen(function* () {
    while (yield* storage.prune(owner, { journalDepth: 2, feedRetention: 12, actionRetention: 0, limit: 100 }));
    final = Math.max(final, head - 2)
    const [oldest] = yield* storage.feedPage({ network, ...everything, kinds: ["match"] })
    trimmed = (oldest?.position ?? 1) - 1
  })

  return {
    items,
    kept: () => items.slice(trimmed),
    prune,
    change: Effect.suspend(() => [mine, mine, mine, mine, findLate, reorganise][random.below(6)]!),
    /** Adds a match of each monitor, so that every subscription has a last item. */
    finish: Effect.suspend(() => {
      head++
      return storage.commitBatch(owner, batch(NAMES.map((name, i) => found(head, i, name))))
    }),
  }
})

const anyFilter = (random: Generator): MatchFilter => {
  const sometimes = () => random.below(3) === 0
  const network = NETWORKS[random.below(NETWORKS.length)]!
  const since = random.below(12)
  return {
    ...(sometimes() && { network }),
    ...(random.below(5) === 0 && { monitor: `${network}-${NAMES[random.below(NAMES.length)]}` }),
    ...(sometimes() && { severity: ([["critical"], ["info"], ["info", "critical"]] as const)[random.below(3)]! }),
    ...(sometimes() && { since }),
    ...(sometimes() && { until: since + random.below(12) }),
    ...(sometimes() && { includeRetracted: true }),
  }
}

const isOf = (filter: MatchFilter, { network, name }: Item) =>
  (filter.network ?? network) === network && (filter.monitor ?? `${network}-${name}`) === `${network}-${name}`

const isShown = (filter: MatchFilter, item: Item): boolean => {
  const { since, until, severity, includeRetracted = false } = filter
  const { kind, name, time, isRetracted } = item
  const isInPeriod = time === null ? (since ?? until) === undefined : time >= (since ?? 0) && time < (until ?? Infinity)
  const hasSeverity = severity?.includes(SEVERITIES[name]!) ?? true
  return kind === "+" && isOf(filter, item) && isInPeriod && hasSeverity && (includeRetracted || !isRetracted)
}

/** The part of the contract that compares pages of matches with a model. */
export const paging = (test: Test): void => {
  for (const seed of [1, 2, 3]) {
    test(`pages show each match once, and a subscription continues after them (seed ${seed})`, () =>
      Effect.gen(function* () {
        const random = new Generator(seed)
        const catalog = new Catalog(() => false)
        for (const network of NETWORKS) {
          for (const [name, severity] of Object.entries(SEVERITIES)) {
            const stored = monitor(`${network}-${name}`, { network, severity })
            const entry = { stored, active: Result.fail([]), effectiveFrom: null, waitsFor: null, error: null }
            catalog.monitors.set(stored.definition.id, entry)
          }
        }
        const chains = yield* Effect.forEach(NETWORKS, (network) => makeChain(network, random))
        const feed = yield* makeFeed(defaultLimits, { catalog, sync: Effect.void })
        const change = (steps: number) =>
          Effect.replicateEffect(
            Effect.suspend(() => chains[random.below(chains.length)]!.change),
            steps,
          )

        for (let round = 0; round < 8; round++) {
          yield* change(8)
          if (round % 3 === 2) for (const chain of chains) yield* chain.prune
          const ends: Array<readonly [MatchFilter, string]> = []
          for (const filter of Array.from({ length: 4 }, () => anyFilter(random))) {
            const size = 1 + random.below(9)
            let page = yield* feed.matches({ ...filter, first: size })
            const forward = wordsOf(page)
            while (page.hasNextPage) {
              page = yield* feed.matches({ ...filter, first: size, after: page.endCursor })
              forward.push(...wordsOf(page))
            }
            ends.push([filter, page.endCursor])
            page = yield* feed.matches({ ...filter, last: size })
            ends.push([filter, page.endCursor])
            const backward = wordsOf(page)
            while (page.hasPreviousPage) {
              page = yield* feed.matches({ ...filter, last: size, before: page.items[0]!.cursor })
              backward.unshift(...wordsOf(page))
            }
            const expected = chains
              .flatMap(({ kept }) => kept().filter((item) => isShown(filter, item)))
              .map((item) => `${wordOf(item)} ${item.isRetracted}`)
            assert.deepStrictEqual([forward, byNetwork(backward)], [expected, expected], JSON.stringify(filter))
          }

          const lengths = chains.map(({ items }) => items.length)
          yield* change(3)
          for (const chain of chains) yield* chain.finish
          for (const [filter, after] of ends) {
            const expected = chains
              .flatMap(({ items }, i) => items.slice(lengths[i]))
              .filter((item) => isOf(filter, item))
              .filter(({ name }) => name === "deleted" || (filter.severity?.includes(SEVERITIES[name]!) ?? true))
            const stream = yield* feed.open({ ...filter, kinds: ["MatchEmitted", "MatchRetracted"], after })
            const words = (yield* Stream.runCollect(Stream.take(stream, expected.length))).flatMap((item) => {
              if (item._tag === "CheckpointAdvanced") return []
              const [kind, id] =
                item._tag === "MatchEmitted" ? (["+", item.match.id] as const) : (["-", item.matchId] as const)
              return [wordOf({ kind, id, life: item.life })]
            })
            assert.deepStrictEqual(byNetwork(words), expected.map(wordOf), JSON.stringify(filter))
          }
        }
      }).pipe(Effect.scoped, Effect.provide(FeedHub.layer)))
  }
}
