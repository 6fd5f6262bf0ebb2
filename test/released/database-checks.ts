/* What today's code must show and send when it continues from the database of a release. */
import { readFileSync } from "node:fs"
import { isDeepStrictEqual } from "node:util"
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { layerPostgres, layerSqlite } from "blockwatcher"
import { Effect } from "effect"
import { nameIn } from "../support/postgres.ts"
import { sharedPostgres } from "../support/shared-postgres.ts"
import { type AfterUpgrade, afterUpgrade, FINAL_CHAIN } from "./after-upgrade.ts"
import type { BeforeUpgrade } from "./before-upgrade.ts"
import { runCommand, TODAY } from "./command.ts"
import { bodyOf } from "./receivers.ts"
import { isSince, recorded, type Release, RELEASES } from "./releases.ts"
import { TRANSFER_SINKS } from "./resources.ts"
import { isLasting, missing } from "./shapes.ts"
import { unpack, unpackToFile } from "./unpack.ts"
import type { StoredMatch } from "./watches/questions.ts"

const OPEN = {
  "sqlite database": (release: Release) =>
    Effect.map(unpackToFile(release, "sqlite.db"), (path) => layerSqlite({ path })),
  "postgres database": Effect.fnUntraced(function* (release: Release) {
    const server = yield* sharedPostgres
    const url = yield* Effect.promise(() => server.database("released"))
    yield* Effect.promise(() => server.execute(nameIn(url), unpack(release, "postgres.sql").toString()))
    return layerPostgres({ url })
  }),
  "sqlite backup": Effect.fnUntraced(function* (release: Release) {
    const backup = yield* unpackToFile(release, "sqlite.backup")
    const path = `${backup}.db`
    yield* runCommand(TODAY, ["restore", "--move", backup], { BLOCKWATCHER_DATABASE_URL: `sqlite:${path}` }, 0)
    return layerSqlite({ path })
  }),
}

/** The values of the matches that a receiver holds after these deliveries. */
const heldAfter = (deliveries: ReadonlyArray<string>): Array<number> => {
  const held = new Map<string, number>()
  for (const delivery of deliveries) {
    const body = bodyOf(delivery)
    if (body.type === "retracted") held.delete(body.match_id)
    else for (const { id, event } of body.matches ?? [body]) held.set(id, Number((event.args ?? event).value))
  }
  return [...held.values()]
}

const alertsOf = (monitor: string, matches: ReadonlyArray<StoredMatch>) =>
  matches.filter((match) => match.monitor === monitor).map(({ alert }) => alert)

/** Adds the one field that c8cbbf5's plain payment of SOL lacks. */
const withReceived = (delivery: string): string => delivery.replace(/"value":("\d+"),/, '$&"received":$1,')

/** Each release adds steps, and on a busy machine those of the latest take over five minutes. */
const UPGRADE_TIMEOUT_MS = 900_000

type Case = readonly [name: keyof typeof OPEN, release: Release]

