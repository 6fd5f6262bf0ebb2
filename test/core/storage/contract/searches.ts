import { assert } from "@effect/vitest"
import { Effect, Result } from "effect"
import { MonitorTable } from "../../../../core/definitions/catalog/monitor-table.ts"
import { matchesPage } from "../../../../core/history/feed/matches-page.ts"
import type { MatchFilter, MatchPage } from "../../../../core/history/feed/item.ts"
import { findMatch } from "../../../../core/history/feed/lookups.ts"
import { alertsPage } from "../../../../core/history/feed/open-alerts.ts"
import { matchHistory } from "../../../../core/history/feed/match-history.ts"
import type { Severity } from "../../../../core/model/message.ts"
import {
  behindRetraction,
  codeOfReason,
  discardedReason,
  letterReason,
} from "../../../../core/storage/letter-reason.ts"
import type { KeyState } from "../../../../core/rules/gates/alert-state.ts"
import { at, batch, late, match, monitor, network } from "../builders.ts"
import { deliveredRange, rollBack, settleAll, started, type Test } from "./steps.ts"

const SEVERITIES: Record<string, Severity> = { busy: "info", rare: "critical", rarer: "critical", once: "warning" }

const monitors = new MonitorTable(() => false)
for (const [id, severity] of Object.entries(SEVERITIES)) {
  const stored = monitor(id, { severity })
  monitors.set(id, { stored, active: Result.fail([]), effectiveFrom: null, waitsFor: null, error: null })
}

const monitorAt = (n: number): string => {
  if (n === 3) return "once"
  if (n % 1777 === 0) return "rarer"
  return n % 500 === 0 ? "rare" : n % 999 === 0 ? "deleted" : "busy"
}

/** Some have no time, and some are found long after it. */
const timeAt = (n: number): number | null => (n % 1300 === 0 ? null : n % 4001 === 0 ? 5 : n)

const idsOf = ({ items }: Pick<MatchPage, "items">) => items.map((item) => item.match.id)

const firing = (series: number, key: string, primary: number): KeyState => ({
  series,
  key,
  cursor: at(primary),
  seen: at(primary),
  since: 1000,
  opened: null,
  until: null,
  firing: { alert: { status: "firing", key, since: 1, id: `alert-${key}` }, event: { key }, time: 1000, sinks: [] },
})

