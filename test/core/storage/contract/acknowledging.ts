import { assert } from "@effect/vitest"
import { Effect, Result } from "effect"
import { Catalog } from "../../../../core/definitions/catalog/catalog.ts"
import { FeedHub } from "../../../../core/history/feed/hub.ts"
import type { MatchesRequest, MatchPage } from "../../../../core/history/feed/item.ts"
import { defaultLimits, makeFeed } from "../../../../core/history/feed/make.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import type { Severity } from "../../../../core/model/message.ts"
import { type Alert, encodePayload } from "../../../../core/model/sink-event.ts"
import { at, batch, match, monitor } from "../builders.ts"
import { everything, rollBack, started, type Test } from "./steps.ts"

const numbers = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** A network with the critical monitors `theft` and `noisy`. The id of a match is its primary. */
const makeCriticalMatches = Effect.gen(function* () {
  const { storage, owner } = yield* started()
  const catalog = new Catalog(() => false)
  const setSeverity = (id: string, severity: Severity) => {
    const stored = monitor(id, { network: "net", severity })
    catalog.monitors.set(id, { stored, active: Result.fail([]), effectiveFrom: null, waitsFor: null, error: null })
  }
  for (const id of ["theft", "noisy"]) setSeverity(id, "critical")
  const feed = yield* makeFeed(defaultLimits, { catalog, sync: Effect.void })
  const isCritical = (id: string) => catalog.monitors.get(id)?.stored.definition.severity === "critical"
  return {
    storage,
    owner,
    feed,
    setSeverity,
    mine: (name: string, primaries: ReadonlyArray<number>, alert?: Partial<Alert>) => {
      const matches = primaries.map((n) => {
        const own = { id: String(n), monitor: name }
        const ofGate = alert && { alert: { status: "firing" as const, key: "", since: 0, id: "1", ...alert } }
        const payload = encodePayload({ ...own, network: "net", event: { by: name }, ...ofGate })
        return match(at(n), { ...own, time: n, sinks: [], payload })
      })
      return storage.commitBatch(owner, batch(matches, { checkpoint: endOf(primaries.at(-1)!) }))
    },
    prune: Effect.gen(function* () {
      while (
        yield* storage.prune(owner, { journalDepth: 0, feedRetention: 5, actionRetention: 0, limit: 500, isCritical })
      );
    }),
    listed: Effect.fnUntraced(function* (request: MatchesRequest) {
      const found: Array<number> = []
      for (let after: string | null = null, hasMore = true; hasMore;) {
        const page: MatchPage = yield* feed.matches({ ...request, after })
        found.push(...page.items.map((item) => item.match.cursor.primary))
        after = page.endCursor
        hasMore = page.hasNextPage
      }
      return found
    }),
    waiting: Effect.map(feed.unacknowledged(), ({ groups }) =>
      groups.map(
        ({ newest, count, hasMore }) =>
          `${count}${hasMore ? "+" : ""} of ${newest.match.monitor} to ${newest.match.id}`,
      ),
    ),
  }
})

