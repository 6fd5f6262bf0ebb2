/* A change of control has a monitor of its event and one of its value. Across a gap, they must not both report it. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { type Address, encodeAbiParameters, toEventSelector, toFunctionSelector } from "viem"
import { restore } from "../../../../../../core/storage/backup/restore.ts"
import { noBlockZero } from "../../../../../../server/devnet/simulated/faults/first-block.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { backUp, onSqlite } from "../../../../../core/storage/backup/databases.ts"
import { HOUR } from "../../../../../support/constants.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { ownMetrics, startFollower } from "./follower.ts"

const VAULT = addressOf(0x7a)
const OWNED = "event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)"

const word = (number: number) => `0x${number.toString(16).padStart(64, "0")}`

const ofEvents = { kind: "event", address: VAULT, event: OWNED }

const ownerMonitors = (every: string | number) => [
  monitorOf("owner", ofEvents),
  monitorOf(
    "owner-silently",
    {
      kind: "state",
      every,
      include: ["transaction"],
      reads: { owner: { address: VAULT, function: "function owner() view returns (address)", announced_by: [OWNED] } },
    },
    { predicate: "has(previous.reads.owner) && reads.owner != previous.reads.owner && !announced.owner.complete" },
  ),
  monitorOf("archive", ofEvents),
]

type Follower = Effect.Success<ReturnType<typeof startFollower>>

/** Leaves a gap of an hour in which `act` runs, runs `whileUnread`, and waits until the gap is read. Returns its blocks. */
const leaveGap = Effect.fnUntraced(function* (
  follower: Follower,
  act: () => void,
  whileUnread: Effect.Effect<void> = Effect.void,
) {
  const warningIs = (pattern: RegExp) =>
    follower.until(
      `the warning is ${pattern}`,
      Effect.map(follower.shown, ({ warning }) => pattern.test(warning ?? "")),
    )
  const mend = follower.node.misbehave(noBlockZero(follower.chain.head.number + 50))
  const from = follower.sleep(120)
  act()
  follower.sleep(HOUR)
  yield* warningIs(/not read/)
  const to = Number(/ to (\d+) were skipped/.exec((yield* follower.shown).warning!)![1])
  yield* whileUnread
  mend()
  yield* warningIs(/^$/)
  yield* follower.pass(5)
  return { from, to }
})

/** Runs a request while the test's clock moves. */
const meanwhile = Effect.fnUntraced(function* <A, E>(follower: Follower, request: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(request)
  yield* follower.until("the request has ended", () => fiber.pollUnsafe() !== undefined)
  return yield* Fiber.join(fiber)
})

/** A vault whose first owner is 1. */
const startVault = Effect.fnUntraced(function* (every: string | number = "30s") {
  const owners = [{ from: 0, owner: 1 }]
  const follower = yield* startFollower({
    monitors: ownerMonitors(every),
    state: ({ kind }, { number }) =>
      kind === "code" ? 1000n : BigInt(owners.findLast(({ from }) => from <= number)!.owner),
  })
  const { chain, receiver } = follower
  return {
    ...follower,
    changeOwner: (owner: number) => {
      const topics = [toEventSelector(OWNED), word(owners.at(-1)!.owner), word(owner)]
      owners.push({ from: chain.head.number + 1, owner })
      chain.mine(1, [{ address: VAULT, topics, data: "0x" }])
    },
    /** The new owners that each monitor has reported. */
    reported: () => ({
      events: receiver.of("owner").map(({ args }) => Number(args.newOwner)),
      values: receiver.of("owner-silently").map(({ reads }) => Number(reads.owner)),
      archive: receiver.of("archive").map(({ args }) => Number(args.newOwner)),
    }),
  }
})

it.effect("a new owner in a gap is reported once, however the gap is rechecked, and the next one again", () =>
  Effect.gen(function* () {
    const follower = yield* startVault()
    const { from, to } = yield* leaveGap(follower, () => follower.changeOwner(2))
    const once = { events: [], values: [2], archive: [2] }
    assert.deepStrictEqual(follower.reported(), once)

    // A recheck reads 32 blocks at a time. These pieces end before the gap's last block, with it, and after it.
    const head = follower.chain.head.number
    for (const range of [
      [from - 5, from + 26],
      [to - 31, head],
      [to - 9, head],
    ] as const) {
      yield* meanwhile(follower, follower.resources().recheckNetwork("net", { from: range[0], to: range[1] }))
      assert.deepStrictEqual(follower.reported(), once)
    }

    follower.changeOwner(3)
    yield* follower.pass(45)
    assert.deepStrictEqual(follower.reported(), { events: [3], values: [2], archive: [2, 3] })
  }).pipe(ownMetrics),
)