/** The part of the contract about finding matches, open alerts and groups of dead letters. */
export const searches = (test: Test): void => {
  test("every filter finds what a scan of the feed finds, from both ends", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      // More than one span of each index.
      const all = Array.from({ length: 17_000 }, (_, i) =>
        match(at(i + 1), { id: `${i + 1}-m`, monitor: monitorAt(i + 1), time: timeAt(i + 1), sinks: [] }),
      )
      yield* storage.commitBatch(owner, batch(all))
      yield* rollBack(owner, at(16_950))
      const filters: ReadonlyArray<MatchFilter> = [
        { since: 16_940 },
        { since: 16_940, includeRetracted: true },
        { until: 12 },
        { since: 8185, until: 8200 },
        { since: 20_000 },
        { monitor: "rare", since: 3000, until: 9001 },
        { monitor: "rare", severity: ["info"] },
        { severity: ["critical"] },
        { severity: ["warning"] },
        { severity: ["critical", "warning"], until: 9000 },
        { severity: ["info"], since: 990, until: 1010 },
      ]
      for (const filter of filters) {
        const { since, until, severity } = filter
        const expected = all
          .filter(({ cursor }) => filter.includeRetracted === true || cursor.primary <= 16_950)
          .filter(({ monitor: id }) => (filter.monitor ?? id) === id && (severity?.includes(SEVERITIES[id]!) ?? true))
          .filter(
            ({ time }) =>
              (since === undefined || (time ?? -1) >= since) && (until === undefined || (time ?? until) < until),
          )
          .map(({ id }) => id)
        let page: MatchPage = yield* matchesPage({ ...filter, first: 7 }, monitors)
        const forward = idsOf(page)
        while (page.hasNextPage) {
          page = yield* matchesPage({ ...filter, first: 7, after: page.endCursor }, monitors)
          forward.push(...idsOf(page))
        }
        page = yield* matchesPage({ ...filter, last: 7 }, monitors)
        const backward = idsOf(page)
        while (page.hasPreviousPage) {
          page = yield* matchesPage({ ...filter, last: 7, before: page.items[0]!.cursor }, monitors)
          backward.unshift(...idsOf(page))
        }
        assert.deepStrictEqual({ forward, backward }, { forward: expected, backward: expected }, JSON.stringify(filter))
      }
      const found = yield* Effect.forEach(["1-m", " 17000-M ", "17001-m", "%", "\0"], findMatch)
      assert.deepStrictEqual(
        found.map((one) => one && [one.match.id, one.retracted]),
        [["1-m", false], ["17000-m", true], null, null, null],
      )
    }))

  test("a search finds whole values in every step of its scan, from both ends", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const address = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
      const hits = [1, 2048, 2049, 2050, ...Array.from({ length: 300 }, (_, i) => 2400 + i), 4400, 4500]
      const eventAt = (n: number) => ({
        args: { to: [[hits.includes(n) ? address : n % 7 === 0 ? `0x1${address.slice(2)}0` : "0x"]] },
        memo: n === 9 ? 'É%_!"\\x' : "x".repeat(n === 3000 ? 4_100_000 : 1),
      })
      const all = Array.from({ length: 4500 }, (_, i) => {
        const [n, id] = [i + 1, `m${i + 1}`]
        const payload = JSON.stringify({ id, event: eventAt(n) })
        return match(at(n), { id, monitor: monitorAt(n), time: n, sinks: [], payload })
      })
      yield* storage.commitBatch(owner, batch(all))
      yield* rollBack(owner, at(4450))
      const cases: ReadonlyArray<readonly [MatchFilter, ReadonlyArray<number>]> = [
        [{ includeRetracted: true }, hits],
        [{ since: 2699 }, [2699, 4400]],
        [{ until: 2050 }, [1, 2048, 2049]],
        [{ monitor: "rare", includeRetracted: true }, [2500, 4500]],
        [{ severity: ["critical"] }, [2500]],
        [{ search: 'É%_!"\\x' }, [9]],
        ...["%", "_", "\0", address.slice(0, -2)].map((search) => [{ search }, []] as const),
      ]
      for (const [given, expected] of cases) {
        const filter = { search: address.toLowerCase(), ...given }
        const first = yield* matchesPage({ ...filter, first: 2 }, monitors)
        const later = yield* matchesPage({ ...filter, first: 999, after: first.endCursor }, monitors)
        const last = yield* matchesPage({ ...filter, last: 2 }, monitors)
        const earlier = yield* matchesPage({ ...filter, last: 999, before: last.items[0]?.cursor ?? null }, monitors)
        const ids = expected.map((n) => `m${n}`)
        assert.deepStrictEqual([first, later, earlier, last].flatMap(idsOf), [...ids, ...ids], JSON.stringify(given))
      }
    }))

  test("the newest matches of several networks are merged by time, and every cursor divides them", () =>
    Effect.gen(function* () {
      for (const [id, times] of Object.entries({ a: [1, 4, 5, 9], b: [2, 3, 8], c: [6, 7], empty: [] })) {
        const { storage, owner } = yield* started(id)
        yield* storage.commitBatch(owner, batch(times.map((time) => match(at(time), { id: `${time}`, time }))))
      }
      const read = (request: Parameters<typeof matchesPage>[0]) =>
        Effect.map(matchesPage(request, monitors), (page) => idsOf(page).join(""))
      for (const [page, order] of [
        [yield* matchesPage({ last: 50 }, monitors), "123456789"],
        [yield* matchesPage({ first: 50 }, monitors), "145923867"],
      ] as const) {
        assert.strictEqual(idsOf(page).join(""), order)
        const size = order === "123456789" ? { last: 50 } : { first: 50 }
        for (const [i, { cursor }] of page.items.entries()) {
          assert.strictEqual(yield* read({ ...size, before: cursor }), order.slice(0, i))
          assert.strictEqual(yield* read({ ...size, after: cursor }), order.slice(i + 1))
        }
      }
      assert.strictEqual(yield* read({ first: 1, last: 3 }), "789")
    }))

  test("a match that is found long after its event hides no newer match of its network", () =>
    Effect.gen(function* () {
      const [a, b] = [yield* started("a"), yield* started("b")]
      const timed = (time: number) => match(at(time), { id: `${time}`, time })
      yield* b.storage.commitBatch(b.owner, batch([4, 5, 6].map(timed)))
      yield* a.storage.commitBatch(a.owner, batch([7, 8].map(timed), { anchors: [{ primary: 1, hash: "one" }] }))
      yield* a.storage.commitLate(a.owner, late([{ ...timed(1), hash: "one" }]))
      yield* b.storage.commitBatch(b.owner, batch([timed(9)]))
      assert.deepStrictEqual(idsOf(yield* matchesPage({ last: 4 }, monitors)), ["7", "8", "1", "9"])
    }))

  test("a match whose later life may be pruned is not reported as retracted", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const commit = Effect.map(storage.commitBatch(owner, batch([match(at(1))])), ({ rows }) => rows)
      // The dead letter keeps the row of the first life.
      yield* settleAll(owner, yield* commit, "permanent: no")
      yield* rollBack(owner, at(0))
      const retracted = Effect.map(findMatch("m-1-0"), (found) => found?.retracted)
      assert.isTrue(yield* retracted)
      yield* settleAll(owner, yield* commit)
      assert.isFalse(yield* retracted)
      yield* deliveredRange(owner, 2, 5)
      while (yield* storage.prune(owner, { journalDepth: 0, feedRetention: 1, actionRetention: 0, limit: 100 }));
      assert.isUndefined(yield* retracted)
    }))

  test("the history says from when every match is kept", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      assert.deepStrictEqual(yield* matchHistory(), [{ network: "net", since: null, trimmed: false }])
      const all = [1, 2, 3, 4].map((n) => match(at(n), { time: n * 1000, sinks: [] }))
      yield* storage.commitBatch(owner, { ...batch(all), upTo: at(9), checkpoint: at(9) })
      assert.deepStrictEqual(yield* matchHistory(), [{ network: "net", since: 1000, trimmed: false }])
      while (yield* storage.prune(owner, { journalDepth: 0, feedRetention: 2, actionRetention: 0, limit: 100 }));
      assert.deepStrictEqual(yield* matchHistory("net"), [{ network: "net", since: 3000, trimmed: true }])
    }))

  test("a name with a NUL finds nothing", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* settleAll(owner, (yield* storage.commitBatch(owner, batch([match(at(1))]))).rows, "permanent: no")
      for (const filter of [{ network: "net\0" }, { monitor: "transfers\0" }]) {
        assert.isEmpty((yield* matchesPage(filter, monitors)).items)
        assert.isEmpty((yield* alertsPage(filter)).items)
        assert.isEmpty(yield* storage.letterGroups(filter, 9))
        assert.strictEqual(yield* storage.deadLetterCount({ network: "net", ...filter }), 0)
      }
    }))

  test("groups of dead letters follow every death, replay, retraction and discard", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const failed = match(at(1), { failure: "permanent: predicate: no such field", monitor: "other" })
      const { rows } = yield* storage.commitBatch(owner, batch([failed, ...[2, 3, 4].map((n) => match(at(n)))]))
      for (const row of rows) yield* settleAll(owner, [row], `rate_limited: HTTP 429 from http://a:80: é ${row.seq}`)
      const groups = (filter = {}) =>
        Effect.map(storage.letterGroups(filter, 9), (all) =>
          all.map((one) => `${one.summary} ${one.canonical}/${one.count}`),
        )
      const [limited, predicate] = ["rate_limited: HTTP 429 from http://a:80", "permanent: predicate"]
      assert.deepStrictEqual(yield* groups(), [`${limited} 3/3`, `${predicate} 1/1`])
      assert.deepStrictEqual(yield* groups({ monitor: "other" }), [`${predicate} 1/1`])
      yield* storage.replayed(owner, {
        seq: rows[0]!.seq,
        state: "dead",
        attempts: 2,
        reason: "short",
        cause: "permanent",
      })
      yield* rollBack(owner, at(3))
      assert.deepStrictEqual(yield* groups(), [`${limited} 1/2`, `${predicate} 1/1`, "short 1/1"])
      const filter = { network: "net", sink: "log", summary: limited, ended: true }
      const keys = yield* storage.deadLetterKeys(filter, { after: 0, limit: 9 })
      assert.deepStrictEqual([keys.map(([seq]) => seq), yield* storage.deadLetterCount(filter)], [[rows[2]!.seq], 1])
      yield* storage.discard(
        owner,
        rows.map(({ seq }) => seq),
      )
      assert.deepStrictEqual(yield* storage.letterNetworks({}), [{ network: "net", letters: 1 }])
      yield* storage.change({ deleteNetworks: ["net"] })
      assert.isEmpty(yield* groups())
    }))

  test("the triggers group each kind of reason without its detail, and keep what gives its code", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const writers = Object.entries({
        ...letterReason,
        sink_missing: () => letterReason.sink_missing("s".repeat(128)),
        set_aside: (why: string) => letterReason.set_aside("former_recipient", "ab12", why),
        behind_retraction: (why: string) => letterReason.rate_limited(behindRetraction(why)),
      })
      const reasons = writers.flatMap(([, write]) => [write("HTTP 500: one body"), write("HTTP 500: another")])
      const { rows } = yield* storage.commitBatch(owner, batch(reasons.map((_, i) => match(at(i + 1)))))
      for (const [i, row] of rows.entries()) yield* settleAll(owner, [row], reasons[i]!)
      assert.sameDeepMembers(
        (yield* storage.letterGroups({}, 99)).map(({ count, summary, reason }) => [
          count,
          ...[summary, reason, discardedReason(reason)].map(codeOfReason),
        ]),
        writers.map(([code]) => [2, code, code, code]),
      )
    }))

  test("open alerts are listed and counted without their matches", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* storage.change({ putNetworks: [network("net")], putMonitors: [monitor("low"), monitor("high")] })
      const [low, high] = yield* Effect.forEach(["low", "high"], (id) =>
        storage.startSeries(owner, { monitor: id, revision: "r1", expectsKeys: false }),
      )
      const put = [firing(low!.id, "b", 5), firing(low!.id, "a", 5), firing(high!.id, "c", 4)]
      const waiting = { ...firing(high!.id, "d", 3), firing: null }
      yield* storage.commitBatch(owner, batch([], { upTo: at(9), states: { put: [...put, waiting], remove: [] } }))
      const keysOf = Effect.fnUntraced(function* (filter: { network?: string; monitor?: string }) {
        const keys: Array<string> = []
        for (let after: string | null = null, more = true; more;) {
          const page: Effect.Success<ReturnType<typeof alertsPage>> = yield* alertsPage({ ...filter, first: 1, after })
          keys.push(...page.items.map((item) => `${item.match.alert!.key}/${page.totalCount}`))
          ;[after, more] = [page.endCursor, page.hasNextPage]
        }
        return keys
      })
      assert.deepStrictEqual(yield* keysOf({}), ["c/3", "a/3", "b/3"])
      assert.deepStrictEqual(yield* keysOf({ network: "net", monitor: "low" }), ["a/2", "b/2"])
      assert.deepStrictEqual(yield* keysOf({ network: "other" }), [])
      assert.deepStrictEqual(yield* keysOf({ network: "other", monitor: "low" }), [])
      assert.deepInclude((yield* findMatch("alert-c"))!.match, { monitor: "high", cursor: at(4), event: { key: "c" } })
      for (const after of ["nonsense", `${(yield* alertsPage({ first: 1 })).endCursor}!`])
        assert.strictEqual((yield* Effect.flip(alertsPage({ after })))._tag, "InvalidPosition")
    }))

  test("a critical alert is found behind warnings whose events or keys have a severity of their own", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* storage.change({ putNetworks: [network("net")], putMonitors: [monitor("m")] })
      const series = yield* storage.startSeries(owner, { monitor: "m", revision: "r1", expectsKeys: false })
      const stateOf = (key: string, primary: number, level: { severity?: "critical" } = {}): KeyState => {
        const state = firing(series!.id, key, primary)
        const event = { alert: { severity: "critical" }, event: "outage" }
        return { ...state, firing: { ...state.firing!, alert: { ...state.firing!.alert, ...level }, event } }
      }
      const put = [stateOf('"severity":"critical"', 1), stateOf('"event":', 2, { severity: "critical" })]
      yield* storage.commitBatch(owner, batch([], { upTo: at(9), states: { put, remove: [] } }))
      const [found] = yield* storage.criticalAlerts("m", 1)
      assert.strictEqual(found?.alert.key, '"event":')
    }))
}