export const acknowledging = (test: Test): void => {
  test("the filter by acknowledgement combines with the others, from both ends", () =>
    Effect.gen(function* () {
      const { feed, mine, listed, setSeverity } = yield* makeCriticalMatches
      setSeverity("noisy", "info")
      const all = numbers(1, 60)
      const [thefts, seen] = [all.filter((n) => n % 20 < 4), all.filter((n) => n % 3 === 0)]
      for (const n of all) yield* mine(thefts.includes(n) ? "theft" : "noisy", [n])
      for (const n of seen) yield* feed.acknowledge({ match: String(n) })
      const filters: ReadonlyArray<readonly [MatchesRequest, ReadonlyArray<number>]> = [
        [{}, all],
        [{ monitor: "theft" }, thefts],
        [{ severity: ["critical"] }, thefts],
        [{ search: "theft" }, thefts],
        [{ since: 10, until: 41 }, numbers(10, 40)],
      ]
      for (const [filter, selected] of filters) {
        for (const acknowledged of [true, false]) {
          const expected = selected.filter((n) => seen.includes(n) === acknowledged)
          assert.deepStrictEqual(yield* listed({ ...filter, acknowledged, first: 2 }), expected)
          assert.deepStrictEqual(yield* listed({ ...filter, acknowledged, last: 3 }), expected.slice(-3))
        }
      }
    }).pipe(Effect.scoped, Effect.provide(FeedHub.layer)))

  test("a flood pushes out no other monitor's critical match, and keeps its own start and end", () =>
    Effect.gen(function* () {
      const { storage, feed, mine, prune, listed, waiting, setSeverity } = yield* makeCriticalMatches
      yield* mine("theft", [1, 2, 3])
      yield* feed.acknowledge({ match: "3" })
      yield* mine("noisy", numbers(4, 400))
      assert.deepStrictEqual(yield* waiting, ["100+ of noisy to 400", "2 of theft to 2"])
      yield* prune
      assert.deepStrictEqual(yield* waiting, ["100+ of noisy to 400", "2 of theft to 2"])
      assert.lengthOf(yield* storage.feedPage({ network: "net", ...everything }), 5)
      assert.deepStrictEqual(yield* listed({}), numbers(396, 400))
      assert.deepStrictEqual(yield* listed({ acknowledged: false }), [1, 2, ...numbers(4, 103), ...numbers(296, 400)])
      for (const filter of [{ monitor: "theft" }, { search: "theft" }, { since: 1, until: 4 }]) {
        for (const end of [{ last: 9 }, { first: 1, acknowledged: false }])
          assert.deepStrictEqual(yield* listed({ ...filter, ...end }), [1, 2])
      }

      assert.strictEqual(yield* feed.acknowledge({ search: "noisy" }), 205)
      yield* storage.acknowledge("net", [(yield* storage.matchById("2"))!.pk], {
        by: "long ago",
        at: -1e9,
        comment: null,
      })
      yield* prune
      assert.deepStrictEqual(yield* waiting, ["1 of theft to 1"])
      assert.isNull(yield* feed.match("2"))
      assert.lengthOf(yield* listed({ acknowledged: true }), 205)

      setSeverity("theft", "info")
      assert.isEmpty(yield* waiting)
      setSeverity("theft", "critical")
      assert.lengthOf(yield* waiting, 1)
      setSeverity("theft", "info")
      yield* prune
      assert.isNull(yield* feed.match("1"))
    }).pipe(Effect.scoped, Effect.provide(FeedHub.layer)))

  test("the matches behind a long flood are counted, also as the newer ones are acknowledged", () =>
    Effect.gen(function* () {
      const { storage, mine, waiting } = yield* makeCriticalMatches
      const acknowledge = Effect.fnUntraced(function* (from: number, to: number) {
        const keys = yield* storage.matchKeys({ network: "net", after: from - 1, upTo: to, newestFirst: false }, to)
        const pks = keys.map(({ pk }) => pk)
        yield* storage.acknowledge("net", pks, { by: "ann", at: 0, comment: null })
      })
      yield* mine("theft", [1, 2, 3])
      yield* mine("noisy", numbers(4, 1200))
      assert.deepStrictEqual(yield* waiting, ["100+ of noisy to 1200", "3 of theft to 3"])
      yield* acknowledge(60, 1190)
      assert.deepStrictEqual(yield* waiting, ["66 of noisy to 1200", "3 of theft to 3"])
      yield* mine("theft", [1201])
      yield* mine("noisy", numbers(1202, 2400))
      assert.deepStrictEqual(yield* waiting, ["100+ of noisy to 2400", "4 of theft to 1201"])
      yield* acknowledge(1202, 2400)
      assert.sameMembers(yield* waiting, ["66 of noisy to 1200", "4 of theft to 1201"])
    }).pipe(Effect.scoped, Effect.provide(FeedHub.layer)))

  test("an alert is acknowledged once, but again for an update or a new life", () =>
    Effect.gen(function* () {
      const { owner, feed, mine, waiting } = yield* makeCriticalMatches
      yield* mine("theft", [1], {})
      yield* mine("theft", [2], { reminder: 1 })
      yield* mine("theft", [3], { reminder: 2, update: true })
      yield* mine("theft", [4], { status: "resolved" })
      assert.deepStrictEqual(yield* waiting, ["2 of theft to 3"])
      const twice = Effect.replicateEffect(feed.acknowledge({ match: "2", comment: "on\0it" }), 2, { concurrency: 2 })
      assert.sameMembers(yield* twice, [0, 1])
      const states = yield* feed.acknowledgements((yield* feed.matches({})).items.map((item) => item.match))
      assert.deepStrictEqual(
        states.map(({ acknowledgement, isNeeded }) => acknowledgement?.comment ?? isNeeded),
        ["on\0it", "on\0it", true, "on\0it"],
      )
      yield* rollBack(owner, endOf(0))
      assert.isEmpty(yield* waiting)
      yield* mine("theft", [1], {})
      assert.deepStrictEqual(yield* waiting, ["1 of theft to 1"])
    }).pipe(Effect.scoped, Effect.provide(FeedHub.layer)))
}