it.effect("a restore reports that owner again only if its backup is older than the gap and the database is lost", () =>
  Effect.gen(function* () {
    const follower = yield* startVault()
    const [database, context] = [onSqlite(follower.path), yield* Effect.context<Scope.Scope>()]
    const backups: Array<string> = []
    const takeBackup = backUp(database).pipe(
      Effect.map((file) => void backups.push(file)),
      Effect.provideContext(context),
      TestClock.withLive,
      Effect.orDie,
    )
    yield* follower.restart(takeBackup)
    yield* follower.pass(30)
    const reportedOnce = follower.until("the owner is reported", () => follower.reported().values.length > 0)
    const { from } = yield* leaveGap(follower, () => follower.changeOwner(2), Effect.andThen(reportedOnce, takeBackup))
    const [beforeGap, afterAlarm] = backups as [string, string]

    /** Restores a backup, rechecks the gap, and returns how often the two monitors have reported. */
    const reportsAfter = Effect.fnUntraced(function* (file: string, mode: Parameters<typeof restore>[2]) {
      yield* follower.restart(restore(database, file, mode).pipe(Effect.asVoid, TestClock.withLive, Effect.orDie))
      yield* follower.reach(follower.chain.mine(1).head.number)
      const recheck = meanwhile(follower, Effect.isSuccess(follower.resources().recheckNetwork("net", { from })))
      // The gap's automatic recheck may be running.
      yield* follower.until("the gap is rechecked", recheck)
      // The receiver holds one match for each id, as a pager holds one incident.
      const { events, values } = follower.reported()
      return events.length + values.length
    })
    assert.strictEqual(yield* reportsAfter(beforeGap, "auto"), 1)
    assert.strictEqual(yield* reportsAfter(afterAlarm, "new-generation"), 1)
    assert.strictEqual(yield* reportsAfter(beforeGap, "new-generation"), 2)
  }).pipe(ownMetrics),
)

it.effect("an owner who came and went within a gap is reported too", () =>
  Effect.gen(function* () {
    const follower = yield* startVault()
    yield* leaveGap(follower, () => [2, 3, 2].forEach(follower.changeOwner))
    assert.deepStrictEqual(follower.reported(), { events: [3], values: [2], archive: [2, 3, 2] })
  }).pipe(ownMetrics),
)

it.effect("a new owner whose event came just before a gap is not reported again after it", () =>
  Effect.gen(function* () {
    // No sample is due between the event and the gap.
    const follower = yield* startVault(20)
    yield* follower.reach(222)
    follower.changeOwner(2)
    yield* follower.reach()
    // The node keeps the blocks before the gap, but refuses the logs within it.
    const first = follower.chain.head.number + 1
    follower.node.fault = (method, [asked]) =>
      method === "eth_getLogs" && Number(asked.toBlock) >= first && Number(asked.fromBlock) < first + 50
        ? { error: { code: -32000, message: "unknown block" } }
        : undefined
    follower.sleep(HOUR)
    yield* follower.reach()
    assert.include((yield* follower.shown).warning, "were skipped")
    assert.deepStrictEqual(follower.reported(), { events: [2], values: [], archive: [2] })
  }).pipe(ownMetrics),
)

it.effect("the presets report a Safe's new signer, a new owner and a pause in a gap once each", () =>
  Effect.gen(function* () {
    const events = ["AddedOwner(address)", "ChangedThreshold(uint256)", "Paused(address)", "Unpaused(address)", OWNED]
    const [added, threshold, paused, , owned] = events.map(toEventSelector)
    let changedAt = Infinity
    const signers = (count: number) =>
      encodeAbiParameters([{ type: "address[]" }], [[1, 2, 3].slice(0, count).map((i) => addressOf(i) as Address)])
    const getters: Readonly<Record<string, readonly [before: bigint | string, after?: bigint | string]>> = {
      "VERSION()": [encodeAbiParameters([{ type: "string" }], ["1.4.1"])],
      "getOwners()": [signers(2), signers(3)],
      "getModules()": [signers(0)],
      "getThreshold()": [2n, 1n],
      "owner()": [5n, 6n],
      "paused()": [0n, 1n],
    }
    const answers = new Map(
      Object.entries(getters).map(([name, values]) => [toFunctionSelector(name) as string, values]),
    )
    const follower = yield* startFollower({
      monitors: [],
      config: { abi_services: false },
      state: ({ kind, address, data }, { number }) => {
        if (kind !== "call") return kind === "code" ? 1000n : 0n
        const [before = null, after = before] = (address === VAULT && answers.get(data.slice(0, 10))) || []
        return number < changedAt ? before : after
      },
    })
    const code = `0x${events.map((event) => `7f${toEventSelector(event).slice(2)}`).join("")}`
    follower.node.fault = (method, [address]) =>
      method === "eth_getCode" ? { result: address.toLowerCase() === VAULT ? code : "0x" } : undefined
    const resources = follower.resources()
    const ids = yield* meanwhile(
      follower,
      Effect.gen(function* () {
        const inspection = yield* resources.inspectAddress("net", VAULT)
        const presets = ["safe-changed", "owner-changed", "paused"]
        const generated = yield* Effect.forEach(presets, (name) => resources.generateMonitors(inspection, name, {}))
        for (const { definition } of generated.flat()) yield* resources.putMonitor({ ...definition, sinks: ["mine"] })
        return generated.flat().map(({ definition }) => definition.id)
      }),
    )
    assert.lengthOf(ids, 6)
    yield* follower.pass(45)

    yield* leaveGap(follower, () => {
      changedAt = follower.chain.head.number + 1
      follower.chain.mine(1, [
        { address: VAULT, topics: [added!, word(9)], data: "0x" },
        { address: VAULT, topics: [added!, word(3)], data: "0x" },
        { address: VAULT, topics: [threshold!], data: word(1) },
        { address: VAULT, topics: [owned!, word(5), word(6)], data: "0x" },
        { address: VAULT, topics: [paused!], data: word(5) },
      ])
    })
    const [ofValues, others] = [true, false].map((is) => ids.filter((id) => id.endsWith("-silently") === is))
    assert.deepStrictEqual(
      ofValues!.map((id) => follower.receiver.of(id).length),
      [1, 1, 1],
    )
    // No sample has shown the signer 9.
    assert.deepStrictEqual(
      others!.flatMap((id) => follower.receiver.of(id)).map(({ args }) => Number(args.owner)),
      [9],
    )
  }).pipe(ownMetrics),
)