const declareChecks = ([name, release]: Case) => {
  const recording = readFileSync(recorded(release, `${name.split(" ")[0]}.json`), "utf8")
  const { before, after: released }: { before: BeforeUpgrade; after: AfterUpgrade } = JSON.parse(recording)
  let today: AfterUpgrade

  beforeAll(async () => {
    today = await Effect.gen(function* () {
      return yield* afterUpgrade(release, yield* OPEN[name](release), before, released.rules)
    }).pipe(Effect.scoped, Effect.runPromise)
  }, UPGRADE_TIMEOUT_MS)

  it("shows the same resources, matches, dead letters, action deliveries and pages", () => {
    assert.deepStrictEqual(today.stored, released.stored)
  })

  it("starts the running network and keeps the paused one at its checkpoint", () => {
    assert.deepStrictEqual(today.states, released.states)
  })

  it.each([
    ["sends what was undelivered, and nothing else", "started"],
    ["sends a resumed sink its retractions, then its matches", "sinkResumed"],
    ["replays dead letters of matches and retractions", "replayed"],
    ["completes gates with held hits, and watches the factory's contracts", "extended"],
    ["retracts the release's matches after a reorg", "reorganised"],
    ["resumes a network whose chain was reorganised during the pause", "networkResumed"],
  ] as const)("%s, with the release's ids and bytes", (_, step) => {
    assert.isNotEmpty(today.deliveries[step])
    assert.deepStrictEqual(today.deliveries[step], released.deliveries[step])
  })

  it("leaves every receiver with the canonical chain", () => {
    const steps = [before.deliveries, ...Object.values(today.deliveries)]
    const held = (sink: string) => heldAfter(steps.flatMap((step) => step[sink] ?? []))
    const watched = FINAL_CHAIN.slice(3)
    for (const sink of [...TRANSFER_SINKS, "side"]) assert.deepStrictEqual(held(sink), watched, sink)
    assert.deepStrictEqual(held("threshold"), watched.slice(0, 8))
    assert.deepStrictEqual(held("once"), [3, 210])
    assert.deepStrictEqual(held("swaps"), [4, 106, 208, 210])
    assert.deepStrictEqual(today.actions.deposits, watched)
  })

  it("finishes action deliveries, and repeats only the unanswered keyed call, with its old key", () => {
    assert.deepStrictEqual(today.actions, released.actions)
    assert.deepStrictEqual(
      today.actions.providerCalls,
      before.providerCalls.filter((call) => call.startsWith("waiting")),
    )
  })

  it("resumes subscriptions at the positions that the release gave out", () => {
    assert.deepStrictEqual(today.feeds, released.feeds)
  })

  it("refuses wrong requests with the same error codes", () => {
    assert.deepStrictEqual(today.errorCodes, released.errorCodes)
  })

  it("reports metrics with the same types and labels", () => {
    assert.deepStrictEqual(missing(released.metrics.filter(isLasting), today.metrics), [])
  })

  if (!isSince(release, "b9a265bb")) return

  it("shows the same lists, gates, sums and alerts", () => {
    assert.deepStrictEqual(today.storedRules, released.storedRules)
  })

  it.each([
    ["delivers the deferred events and samples, and only what a web service changed", "started"],
    ["keeps comparing a web service with what the release saw", "polled"],
    ["confirms blocks from stored answers, fills the sum and resolves firing alerts", "confirmed"],
    ["fires an absence that the release opened", "extended"],
    ["reads rewound blocks from stored answers, with the lists of those blocks", "rewound"],
    ["retracts sums, alerts, samples and late matches after a reorg", "reorganised"],
    ["resolves the alert of a key that leaves its list", "keyRemoved"],
  ] as const)("%s, as the release did", (_, step) => {
    assert.isNotEmpty(today.rules![step])
    assert.deepStrictEqual(today.rules![step], released.rules![step])
  })

  if (!isSince(release, "c8cbbf5")) return

  it("shows the same routes, silences, open alerts, backfill and audit log, and adds to that log", () => {
    assert.deepStrictEqual(today.storedOnCall, released.storedOnCall)
    assert.deepStrictEqual(today.onCall!.audited, ["putSilence", "deleteSilence"])
  })

  it.each([
    ["finishes the running backfill", "backfilled"],
    ["sends nothing when that backfill is repeated", "backfilledAgain"],
    ["follows a fork of Bitcoin and the next slots of Solana", "paid"],
    ["corrects the messages and incidents of an orphaned match, and keeps the silence", "reorganised"],
    ["sends the second reminder when it is due", "reminded"],
    ["edits the messages and ends the incidents of a resolved alert", "resolved"],
    ["sends the silenced alert once the silence ends", "unsilenced"],
  ] as const)("%s, as the release did", (_, step) => {
    const sent = released.onCall!.sent[step]
    const solana = release === "c8cbbf5" && sent.webhooks["solana"]?.map(withReceived)
    assert.deepStrictEqual(today.onCall!.sent[step], {
      ...sent,
      webhooks: { ...sent.webhooks, ...(solana && { solana }) },
    })
  })

  it("delivers each backfilled match and each payment on Bitcoin and Solana once", () => {
    const steps = [before.onCall!, ...Object.values(today.onCall!.sent)]
    const sent = (sink: string) => steps.flatMap(({ webhooks }) => webhooks[sink] ?? [])
    assert.deepStrictEqual(heldAfter(sent("history")), [4, 8, 12, 16, 20, 24, 28, 32, 36])
    assert.deepStrictEqual(heldAfter(sent("bitcoin")), [1, 2, 30, 40])
    assert.deepStrictEqual(heldAfter(sent("solana")), [1e9, 2e9, 3e9, 4e9])
    assert.deepStrictEqual(
      ["history", "bitcoin", "solana"].map((sink) => sent(sink).length),
      [9, 6, 4],
    )
  })

  if (!isSince(release, "0.4.0")) return

  it("shows the same acknowledgements and values", () => {
    assert.deepStrictEqual(today.storedTriage, released.storedTriage)
  })

  it.each([
    ["delivers each event that waited for a read", "started"],
    ["updates an acknowledged alert, and sees the spend of a coin whose block is pruned", "extended"],
    ["retracts spends after a fork, and finds their coins again", "reorganised"],
  ] as const)("%s, as the release did", (_, step) => {
    assert.isNotEmpty(today.triage!.sent[step])
    assert.deepStrictEqual(today.triage!.sent[step], released.triage!.sent[step])
  })

  it("closes the incident of each fault when that fault has ended, and opens no other", () => {
    const opened = before.triage!.paged
    // An open incident may be triggered again, which changes nothing at the pager.
    const news = (requests: ReadonlyArray<string>) => [...new Set(requests).difference(new Set(opened))]
    assert.lengthOf(news(today.triage!.whilePaused), 1)
    assert.deepStrictEqual(news(today.triage!.whilePaused), news(released.triage!.whilePaused))
    assert.sameMembers(
      news(today.triage!.paged),
      opened.map((request) => request.replace("trigger", "resolve")),
    )
  })

  if (!isSince(release, "0.5.0")) return

  // A later release may derive more monitors for a stored watch, so these checks let additions pass.
  const { loss, gap, levels, matches, paged } = before.watches!

  it("shows the same watches, derived monitors, open loss and later silence", () => {
    assert.deepStrictEqual(today.storedWatches, released.storedWatches)
  })

  it("keeps the ids and levels of derived monitors through the next inspection, and they still page", () => {
    const { inspected, secondLoss } = today.watches!
    assert.include(inspected.levels, levels)
    assert.include(secondLoss, { monitor: released.watches!.secondLoss.monitor, severity: "CRITICAL" })
  })

  it("keeps the gap until a node serves it, and then finds its event once", () => {
    assert.deepStrictEqual(today.watches!.gaps, released.watches!.gaps)
    const inGap = ({ watches }: AfterUpgrade) => watches!.matches.filter(({ block }) => block === gap)
    assert.lengthOf(inGap(released), 1)
    assert.deepStrictEqual(inGap(today), inGap(released))
  })

  it("reports nothing twice, and pages for nothing, when it inspects the addresses again", () => {
    const { inspected } = today.watches!
    assert.includeDeepMembers(inspected.matches, matches)
    const known = new Set(matches.map(({ id }) => id))
    assert.isEmpty(inspected.matches.filter(({ id, block }) => !known.has(id) && block !== gap))
    // An open incident may be triggered again, which changes nothing at the pager.
    assert.includeMembers(paged, inspected.paged)
  })

  it("resolves the open loss once, and closes the release's incident when that is acknowledged", () => {
    // 0.6.0 has also stored a warning, which ended when it found that the Safe itself had sent the token.
    const stored = alertsOf(loss.monitor, matches)
    assert.deepStrictEqual(stored.at(-1), loss.alert)
    assert.deepStrictEqual(alertsOf(loss.monitor, today.watches!.matches), [
      ...stored,
      { id: loss.alert!.id, status: "RESOLVED" },
    ])
    assert.include(today.watches!.paged, paged[0]!.replace("trigger", "resolve"))
  })

  it("starts the later silence at its time, and only for its address", () => {
    assert.strictEqual(today.watches!.secondLoss.delivery, "DELIVERED")
    assert.deepStrictEqual(today.watches!.newOwners, { reserve: "SILENCED", treasury: "DELIVERED" })
  })

  if (!isSince(release, "0.6.0")) return

  it("sends a sink each waiting match once, after its three confirmations, and nothing about an orphaned one", () => {
    const steps = [before.confirmations!, ...today.confirmations!]
    assert.deepStrictEqual(
      steps.map(({ sent }) => heldAfter(sent)),
      [[3, 4], [], [5], [6], [107, 108, 109]],
    )
    assert.lengthOf(
      steps.flatMap(({ sent }) => sent),
      7,
    )
  })

  it("runs an action for each waiting match once, after its four confirmations, and never for an orphaned one", () => {
    const steps = [before.confirmations!, ...today.confirmations!]
    assert.deepStrictEqual(
      steps.map(({ runs }) => runs.map(({ value }) => value)),
      [[3], [], [4], [5], [6, 107, 108]],
    )
  })

  it("counts the matches that still wait, and releases the others with the release's ids and bytes", () => {
    for (const { waiting } of today.confirmations!) assert.sameMembers(Object.values(waiting), [3, 4])
    assert.deepStrictEqual(today.confirmations, released.confirmations)
  })

  const governed = before.governed!

  it("shows the same given ABI and alerts of waiting calls", () => {
    assert.deepStrictEqual(today.storedGoverned, released.storedGoverned)
  })

  it("takes moved funds for no loss, and does not tell of a waiting call again", () => {
    assert.deepStrictEqual(today.thefts!.matchesBefore, governed.matches)
  })

  it("pages at both wallets when moved funds are stolen, and adds a theft to the day's earlier loss", () => {
    assert.deepStrictEqual(today.thefts!.severities, {
      sender: ["CRITICAL"],
      receiver: ["CRITICAL"],
      savings: ["CRITICAL"],
    })
  })

  it("keeps the alert of each waiting call through an inspection, and resolves it once when the call ends", () => {
    const { harmful, harmless } = governed.calls
    const fired = [harmful.alert!, harmless.alert!]
    const resolved = fired.map(({ id }) => ({ id, status: "RESOLVED" }))
    assert.deepStrictEqual(alertsOf(harmful.monitor, today.calls!.whileWaiting), fired)
    assert.deepStrictEqual(alertsOf(harmful.monitor, today.calls!.ended), [...fired, ...resolved])
    assert.include(today.calls!.paged, governed.paged[0]!.replace("trigger", "resolve"))
  })

  it("reports a setting, and names the function of a new call, by the given ABI", () => {
    assert.deepStrictEqual(today.calls!.settings, released.calls!.settings)
    assert.lengthOf(today.calls!.settings, 1)
    assert.include(today.calls!.newCallText, "setFee(basisPoints")
  })
}

/** The databases that a release has recorded. */
const databasesOf = (release: Release): ReadonlyArray<Case> => [
  ["sqlite database", release],
  ["postgres database", release],
  ...(isSince(release, "b9a265bb") ? [["sqlite backup", release] as const] : []),
]

/** It needs migrations, and has fewer steps than the databases of later releases. */
export const QUICK_CASE: Case = ["sqlite database", "0.5.0"]

/** Those of the oldest release pass every migration, and those of the latest hold the most. */
export const EXTENDED_CASES = [...databasesOf("7fd116e"), ...databasesOf("0.13.0")]

export const SLOW_CASES = RELEASES.flatMap(databasesOf).filter(
  (one) => ![QUICK_CASE, ...EXTENDED_CASES].some((other) => isDeepStrictEqual(one, other)),
)

export const describeDatabases = (cases: ReadonlyArray<Case>): void => {
  for (const [name, release] of cases) {
    const tags = [name === "postgres database" ? "PostgreSQL" : "SQLite"]
    describe(`a ${name} of ${release}`, { tags }, () => declareChecks([name, release]))
  }
}
