/* Plays the year of a watch that a seed determines, on anvil and with a clock that jumps, and lets the oracle judge it. */
import { Effect, References } from "effect"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { DAY, THIEF } from "../../support/constants.ts"
import { prunedBefore } from "../../support/pruning.ts"
import { networkNow, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { isInspection, networkOf, QUIET, startWatchHarness, type Watched } from "../../support/watch-harness.ts"
import { judge, MAX_AIRDROPS } from "./oracle.ts"
import { deployProtocol } from "./protocol.ts"

/** A preset that is named needs no backtest, whose result would depend on the day. */
const PRESETS = { ...QUIET, paused: true }

const ROUNDS = 4

/** Returns the monitors that a new server derives for some addresses. */
const monitorsOfNewWatch = Effect.fnUntraced(function* (url: string, watched: ReadonlyArray<Watched>) {
  const resources = resourcesOf(yield* startRuntime({ plugins: [evmRpc], resources: { networks: [networkOf(url)] } }))
  yield* resources.putWatch({ id: "w", addresses: watched.map((one) => ({ network: "n", ...one })), presets: PRESETS })
  yield* waitFor("the new watch is inspected", resources.watches, ([watch]) =>
    watch!.addresses.every(({ summary }) => summary !== null),
  )
  return yield* resources.monitors
}, Effect.scoped)

/** Returns what the watch has lost with age. */
export const playAge = (seed: number, trace?: (text: string) => void): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const random = new Random(seed, "age")
    const harness = yield* startWatchHarness({ networkConfig: { poll_interval_ms: 300 } })
    const { chain, contracts, node, sampled } = harness
    const { acts, watched, ...protocol } = yield* wait(() => deployProtocol(chain, random))
    const perform = (act: () => Promise<string>) =>
      Effect.map(
        wait(() => act()),
        (text) => trace?.(text),
      )

    const drainChat = () => {
      for (const { severity, title, text } of harness.messages.splice(0)) trace?.(`    ${severity}: ${title}. ${text}`)
    }
    const inspectionTimes = () =>
      Effect.map(harness.resources().watches, ([watch]) => watch!.addresses.map(({ inspectedAt }) => inspectedAt!))
    /** Lets days pass, and waits for the inspections that are then due. */
    const skip = Effect.fnUntraced(function* (days: number) {
      const due = Math.max(...(yield* inspectionTimes())) + days * DAY * 1000
      yield* harness.pass(days * DAY)
      yield* waitFor("all are inspected", inspectionTimes(), (all) => Math.min(...all) >= due)
      drainChat()
      trace?.(`${days} days have passed`)
    })

    /** Prunes the blocks that the server has read, so each grant was reported. Seeds take turns in how the node does it. */
    const prune = Effect.gen(function* () {
      yield* sampled
      const first = (yield* networkNow(harness.runtime(), "n")).checkpoint!.cursor.primary
      node.intercept = prunedBefore(first, seed % 2 === 1)
      trace?.(`The node prunes the blocks before ${first}, ${seed % 2 === 1 ? "in silence" : "with an error"}`)
    })

    yield* Effect.forEach([acts.grant, () => acts.airdrop(15)], perform)
    yield* harness.watch(watched("file"), PRESETS)
    const sureToPrune = random.between(0, ROUNDS - 1)
    for (let round = 0; round < ROUNDS; round++) {
      const [isDown, prunes, isRefreshLate] = [random.chance(0.25), random.chance(0.15), random.chance(0.4)]
      if (isDown) yield* Effect.map(harness.stop, () => trace?.("The server is down"))
      if (isRefreshLate) node.fateOf = (request) => (isInspection(request) ? "fail" : "answer")
      const { upgrade, rebuild, ...others } = acts
      const possible = [...Object.values(others), acts.grant, random.pick([upgrade, upgrade, rebuild])]
      yield* Effect.forEach(random.shuffle(possible).slice(0, 5), perform)
      if (isDown) yield* harness.restart
      yield* harness.putWatch(watched("file"), PRESETS)
      if (prunes || round === sureToPrune) yield* prune
      node.fateOf = () => "answer"
      yield* skip(random.between(2, 180))
    }

    // With more airdrops than places, the two watches could rightly choose different ones.
    yield* perform(() => acts.takeBack(Math.max(0, protocol.heldAirdrops() + 2 - MAX_AIRDROPS)))
    yield* perform(() => acts.airdrop(2))
    // A token keeps its monitor while its alert is open, so the last losses must be seen, and end, between the jumps.
    yield* Effect.all([sampled, skip(1), sampled, skip(8), sampled])
    const old = yield* harness.monitors
    const fresh = yield* monitorsOfNewWatch(node.url, watched("deployed"))

    const holders = protocol.holders()
    for (const safe of [...holders, watched("file")[0]!.address])
      yield* wait(() => contracts.execute(safe, safe, callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)))
    yield* harness.expectPage(/Treasury.* is now an owner/)
    // A match whose reads were slow comes after later ones. The page of a sample does not count, as it would hide a lost log.
    yield* Effect.all([sampled, sampled])
    const paged = harness.pages().flatMap(({ title, text }) => (text.startsWith("AddedOwner") ? title : []))
    drainChat()
    trace?.(`The old watch has ${old.length} monitors, and a new one ${fresh.length}`)
    return judge({ old, fresh, holders, formerHolders: protocol.formerHolders(), paged })
  }).pipe(
    Effect.scoped,
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.catchCause((cause) => Effect.succeed([`the year broke off: ${String(cause)}`])),
    Effect.runPromise,
  )
